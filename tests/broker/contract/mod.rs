//! The RabbitMQ behaviour that Redrive relies on, and how the client interprets it.
//!
//! Most tests run on both broker series, in a vhost of their own. Where the series differ, the test says how.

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
