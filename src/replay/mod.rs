//! Replays of dead letters, as pure data and pure functions.
//!
//! This module decides which messages move ([`selection`]), how a moved message is rewritten, how fast it is published,
//! and when a run pauses or stops automatically. It has the state machine that reads, publishes, records and settles.
//! The clock is an argument; the driver around the AMQP client is `broker::replay`.
//!
//! Guarantees: a message is acknowledged on the replayed queue only after the target has confirmed it without a return
//! and its audit record is written. So it is in that queue or the target at every moment, and a crash duplicates at
//! most one window.
//!
//! Left out: AMQP, Kubernetes, clocks and randomness.

pub mod adaptive;
pub mod body;
mod body_fields;
pub(crate) mod body_traits;
pub(crate) mod capabilities;
pub mod cause;
pub mod classifier;
pub mod compatibility;
pub(crate) mod count;
pub(crate) mod coverage;
pub mod death;
pub(crate) mod depth_trend;
pub mod edit;
mod edit_failure;
pub(crate) mod end_offsets;
pub mod engine;
mod envelope;
pub mod error_text;
pub mod error_type;
pub(crate) mod exits;
pub mod export;
pub mod failure;
pub(crate) mod fill_level;
pub mod fingerprint;
pub mod framework;
#[cfg(any(test, fuzzing))]
pub(crate) mod fuzz;
pub(crate) mod header_spread;
pub(crate) mod header_types;
pub mod id;
pub(crate) mod json_difference;
pub(crate) mod key;
pub mod message;
pub(crate) mod message_groups;
#[cfg_attr(not(feature = "nats"), allow(dead_code, unused_imports))]
pub(crate) mod nats;
#[cfg(feature = "nats")]
pub(crate) mod nats_losses;
pub(crate) mod nats_target;
pub mod origin;
pub mod outcome;
pub mod pipeline_queues;
pub mod plan;
pub(crate) mod progress;
pub mod rate;
#[cfg_attr(not(feature = "kafka"), allow(dead_code, unused_imports))]
pub(crate) mod record;
mod record_view;
pub mod recovery;
pub mod relocate;
pub(crate) mod replay_guard;
pub(crate) mod returns;
pub mod rewrite;
pub mod run;
pub(crate) mod search;
pub mod selection;
pub(crate) mod setting_names;
pub(crate) mod settings;
pub mod size;
pub mod sketch;
#[cfg_attr(not(feature = "sqs"), allow(dead_code, unused_imports))]
pub(crate) mod sqs;
#[cfg_attr(not(feature = "sqs"), allow(dead_code))]
pub(crate) mod sqs_checks;
#[cfg_attr(not(feature = "sqs"), allow(dead_code))]
pub(crate) mod sqs_routes;
mod sqs_view;
mod stack_trace;
pub mod statistics;
pub(crate) mod thresholds;
pub(crate) mod topic;
pub(crate) mod trace_link;
pub mod vhost_routes;

#[doc(hidden)]
pub use crate::released::aliases::breaker;
#[doc(hidden)]
pub use crate::released::drain;
