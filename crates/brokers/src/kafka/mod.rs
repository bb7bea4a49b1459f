//! Apache Kafka. A read changes nothing, and a ledger records which dead letters were replayed or discarded.
//!
//! The depth of a dead-letter topic is the number of its records that the ledger lacks. The depth of any other topic is
//! the lag of its consumer group. `replay::topic` decides which targets are safe.

mod audit_topic;
mod broker;
pub mod client;
mod cluster_view;
pub mod config;
mod context;
mod discovery;
mod earlier_depths;
mod groups;
pub mod ledger;
mod ledger_state;
mod placement;
mod plan_check;
mod queue;
pub(crate) mod record_logs;
mod registry;
mod retry_topics;
mod returns;
pub mod session;
mod target_consumers;
mod target_watch;
mod transfer;
mod writer;

pub use self::broker::Kafka;
pub use super::kafka_options::KafkaOptions;
