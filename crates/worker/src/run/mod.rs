//! A replay worker: makes the checks before the start, has its [`Run`](redrive_replay::run::Run) driven, and saves the
//! outcome. The other modules are the reads that the run requests.

mod conclusion;
mod consumers;
mod facts;
mod host;
mod joint;
mod journal;
mod keys;
mod leased;
mod remaining;
mod returns;
mod start;
mod status;
mod supervise;
mod survey;
mod task;

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use redrive_brokers::interface::{BrokerError, Capabilities, ScanError};
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::evidence::Evidence;
use redrive_replay::run::{Part, ReplayStage};
use redrive_resources::ProgressOutcome;
use redrive_resources::conditions::ReplayReason;
use tokio_util::sync::CancellationToken;

use self::host::RunWorkers;
pub use self::joint::{JointPlan, JointRun, MAX_JOINT_PARTS};
use self::journal::RunJournal;
use self::supervise::ReplaySupervision;
use self::task::ReplayTask;
use super::audit::AuditTrail;
use super::clock;
use super::plan::WorkerPlan;
use super::report::progress::Progress;
use super::report::state::StatusPlan;
use super::store::{Directive, ReplayStore, RequestedEnd, StoreError};

/// The interval between checks for unsaved progress.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long to wait between two attempts at something that failed.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How long a disconnected worker waits before it ends, so that the next worker reads the credentials again.
const RECONNECT_DELAY: Duration = Duration::from_secs(10);

/// How long a worker that has to stop tries to write its outcome.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(15);

/// How a worker ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerEnd {
    /// The replay is over, and never starts again.
    Finished(ProgressOutcome),
    /// The worker was stopped. Another one continues the run.
    Interrupted,
    /// The broker can't be reached, or refuses the run. The next worker should get the current credentials.
    Disconnected,
}

/// Why a worker failed. Another worker may succeed.
#[derive(Debug, thiserror::Error)]
pub enum WorkerError {
    #[error(transparent)]
    Broker(#[from] ScanError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Runs a replay until it is over or `stop` is cancelled. Nothing stays unacknowledged then, and the store has the
/// progress or the outcome.
///
/// # Errors
/// Errors that another attempt may resolve. A permanent failure is an outcome.
#[tracing::instrument(name = "replay", skip_all, fields(name = plan.run.rewriting.request))]
pub async fn work(
    plan: WorkerPlan,
    store: Arc<dyn ReplayStore>,
    trail: AuditTrail,
    stop: &CancellationToken,
) -> Result<WorkerEnd, WorkerError> {
    let words = plan.broker.capabilities().words;
    if let Some(outcome) = store.saved_progress().outcome {
        return Ok(WorkerEnd::Finished(outcome));
    }
    if !plan.is_intact() {
        let why = format!(
            "the stored list of the planned {} is missing or was changed: create a new replay",
            words.messages
        );
        return end_without_run(store, &RequestedEnd { reason: ReplayReason::Failed, why }, stop).await;
    }
    let mut directives = store.directives();
    let mut worker = Worker::new(plan, store, directives.next().await, stop.clone());
    let exchange = worker.exchange_with_store(directives);
    // Futures that contain a connection attempt are large. Boxing keeps them off the stack.
    let result = tokio::select! {
        result = Box::pin(worker.run_or_wait(trail)) => result,
        never = exchange => never,
    };
    worker.save_result(result).await
}

/// Ends a replay for which no plan can be carried out, without contacting the broker.
///
/// # Errors
/// If the outcome can't be saved before the worker has to stop.
pub async fn end_without_run(
    store: Arc<dyn ReplayStore>,
    end: &RequestedEnd,
    stop: &CancellationToken,
) -> Result<WorkerEnd, WorkerError> {
    let outcome = store.saved_progress().outcome.unwrap_or_else(|| end.to_outcome());
    finish(&Progress::new(store, StatusPlan::default(), None), outcome, stop).await
}

struct Worker {
    task: ReplayTask,
    progress: Arc<Progress>,
    supervision: Arc<ReplaySupervision>,
    stop: CancellationToken,
}

impl Worker {
    fn capabilities(&self) -> Capabilities {
        self.task.plan.broker.capabilities()
    }

    fn new(
        plan: WorkerPlan,
        store: Arc<dyn ReplayStore>,
        first: Option<Directive>,
        stop: CancellationToken,
    ) -> Self {
        let supervision = Arc::new(ReplaySupervision::new(&plan.run, first));
        let task = ReplayTask::new(plan, &store.saved_progress());
        let shown = StatusPlan { total: task.plan.total(), causes: task.plan.shown.causes.clone() };
        let progress = Arc::new(Progress::new(store, shown, task.checklist.clone()));
        Self { task, progress, supervision, stop }
    }

    /// Applies the directives and writes changed progress, until the future is dropped.
    fn exchange_with_store<T>(
        &self,
        directives: BoxStream<'static, Directive>,
    ) -> impl Future<Output = T> + use<T> {
        let supervision = self.supervision.clone();
        let progress = self.progress.clone();
        async move {
            tokio::select! {
                never = supervision.follow(directives) => never,
                never = write_periodically(&progress) => never,
            }
        }
    }

    async fn save_result(&self, result: Result<WorkerEnd, ScanError>) -> Result<WorkerEnd, WorkerError> {
        if let Ok(WorkerEnd::Finished(outcome)) = result {
            return finish(&self.progress, outcome, &self.stop).await;
        }
        // The run has settled: these counts are exact, and the next worker continues from them.
        self.progress.write_now().await?;
        Ok(result?)
    }

    /// Runs the replay. An outage, a limit, a new password or another reader causes a wait, and not a failure, until
    /// the deadline.
    async fn run_or_wait(&mut self, trail: AuditTrail) -> Result<WorkerEnd, ScanError> {
        let error = match self.run(trail).await {
            Ok(result) => return Ok(result),
            Err(error) => error,
        };
        self.pause(&error.to_string());
        let delay = match error {
            ScanError::Broker(BrokerError::InUse { .. }) => RETRY_DELAY,
            error if !error.can_pass() => return Err(error),
            _ => RECONNECT_DELAY,
        };
        Ok(self.wait_or_end(delay).await.unwrap_or(WorkerEnd::Disconnected))
    }

    async fn run(&mut self, trail: AuditTrail) -> Result<WorkerEnd, ScanError> {
        match Box::pin(self.start(&trail)).await? {
            ControlFlow::Continue(part) => Box::pin(self.run_alone(part, trail)).await.1,
            ControlFlow::Break(result) => Ok(result),
        }
    }

    async fn run_alone(&self, part: Part, trail: AuditTrail) -> (Part, Result<WorkerEnd, ScanError>) {
        let journal = RunJournal { trail, progress: &self.progress };
        let workers = [self];
        let mut driven = tokio::select! {
            driven = RunWorkers(&workers).run(vec![part], &journal) => driven,
            never = self.explain_slow_opening() => never,
        };
        let part = driven.parts.remove(0);
        let failure = driven.failure.filter(|_| part.end() == Some(&RunEnd::Interrupted));
        let result = failure.map_or_else(|| Ok(self.conclude(&part)), Err);
        (part, result)
    }

    /// Makes all checks that precede the first move.
    async fn start(&mut self, trail: &AuditTrail) -> Result<ControlFlow<WorkerEnd, Part>, ScanError> {
        if self.supervision.ended.is_cancelled() {
            return Ok(ControlFlow::Break(self.end_early(ReplayOutcome::Cancelled).await));
        }
        let WorkerPlan { broker, broker_id, .. } = &self.task.plan;
        if let Some(recorded) = broker_id
            && let Some(found) = &broker.id().await?
            && recorded != found
        {
            let why = format!(
                "the connection leads to the broker {found}, but the pipeline's {} are on {recorded}: correct the connection, then create a new replay",
                self.capabilities().words.queues
            );
            return Ok(ControlFlow::Break(WorkerEnd::Finished(ProgressOutcome::new(
                ReplayReason::Failed,
                &why,
            ))));
        }
        let transfer = self.task.prepare_transfer().await?;
        self.progress.report_outages_of(transfer.clone());
        let is_first = self.progress.part().checkpoint.is_none();
        if is_first && let Some(why) = start::refuse_start(&self.task.plan, &*transfer) {
            tracing::warn!(why, "the replay does not start");
            return Ok(ControlFlow::Break(WorkerEnd::Finished(ProgressOutcome::new(
                ReplayReason::PreflightFailed,
                &why,
            ))));
        }
        let change = start::refuse_other_subject(&self.task.plan, &*transfer)
            .or_else(|| start::refuse_other_framework(&self.task.plan))
            .map(|why| format!("{why}: make a new replay"));
        if let Some(why) = start::refuse_originals(&self.task.plan, &*transfer).or(change) {
            tracing::warn!(why, "the replay can't continue");
            return Ok(ControlFlow::Break(self.end_early(ReplayOutcome::Failed(why)).await));
        }
        while let Err(error) = trail.check().await {
            self.pause(&error.to_string());
            if let Some(result) = self.wait_or_end(RETRY_DELAY).await {
                return Ok(ControlFlow::Break(result));
            }
        }
        let read =
            self.supervision.ended.run_until_cancelled(Box::pin(self.task.read_history(&self.stop))).await;
        match read {
            None => return Ok(ControlFlow::Break(self.end_early(ReplayOutcome::Cancelled).await)),
            Some(Err(ScanError::Cancelled)) => return Ok(ControlFlow::Break(WorkerEnd::Interrupted)),
            Some(result) => result?,
        }
        self.task.read_depths_before(is_first).await;
        if is_first {
            let depth = self.task.target_depth().await;
            self.progress.update(|state| state.target_depth_before = depth.map(u64::cast_signed));
        } else {
            transfer.resume();
        }
        Ok(ControlFlow::Continue(self.to_part(self.task.begin_evidence(!is_first).await)))
    }

    fn to_part(&self, evidence: Evidence) -> Part {
        let mut state = self.progress.part();
        // The status does not record whether whole groups have reached their end.
        if state.activity.stage == ReplayStage::AwaitingResults && self.task.plan.shown.moves_groups() {
            state.activity.stage = ReplayStage::AwaitingConsumers;
        }
        let facts = self.task.to_part_facts(&self.supervision.controls.borrow().guard, &state);
        Part::new(facts, evidence, state)
    }

    /// Ends a replay that this worker has not run.
    async fn end_early(&self, outcome: ReplayOutcome) -> WorkerEnd {
        let driven =
            Box::pin(RunWorkers(&[self]).end(vec![self.to_part(Evidence::default())], outcome)).await;
        self.conclude(&driven.parts[0])
    }

    /// Waits, and returns whether the worker has to stop.
    async fn is_over_within(&self, time: Duration) -> bool {
        tokio::select! {
            () = tokio::time::sleep(time) => false,
            () = self.stop.cancelled() => true,
            () = self.supervision.ended.cancelled() => true,
        }
    }

    /// Waits for the next attempt. Returns a result if the worker must end instead.
    async fn wait_or_end(&self, time: Duration) -> Option<WorkerEnd> {
        match self.is_over_within(time).await {
            true if self.supervision.ended.is_cancelled() => {
                Some(self.end_early(ReplayOutcome::Cancelled).await)
            }
            true => Some(WorkerEnd::Interrupted),
            false if self.is_past_deadline() => Some(self.end_early(ReplayOutcome::DeadlineExceeded).await),
            false => None,
        }
    }

    /// The deadline counts from the first moved message, or else from the admission.
    fn is_past_deadline(&self) -> bool {
        let WorkerPlan { admitted, run, .. } = &self.task.plan;
        let started = self.progress.part().checkpoint.and_then(|last| last.started);
        clock::now().elapsed_since(started.unwrap_or(*admitted)) >= run.limits.deadline
    }
}

/// Writes changed progress until it is dropped.
async fn write_periodically<T>(progress: &Arc<Progress>) -> T {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let progress = progress.clone();
        // A spawned task is never cancelled halfway. A dropped write could reach the store after the outcome, and
        // replace it.
        if let Ok(Err(error)) = tokio::spawn(async move { progress.write_if_changed().await }).await {
            tracing::warn!(%error, "trying again");
        }
    }
}

/// Writes the outcome, with retries. The run is not over until the store has it.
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
    while let Err(error) = progress.end(&outcome).await {
        tracing::warn!(%error, "the outcome can't be written yet");
        tokio::select! {
            () = tokio::time::sleep(RETRY_DELAY) => {}
            () = &mut final_write => return Err(error.into()),
        }
    }
    Ok(WorkerEnd::Finished(outcome))
}
