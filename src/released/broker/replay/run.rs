//! A transfer without a plan and without a check of its target's exits.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_replay::count::Count;
use redrive_replay::engine::Setup;
use redrive_replay::engine::outcome::{Activity, Checkpoint, Counts, RunEnd};
use redrive_replay::released::engine::{to_activity, to_run, to_run_end};
use redrive_replay::run::{PartPhase, ReturnQuery, Run, RunEvent, RunObservation};
use redrive_replay::selection::classifier::MessageClassifier;
use redrive_replay::settings::{Limits, ReplayControls, ReplayTarget, RunFence, from_epoch_millis, millis};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::returns::ReturnSearch;
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::Management;
use crate::brokers::rabbitmq::replay::{AmqpTransfer, ReplayExchange, ReplayedQueue, SessionSettings};
use crate::replay_worker::clock;
use crate::replay_worker::transfer::{
    JournalError, MovedMessage, RunHost, RunSteering, RunTransfer, SurveyFindings, TransferJournal,
    TransferPart, drive,
};

/// The current state of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunReport {
    /// Whether messages move, or why they don't.
    pub activity: Activity,
    /// Whether the run is paused without the lock on its queue.
    pub has_released_queue: bool,
    /// The end marker, once it is set.
    pub fence: Option<RunFence>,
    /// The message counts.
    pub counts: Counts,
    /// The current rate, in messages per second.
    pub rate: f64,
    /// Whether the worker has not opened the queue yet.
    pub is_connecting: bool,
    /// When the next test begins, if the replay guard has paused the run.
    pub next_test: Option<jiff::Timestamp>,
    /// The moved messages that the replay guard has found among the dead letters.
    pub returned: u64,
}

/// Such a run observes only its queue and its target.
impl RunHost for watch::Sender<RunReport> {
    fn report(&self, run: &Run, now: Duration) {
        let state = run.parts()[0].state();
        self.send_replace(RunReport {
            activity: to_activity(&state.activity),
            has_released_queue: state.activity.has_released_queue,
            fence: run.fence(),
            counts: run.counts().clone(),
            rate: run.per_second(now),
            is_connecting: state.activity.phase == PartPhase::Connecting,
            next_test: state.findings.next_test.map(|time| from_epoch_millis(millis(time))),
            returned: state.findings.returned,
        });
    }

    fn observe(
        &self,
        _: RunObservation,
        _: SurveyFindings,
        _: CancellationToken,
    ) -> BoxFuture<'_, Result<RunEvent, ScanError>> {
        unreachable!("the part is not observed")
    }

    fn count_returns_elsewhere<'a>(
        &'a self,
        _: &'a ReturnQuery,
        _: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<Count, ScanError>> {
        Box::pin(std::future::ready(Ok(Count::Complete(0))))
    }
}

/// The fixed settings of a run.
pub struct Assignment<J> {
    /// The queue to read.
    pub from: ReplayedQueue,
    /// The target to publish to.
    pub target: ReplayTarget,
    /// The exchange by which messages for a target queue keep their routing key, if the classifier uses one.
    pub replay_exchange: Option<String>,
    /// Selects and rewrites the messages.
    pub classifier: J,
    /// The limits of the run.
    pub limits: Limits,
    /// The checkpoint of an earlier worker of the same run; without it the fence is set now.
    pub checkpoint: Option<Checkpoint>,
    /// The ready messages when the run was planned: together with the fence this gives the usual arrival rate.
    /// Without it no arrivals are expected.
    pub planned: Option<RunFence>,
    /// The single queue that the target routes to, if known. The run checks its depth and its consumers. For
    /// [`ReplayTarget::Queue`] the target queue is used instead.
    pub watched: Option<String>,
    /// Whether the broker lets a consumer set its own timeout (since 4.3). If so, the timeout is the run's deadline.
    pub sets_consumer_timeout: bool,
    /// The run as `namespace/name`, as its messages carry it.
    pub request: String,
}

/// Stores audit records and checkpoints.
pub trait Journal: Send + Sync + 'static {
    /// Whether records are kept at all; without them [`Journal::record`] is never called.
    fn keeps_records(&self) -> bool {
        true
    }
    /// Records moved messages, before they are acknowledged on the replayed queue. An error
    /// leaves them unacknowledged.
    fn record(&self, entries: Vec<MovedMessage>) -> impl Future<Output = Result<(), String>> + Send;
    /// Saves a checkpoint. The run waits for it once the previous checkpoint permits no more messages.
    fn checkpoint(&self, checkpoint: Checkpoint) -> impl Future<Output = Result<(), String>> + Send;
}

struct JournalAdapter<R>(R);

impl<R: Journal> TransferJournal for JournalAdapter<R> {
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move {
            if self.0.keeps_records() {
                self.0.record(entries).await?;
            }
            Ok(())
        })
    }

    fn checkpoint(&self, checkpoint: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move { Ok(self.0.checkpoint(checkpoint).await?) })
    }
}

/// Carries out one worker's part of a run. Changes of `controls` apply immediately. Reports replace each other, at most
/// five times a second, and the last one is complete. `stop` settles the messages in flight and leaves the rest to
/// another worker.
///
/// Returns when no message is unacknowledged and both connections are closed.
///
/// # Errors
/// A broker error that lasts until an administrator acts, and [`BrokerError::InUse`] if another reader has the lock
/// before the run has begun.
#[deprecated = "it does not check the exits of the target"]
pub async fn run<J: MessageClassifier, R: Journal>(
    assignment: Assignment<J>,
    controls: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: R,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let Assignment { from, target, limits, checkpoint, planned, .. } = assignment;
    let mut sessions =
        SessionSettings::new(from.clone(), Management::new(&from.endpoint, from.guard.clone())?);
    sessions.consumer_timeout = assignment.sets_consumer_timeout.then_some(limits.deadline);
    sessions.replay_exchange = ReplayExchange::new(assignment.replay_exchange, &target);
    let transfer =
        Arc::new(AmqpTransfer::unchecked(sessions, target.only_queue(assignment.watched.as_slice())));
    let returns = ReturnSearch { request: assignment.request, scan_limit: limits.scan }.to_tracker();
    let setup = Setup { limits, controls: controls.borrow().clone(), checkpoint, planned };
    let transfer = RunTransfer {
        parts: vec![TransferPart::new(
            transfer,
            Box::new(assignment.classifier),
            returns,
            None,
            Vec::new(),
            None,
        )],
        queue: from.queue,
        takes_turns: false,
        audited: None,
        journal: Some(&JournalAdapter(journal)),
    };
    let steering = RunSteering { controls, test_requests: Arc::default(), stop };
    let driven = drive(to_run(setup, false, clock::since_epoch()), transfer, &reports, steering).await;
    match (to_run_end(&driven.parts[0]), driven.failure) {
        (RunEnd::Interrupted, Some(ScanError::Broker(error))) => Err(error),
        (end, _) => Ok(end),
    }
}
