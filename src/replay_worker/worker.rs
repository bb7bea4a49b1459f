//! A replay worker, from the first read of its replay to the outcome.

mod journal;
mod missing;
mod outcome;
mod returns;

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use kube::{Api, Client};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::journal::RunJournal;
use self::outcome::{ordered_outcome, outcome, outcome_of};
use super::audit::{AuditSubject, AuditTrail, Stream};
use super::driver::{self, ReplayTask};
use super::orders::is_checked_by_operator;
use super::progress::{Progress, total};
use super::supervise::ReplaySupervision;
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{AuditLevel, DlqReplay, ProgressOutcome, ProgressState, RetryPipeline};
use crate::broker::replay::RunReport;
use crate::broker::{AddressGuard, BrokerError, Endpoint, Management};
use crate::replay::outcome::{Activity, Counts, ReplayOutcome, RunEnd};

/// The interval between reads of a run's report.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long to wait between two attempts at something that failed.
const AGAIN: Duration = Duration::from_secs(2);

/// How long a worker without a connection waits until the next one reads its Secret again.
const CONNECT_AGAIN: Duration = Duration::from_secs(10);

/// Reads of a pipeline that was just edited, until the worker fails.
const READ_ATTEMPTS: usize = 5;

/// How long a worker that has to stop tries to write its outcome.
const LAST_WORDS: Duration = Duration::from_secs(15);

/// What a worker is started with.
#[derive(Clone)]
pub(crate) struct WorkerInput {
    pub(crate) client: Client,
    /// The replay's namespace.
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The worker ignores another replay of the same name.
    pub(crate) uid: String,
    pub(crate) endpoint: Arc<Endpoint>,
    pub(crate) guard: AddressGuard,
    pub(crate) stream: Option<Stream>,
    /// Whether audit records go to standard output as well.
    pub(crate) print_records: bool,
    /// Its memory limit, in MiB.
    pub(crate) memory: u32,
}

/// How a worker ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkerEnd {
    /// The run is over, and its outcome is in the status.
    Finished,
    /// The worker was stopped. Another one continues the run.
    Interrupted,
    /// The broker can't be reached, or refuses the credentials. The run continues with what its Secret has then.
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
    Broker(#[from] BrokerError),
    /// The outcome could not be kept.
    #[error("{0}")]
    Unrecorded(String),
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
            return finish(&progress, ordered_outcome(&requested_end), &stop).await;
        }
        (Ok(_), None) => return Ok(WorkerEnd::Interrupted),
    };
    let worker =
        Worker { work: &work, replay: &replay, pipeline: &pipeline, progress: &progress, supervision };
    let (result, has_waited) = match worker.run(&stop).await {
        Err(WorkerError::Broker(error)) if error.is_outage() => {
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
                Some(edited) if !is_checked_by_operator(&edited) => tokio::time::sleep(AGAIN).await,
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

/// How the work is over.
enum WorkResult {
    /// For good.
    Ended(ProgressOutcome),
    /// For this worker.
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
        let task = match self.task() {
            Ok(task) => task,
            Err(why) => return failed(&why),
        };
        self.run_with_lock(task, &management, stop).await
    }

    /// Drives the run once no other replay, plan or inspection has the lock on the queue.
    async fn run_with_lock(
        &self,
        mut task: ReplayTask,
        management: &Management,
        halt: &CancellationToken,
    ) -> Result<WorkResult, WorkerError> {
        loop {
            if let Some(danger) = task.check(management).await? {
                return Ok(WorkResult::Ended(outcome(ReplayReason::PreflightFailed, &danger)));
            }
            match self.drive(task, halt).await {
                Err(WorkerError::Broker(BrokerError::InUse { .. })) => {
                    self.pause("another replay, plan or inspection reads the same queue");
                }
                other => return other,
            }
            if self.is_over_within(AGAIN, halt).await {
                return Ok(self.early_end());
            }
            task = match self.task() {
                Ok(task) => task,
                Err(why) => return Ok(WorkResult::Ended(outcome(ReplayReason::Failed, &why))),
            };
        }
    }

    /// Waits, and says whether the run is over meanwhile.
    async fn is_over_within(&self, time: Duration, halt: &CancellationToken) -> bool {
        let _ = self.progress.write_if_changed().await;
        tokio::select! {
            () = tokio::time::sleep(time) => false,
            () = halt.cancelled() => true,
            () = self.supervision.ended.cancelled() => true,
        }
    }

    fn task(&self) -> Result<ReplayTask, String> {
        // Not what the status said when this worker began: it may have moved messages since.
        let checkpoint = self.progress.checkpoint_so_far();
        driver::task(self.replay, self.pipeline, self.work, checkpoint)
    }

    fn early_end(&self) -> WorkResult {
        match self.supervision.requested_end() {
            Some(requested_end) => WorkResult::Ended(ordered_outcome(&requested_end)),
            None => WorkResult::Interrupted,
        }
    }

    /// A restart of the broker or a new password is no failure. The next worker starts with the newest Secret.
    async fn wait_for_broker(&self, error: &BrokerError, halt: &CancellationToken) -> WorkResult {
        self.pause(&error.to_string());
        if self.is_over_within(CONNECT_AGAIN, halt).await {
            return self.early_end();
        }
        let started = self.progress.checkpoint_so_far().and_then(|checkpoint| checkpoint.started);
        let admitted = || {
            let admission = self.replay.status.as_ref()?.admission.as_ref()?;
            u64::try_from(admission.time.0.as_millisecond()).ok()
        };
        let started = started.or_else(admitted);
        let passed = started.map_or(Duration::ZERO, |started| since(Duration::from_millis(started)));
        if passed < self.replay.spec.time_limit() {
            return WorkResult::Interrupted;
        }
        WorkResult::Ended(outcome_of(ReplayOutcome::DeadlineExceeded, None, self.replay))
    }

    fn pause(&self, why: &str) {
        self.progress.update(|progress| {
            progress.state = Some(ProgressState::Paused);
            progress.message = Some(shortened(why));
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

    async fn drive(&self, task: ReplayTask, halt: &CancellationToken) -> Result<WorkResult, WorkerError> {
        let required = self.pipeline.spec.replay_policy.as_ref().and_then(|policy| policy.audit);
        let about =
            AuditSubject::new(self.replay, self.pipeline, &task.site.queue, task.replay_limit_queue());
        let (stream, guard) = (self.work.stream.clone(), self.work.guard.clone());
        let required = required == Some(AuditLevel::Required);
        let trail = AuditTrail::new(about, stream, guard, required, self.work.print_records);
        while let Err(why) = trail.check().await {
            self.pause(&why);
            if self.is_over_within(AGAIN, halt).await {
                return Ok(self.early_end());
            }
        }
        let nothing =
            RunReport { activity: Activity::Running, fence: None, counts: Counts::default(), rate: 0.0 };
        let (sender, reports) = watch::channel(nothing);
        let journal = RunJournal { trail, progress: self.progress.clone() };
        let orders = self.supervision.orders.clone();
        let searches = task.return_searches();
        let ended = tokio::select! {
            ended = driver::drive(task, orders, sender, journal, halt.clone()) => ended?,
            never = self.show(reports.clone()) => never,
        };
        if reports.borrow().fence.is_some() {
            self.progress.show(&reports.borrow());
        }
        let RunEnd::Finished(ended) = ended else { return Ok(WorkResult::Interrupted) };
        let is_at_end = ended.is_at_end();
        if !is_at_end {
            missing::count(self.work, self.replay, self.pipeline, self.progress).await;
        }
        let report = reports.borrow().clone();
        let mut corrected = outcome::after_crash(&ended, &report.counts, self.replay.message_limit());
        if corrected.is_none() && ended == ReplayOutcome::Completed {
            self.progress.update(|progress| {
                corrected = outcome::after_shrinking(self.replay, self.pipeline, progress)
            });
        }
        let outcome =
            corrected.unwrap_or_else(|| outcome_of(ended, self.supervision.requested_end(), self.replay));
        Ok(match is_at_end {
            true => self.with_returns(outcome, &searches, &report, halt).await,
            false => WorkResult::Ended(outcome),
        })
    }

    /// Writes the run's reports until it is dropped.
    async fn show(&self, mut reports: watch::Receiver<RunReport>) -> RunEnd {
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
    let last_words = async {
        stop.cancelled().await;
        tokio::time::sleep(LAST_WORDS).await;
    };
    tokio::pin!(last_words);
    loop {
        let why = match progress.end(&outcome).await {
            Ok(()) => return Ok(WorkerEnd::Finished),
            Err(why) => why,
        };
        tracing::warn!(why, "the outcome can't be written yet");
        tokio::select! {
            () = tokio::time::sleep(AGAIN) => {}
            () = &mut last_words => return Err(WorkerError::Unrecorded(why)),
        }
    }
}
