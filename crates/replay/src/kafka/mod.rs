//! The settings with which a topic of Kafka loses records.

pub mod topic;
