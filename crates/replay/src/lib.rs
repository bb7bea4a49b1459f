//! Replays of dead letters, as pure data and pure functions.
//!
//! | step | modules |
//! |---|---|
//! | inspect | [`inspection`] |
//! | select | [`selection`], [`keys`] |
//! | plan | [`settings`], [`exits`], [`plan`] |
//! | move | [`run`], [`policy`], [`engine`] |
//! | judge | [`evidence`], [`results`] |
//! | recover | [`recovery`] |
//!
//! [`kafka`], [`sqs`] and [`nats`] have the checks of these brokers. `redrive_dead_letter` reads and rewrites the messages.
//!
//! Guarantees: a message is acknowledged on the replayed queue only after the target has confirmed it without a return
//! and its audit record is written. So it is in that queue or the target at every moment, and a crash duplicates at
//! most one window.
//!
//! Left out: AMQP, Kubernetes, clocks and randomness.

pub mod count;
pub mod engine;
pub mod evidence;
pub mod exits;
#[cfg(any(test, fuzzing, feature = "test-util"))]
pub mod fuzz;
pub mod inspection;
pub mod kafka;
pub mod keys;
pub mod nats;
pub mod originals;
pub mod plan;
pub mod policy;
pub mod recovery;
pub mod results;
pub mod return_key;
pub mod run;
pub mod selection;
pub mod settings;
pub mod sqs;
