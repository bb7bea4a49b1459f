//! Transfers on real brokers. The default classifier selects messages by their number.
//!
//! Every test runs in its own vhost. `T` with a number is a case of tests/cases/README.md.

pub(crate) mod asked;
mod full_queue;
mod guards;
pub(crate) mod lab;
mod limits;
mod loss;
mod moves;
mod odd;
mod order;
mod report;
mod resources;
mod rewritten;
mod shared_queue;
