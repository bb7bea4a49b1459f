//! A replay worker, from the first read of its replay to the outcome.

mod journal;
mod missing;
mod outcome;
mod returns;

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use kube::Api;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::journal::RunJournal;
use self::outcome::{outcome, outcome_of, requested_outcome};
use super::audit::{AuditSubject, AuditTrail};
use super::controls::is_checked_by_operator;
use super::input::WorkerInput;
use super::progress::{Progress, total};
use super::supervise::ReplaySupervision;
use super::task::{self, ReplayTask};
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{AuditLevel, DlqReplay, ProgressOutcome, ProgressState, RetryPipeline};
use crate::broker::replay::RunReport;
use crate::broker::replay::queue_read::ScanError;
use crate::broker::{BrokerError, Management};
use crate::replay::outcome::{ReplayOutcome, RunEnd};

/// The interval between reads of a run's report.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long to wait between two attempts at something that failed.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How long a worker without a connection waits until the next one reads its Secret again.
const RECONNECT_DELAY: Duration = Duration::from_secs(10);

/// Reads of a pipeline that was just edited, until the worker fails.
const READ_ATTEMPTS: usize = 5;

/// How long a worker that has to stop tries to write its outcome.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(15);

/// How a worker ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkerEnd {
    /// The run is over, and its outcome is in the status.
    Finished,
    /// The worker was stopped. Another one continues the run.
    Interrupted,
    /// The broker can't be reached, or refuses the run. The next worker reads the Secret again.
    Disconnected,
}

/// Why a worker failed. Another worker may succeed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WorkerError {
    /// The API server refused or failed.
    #[error("the {what} can't be read: {source}")]
    Kubernetes {
        /// What was asked for.
        what: &'static str,
        /// What the API server said.
        #[source]
        source: Box<kube::Error>,
    },
    /// The operator has not yet checked an edit of the pipeline.
    #[error("the operator has not checked the latest edit of the pipeline yet")]
    NotChecked,
    /// The broker.
    #[error(transparent)]
    Broker(#[from] ScanError),
    /// The outcome could not be written.
    #[error("{0}")]
    Unrecorded(String),
}

impl From<BrokerError> for WorkerError {
    fn from(error: BrokerError) -> Self {
        Self::Broker(error.into())
    }
}

/// Runs a replay until it is over or `stop` is cancelled; nothing stays unacknowledged then.
///
/// # Errors
/// Errors that another attempt may resolve. A permanent failure is an outcome.
pub(crate) async fn work(work: WorkerInput, stop: CancellationToken) -> Result<WorkerEnd, WorkerError> {
    let Some(replay) = work.replay().await? else { return Ok(WorkerEnd::Finished) };
    if replay
        .status
        .as_ref()
        .is_some_and(|status| status.progress.as_ref().is_some_and(|at| at.outcome.is_some()))
    {
        return Ok(WorkerEnd::Finished);
    }
    let pipeline = work.pipeline(&replay).await?;
    let progress = Arc::new(Progress::new(&work.client, &replay, total(&replay)));
    let started = ReplaySupervision::start(&work.client, &replay, pipeline.as_ref(), work.stream.is_some());
    let (supervision, pipeline) = match (started, pipeline) {
        (Ok(supervision), Some(pipeline)) => (supervision, pipeline),
        (Err(requested_end), pipeline) => {
            if let Some(pipeline) = pipeline.filter(|_| requested_end.reason == ReplayReason::Cancelled) {
                missing::count(&work, &replay, &pipeline, &progress).await;
            }
            return finish(&progress, requested_outcome(&requested_end), &stop).await;
        }
        (Ok(_), None) => return Ok(WorkerEnd::Interrupted),
    };
    let worker =
        Worker { work: &work, replay: &replay, pipeline: &pipeline, progress: &progress, supervision };
    let (result, has_waited) = match worker.run(&stop).await {
        Err(WorkerError::Broker(error)) if error.can_pass() => {
            (worker.wait_for_broker(&error, &stop).await, !stop.is_cancelled())
        }
        other => (other?, false),
    };
    match result {
        WorkResult::Interrupted => {
            // It has settled: these numbers are exact, and the next worker continues from them.
            progress.write_now().await.map_err(WorkerError::Unrecorded)?;
            Ok(if has_waited { WorkerEnd::Disconnected } else { WorkerEnd::Interrupted })
        }
        WorkResult::Ended(outcome) => finish(&progress, outcome, &stop).await,
    }
}

impl WorkerInput {
    async fn replay(&self) -> Result<Option<Arc<DlqReplay>>, WorkerError> {
        let api: Api<DlqReplay> = Api::namespaced(self.client.clone(), &self.namespace);
        let found = read("DlqReplay", api.get_opt(&self.name)).await?;
        Ok(found.filter(|found| found.metadata.uid.as_ref() == Some(&self.uid)).map(Arc::new))
    }

    /// The pipeline, once the operator has looked at it as it is.
    async fn pipeline(&self, replay: &DlqReplay) -> Result<Option<Arc<RetryPipeline>>, WorkerError> {
        let api: Api<RetryPipeline> = Api::namespaced(self.client.clone(), &self.namespace);
        for _ in 0..READ_ATTEMPTS {
            match read("RetryPipeline", api.get_opt(&replay.spec.pipeline_ref.name)).await? {
                Some(edited) if !is_checked_by_operator(&edited) => tokio::time::sleep(RETRY_DELAY).await,
                found => return Ok(found.map(Arc::new)),
            }
        }
        Err(WorkerError::NotChecked)
    }
}

async fn read<T>(
    what: &'static str,
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, WorkerError> {
    call.await.map_err(|source| WorkerError::Kubernetes { what, source: Box::new(source) })
}

enum WorkResult {
    /// The run has ended.
    Ended(ProgressOutcome),
    /// Another worker continues it.
    Interrupted,
}

struct Worker<'a> {
    work: &'a WorkerInput,
    replay: &'a Arc<DlqReplay>,
    pipeline: &'a Arc<RetryPipeline>,
    progress: &'a Arc<Progress>,
    supervision: ReplaySupervision,
}

impl Worker<'_> {
    async fn run(&self, stop: &CancellationToken) -> Result<WorkResult, WorkerError> {
        let failed = |why: &str| Ok(WorkResult::Ended(outcome(ReplayReason::Failed, why)));
        let management = Management::new(&self.work.endpoint, self.work.guard.clone())?;
        let id = management.internal_cluster_id().await?;
        let recorded = self.pipeline.status.as_ref().and_then(|status| status.broker_id.as_ref());
        if let (Some(recorded), Some(found)) = (recorded, &id)
            && recorded != found
        {
            return failed(&format!(
                "the connection leads to the broker {found}, but the pipeline's queues are on {recorded}: correct the connection, then create a new replay"
            ));
        }
        let mut task =
            match task::new_task(self.replay, self.pipeline, self.work, self.progress.checkpoint_so_far()) {
                Ok(task) => task,
                Err(why) => return failed(&why),
            };
        match task.check(&management).await? {
            Some(danger) => Ok(WorkResult::Ended(outcome(ReplayReason::PreflightFailed, &danger))),
            None => self.drive(task, &management, stop).await,
        }
    }

    /// Waits, and says whether the run is over meanwhile.
    async fn is_over_within(&self, time: Duration, stop: &CancellationToken) -> bool {
        let _ = self.progress.write_if_changed().await;
        tokio::select! {
            () = tokio::time::sleep(time) => false,
            () = stop.cancelled() => true,
            () = self.supervision.ended.cancelled() => true,
        }
    }

    fn early_end(&self) -> WorkResult {
        match self.supervision.requested_end() {
            Some(requested_end) => WorkResult::Ended(requested_outcome(&requested_end)),
            None => WorkResult::Interrupted,
        }
    }

    /// An outage, a limit, a new password or another reader is no failure before the deadline. The next worker starts with the newest Secret.
    async fn wait_for_broker(&self, error: &ScanError, stop: &CancellationToken) -> WorkResult {
        self.pause(&error.to_string());
        let is_locked = matches!(error, ScanError::Broker(BrokerError::InUse { .. }));
        if self.is_over_within(if is_locked { RETRY_DELAY } else { RECONNECT_DELAY }, stop).await {
            return self.early_end();
        }
        match self.is_past_deadline() {
            true => WorkResult::Ended(outcome_of(ReplayOutcome::DeadlineExceeded, None, self.replay)),
            false => WorkResult::Interrupted,
        }
    }

    fn is_past_deadline(&self) -> bool {
        let started = self.progress.checkpoint_so_far().and_then(|checkpoint| checkpoint.started);
        let admitted = || {
            let admission = self.replay.status.as_ref()?.admission.as_ref()?;
            u64::try_from(admission.time.0.as_millisecond()).ok()
        };
        started
            .or_else(admitted)
            .is_some_and(|started| since(Duration::from_millis(started)) >= self.replay.spec.time_limit())
    }

    /// Reports a pause outside the engine. The replay keeps its turn, unless it is suspended.
    fn pause(&self, why: &str) {
        let is_suspended = self.supervision.controls.borrow().pause.is_some();
        self.progress.update(|progress| {
            progress.state = Some(ProgressState::Paused);
            progress.message = Some(shortened(why));
            progress.queue_released = is_suspended;
        });
    }

    /// Writes progress until it is dropped.
    async fn write_progress<T>(&self) -> T {
        loop {
            if let Err(why) = self.progress.write_if_changed().await {
                tracing::warn!(why, "trying again");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn drive(
        &self,
        mut task: ReplayTask,
        management: &Management,
        stop: &CancellationToken,
    ) -> Result<WorkResult, WorkerError> {
        let required = self.pipeline.spec.replay_policy.as_ref().and_then(|policy| policy.audit);
        let about =
            AuditSubject::new(self.replay, self.pipeline, &task.from.queue, task.replay_limit_queue());
        let (stream, guard) = (self.work.stream.clone(), self.work.guard.clone());
        let required = required == Some(AuditLevel::Required);
        let trail = AuditTrail::new(about, stream, guard, required, self.work.print_records);
        while let Err(why) = trail.check().await {
            self.pause(&why);
            if self.is_over_within(RETRY_DELAY, stop).await {
                return Ok(self.early_end());
            }
            if self.is_past_deadline() {
                return Ok(WorkResult::Ended(outcome_of(ReplayOutcome::DeadlineExceeded, None, self.replay)));
            }
        }
        if self.progress.checkpoint_so_far().is_none() {
            task.read_depths_before(management).await;
            let depth = task.target_depth(management).await.and_then(|depth| i64::try_from(depth).ok());
            self.progress.update(|progress| progress.target_depth_before = depth);
        }
        let (sender, reports) = watch::channel(RunReport::default());
        let journal = RunJournal { trail, progress: self.progress.clone() };
        let controls = self.supervision.controls.clone();
        let ended = tokio::select! {
            ended = task::drive(task.clone(), controls, sender, journal, stop.clone()) => ended,
            never = self.show(reports.clone()) => never,
        };
        let report = reports.borrow().clone();
        if report.fence.is_some() {
            self.progress.show(&report);
        }
        let RunEnd::Finished(ended) = ended? else { return Ok(WorkResult::Interrupted) };
        if !ended.is_at_end() {
            missing::count(self.work, self.replay, self.pipeline, self.progress).await;
            return Ok(WorkResult::Ended(outcome_of(ended, self.supervision.requested_end(), self.replay)));
        }
        // Other replays may have ended during a pause.
        let pipeline = self.work.pipeline(self.replay).await.ok().flatten();
        let pipeline = pipeline.as_ref().unwrap_or(self.pipeline);
        let reached = self
            .progress
            .update(|progress| outcome::at_end(ended, self.replay, pipeline, &report.counts, progress));
        Ok(self.with_returns(reached, &task, management, &report, stop).await)
    }

    /// Writes the run's reports until it is dropped.
    async fn show<T>(&self, mut reports: watch::Receiver<RunReport>) -> T {
        loop {
            if reports.has_changed().unwrap_or(false) {
                self.progress.show(&reports.borrow_and_update());
            }
            if let Err(why) = self.progress.write_if_changed().await {
                tracing::warn!(why, "trying again");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// The time since a moment, which counts from 1970.
fn since(moment: Duration) -> Duration {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    now.saturating_sub(moment)
}

/// Writes the outcome; without it in the status the run is not over.
async fn finish(
    progress: &Progress,
    outcome: ProgressOutcome,
    stop: &CancellationToken,
) -> Result<WorkerEnd, WorkerError> {
    let final_write = async {
        stop.cancelled().await;
        tokio::time::sleep(FINAL_WRITE_TIMEOUT).await;
    };
    tokio::pin!(final_write);
    loop {
        let why = match progress.end(&outcome).await {
            Ok(()) => return Ok(WorkerEnd::Finished),
            Err(why) => why,
        };
        tracing::warn!(why, "the outcome can't be written yet");
        tokio::select! {
            () = tokio::time::sleep(RETRY_DELAY) => {}
            () = &mut final_write => return Err(WorkerError::Unrecorded(why)),
        }
    }
}
