//! Where the workers of replays run: in Jobs, or inside the operator.

use kube::ResourceExt;
use redrive_resources::DlqReplay;

use crate::kubernetes::replay::in_process::InProcessWorkers;
use crate::kubernetes::replay::job::{JobError, Jobs};
use crate::kubernetes::replay::{WorkerInput, WorkerState};

/// The workers of all replays.
pub(super) enum ReplayWorkers {
    Jobs(Jobs),
    InProcess(InProcessWorkers),
}

impl ReplayWorkers {
    pub(super) async fn state(&self, replay: &DlqReplay) -> Result<WorkerState, JobError> {
        match self {
            Self::Jobs(jobs) => jobs.state(replay).await,
            Self::InProcess(tasks) => Ok(tasks.state(replay)),
        }
    }

    /// Starts a worker if there is none. An in-process worker calls `ended`; the end of a Job is seen by the watch.
    pub(super) async fn ensure(
        &self,
        replay: &DlqReplay,
        input: WorkerInput,
        ended: impl FnOnce() + Send + 'static,
    ) -> Result<(), JobError> {
        match self {
            Self::Jobs(jobs) => jobs.ensure(replay, &input).await?,
            Self::InProcess(tasks) => tasks.ensure(input, ended),
        }
        Ok(())
    }

    /// Stops the worker, if there is one. Returns whether none is left.
    pub(super) async fn stop(&self, replay: &DlqReplay) -> Result<bool, JobError> {
        match self {
            Self::Jobs(jobs) => jobs.stop(replay).await,
            Self::InProcess(tasks) => Ok(tasks.stop(&replay.uid().unwrap_or_default())),
        }
    }

    pub(super) fn in_process(&self) -> Option<&InProcessWorkers> {
        match self {
            Self::Jobs(_) => None,
            Self::InProcess(tasks) => Some(tasks),
        }
    }
}
