//! The loop around the engine: reports events to it, and carries out its commands.
//!
//! It never waits for anything but the next event: whatever takes time runs as a future of
//! its own, and its end is an event. Content is kept here by tag, from its classification until
//! the message is settled or left in the queue.

mod returns;
mod tasks;

use std::collections::{HashMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::classification::{ClassifiedMessage, ClassifierOutput, MessageContent};
use super::clock::WallClock;
use super::opening::SessionOpening;
use super::publisher::Published;
use super::session::{Session, SessionSettings, SessionSignal};
use super::{Journal, RunReport, reader};
use crate::broker::BrokerError;
use crate::replay::engine::{CommandNumber, Engine, EngineCommand, EngineEvent, Tag};
use crate::replay::outcome::{Checkpoint, RunEnd};
use crate::replay::run::ReplayControls;

/// The minimum interval between reports.
const REPORT_EACH: Duration = Duration::from_millis(200);
/// The most events that are handled before the orders are checked again.
const AT_ONCE: usize = 64;

type DriverAnswer = Pin<Box<dyn Future<Output = FinishedTask> + Send>>;

/// The end of something that took time.
enum FinishedTask {
    /// Of a session that may be gone by now.
    OfSession(u32, EngineEvent),
    Kept(EngineEvent),
    /// The count of returned messages, from a session; `None` if there was none.
    Counted(CommandNumber, returns::ReturnCount),
    Recorded(CommandNumber, Vec<Tag>, Result<(), String>),
}

pub(super) struct Driver<R> {
    pub(super) engine: Engine,
    pub(super) plan: SessionSettings,
    pub(super) journal: Arc<R>,
    pub(super) clock: WallClock,
    pub(super) reports: watch::Sender<RunReport>,
    pub(super) opening: SessionOpening,
    session: Option<Session>,
    contents: HashMap<Tag, MessageContent>,
    answers: FuturesUnordered<DriverAnswer>,
    /// Kept one after the other.
    checkpoints: VecDeque<(CommandNumber, Checkpoint)>,
    /// Returned with the next flush.
    returns: Vec<(u16, u64)>,
    keeping: bool,
    /// Whether returned messages are being counted.
    is_counting: bool,
    reported: Option<Instant>,
    /// When the next report is due, since something happened.
    report_at: Option<Instant>,
    ended: Option<RunEnd>,
}

/// Everything that wakes the loop.
pub(super) struct Inputs {
    pub(super) orders: watch::Receiver<ReplayControls>,
    pub(super) classified: mpsc::Receiver<(u32, ClassifierOutput)>,
    pub(super) signals: mpsc::Receiver<(u32, SessionSignal)>,
    pub(super) stop: CancellationToken,
}

impl<R: Journal> Driver<R> {
    pub(super) fn new(
        engine: Engine,
        plan: SessionSettings,
        journal: Arc<R>,
        clock: WallClock,
        reports: watch::Sender<RunReport>,
        opening: SessionOpening,
    ) -> Self {
        Self {
            engine,
            plan,
            journal,
            clock,
            reports,
            opening,
            session: None,
            contents: HashMap::new(),
            answers: FuturesUnordered::new(),
            checkpoints: VecDeque::new(),
            returns: Vec::new(),
            keeping: false,
            is_counting: false,
            reported: None,
            report_at: None,
            ended: None,
        }
    }

    /// Runs until the engine reports the end of the run.
    ///
    /// # Errors
    /// Where the broker can't be reached as it is meant to, and trying again won't help.
    pub(super) async fn run(&mut self, mut inputs: Inputs) -> Result<RunEnd, BrokerError> {
        self.send_events([EngineEvent::Tick]);
        let ended = loop {
            if let Some(ended) = self.ended.take() {
                break Ok(ended);
            }
            if let Err(error) = self.next(&mut inputs).await {
                break Err(error);
            }
            self.report(false);
        };
        self.report(true);
        self.finish_count().await;
        for session in self.opening.abandon().into_iter().chain(self.session.take()) {
            session.close().await;
        }
        ended
    }

    async fn next(&mut self, inputs: &mut Inputs) -> Result<(), BrokerError> {
        let wake = self.engine.wake().map(|moment| self.clock.instant(moment));
        let wake = wake.into_iter().chain(self.report_at).min();
        let wake = async {
            match wake {
                Some(at) => sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            Ok(()) = inputs.orders.changed() => {
                let orders = inputs.orders.borrow_and_update().clone();
                self.send_events([EngineEvent::Ordered(orders)]);
            }
            () = inputs.stop.cancelled(), if !self.engine.is_stopping() => self.send_events([EngineEvent::Stop]),
            Some(finished) = self.answers.next(), if !self.answers.is_empty() => self.on_task_finished(finished),
            Some((session, signal)) = inputs.signals.recv() => {
                self.signal(session, signal);
                for _ in 0..AT_ONCE {
                    let Ok((session, signal)) = inputs.signals.try_recv() else { break };
                    self.signal(session, signal);
                }
            }
            Some((session, classified)) = inputs.classified.recv() => self.on_classified(session, classified),
            opened = self.opening.done() => self.opened(opened)?,
            () = wake => self.send_events([EngineEvent::Tick]),
        }
        Ok(())
    }

    fn on_task_finished(&mut self, finished: FinishedTask) {
        match finished {
            FinishedTask::OfSession(number, event) => {
                if self.is_current(number) {
                    self.send_session_event(event);
                }
            }
            FinishedTask::Kept(event) => {
                self.keeping = false;
                self.keep_next();
                self.send_events([event]);
            }
            FinishedTask::Counted(order, answer) => {
                self.is_counting = false;
                let counted = self.counted(answer);
                self.send_events([EngineEvent::ReturnsCounted(order, counted)]);
            }
            FinishedTask::Recorded(order, tags, Ok(())) => {
                for tag in tags {
                    self.contents.remove(&tag);
                }
                self.send_events([EngineEvent::Recorded(order)]);
            }
            FinishedTask::Recorded(order, _, Err(why)) => {
                self.send_events([EngineEvent::RecordFailed(order, why)])
            }
        }
    }

    fn send_session_event(&mut self, event: EngineEvent) {
        if matches!(event, EngineEvent::Lost | EngineEvent::Failed(_)) {
            self.lose();
        }
        self.send_events([event]);
    }

    fn is_current(&self, number: u32) -> bool {
        self.session.as_ref().is_some_and(|session| session.number == number)
    }

    fn signal(&mut self, number: u32, signal: SessionSignal) {
        if !self.is_current(number) {
            return;
        }
        match signal {
            SessionSignal::Blocked => self.send_events([EngineEvent::Blocked]),
            SessionSignal::Unblocked => self.send_events([EngineEvent::Unblocked]),
            SessionSignal::Lost => self.send_session_event(EngineEvent::Lost),
            SessionSignal::Failed(why) => self.send_session_event(EngineEvent::Failed(why)),
            SessionSignal::Published(published) => {
                let events: Vec<_> = published.into_iter().map(|one| self.published(one)).collect();
                self.send_events(events);
            }
        }
    }

    fn published(&mut self, published: Published) -> EngineEvent {
        match published {
            Published::Confirmed(tag) => EngineEvent::Confirmed(tag),
            Published::Returned(tag) => EngineEvent::Returned(tag),
            Published::Refused(tag, outgoing) => {
                if let Some(content) = self.contents.get_mut(&tag) {
                    content.outgoing = Some(outgoing);
                }
                EngineEvent::Refused(tag)
            }
        }
    }

    fn on_classified(&mut self, number: u32, classified: ClassifierOutput) {
        if !self.is_current(number) {
            return;
        }
        match classified {
            ClassifierOutput::Cancelled => self.send_events([EngineEvent::Cancelled]),
            ClassifierOutput::Classified(messages, _memory) => {
                let mut events = Vec::with_capacity(messages.len());
                for ClassifiedMessage { tag, bytes, decision, content } in messages {
                    self.contents.extend(content.map(|content| (tag, content)));
                    events.push(EngineEvent::Read { tag, bytes, decision });
                }
                self.send_events(events);
            }
        }
    }

    fn opened(&mut self, opened: Result<(Session, u64), BrokerError>) -> Result<(), BrokerError> {
        let (session, ready) = opened?;
        self.session = Some(session);
        // The broker reports again if a new connection is blocked.
        self.send_events([EngineEvent::Unblocked]);
        self.send_events([EngineEvent::Opened { ready }]);
        Ok(())
    }

    /// Drops both connections, whichever of them was lost.
    fn lose(&mut self) {
        self.contents.clear();
        self.returns.clear();
        if let Some(session) = self.session.take() {
            self.opening.close_first(session);
        }
    }

    fn send_events(&mut self, events: impl IntoIterator<Item = EngineEvent>) {
        let commands = self.engine.step(events, self.clock.now());
        for command in commands {
            self.handle_command(command);
        }
    }

    fn handle_command(&mut self, command: EngineCommand) {
        match command {
            EngineCommand::Open { expected } => self.open(expected),
            EngineCommand::Consume { pass, channel, prefetch } => {
                // The engine consumes only once it has a fence.
                if let Some(fence) = self.engine.fence() {
                    self.read(reader::ReaderCommand::Consume { pass, channel, prefetch, fence });
                }
            }
            EngineCommand::Cancel => self.read(reader::ReaderCommand::Cancel),
            EngineCommand::Publish(tag) => self.publish(tag),
            EngineCommand::Record(order, tags) => self.record(order, tags),
            EngineCommand::Forget(tag) => drop(self.contents.remove(&tag)),
            EngineCommand::Ack { channel, number, multiple } => {
                if let Some(session) = &self.session {
                    session.channels.ack(channel, number, multiple);
                }
            }
            EngineCommand::Return { channel, messages } => self.returns.push((channel, messages)),
            EngineCommand::Flush(order) => self.flush(order),
            EngineCommand::Checkpoint(order, checkpoint) => {
                self.checkpoints.push_back((order, checkpoint));
                self.keep_next();
            }
            EngineCommand::CheckQueues(order) => self.count_queues(order),
            EngineCommand::CountReturns(order) => self.count_returns(order),
            EngineCommand::Close => self.lose(),
            EngineCommand::End(ended) => self.ended = Some(ended),
        }
    }

    fn open(&mut self, expected: u64) {
        self.contents.clear();
        let session = self.session.take();
        self.opening.begin(self.plan.clone(), session, expected);
    }

    fn read(&mut self, order: reader::ReaderCommand) {
        let Some(session) = &self.session else { return };
        if session.reads.try_send(order).is_err() {
            self.lost_later();
        }
    }

    /// Whatever can't be handed on shows that its task is gone.
    fn lost_later(&mut self) {
        if let Some(session) = &self.session {
            let finished = FinishedTask::OfSession(session.number, EngineEvent::Lost);
            self.answers.push(std::future::ready(finished).boxed());
        }
    }

    fn publish(&mut self, tag: Tag) {
        let Some(session) = &self.session else { return };
        let outgoing = self.contents.get_mut(&tag).and_then(|content| content.outgoing.take());
        let handed = outgoing.is_some_and(|outgoing| session.publishes.try_send((tag, outgoing)).is_ok());
        if !handed {
            self.lost_later();
        }
    }

    fn report(&mut self, last: bool) {
        let due = self.reported.is_none_or(|reported| reported.elapsed() >= REPORT_EACH);
        if !due && !last {
            self.report_at = self.reported.map(|reported| reported + REPORT_EACH);
            return;
        }
        self.reported = Some(Instant::now());
        self.report_at = None;
        let now = self.clock.now();
        self.reports.send_replace(RunReport {
            activity: self.engine.activity(now),
            fence: self.engine.fence(),
            counts: self.engine.counts().clone(),
            rate: self.engine.per_second(now),
        });
    }
}
