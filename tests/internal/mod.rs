//! Tests that call the same private entry points as the operator and the worker. `src/lib.rs` includes this folder, so they are
//! part of the library's test binary and can't run the command.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod contract;
mod framework_messages;
pub(crate) mod harness;
#[cfg(feature = "service-tests")]
mod ledger;
pub(crate) mod memory_broker;
#[cfg(feature = "service-tests")]
mod on_kafka;
#[cfg(feature = "service-tests")]
mod on_nats;
#[path = "../../crates/replay/tests/replay/plans.rs"]
mod plans;
#[cfg(feature = "service-tests")]
pub(crate) mod rabbitmq;
mod recent_failures;
mod recovery;
mod released_data;
mod replay_examples;
mod replay_golden;
mod worker;
