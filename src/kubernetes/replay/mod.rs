//! Replay workers on Kubernetes: a `DlqReplay` is their store, and they run in a Job or inside the operator.

mod controls;
pub(crate) mod files;
mod follow;
pub(crate) mod heartbeat;
pub(crate) mod in_process;
pub(crate) mod job;
mod progress_writer;
mod store;
mod worker;

pub(crate) use worker::{KubernetesWorkerError, WorkerInput, work};

/// The exit code of a worker that was stopped. Another one continues the run.
pub(crate) const INTERRUPTED: u8 = 75;

/// The variable with the memory limit of a worker.
pub(crate) const MEMORY: &str = "REDRIVE_REPLAY_MEMORY";

/// The state of a worker as the operator sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WorkerState {
    /// No worker exists.
    Absent,
    /// No worker exists, because it ran inside an operator that was killed while messages were in flight.
    Orphaned,
    /// The worker is stopping, and still settles its messages.
    Stopping,
    /// The worker is running or starting.
    Working,
    /// The worker is running or starting, after its predecessor was killed for this reason.
    Restarted(&'static str),
    /// Two workers were killed for this reason. Each further one could duplicate more messages.
    KilledTwice(&'static str),
    /// The worker currently can't start, for this reason.
    NotStarted(String),
    /// The worker can't start, and its Job has other settings than a new one would have.
    Outdated,
    /// The worker's pod runs, but it has stopped reporting.
    Silent,
    /// The Job has exceeded its `activeDeadlineSeconds`.
    Overdue,
    /// The worker has failed permanently, for this reason.
    Failed(String),
}

impl WorkerState {
    /// Whether a task or a Job is left.
    pub(crate) fn exists(&self) -> bool {
        !matches!(self, Self::Absent | Self::Orphaned)
    }

    /// Whether the worker may still report an outcome.
    pub(crate) fn is_running(&self) -> bool {
        matches!(self, Self::Working | Self::Restarted(_) | Self::Stopping)
    }
}
