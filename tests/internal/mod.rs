//! Tests that call the same private entry points as the operator and the worker. `src/lib.rs` includes this folder, so they are
//! part of the library's test binary and can't run the command.

#![allow(clippy::unwrap_used)] // a test fails by panicking

#[path = "../support/bench.rs"]
mod bench;
mod contract;
mod drift;
mod framework_messages;
#[path = "../support/full.rs"]
pub(crate) mod full;
pub(crate) mod harness;
#[path = "../support/kafka.rs"]
pub(crate) mod kafka;
#[path = "../support/lab.rs"]
mod lab;
#[cfg(feature = "kafka")]
mod ledger;
#[cfg(feature = "nats")]
#[path = "../support/nats.rs"]
pub(crate) mod nats;
#[cfg(feature = "kafka")]
mod on_kafka;
#[cfg(feature = "nats")]
mod on_nats;
#[path = "../support/patience.rs"]
pub(crate) mod patience;
mod plans;
mod preflight;
mod rabbitmq;
mod recent_failures;
mod recovery;
mod released_data;
mod released_wrappers;
mod replay_engine;
mod replay_examples;
mod replay_golden;
#[path = "../support/routing.rs"]
mod routing;
#[path = "../support/specs.rs"]
mod specs;
#[cfg(feature = "sqs")]
#[path = "../support/sqs.rs"]
pub(crate) mod sqs;
mod topology_damage;
mod topology_drift;
mod topology_edits;
mod topology_versions;
#[path = "../support/ways.rs"]
mod ways;
mod worker;
#[path = "../support/world.rs"]
mod world;
