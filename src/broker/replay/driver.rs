//! The loop around the engine: reports events to it, and carries out its commands.
//!
//! It never waits for anything but the next event: whatever takes time runs as a future of
//! its own, and its end is an event. Content is kept here by tag, from the judge's word until
//! the message is settled or stays.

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

use super::clock::WallClock;
use super::judging::{JudgeOutput, JudgedMessage, MessageContent};
use super::opening::SessionOpening;
use super::publisher::Published;
use super::session::{Session, SessionSettings, SessionSignal};
use super::{Journal, RunReport, reader};
use crate::broker::BrokerError;
use crate::replay::engine::{CommandNumber, Engine, EngineCommand, EngineEvent, Tag};
use crate::replay::outcome::{Checkpoint, RunEnd};
use crate::replay::run::Orders;

/// How often a report is made at most.
const REPORT_EACH: Duration = Duration::from_millis(200);
/// Events that are taken before the orders are looked at again.
const AT_ONCE: usize = 64;

type DriverAnswer = Pin<Box<dyn Future<Output = FinishedTask> + Send>>;

/// The end of something that took time.
enum FinishedTask {
    /// Of a session that may be gone by now.
    OfSession(u32, EngineEvent),
    Kept(EngineEvent),
    /// Messages that came back, by a session; `None` if there was none.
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
    pub(super) orders: watch::Receiver<Orders>,
    pub(super) said: mpsc::Receiver<(u32, JudgeOutput)>,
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

    /// Runs until the engine says that it is over.
    ///
    /// # Errors
    /// Where the broker can't be reached as it is meant to, and trying again won't help.
    pub(super) async fn run(&mut self, mut inputs: Inputs) -> Result<RunEnd, BrokerError> {
        self.tell([EngineEvent::Tick]);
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
                self.tell([EngineEvent::Ordered(orders)]);
            }
            () = inputs.stop.cancelled(), if !self.engine.is_stopping() => self.tell([EngineEvent::Stop]),
            Some(told) = self.answers.next(), if !self.answers.is_empty() => self.told(told),
            Some((session, signal)) = inputs.signals.recv() => {
                self.signal(session, signal);
                for _ in 0..AT_ONCE {
                    let Ok((session, signal)) = inputs.signals.try_recv() else { break };
                    self.signal(session, signal);
                }
            }
            Some((session, said)) = inputs.said.recv() => self.said(session, said),
            opened = self.opening.done() => self.opened(opened)?,
            () = wake => self.tell([EngineEvent::Tick]),
        }
        Ok(())
    }

    fn told(&mut self, told: FinishedTask) {
        match told {
            FinishedTask::OfSession(number, event) => {
                if self.is_current(number) {
                    self.tell_of_session(event);
                }
            }
            FinishedTask::Kept(event) => {
                self.keeping = false;
                self.keep_next();
                self.tell([event]);
            }
            FinishedTask::Counted(order, answer) => {
                self.is_counting = false;
                let counted = self.counted(answer);
                self.tell([EngineEvent::ReturnsCounted(order, counted)]);
            }
            FinishedTask::Recorded(order, tags, Ok(())) => {
                for tag in tags {
                    self.contents.remove(&tag);
                }
                self.tell([EngineEvent::Recorded(order)]);
            }
            FinishedTask::Recorded(order, _, Err(why)) => self.tell([EngineEvent::RecordFailed(order, why)]),
        }
    }

    fn tell_of_session(&mut self, event: EngineEvent) {
        if matches!(event, EngineEvent::Lost | EngineEvent::Failed(_)) {
            self.lose();
        }
        self.tell([event]);
    }

    fn is_current(&self, number: u32) -> bool {
        self.session.as_ref().is_some_and(|session| session.number == number)
    }

    fn signal(&mut self, number: u32, signal: SessionSignal) {
        if !self.is_current(number) {
            return;
        }
        match signal {
            SessionSignal::Blocked => self.tell([EngineEvent::Blocked]),
            SessionSignal::Unblocked => self.tell([EngineEvent::Unblocked]),
            SessionSignal::Lost => self.tell_of_session(EngineEvent::Lost),
            SessionSignal::Failed(why) => self.tell_of_session(EngineEvent::Failed(why)),
            SessionSignal::Published(published) => {
                let events: Vec<_> = published.into_iter().map(|one| self.published(one)).collect();
                self.tell(events);
            }
        }
    }

    fn published(&mut self, published: Published) -> EngineEvent {
        match published {
            Published::Confirmed(tag) => EngineEvent::Confirmed(tag),
            Published::Returned(tag) => EngineEvent::Returned(tag),
            Published::Refused(tag, parcel) => {
                if let Some(content) = self.contents.get_mut(&tag) {
                    content.parcel = Some(parcel);
                }
                EngineEvent::Refused(tag)
            }
        }
    }

    fn said(&mut self, number: u32, said: JudgeOutput) {
        if !self.is_current(number) {
            return;
        }
        match said {
            JudgeOutput::Cancelled => self.tell([EngineEvent::Cancelled]),
            JudgeOutput::Judged(messages, _memory) => {
                let mut events = Vec::with_capacity(messages.len());
                for JudgedMessage { tag, bytes, verdict, content } in messages {
                    self.contents.extend(content.map(|content| (tag, content)));
                    events.push(EngineEvent::Read { tag, bytes, verdict });
                }
                self.tell(events);
            }
        }
    }

    fn opened(&mut self, opened: Result<(Session, u64), BrokerError>) -> Result<(), BrokerError> {
        let (session, ready) = opened?;
        self.session = Some(session);
        // The broker reports again if a new connection is blocked.
        self.tell([EngineEvent::Unblocked]);
        self.tell([EngineEvent::Opened { ready }]);
        Ok(())
    }

    /// Both connections go, whichever of them was lost.
    fn lose(&mut self) {
        self.contents.clear();
        self.returns.clear();
        if let Some(session) = self.session.take() {
            self.opening.close_first(session);
        }
    }

    fn tell(&mut self, events: impl IntoIterator<Item = EngineEvent>) {
        let commands = self.engine.step(events, self.clock.now());
        for command in commands {
            self.obey(command);
        }
    }

    fn obey(&mut self, command: EngineCommand) {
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
            EngineCommand::Look(order) => self.look(order),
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
            let told = FinishedTask::OfSession(session.number, EngineEvent::Lost);
            self.answers.push(std::future::ready(told).boxed());
        }
    }

    fn publish(&mut self, tag: Tag) {
        let Some(session) = &self.session else { return };
        let parcel = self.contents.get_mut(&tag).and_then(|content| content.parcel.take());
        let handed = parcel.is_some_and(|parcel| session.parcels.try_send((tag, parcel)).is_ok());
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
