//! Replays on the real brokers, with a judge that knows nothing but numbers.
//!
//! Every test runs in a vhost of its own. `T` with a number is the case of tests/cases/README.md.

mod archive;
mod asked;
mod command;
mod guards;
pub(crate) mod lab;
mod ledger;
mod limits;
mod loss;
mod moves;
mod odd;
mod order;
mod resources;
mod rewritten;
