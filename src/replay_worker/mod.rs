//! Runs replays: one code path, in the pod of a Job or inside the operator.
//!
//! What it is: a worker reads its DlqReplay and its RetryPipeline, locks the queue,
//! drives the engine, applies live edits, writes `status.progress` and the audit trail, and reports the outcome.
//!
//! What it guarantees: a run that has ended never starts again; a worker that is stopped leaves
//! nothing unacknowledged, and the next one continues from the last checkpoint.
//!
//! What it leaves out: whether a replay may run at all, and its conditions; the controller
//! decides that.

pub(crate) mod audit;
mod driver;
pub(crate) mod files;
mod follow;
pub(crate) mod in_process;
pub(crate) mod job;
mod orders;
pub(crate) mod plan;
mod progress;
mod supervise;
mod worker;

pub(crate) use worker::{WorkerEnd, WorkerInput, work};

/// The exit code of a worker that was stopped. Another one continues the run.
pub(crate) const INTERRUPTED: u8 = 75;

/// The variable with the memory limit of a worker.
pub(crate) const MEMORY: &str = "REDRIVE_REPLAY_MEMORY";

/// The state of a worker as the operator sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WorkerState {
    /// It works, or is about to.
    Working,
    /// It works, or is about to, after the one before it was killed for this reason.
    Restarted(&'static str),
    /// Two workers were killed for this reason. Each further one could duplicate more messages.
    KilledTwice(&'static str),
    /// It can't start at present, with the reason in words.
    NotStarted(String),
    /// It took much longer than it may.
    Overdue,
    /// It is given up, with the reason in words.
    Failed(String),
}
