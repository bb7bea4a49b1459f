//! A replay worker, from its plan to the outcome.

mod conclusion;
mod consumer_watch;
mod consumers;
mod evidence;
mod joint;
mod journal;
mod leased;
mod remaining;
mod resumed_wait;
mod returns;
mod round;
mod round_reader;
mod rounds;
mod start;
mod supervise;
mod task;

use std::ops::ControlFlow;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt};
use redrive_replay::engine::outcome::{Activity, ReplayOutcome, RunEnd};
use redrive_replay::recovery::adaptive::ReplayRound;
use redrive_replay::words::BrokerWords;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::conclusion::WorkerGroup;
use self::evidence::EvidenceCheck;
pub(crate) use self::joint::{JointPlan, JointRun, MAX_JOINT_PARTS};
use self::journal::RunJournal;
use self::round::controls_of;
use self::supervise::ReplaySupervision;
use self::task::{ReplayTask, StartedRun};
use super::audit::AuditTrail;
use super::clock;
use super::plan::WorkerPlan;
use super::report::outcome::{self, outcome};
use super::report::progress::Progress;
use super::store::{Directive, ReplayStore, RequestedEnd, StoreError};
use super::transfer::{RunReport, TransferSteering};
use crate::brokers::interface::{BrokerError, Capabilities, ScanError};
use crate::resources::conditions::{ReplayReason, shortened};
use crate::resources::{ProgressOutcome, ProgressState, ReplayProgress};

/// The interval between checks for unsaved progress.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long to wait between two attempts at something that failed.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How long a disconnected worker waits before it ends, so that the next worker reads the credentials again.
const RECONNECT_DELAY: Duration = Duration::from_secs(10);

/// How long a worker that has to stop tries to write its outcome.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(15);

/// How long opening the queue may take before the progress explains the wait.
const SILENT_OPENING: Duration = Duration::from_secs(3);

/// How a worker ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkerEnd {
    /// The run is over, and its outcome is in the store.
    Finished,
    /// The worker was stopped. Another one continues the run.
    Interrupted,
    /// The broker can't be reached, or refuses the run. The next worker should get the current credentials.
    Disconnected,
}

/// Why a worker failed. Another worker may succeed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WorkerError {
    #[error(transparent)]
    Broker(#[from] ScanError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Runs a replay until it is over or `stop` is cancelled; nothing stays unacknowledged then.
///
/// # Errors
/// Errors that another attempt may resolve. A permanent failure is an outcome.
#[tracing::instrument(name = "replay", skip_all, fields(name = plan.run.rewriting.request))]
pub(crate) async fn work(
    plan: WorkerPlan,
    store: Arc<dyn ReplayStore>,
    trail: AuditTrail,
    stop: &CancellationToken,
) -> Result<WorkerEnd, WorkerError> {
    let words = plan.broker.capabilities().words;
    if store.saved_progress().outcome.is_some() {
        return Ok(WorkerEnd::Finished);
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
pub(crate) async fn end_without_run(
    store: Arc<dyn ReplayStore>,
    end: &RequestedEnd,
    stop: &CancellationToken,
) -> Result<WorkerEnd, WorkerError> {
    let outcome = store.saved_progress().outcome.unwrap_or_else(|| outcome(end.reason, &end.why));
    finish(&Progress::new(store, 0, None), outcome, stop).await
}

enum WorkResult {
    Ended(ProgressOutcome),
    Interrupted,
    Disconnected,
}

struct Worker {
    task: ReplayTask,
    progress: Arc<Progress>,
    supervision: Arc<ReplaySupervision>,
    /// Set once the run has started.
    evidence: Option<Arc<EvidenceCheck>>,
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
        let progress = Arc::new(Progress::new(store, task.plan.total(), task.checklist.clone()));
        Self { task, progress, supervision, evidence: None, stop }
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

    async fn save_result(&self, result: Result<WorkResult, ScanError>) -> Result<WorkerEnd, WorkerError> {
        let end = match result {
            Ok(WorkResult::Ended(outcome)) => return finish(&self.progress, outcome, &self.stop).await,
            Ok(WorkResult::Interrupted) => Ok(WorkerEnd::Interrupted),
            Ok(WorkResult::Disconnected) => Ok(WorkerEnd::Disconnected),
            Err(error) => Err(error.into()),
        };
        // The run has settled: these counts are exact, and the next worker continues from them.
        self.progress.write_now().await?;
        end
    }

    /// Runs the replay. An outage, a limit, a new password or another reader causes a wait, and not a failure, until
    /// the deadline.
    async fn run_or_wait(&mut self, trail: AuditTrail) -> Result<WorkResult, ScanError> {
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
        Ok(self.wait_or_end(delay).await.unwrap_or(WorkResult::Disconnected))
    }

    async fn run(&mut self, trail: AuditTrail) -> Result<WorkResult, ScanError> {
        let started = match Box::pin(self.start(trail)).await? {
            ControlFlow::Continue(started) => started,
            ControlFlow::Break(result) => return Ok(result),
        };
        Ok(match Box::pin(self.drive(&started)).await? {
            WorkResult::Ended(ended) => {
                WorkResult::Ended(outcome::with_unreviewed_warning(ended, &self.task.plan))
            }
            result => result,
        })
    }

    /// Makes all checks that precede the first move.
    async fn start(&mut self, trail: AuditTrail) -> Result<ControlFlow<WorkResult, StartedRun>, ScanError> {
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
            return Ok(ControlFlow::Break(WorkResult::Ended(outcome(ReplayReason::Failed, &why))));
        }
        let transfer = self.task.prepare_transfer().await?;
        self.progress.report_outages_of(transfer.clone());
        let is_first = self.progress.checkpoint_so_far().is_none();
        if is_first && let Some(why) = start::refuse_start(&self.task.plan, &*transfer) {
            tracing::warn!(why, "the replay does not start");
            return Ok(ControlFlow::Break(WorkResult::Ended(outcome(ReplayReason::PreflightFailed, &why))));
        }
        let refusal = start::refuse_originals(&self.task.plan, &*transfer)
            .or_else(|| start::refuse_other_subject(&self.task.plan, &*transfer));
        if let Some(why) = refusal.or_else(|| start::refuse_other_framework(&self.task.plan)) {
            tracing::warn!(why, "the replay can't continue");
            return Ok(ControlFlow::Break(self.end_early(ReplayOutcome::Failed(why)).await));
        }
        while let Err(error) = trail.check().await {
            self.pause(&error.to_string());
            if let Some(result) = self.wait_or_end(RETRY_DELAY).await {
                return Ok(ControlFlow::Break(result));
            }
        }
        self.task.read_depths_before(is_first).await;
        if is_first {
            let depth = self.task.target_depth().await;
            self.progress.update(|progress| progress.target_depth_before = depth.map(u64::cast_signed));
        }
        let journal = Arc::new(RunJournal { trail, progress: self.progress.clone() });
        let check = Arc::new(EvidenceCheck::start(self, transfer.clone(), !is_first).await);
        self.evidence = Some(check.clone());
        Ok(ControlFlow::Continue(StartedRun { transfer, check, journal }))
    }

    /// Moves all messages, or those of one round. A round that exceeds its time limit is interrupted.
    async fn drive_engine(
        &self,
        started: &StartedRun,
        round: Option<&ReplayRound>,
    ) -> Result<RunEnd, BrokerError> {
        let (sender, mut reports) = watch::channel(RunReport::default());
        let mut requested = self.supervision.controls.subscribe();
        let stop = self.stop.child_token();
        let (applied, controls) = watch::channel(controls_of(round, requested.borrow_and_update().clone()));
        let test_requests = self.supervision.test_requests.clone();
        let run = match self.task.to_transfer_run(started, &self.progress, round, applied.borrow().clone()) {
            Ok(run) => run,
            Err(error) => return Ok(RunEnd::Finished(ReplayOutcome::Failed(error.to_string()))),
        };
        let before = self.progress.update(|progress| progress.replayed).unsigned_abs();
        let drive =
            run.run(TransferSteering { controls, test_requests, stop: stop.clone(), reports: sender });
        let follow = async {
            let mut first_move = None;
            let mut silence = pin!(tokio::time::sleep(SILENT_OPENING).fuse());
            loop {
                tokio::select! {
                    Ok(()) = requested.changed() => {
                        applied.send_replace(controls_of(round, requested.borrow_and_update().clone()));
                        continue;
                    }
                    // With free reads, the plan has taken no lock, so it has reported no wait.
                    () = &mut silence, if self.task.plan.broker.capabilities().has_free_reads => {
                        self.progress.update(|progress| explain_slow_opening(progress, self.capabilities().words));
                        continue;
                    }
                    changed = reports.changed() => if changed.is_err() { return },
                }
                let mut report = reports.borrow_and_update().clone();
                if round.is_some_and(|round| round.is_test) && report.activity == Activity::Running {
                    report.activity = Activity::Canary;
                }
                if let (Activity::Paused(why), Some(_)) = (&mut report.activity, report.next_test)
                    && let Some(causes) = self.task.returns.causes().describe()
                {
                    *why = format!("{why}; {causes}");
                }
                self.progress.show(&report);
                if report.counts.replayed > before {
                    self.unverified_exits();
                }
                if let Some(round) = round.filter(|_| report.counts.replayed > before)
                    && first_move.get_or_insert_with(Instant::now).elapsed() > round.time_limit
                {
                    stop.cancel();
                }
            }
        };
        tokio::join!(Box::pin(drive), follow).0
    }

    async fn drive(&self, started: &StartedRun) -> Result<WorkResult, ScanError> {
        if let Some(result) = Box::pin(self.resume_final_wait()).await {
            return Ok(result);
        }
        let end = match self.task.plan.run.is_adaptive {
            true => Box::pin(self.drive_rounds(started)).await?,
            false => self.drive_engine(started, None).await?,
        };
        let RunEnd::Finished(ended) = end else { return Ok(WorkResult::Interrupted) };
        Ok(Box::pin(WorkerGroup(&[self]).conclude(ended)).await.remove(0))
    }

    async fn end_early(&self, ended: ReplayOutcome) -> WorkResult {
        Box::pin(WorkerGroup(&[self]).end_early(ended)).await.remove(0)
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
    async fn wait_or_end(&self, time: Duration) -> Option<WorkResult> {
        match self.is_over_within(time).await {
            true if self.supervision.ended.is_cancelled() => {
                Some(self.end_early(ReplayOutcome::Cancelled).await)
            }
            true => Some(WorkResult::Interrupted),
            false if self.is_past_deadline() => Some(self.end_early(ReplayOutcome::DeadlineExceeded).await),
            false => None,
        }
    }

    fn is_past_deadline(&self) -> bool {
        self.time_to_deadline().is_zero()
    }

    fn time_to_deadline(&self) -> Duration {
        let WorkerPlan { admitted, run, .. } = &self.task.plan;
        let deadline = run.limits.deadline;
        self.progress
            .time_left(deadline)
            .unwrap_or_else(|| deadline.saturating_sub(clock::elapsed_since(*admitted)))
    }

    /// Reports a pause outside the engine. The replay keeps its turn, unless it is suspended or awaits results.
    fn pause(&self, why: &str) {
        let is_suspended = self.supervision.controls.borrow().pause.is_some();
        self.progress.update(|progress| {
            if is_suspended || !progress.awaits_results() {
                progress.state = Some(ProgressState::Paused);
                progress.queue_released = is_suspended;
            }
            if progress.message.replace(shortened(why)) != progress.message {
                tracing::warn!(why, "the replay waits");
            }
            progress.rate = None;
            progress.eta = None;
        });
    }
}

/// A run has no state until it has opened its queue or has paused. Both replace the message.
fn explain_slow_opening(progress: &mut ReplayProgress, words: BrokerWords) {
    if progress.state.is_none() {
        progress.message = Some(format!(
            "waiting for the {}, which another replay may hold, also shortly after a kill",
            words.queue
        ));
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
    Ok(WorkerEnd::Finished)
}

#[cfg(test)]
mod tests {
    use super::{ProgressState, ReplayProgress, explain_slow_opening};

    #[test]
    fn slow_opening_is_explained_only_before_the_first_state() {
        for state in [None, Some(ProgressState::Running), Some(ProgressState::Paused)] {
            let mut progress = ReplayProgress { state, ..ReplayProgress::default() };
            explain_slow_opening(&mut progress, Default::default());
            assert_eq!(progress.state, state);
            assert_eq!(progress.message.is_some(), state.is_none());
        }
    }
}
