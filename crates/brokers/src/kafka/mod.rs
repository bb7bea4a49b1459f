//! Apache Kafka. A read changes nothing, and a ledger records which dead letters were replayed or discarded.
//!
//! The depth of a dead-letter topic is the number of its records that the ledger lacks. The depth of any other topic is
//! the lag of its consumer group. `replay::topic` decides which targets are safe.

mod audit_topic;
mod broker;
pub(crate) mod client;
mod cluster_view;
pub(crate) mod config;
mod context;
mod depth_history;
mod discovery;
mod groups;
pub(crate) mod ledger;
mod ledger_state;
mod placement;
mod plan_check;
mod queue;
pub(crate) mod record_logs;
mod registry;
mod retry_topics;
mod returns;
pub(crate) mod session;
mod target_consumers;
mod target_watch;
mod transfer;
mod writer;

pub(crate) use self::broker::Kafka;
pub(crate) use super::kafka_options::KafkaOptions;
