//! What Redrive relies on in RabbitMQ, and that the client reads it rightly.
//!
//! Every test runs on both broker series, in a vhost of its own. Where they
//! differ, the test says how.

mod cases;
mod channels;
mod counts;
mod dead_letter_workers;
mod declare;
mod delivery;
mod events;
mod exporter;
mod interrupted;
mod keep_alive;
mod moving;
mod names;
mod order;
mod policies;
mod rights;
mod routing;
mod snapshot;
mod tls;
mod watch;
