//! The loop around the engine: reports events to it, and carries out its commands.
//!
//! The loop waits only for the next event. A command that takes time runs as a future whose result is an event. The
//! driver keeps the content of a selected message from its classification until it is recorded or left in the queue.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use redrive_replay::engine::outcome::{Activity, Checkpoint, RunEnd};
use redrive_replay::engine::{
    CommandNumber, Engine, EngineCommand, EngineEvent, ReturnCount, Tag, TargetObservation,
};
use redrive_replay::results::returns::{ReturnObservation, SentMessage};
use redrive_replay::settings::{ReplayControls, RunFence};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::checklist::{ChecklistEntry, UnsettledPositions};
use super::classification::{ClassifiedMessage, ClassifierOutput, MessageContent};
use super::journal::{JournalError, MovedMessage, RunReport, TransferJournal};
use super::opening::{OpenSession, OpenedQueue, OpeningResult, SessionOpening, lock_again};
use super::part::PartTracking;
use super::returns::left_in_queue;
use crate::brokers::interface::{
    BrokerError, Published, ReadCommand, Requeue, ScanError, SessionSignal, TargetCheck, TargetReport,
    TransferSession,
};
use crate::replay_worker::clock::WallClock;

const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The maximum number of signals that are handled before other events get their turn.
const MAX_SIGNALS: usize = 64;

/// How long a finished run waits for its cancelled scan. A pod has 30 seconds to terminate.
const SCAN_END_TIMEOUT: Duration = Duration::from_secs(15);

/// The result of an asynchronous command.
enum FinishedTask {
    /// An event of the session with this number, which may have ended meanwhile.
    OfSession(u32, EngineEvent, Option<TargetObservation>),
    Checkpoint(EngineEvent),
    /// The session of the scan, and its result.
    Scan(u32, CommandNumber, Option<ReturnObservation>),
    Recorded(CommandNumber, Vec<Tag>, Result<(), JournalError>),
}

/// The driver's dependencies.
pub(super) struct DriverParts {
    pub(super) engine: Engine,
    /// The name of the replayed queue.
    pub(super) queue: String,
    pub(super) check: Arc<dyn TargetCheck>,
    /// Shared with the classification.
    pub(super) fence: Arc<OnceLock<RunFence>>,
    pub(super) tracked: Vec<Arc<PartTracking>>,
    pub(super) opening: SessionOpening,
    pub(super) journal: Arc<dyn TransferJournal>,
    pub(super) clock: WallClock,
    pub(super) reports: watch::Sender<RunReport>,
}

pub(super) struct Driver {
    parts: DriverParts,
    session: Option<OpenSession>,
    contents: HashMap<Tag, MessageContent>,
    positions: UnsettledPositions,
    tasks: FuturesUnordered<BoxFuture<'static, FinishedTask>>,
    /// Checkpoints to save, one after the other. The first one is being saved.
    checkpoints: VecDeque<(CommandNumber, Checkpoint)>,
    /// Channels to close with the next flush, with the number of their messages.
    requeues: Vec<Requeue>,
    /// Cancels the scan for returned messages, while there is one.
    scan: Option<CancellationToken>,
    /// Whether the session has released its lock.
    is_unlocked: bool,
    /// The revision of the target's watch that the engine's permit covers.
    checked_revision: u64,
    last_report: Option<Instant>,
    next_report: Option<Instant>,
    /// Why this worker can't continue. The engine is stopped, and saves a last checkpoint.
    failure: Option<BrokerError>,
    end: Option<RunEnd>,
}

/// The channels that wake the loop.
pub(super) struct Inputs {
    pub(super) controls: watch::Receiver<ReplayControls>,
    pub(super) classified: mpsc::Receiver<(u32, ClassifierOutput)>,
    pub(super) signals: mpsc::Receiver<(u32, SessionSignal)>,
    pub(super) test_requests: Arc<Notify>,
    pub(super) stop: CancellationToken,
}

impl Driver {
    pub(super) fn new(parts: DriverParts) -> Self {
        Self {
            parts,
            session: None,
            contents: HashMap::new(),
            positions: UnsettledPositions::default(),
            tasks: FuturesUnordered::new(),
            checkpoints: VecDeque::new(),
            requeues: Vec::new(),
            scan: None,
            is_unlocked: false,
            checked_revision: 0,
            last_report: None,
            next_report: None,
            failure: None,
            end: None,
        }
    }

    /// Runs until the engine reports the end of the run.
    ///
    /// # Errors
    /// A broker error that would recur with the same connection settings.
    pub(super) async fn run(mut self, mut inputs: Inputs) -> Result<RunEnd, BrokerError> {
        self.send_events([EngineEvent::Tick]);
        let end = loop {
            if let Some(end) = self.end.take() {
                break end;
            }
            self.report_if_due();
            self.next(&mut inputs).await;
        };
        self.report();
        self.finish_scan().await;
        self.close_session();
        self.parts.opening.finish().await;
        self.failure.filter(|_| end == RunEnd::Interrupted).map_or(Ok(end), Err)
    }

    async fn next(&mut self, inputs: &mut Inputs) {
        let wake = self.parts.engine.wake().map(|moment| self.parts.clock.instant(moment));
        let wake = wake.into_iter().chain(self.next_report).min();
        tokio::select! {
            Ok(()) = inputs.controls.changed() => {
                let controls = inputs.controls.borrow_and_update().clone();
                if controls.cancel {
                    self.withdraw_unsent();
                }
                self.send_events([EngineEvent::ControlsChanged(controls)]);
            }
            () = inputs.stop.cancelled(), if !self.parts.engine.is_stopping() => {
                self.withdraw_unsent();
                self.send_events([EngineEvent::Stop]);
            }
            () = inputs.test_requests.notified() => {
                self.parts.engine.test_now(self.parts.clock.now());
                self.send_events([EngineEvent::Tick]);
            }
            Some(finished) = self.tasks.next(), if !self.tasks.is_empty() => self.on_task_finished(finished),
            Some((session, signal)) = inputs.signals.recv() => {
                self.on_signal(session, signal);
                for (session, signal) in std::iter::from_fn(|| inputs.signals.try_recv().ok()).take(MAX_SIGNALS) {
                    self.on_signal(session, signal);
                }
            }
            Some((session, classified)) = inputs.classified.recv() => self.on_classified(session, classified),
            result = self.parts.opening.next() => self.on_opening(result),
            () = sleep_until(wake.unwrap_or_else(Instant::now)), if wake.is_some() => self.send_events([EngineEvent::Tick]),
        }
    }

    fn is_current(&self, number: u32) -> bool {
        self.session.as_ref().is_some_and(|session| session.number == number)
    }

    fn on_opening(&mut self, result: OpeningResult) {
        match result {
            OpeningResult::Opened(OpenedQueue { session, ready }) => {
                tracing::info!(
                    queue = self.parts.queue,
                    session = session.number,
                    ready,
                    "the queue is open"
                );
                self.session = Some(session);
                // The broker reports again if a new connection is blocked.
                self.send_events([EngineEvent::Unblocked, EngineEvent::Opened { ready }]);
            }
            OpeningResult::Retrying(error) => self.send_events([EngineEvent::OpenFailed(error.to_string())]),
            OpeningResult::Impossible(why) => self.send_event(EngineEvent::Failed(why)),
            OpeningResult::Failed(error) => self.give_up(error),
        }
    }

    fn give_up(&mut self, error: BrokerError) {
        tracing::warn!(%error, "the broker refuses the run");
        self.close_session();
        self.send_events([EngineEvent::Lost, EngineEvent::OpenFailed(error.to_string()), EngineEvent::Stop]);
        self.failure = Some(error);
    }

    fn on_task_finished(&mut self, finished: FinishedTask) {
        let event = match finished {
            FinishedTask::OfSession(session, ..) if !self.is_current(session) => return,
            FinishedTask::OfSession(_, event, observation) => {
                if let Some(observation) = observation {
                    self.parts.engine.observe_target(observation);
                }
                if let EngineEvent::Flushed(_) = event {
                    self.positions.on_flushed();
                }
                event
            }
            FinishedTask::Checkpoint(event) => {
                self.checkpoints.pop_front();
                self.save_first_checkpoint();
                event
            }
            FinishedTask::Scan(session, number, observed) => {
                self.scan = None;
                let returned = observed.and_then(|observed| {
                    self.parts.engine.observe_returns(observed.publishes);
                    Some(observed.returned.complete()? + observed.suspected)
                });
                // An error in a session that is still open would recur.
                let unknown = if self.is_current(session) { ReturnCount::TooMany } else { ReturnCount::Lost };
                EngineEvent::ReturnsCounted(number, returned.map_or(unknown, ReturnCount::Returned))
            }
            FinishedTask::Recorded(number, tags, Ok(())) => {
                for tag in tags {
                    if let Some(content) = self.contents.remove(&tag)
                        && let Some(position) = content.position
                        && let Some(checklist) = self.parts.tracked[content.part].checklist.clone()
                    {
                        self.positions.on_recorded(tag, ChecklistEntry { checklist, position });
                    }
                }
                EngineEvent::Recorded(number)
            }
            FinishedTask::Recorded(number, _, Err(error)) => {
                EngineEvent::RecordFailed(number, error.to_string())
            }
        };
        self.send_event(event);
    }

    fn on_signal(&mut self, session: u32, signal: SessionSignal) {
        if !self.is_current(session) {
            return;
        }
        match signal {
            SessionSignal::Blocked => self.send_event(EngineEvent::Blocked),
            SessionSignal::Unblocked => self.send_event(EngineEvent::Unblocked),
            #[cfg(any(feature = "kafka", feature = "nats"))]
            SessionSignal::StillWaiting => self.parts.engine.extend_timeouts(self.parts.clock.now()),
            SessionSignal::Lost => self.send_event(EngineEvent::Lost),
            SessionSignal::ConsumerTimeout(timeout) => {
                self.parts.engine.set_consumer_timeout(timeout);
                let why = format!(
                    "the broker has requeued the messages after its consumer timeout of {timeout:?}: the replay continues, \
                     and holds them for half that time"
                );
                self.send_events([EngineEvent::Lost, EngineEvent::OpenFailed(why)]);
            }
            SessionSignal::Failed(why) => self.send_event(EngineEvent::Failed(why)),
            SessionSignal::FlushRefused(why) => {
                self.parts.engine.on_flush_refused();
                self.send_event(EngineEvent::Failed(why));
            }
            SessionSignal::Refused(error) => self.give_up(error),
            SessionSignal::Published(answers) => {
                let events: Vec<_> = answers.into_iter().map(|answer| self.on_published(answer)).collect();
                self.send_events(events);
            }
        }
    }

    fn on_published(&mut self, answer: Published) -> EngineEvent {
        if let Published::Unroutable(tag) | Published::Refused(tag, _) = &answer
            && let Some(content) = self.contents.get(tag)
        {
            self.parts.tracked[content.part].on_refused();
        }
        match answer {
            Published::Confirmed(tag) => {
                if let Some(content) = self.contents.get(&tag)
                    && let Some(return_key) = content.return_key
                {
                    let returns = &self.parts.tracked[content.part].returns;
                    let time = u64::try_from(self.parts.clock.now().as_millis()).unwrap_or(u64::MAX);
                    returns.moved().record(return_key, time, &returns.criteria);
                    if let Some(body) = content.body_key {
                        returns.moved().record_body(body, time);
                    }
                }
                EngineEvent::Confirmed(tag)
            }
            Published::Sent(tag, id) => {
                if let Some(content) = self.contents.get(&tag)
                    && let Some(body) = content.return_key
                {
                    let sent = SentMessage {
                        publish: content.publish,
                        id: &id,
                        replay_id: content.replay_id.as_deref(),
                        body,
                    };
                    self.parts.tracked[content.part].returns.moved().record_sent(&sent);
                }
                EngineEvent::Confirmed(tag)
            }
            Published::Repeated(tag, copies) => {
                (0..copies).for_each(|_| self.parts.engine.count_possible_duplicate());
                self.on_published(Published::Confirmed(tag))
            }
            Published::Unroutable(tag) => EngineEvent::Unroutable(tag),
            Published::InDoubt(tag, outgoing) => {
                self.parts.engine.count_possible_duplicate();
                self.on_published(Published::Refused(tag, outgoing))
            }
            Published::Refused(tag, outgoing) => {
                self.contents.entry(tag).and_modify(|content| content.outgoing = Some(outgoing));
                EngineEvent::Refused(tag)
            }
        }
    }

    fn on_classified(&mut self, session: u32, classified: ClassifierOutput) {
        match classified {
            ClassifierOutput::Panicked => {
                self.send_event(EngineEvent::Failed(ScanError::panicked().to_string()))
            }
            _ if !self.is_current(session) => {}
            ClassifierOutput::Cancelled => self.send_event(EngineEvent::Cancelled),
            ClassifierOutput::Drained(read) => {
                self.parts.engine.observe_drained(read);
                self.send_event(EngineEvent::Tick);
            }
            ClassifierOutput::Classified(messages, _memory) => {
                self.revoke_outdated_permit();
                let mut events = Vec::with_capacity(messages.len());
                for ClassifiedMessage { tag, bytes, decision, content, return_of, group } in messages {
                    self.parts.engine.observe_returns(return_of);
                    self.parts.engine.observe_group(tag, group);
                    self.contents.extend(content.map(|content| (tag, content)));
                    events.push(EngineEvent::Read { tag, bytes, decision });
                }
                self.send_events(events);
            }
        }
    }

    /// A message with a new routing key or a larger size may take an exit that was not checked.
    fn revoke_outdated_permit(&mut self) {
        let watches = self.parts.tracked.iter().filter_map(|part| part.transfer.exits());
        let revision = watches.map(|exits| exits.revision()).sum();
        if std::mem::replace(&mut self.checked_revision, revision) != revision {
            self.parts.engine.revoke_permit();
        }
    }

    /// A message that was never sent is no possible duplicate.
    fn withdraw_unsent(&mut self) {
        for tag in self.session.iter().flat_map(|session| session.link.withdraw()) {
            self.parts.engine.withdraw(tag, self.parts.clock.now());
            if let Some(content) = self.contents.get(&tag) {
                self.parts.tracked[content.part].on_refused();
            }
        }
    }

    /// Closes both connections, whichever of them was lost.
    fn close_session(&mut self) {
        self.withdraw_unsent();
        self.contents.clear();
        self.positions.on_connection_closed();
        self.requeues.clear();
        if let Some(session) = self.session.take() {
            self.parts.engine.observe_unproven_acks(session.link.unproven_acks());
            self.parts.opening.close(session);
        }
    }

    fn send_event(&mut self, event: EngineEvent) {
        if matches!(event, EngineEvent::Lost | EngineEvent::Failed(_)) {
            self.close_session();
        }
        self.send_events([event]);
    }

    fn send_events(&mut self, events: impl IntoIterator<Item = EngineEvent>) {
        if let Some(session) = &self.session {
            self.parts.engine.observe_unproven_acks(session.link.unproven_acks());
        }
        let commands = self.parts.engine.step(events, self.parts.clock.now());
        if let leftovers @ 1.. = self.parts.engine.take_possible_leftovers() {
            self.parts.tracked.iter().for_each(|part| part.returns.add_possible_leftovers(leftovers));
        }
        for command in commands {
            self.handle_command(command);
        }
    }

    fn handle_command(&mut self, command: EngineCommand) {
        match command {
            EngineCommand::Open { expected } => {
                self.is_unlocked = false;
                self.contents.clear();
                self.parts
                    .tracked
                    .iter()
                    .flat_map(|part| &part.checklist)
                    .for_each(|list| list.unmoved().clear());
                self.parts.opening.begin(self.session.take(), expected);
            }
            EngineCommand::Consume { pass, channel, prefetch } => {
                // The engine consumes only once it has a fence.
                if let Some(fence) = self.parts.engine.fence() {
                    self.parts.fence.get_or_init(|| fence);
                    self.read(ReadCommand::Consume { pass, channel, prefetch });
                }
            }
            EngineCommand::Cancel => self.read(ReadCommand::Cancel),
            EngineCommand::Publish(tag) => self.publish(tag),
            EngineCommand::Record(number, tags) => self.record(number, tags),
            EngineCommand::Forget(tag) => drop(self.contents.remove(&tag)),
            EngineCommand::Ack { channel, number, multiple } => {
                self.positions.on_ack(channel, number, multiple);
                self.session.iter().for_each(|session| session.link.acknowledge(channel, number, multiple));
            }
            EngineCommand::Requeue { channel, messages } => self.requeues.push(Requeue { channel, messages }),
            EngineCommand::Flush(number) => self.flush(number),
            EngineCommand::Checkpoint(number, checkpoint) => {
                self.checkpoints.push_back((number, checkpoint));
                if self.checkpoints.len() == 1 {
                    self.save_first_checkpoint();
                }
            }
            EngineCommand::CheckQueues(number) => self.check_queues(number),
            EngineCommand::CountReturns { number, since } => self.count_returns(number, since),
            EngineCommand::Unlock => {
                self.is_unlocked = true;
                self.session.iter().for_each(|session| self.parts.opening.unlock(session))
            }
            EngineCommand::Close => {
                tracing::warn!("the broker has not settled the messages in time: closing the connections");
                self.close_session();
            }
            EngineCommand::End(end) => self.end = Some(end),
        }
    }

    /// Runs a task of the current session. An error means that the session is lost.
    fn spawn_in_session<F>(&mut self, task: impl FnOnce(Arc<dyn TransferSession>) -> F)
    where
        F: Future<Output = Result<(EngineEvent, Option<TargetObservation>), BrokerError>> + Send + 'static,
    {
        let Some(session) = &self.session else { return };
        let number = session.number;
        let finished = task(session.link.clone()).map(move |event| {
            let event = event.inspect_err(
                |error| tracing::warn!(%error, session = number, "a call to the broker has failed"),
            );
            let (event, observation) = event.unwrap_or((EngineEvent::Lost, None));
            FinishedTask::OfSession(number, event, observation)
        });
        self.tasks.push(finished.boxed());
    }

    /// A task whose input channel is closed has ended with its connection, and has logged the reason.
    fn report_lost_session(&mut self) {
        self.spawn_in_session(|_| std::future::ready(Ok((EngineEvent::Lost, None))));
    }

    fn read(&mut self, command: ReadCommand) {
        if self.session.as_ref().is_some_and(|session| session.link.read(command).is_err()) {
            self.report_lost_session();
        }
    }

    fn publish(&mut self, tag: Tag) {
        let Some(session) = &self.session else { return };
        let outgoing = self.contents.get_mut(&tag).and_then(|content| {
            self.parts.tracked[content.part].on_publish();
            content.publish = self.parts.tracked[content.part].publishes();
            content.outgoing.take()
        });
        if outgoing.is_none_or(|outgoing| session.link.publish(tag, outgoing).is_err()) {
            self.report_lost_session();
        }
    }

    fn record(&mut self, number: CommandNumber, tags: Vec<Tag>) {
        let journal = Arc::clone(&self.parts.journal);
        let time = u64::try_from(self.parts.clock.now().as_millis()).unwrap_or(u64::MAX);
        // The contents stay, because a failed record is repeated.
        let entry = |content: &MessageContent| MovedMessage {
            message: content.original.clone(),
            target: content.target.clone(),
            fingerprint: content.fingerprint,
            replay_id: content.replay_id.clone(),
            edit: content.edit.as_deref().cloned(),
            time,
        };
        let contents = tags.iter().filter_map(|tag| self.contents.get(tag));
        let entries = contents.map(entry).collect();
        let record = async move { FinishedTask::Recorded(number, tags, journal.record(entries).await) };
        self.tasks.push(record.boxed());
    }

    fn flush(&mut self, number: CommandNumber) {
        let requeues = std::mem::take(&mut self.requeues);
        self.spawn_in_session(|link| async move {
            link.flush(requeues).await?;
            Ok((EngineEvent::Flushed(number), None))
        });
    }

    fn check_queues(&mut self, number: CommandNumber) {
        let run = self.parts.engine.run_depth();
        let check = self.parts.check.clone();
        self.spawn_in_session(|link| async move {
            let ready = link.count_ready(0, Duration::ZERO).await?;
            let TargetReport { target, observation } = check.check_target(&*link, run).await?;
            Ok((EngineEvent::QueuesChecked { number, ready, target }, observation))
        });
    }

    fn save_first_checkpoint(&mut self) {
        let Some((number, checkpoint)) = self.checkpoints.front().cloned() else { return };
        let journal = Arc::clone(&self.parts.journal);
        let save = async move {
            FinishedTask::Checkpoint(match journal.checkpoint(checkpoint).await {
                Ok(()) => EngineEvent::Checkpointed(number),
                Err(error) => EngineEvent::CheckpointFailed(number, error.to_string()),
            })
        };
        self.tasks.push(save.boxed());
    }

    fn count_returns(&mut self, number: CommandNumber, since: std::time::Duration) {
        let stop = self.scan.insert(CancellationToken::new()).clone();
        let session = self.session.as_ref().map(|session| session.number);
        let link = self.session.as_ref().map(|session| session.link.clone());
        let returns = self.parts.tracked[0].returns.clone();
        let fence = self.parts.engine.fence();
        let earlier = fence.map(|fence| left_in_queue(fence, self.parts.engine.counts()));
        let released = self.parts.opening.released();
        let check = self.parts.check.clone();
        let needs_lock = std::mem::take(&mut self.is_unlocked);
        let count = async move {
            released.await;
            let link = link?;
            let mut fence = fence?;
            let earlier = earlier?;
            fence.time = fence.time.max(u64::try_from(since.as_millis()).ok()?);
            let count = async {
                if needs_lock {
                    stop.run_until_cancelled(lock_again(&*link)).await.ok_or(ScanError::Cancelled)??;
                }
                let mut observed = returns.observe(&*link.open_queue().await?, fence, earlier, &stop).await?;
                observed.returned = observed.returned + check.count_returns_elsewhere(fence, &stop).await?;
                Ok(observed)
            };
            let log =
                |error: &ScanError| tracing::warn!(%error, "the messages that failed again can't be counted");
            count.await.inspect_err(log).ok()
        };
        // No session has the number 0.
        self.tasks
            .push(count.map(move |count| FinishedTask::Scan(session.unwrap_or(0), number, count)).boxed());
    }

    /// Cancels a scan and waits for it. Closing its connection would requeue its messages out of order.
    async fn finish_scan(&mut self) {
        let Some(scan) = self.scan.take() else { return };
        scan.cancel();
        let finish = self.tasks.by_ref().any(async |finished| matches!(finished, FinishedTask::Scan(..)));
        if timeout(SCAN_END_TIMEOUT, finish).await.is_err() {
            tracing::warn!(
                "the count of messages that failed again has not ended in time: the queue may be reordered"
            );
        }
    }

    fn report_if_due(&mut self) {
        self.next_report =
            self.last_report.map(|last| last + REPORT_INTERVAL).filter(|next| *next > Instant::now());
        if self.next_report.is_none() {
            self.report();
        }
    }

    fn report(&mut self) {
        self.last_report = Some(Instant::now());
        let engine = &self.parts.engine;
        let now = self.parts.clock.now();
        let activity = engine.activity(now);
        match &activity {
            _ if activity == self.parts.reports.borrow().activity => {}
            Activity::Paused(why) => tracing::info!(why, "the replay waits"),
            Activity::Running | Activity::Canary => tracing::info!(?activity, "the replay continues"),
        }
        self.parts.reports.send_replace(RunReport {
            activity,
            is_connecting: !engine.has_connected(),
            next_test: engine.next_test(),
            returned: engine.total_returned(),
            has_released_queue: engine.has_released_queue(),
            fence: engine.fence(),
            counts: engine.counts().clone(),
            rate: engine.per_second(now),
        });
    }
}
