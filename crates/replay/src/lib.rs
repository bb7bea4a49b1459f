//! Replays of dead letters, as pure data and pure functions.
//!
//! | step | modules |
//! |---|---|
//! | read a message | [`message`], [`framework`], [`payload`], [`dead_letter`] |
//! | find its cause | [`cause`], [`inspection`] |
//! | select it | [`selection`], [`keys`], [`edit`] |
//! | plan | [`settings`], [`exits`], [`plan`] |
//! | move | [`run`], [`policy`], [`engine`] |
//! | judge | [`evidence`], [`results`] |
//! | recover | [`recovery`] |
//!
//! [`kafka`], [`sqs`] and [`nats`] have the formats and the checks of these brokers. The crate is internal: its API can
//! change in any version.
//!
//! Guarantees: a message is acknowledged on the replayed queue only after the target has confirmed it without a return
//! and its audit record is written. So it is in that queue or the target at every moment, and a crash duplicates at
//! most one window.
//!
//! Left out: AMQP, Kubernetes, clocks and randomness.

pub mod capabilities;
pub mod cause;
pub mod count;
pub mod dead_letter;
pub mod edit;
pub mod engine;
pub mod evidence;
pub mod exits;
pub mod framework;
#[cfg(any(test, fuzzing, feature = "test-util"))]
pub mod fuzz;
pub mod inspection;
pub mod kafka;
pub mod keys;
pub mod message;
pub mod nats;
pub mod payload;
pub mod plan;
pub mod policy;
mod rabbitmq;
pub mod recovery;
pub mod results;
pub mod run;
pub mod selection;
pub mod settings;
pub mod sqs;
pub mod time;
pub mod words;
