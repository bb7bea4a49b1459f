//! The brokers: the [`interface`] that replays and commands use, and one implementation for each product.

pub(crate) mod address_guard;
pub(crate) mod audit_address;
#[cfg(any(feature = "kafka", feature = "sqs"))]
mod channel;
pub(crate) mod endpoint;
pub(crate) mod interface;
#[cfg(feature = "kafka")]
pub(crate) mod kafka;
pub(crate) mod kafka_options;
#[cfg(test)]
pub(crate) mod memory;
pub(crate) mod rabbitmq;
#[cfg(feature = "sqs")]
pub(crate) mod sqs;
