//! Kafka's records, and the settings with which a topic loses them.

pub mod end_offsets;
pub mod record;
pub mod topic;
