//! Plans and runs one replay, independently of Kubernetes.
//!
//! [`plan::make_plan`] reads the queue and names the selected messages. [`work`] takes that plan and a
//! [`store::ReplayStore`]: it locks the queue, drives the engine, follows the store's controls, saves its progress, writes
//! the audit trail, and accounts for every planned message.
//!
//! A run that has ended never starts again. A worker that is stopped leaves nothing unacknowledged, and the next one
//! continues from the last checkpoint. The caller decides whether a replay may run.

pub(crate) mod audit;
mod exits;
pub(crate) mod plan;
mod progress;
mod round;
pub(crate) mod store;
mod supervise;
mod task;
mod worker;

pub(crate) use task::WorkerPlan;
pub(crate) use worker::{WorkerEnd, WorkerError, end_without_run, work};
