//! Kafka's records.

pub mod delayed_retries;
pub mod outgoing;
pub mod partitioning;
pub mod record;
