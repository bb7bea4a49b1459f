//! The plan of a replay on real brokers: what it finds, and that it changes nothing.

mod amqp10;
mod facts;
pub(crate) mod reading;
mod rewriting;
mod scanner;
mod whole;
