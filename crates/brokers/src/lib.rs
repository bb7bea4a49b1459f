//! The brokers: the [`interface`] that replays and commands use, and one implementation for each product.

pub mod address_guard;
pub(crate) mod audit_address;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod channel;
#[cfg(any(feature = "kafka", feature = "nats"))]
mod dial;
pub(crate) mod endpoint;
pub mod interface;
#[cfg(feature = "kafka")]
pub(crate) mod kafka;
pub(crate) mod kafka_options;
#[cfg(any(feature = "kafka", feature = "nats"))]
mod log_session;
#[cfg(test)]
pub(crate) mod memory;
#[cfg(feature = "nats")]
pub(crate) mod nats;
pub(crate) mod nats_url;
mod polled_target;
pub mod rabbitmq;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod session_tasks;
#[cfg(feature = "sqs")]
pub(crate) mod sqs;
pub(crate) mod text_file;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod unneeded_lock;
