//! Kafka's records, and the settings with which a topic loses them.

pub mod outgoing;
pub mod record;
pub mod topic;
pub(crate) mod words;
