//! The loop around a run: reports events to it, and carries out its commands.
//!
//! The loop waits only for the next event. A command that takes time runs as a future whose result is an event. The
//! driver keeps the content of a selected message from its classification until it is recorded or left in the queue.

mod messages;
mod originals;
mod reads;
mod session;

use self::originals::UnkeptMessages;
use super::originals::{OriginalsKeeper, UnkeptCopy};
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use redrive_brokers::interface::{ReadCommand, Requeue, ScanError, SessionOutput, SessionSignal};
use redrive_replay::engine::outcome::Checkpoint;
use redrive_replay::engine::{CommandNumber, EngineCommand, EngineEvent, Tag};
use redrive_replay::policy::SurveyItem;
use redrive_replay::run::{Run, RunCommand, RunEvent};
use redrive_replay::settings::RunFence;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::checklist::UnsettledPositions;
use super::classification::{Classification, ClassifierOutput, MessageContent};
use super::host::{RunHost, SurveyFindings};
use super::journal::{JournalError, TransferJournal};
use super::opening::{OpenSession, SessionOpening};
use super::part::PartTracking;
use super::{DrivenRun, RunSteering, RunTransfer};
use crate::clock::WallClock;

const REPORT_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum number of signals that are handled before other events get their turn.
const MAX_SIGNALS: usize = 64;
/// The classified batches that may wait for the driver.
const CLASSIFIED_CAPACITY: usize = 16;

/// The result of an asynchronous command.
enum FinishedTask {
    /// An event of the session with this number, which may have ended meanwhile.
    OfSession(u32, RunEvent),
    /// The copies that remain of a batch of the session with this number.
    Kept(u32, Vec<UnkeptCopy>),
    Checkpoint(EngineEvent),
    Recorded(CommandNumber, Vec<Tag>, Result<(), JournalError>),
    /// A read that must end before the session does.
    Scanned(Result<Vec<RunEvent>, ScanError>),
    Observed(Result<RunEvent, ScanError>),
}

pub(super) struct Driver<'a> {
    run: Run,
    host: &'a dyn RunHost,
    journal: Option<&'a dyn TransferJournal>,
    keeper: Option<&'a OriginalsKeeper>,
    unkept: UnkeptMessages,
    steering: RunSteering,
    clock: WallClock,
    /// The name of the replayed queue.
    queue: String,
    tracked: Vec<Arc<PartTracking>>,
    /// Shared with the classification.
    fence: Arc<OnceLock<RunFence>>,
    classification: Option<JoinHandle<()>>,
    classified: mpsc::Receiver<(u32, ClassifierOutput)>,
    signals: mpsc::Receiver<(u32, SessionSignal)>,
    surveyed: (SurveyFindings, mpsc::UnboundedReceiver<Vec<SurveyItem>>),
    opening: SessionOpening,
    session: Option<OpenSession>,
    /// Whether the session has released its lock.
    is_unlocked: bool,
    /// Events that are reported with the next step.
    delayed: Vec<RunEvent>,
    contents: HashMap<Tag, MessageContent>,
    positions: UnsettledPositions,
    publishes: u64,
    /// Channels to close with the next flush, with the number of their messages.
    requeues: Vec<Requeue>,
    /// The revision of the targets' exits that the run's permits cover.
    checked_revision: u64,
    tasks: FuturesUnordered<BoxFuture<'a, FinishedTask>>,
    /// Checkpoints to save, one after the other. The first one is being saved.
    checkpoints: VecDeque<(CommandNumber, Checkpoint)>,
    /// Cancels the read of the queue, while there is one between two passes.
    scan: Option<CancellationToken>,
    is_disconnecting: bool,
    last_report: Option<Instant>,
    /// Why this worker can't continue. The run is stopped, and saves a last checkpoint.
    failure: Option<ScanError>,
    has_ended: bool,
}

impl<'a> Driver<'a> {
    pub(super) fn new(
        run: Run,
        transfer: RunTransfer<'a>,
        host: &'a dyn RunHost,
        steering: RunSteering,
    ) -> Self {
        let RunTransfer { parts, queue, takes_turns, audited, journal, keeper } = transfer;
        let tracked = Vec::from_iter(parts.iter().map(|part| part.tracking.clone()));
        let (output, inbox) = SessionOutput::with_inbox();
        let (classified_sender, classified) = mpsc::channel(CLASSIFIED_CAPACITY);
        let fence = Arc::default();
        let keeps_messages = journal.is_some_and(TransferJournal::keeps_messages);
        let classification =
            Classification::new(parts, run.parts()[0].facts(), audited, keeps_messages, &fence)
                .map(|classification| tokio::spawn(classification.run(inbox.deliveries, classified_sender)));
        let connecting = tracked.first().map(|part| part.transfer.clone());
        Self {
            opening: SessionOpening::new(connecting, output, takes_turns, run.fence().is_some()),
            run,
            host,
            journal,
            keeper,
            unkept: UnkeptMessages::default(),
            steering,
            clock: WallClock::start(),
            queue,
            tracked,
            fence,
            classification,
            classified,
            signals: inbox.signals,
            surveyed: mpsc::unbounded_channel(),
            session: None,
            is_unlocked: false,
            delayed: Vec::new(),
            contents: HashMap::new(),
            positions: UnsettledPositions::default(),
            publishes: 0,
            requeues: Vec::new(),
            checked_revision: 0,
            tasks: FuturesUnordered::new(),
            checkpoints: VecDeque::new(),
            scan: None,
            is_disconnecting: false,
            last_report: None,
            failure: None,
            has_ended: false,
        }
    }

    pub(super) async fn run(mut self) -> DrivenRun {
        let controls = self.steering.controls.borrow_and_update().clone();
        self.step([RunEvent::ControlsChanged(controls)]);
        while !self.has_ended {
            let next_report = self.report_if_due();
            self.next(next_report).await;
        }
        self.report();
        DrivenRun { parts: self.run.into_parts(), failure: self.failure }
    }

    async fn next(&mut self, next_report: Option<Instant>) {
        let wake = self.run.wake().map(|moment| self.clock.instant(moment));
        let wake = wake.into_iter().chain(next_report).min();
        tokio::select! {
            Ok(()) = self.steering.controls.changed() => {
                let controls = self.steering.controls.borrow_and_update().clone();
                if controls.cancel {
                    self.withdraw_unsent();
                }
                self.step([RunEvent::ControlsChanged(controls)]);
            }
            () = self.steering.stop.cancelled(), if !self.run.is_stopping() => {
                self.withdraw_unsent();
                self.step([RunEvent::Stop]);
            }
            () = self.steering.test_requests.notified() => self.step([RunEvent::TestRequested]),
            Some(finished) = self.tasks.next(), if !self.tasks.is_empty() => self.on_task_finished(finished),
            Some((session, signal)) = self.signals.recv() => {
                self.on_signal(session, signal);
                for _ in 0..MAX_SIGNALS {
                    let Ok((session, signal)) = self.signals.try_recv() else { break };
                    self.on_signal(session, signal);
                }
            }
            Some((session, classified)) = self.classified.recv() => self.on_classified(session, classified),
            Some(items) = self.surveyed.1.recv() => self.step([RunEvent::Surveyed(items)]),
            result = self.opening.next() => self.on_opening(result),
            () = sleep_until(wake.unwrap_or_else(Instant::now)), if wake.is_some() => self.step([RunEvent::Tick]),
        }
    }

    fn on_task_finished(&mut self, finished: FinishedTask) {
        match finished {
            FinishedTask::OfSession(session, _) | FinishedTask::Kept(session, _)
                if !self.is_current(session) => {}
            FinishedTask::Kept(_, copies) => self.on_kept(copies),
            FinishedTask::OfSession(_, RunEvent::Engine(event)) => {
                if let EngineEvent::Flushed(_) = event {
                    self.positions.on_flushed();
                }
                self.send_event(event);
            }
            FinishedTask::OfSession(_, event @ RunEvent::QueuesChecked { .. }) => {
                self.retract_outdated();
                self.step([event]);
            }
            FinishedTask::OfSession(_, event) | FinishedTask::Observed(Ok(event)) => self.step([event]),
            FinishedTask::Checkpoint(event) => {
                self.checkpoints.pop_front();
                self.save_first_checkpoint();
                self.send_event(event);
            }
            FinishedTask::Recorded(number, tags, Ok(())) => self.on_recorded(number, tags),
            FinishedTask::Recorded(number, _, Err(error)) => {
                self.send_event(EngineEvent::RecordFailed(number, error.to_string()))
            }
            FinishedTask::Scanned(result) => self.on_scanned(result),
            FinishedTask::Observed(Err(error)) => self.give_up(error),
        }
    }

    fn send_event(&mut self, event: EngineEvent) {
        if matches!(event, EngineEvent::Lost | EngineEvent::Failed(_)) {
            self.close_session();
        }
        self.step([event]);
    }

    fn step(&mut self, events: impl IntoIterator<Item = impl Into<RunEvent>>) {
        let unproven =
            self.session.as_ref().map(|session| EngineEvent::UnprovenAcks(session.link.unproven_acks()));
        let earlier = std::mem::take(&mut self.delayed).into_iter().chain(unproven.map(RunEvent::from));
        let commands = self.run.step(earlier.chain(events.into_iter().map(Into::into)), self.clock.now());
        for (part, tracking) in self.run.parts().iter().zip(&self.tracked) {
            tracking.returns.raise_possible_leftovers(part.possible_leftovers());
        }
        for command in commands {
            match command {
                RunCommand::Engine(command) => self.execute(command),
                RunCommand::CheckQueues(number, queries) => self.check_queues(number, queries),
                RunCommand::CountReturns(queries) => self.count_returns(queries),
                RunCommand::Observe(observation) => self.observe(observation),
                RunCommand::Disconnect => self.disconnect(),
                RunCommand::End => self.has_ended = true,
            }
        }
        self.keep_next_batch();
    }

    fn execute(&mut self, command: EngineCommand) {
        match command {
            EngineCommand::Open { expected } => self.open(expected),
            EngineCommand::Consume { pass, channel, prefetch } => {
                // The engine consumes only once it has a fence.
                if let Some(fence) = self.run.fence() {
                    self.fence.get_or_init(|| fence);
                    self.read(ReadCommand::Consume { pass, channel, prefetch });
                }
            }
            EngineCommand::Cancel => self.read(ReadCommand::Cancel),
            EngineCommand::Publish(tag) if self.keeper.is_some() => self.unkept.waiting.push(tag),
            EngineCommand::Publish(tag) => self.send(tag),
            EngineCommand::Record(number, tags) => self.record(number, tags),
            EngineCommand::Forget(tag) => drop(self.contents.remove(&tag)),
            EngineCommand::Ack { channel, number, multiple } => {
                self.positions.on_ack(channel, number, multiple);
                self.session.iter().for_each(|session| session.link.acknowledge(channel, number, multiple));
            }
            EngineCommand::Requeue { channel, messages } => self.requeues.push(Requeue { channel, messages }),
            EngineCommand::Flush(number) => self.flush(number),
            EngineCommand::Checkpoint(number, checkpoint) => {
                self.report();
                self.checkpoints.push_back((number, checkpoint));
                if self.checkpoints.len() == 1 {
                    self.save_first_checkpoint();
                }
            }
            EngineCommand::CheckQueues(number) => self.check_queues(number, Vec::new()),
            EngineCommand::Unlock => {
                self.is_unlocked = true;
                self.session.iter().for_each(|session| self.opening.unlock(session))
            }
            EngineCommand::Close => {
                tracing::warn!("the broker has not settled the messages in time: closing the connections");
                self.close_session();
            }
        }
    }

    fn save_first_checkpoint(&mut self) {
        let Some(((number, checkpoint), journal)) = self.checkpoints.front().cloned().zip(self.journal)
        else {
            return;
        };
        let save = journal.checkpoint(checkpoint).map(move |saved| {
            FinishedTask::Checkpoint(match saved {
                Ok(()) => EngineEvent::Checkpointed(number),
                Err(error) => EngineEvent::CheckpointFailed(number, error.to_string()),
            })
        });
        self.tasks.push(save.boxed());
    }

    /// Returns the time of the next report, if this one is left out.
    fn report_if_due(&mut self) -> Option<Instant> {
        let next = self.last_report.map(|last| last + REPORT_INTERVAL).filter(|next| *next > Instant::now());
        if next.is_none() {
            self.report();
        }
        next
    }

    fn report(&mut self) {
        self.last_report = Some(Instant::now());
        self.host.report(&self.run);
    }
}
