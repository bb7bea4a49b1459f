//! Kafka's records, and the settings with which a topic loses them.

pub mod delayed_retries;
pub(crate) mod names;
pub mod outgoing;
pub mod partitioning;
pub mod record;
pub mod topic;
pub(crate) mod words;

pub use self::names::is_same_group;
