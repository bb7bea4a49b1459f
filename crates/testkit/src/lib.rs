//! Test support that several crates share: a model of RabbitMQ, the sizes of test series, and clients of services.

#![allow(clippy::unwrap_used)] // a test fails by panicking

#[cfg(feature = "io")]
pub mod authority;
#[cfg(feature = "io")]
pub mod aws;
pub mod bench;
#[cfg(feature = "io")]
pub mod command;
#[cfg(feature = "io")]
pub mod fake;
pub mod full;
#[cfg(feature = "io")]
pub mod interrupt;
#[cfg(feature = "io")]
pub mod kafka;
pub mod lab;
#[cfg(feature = "nats")]
pub mod nats;
#[cfg(feature = "io")]
pub mod patience;
#[cfg(feature = "io")]
pub mod plain_console;
#[cfg(feature = "io")]
pub mod printed;
pub mod routing;
pub mod specs;
#[cfg(feature = "io")]
pub mod sqs;
#[cfg(feature = "io")]
pub mod terminal;
#[cfg(feature = "io")]
pub mod test_cluster;
#[cfg(feature = "io")]
pub mod three_nodes;
#[cfg(feature = "io")]
pub mod tls_listener;
#[cfg(feature = "io")]
pub mod vhosts;
pub mod ways;
pub mod world;
