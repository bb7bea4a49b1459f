//! The brokers: the [`interface`] that replays and commands use, and one implementation for each product.

#![recursion_limit = "256"] // proving that lapin's nested types are `Send` exceeds the default

pub mod address_guard;
pub mod audit_address;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod channel;
#[cfg(any(feature = "kafka", feature = "nats"))]
mod dial;
pub mod endpoint;
pub mod interface;
#[cfg(feature = "kafka")]
pub mod kafka;
pub mod kafka_options;
#[cfg(any(feature = "kafka", feature = "nats"))]
mod log_session;
#[cfg(feature = "nats")]
pub mod nats;
pub mod nats_url;
mod polled_target;
pub mod rabbitmq;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod session_tasks;
#[cfg(feature = "sqs")]
pub mod sqs;
pub mod term;
pub mod text_file;
#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
mod unneeded_lock;
