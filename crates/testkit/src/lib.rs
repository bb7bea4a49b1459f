//! Test support that several crates share: a model of RabbitMQ, the sizes of test series, and clients of services.

#![allow(clippy::unwrap_used)] // a test fails by panicking

#[cfg(feature = "io")]
pub mod authority;
pub mod bench;
#[cfg(feature = "io")]
pub mod fake;
pub mod full;
#[cfg(feature = "io")]
pub mod kafka;
pub mod lab;
#[cfg(feature = "nats")]
pub mod nats;
#[cfg(feature = "io")]
pub mod patience;
pub mod routing;
pub mod specs;
#[cfg(feature = "io")]
pub mod sqs;
#[cfg(feature = "io")]
pub mod tls_listener;
pub mod ways;
pub mod world;
