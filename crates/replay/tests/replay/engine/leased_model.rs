//! A model of a leased queue with late counts, and of a consumer whose failures take minutes to return.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;
use redrive_replay::count::Count;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::engine::{
    DeliveredMessage, DrainedRead, EngineCommand, EngineEvent, EngineOptions, MessageAction, ReadExtent, Tag,
    TargetObservation, TargetQueueState,
};
use redrive_replay::evidence::{ConsumerSample, Evidence};
use redrive_replay::exits::TargetPermit;
use redrive_replay::policy::{LeasedRun, PartFacts, TargetReport};
use redrive_replay::results::progress::{
    ConsumerProgress, FailureTime, ProgressSample, QueueOrder, QueuePosition,
};
use redrive_replay::run::{
    CheckedTarget, CountedReturns, Part, PartState, Run, RunCommand, RunEvent, RunObservation,
};
use redrive_replay::selection::message_groups::GroupKey;
use redrive_replay::settings::{KeptReason, RunFence};

use super::setup::{RunSetup, outcome};

pub(super) const FENCE: RunFence = RunFence { count: 10, time: Timestamp::UNIX_EPOCH };
pub(super) const FAILURE_TIME: Duration = Duration::from_secs(90);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DeadLetter {
    Selected,
    /// A selected message of the group with this number.
    InGroup(usize),
    Other,
    ReturnOf(u64),
}

#[derive(Default)]
pub(super) struct LeasedQueue {
    pub(super) visible: VecDeque<DeadLetter>,
    /// Whether all messages are in one ordered group, of which a read sees ten.
    pub(super) is_one_group: bool,
    pub(super) has_hidden_messages: bool,
    pub(super) is_consumer_stopped: bool,
    pub(super) delivers_returns_first: bool,
    pub(super) count_delay: Duration,
    /// Replaces each count.
    pub(super) wrong_count: Option<u64>,
    /// Whether the publish with this number fails in the consumer.
    pub(super) fails: Option<fn(u64) -> bool>,
    /// The number of publishes that the target refuses at first.
    pub(super) refusals: u64,
}

pub(super) struct LeasedReplay {
    pub(super) run: Run,
    pub(super) queue: LeasedQueue,
    pub(super) now: Timestamp,
    pub(super) held: BTreeMap<Tag, DeadLetter>,
    pub(super) events: VecDeque<RunEvent>,
    pub(super) deliveries: u64,
    pub(super) scans: u64,
    /// The unfinished messages of the target at each time.
    unfinished: BTreeMap<Timestamp, u64>,
    /// The publishes that the consumer has taken.
    taken: u64,
    publishes: u64,
    /// The last tag and the prefetch.
    consumer: Option<(Tag, u16)>,
    acks: u64,
    drained: Option<DrainedRead>,
    failing: VecDeque<(Timestamp, u64)>,
    depths: BTreeMap<Timestamp, u64>,
    end: Option<ReplayOutcome>,
}

impl LeasedReplay {
    pub(super) fn new(queue: LeasedQueue, setup: RunSetup, run: LeasedRun, planned: Option<u64>) -> Self {
        let now = Timestamp::constant(1_800_000_000, 0);
        let RunSetup { limits, controls, checkpoint } = setup;
        let depth_at_plan = Some(FENCE);
        let options = EngineOptions {
            extent: ReadExtent::UntilDrained,
            planned,
            depth_at_plan,
            ..EngineOptions::default()
        };
        let facts = PartFacts {
            total: queue.visible.len() as u64,
            planned,
            depth_at_plan,
            reaches_consumers: true,
            is_observed: true,
            leased: Some(run),
            ..PartFacts::default()
        };
        let evidence =
            Evidence::new(ConsumerProgress::new(to_sample(0, 0, queue.count_delay), FailureTime::default()));
        let part = Part::new(facts, evidence, PartState { checkpoint, ..PartState::default() });
        Self {
            run: Run::new(vec![part], options, limits, controls, now),
            depths: [(Timestamp::UNIX_EPOCH, queue.visible.len() as u64)].into(),
            queue,
            now,
            held: BTreeMap::new(),
            events: [RunEvent::Tick].into(),
            deliveries: 0,
            scans: 0,
            unfinished: [(Timestamp::UNIX_EPOCH, 0)].into(),
            taken: 0,
            publishes: 0,
            consumer: None,
            acks: 0,
            drained: None,
            failing: VecDeque::new(),
            end: None,
        }
    }

    pub(super) fn moved(&self) -> u64 {
        self.run.counts().replayed
    }

    pub(super) fn state(&self) -> &PartState {
        self.run.parts()[0].state()
    }

    pub(super) fn finish(&mut self) -> ReplayOutcome {
        self.run_until(|replay| replay.end.is_some());
        assert!(self.held.is_empty());
        outcome(&self.run)
    }

    pub(super) fn run_until(&mut self, is_reached: impl Fn(&Self) -> bool) {
        while !is_reached(self) {
            assert_eq!(self.end, None);
            let event = self.events.pop_front().or_else(|| self.poll()).unwrap_or_else(|| self.wait());
            for command in self.run.step([event], self.now) {
                let answer = self.answer(command);
                self.events.extend(answer);
            }
            self.consume();
            self.depths.insert(self.now, (self.queue.visible.len() + self.held.len()) as u64);
        }
    }

    fn wait(&mut self) -> RunEvent {
        self.now = self.run.wake().unwrap().min(self.now + Duration::from_secs(1));
        while let Some(&(time, publish)) = self.failing.front()
            && time <= self.now
        {
            self.failing.pop_front();
            let position = if self.queue.delivers_returns_first { 0 } else { self.queue.visible.len() };
            self.queue.visible.insert(position, DeadLetter::ReturnOf(publish));
        }
        RunEvent::Tick
    }

    fn reach(&self) -> usize {
        if self.queue.is_one_group { 10 } else { usize::MAX }
    }

    fn poll(&mut self) -> Option<RunEvent> {
        let (last, prefetch) = self.consumer?;
        if self.held.range(Tag { number: 0, ..last }..).count() >= prefetch.into() {
            return None;
        }
        if self.queue.visible.is_empty() || self.held.len() >= self.reach() {
            let read = DrainedRead {
                after_acks: self.queue.is_one_group.then_some(self.acks),
                is_complete: !self.queue.has_hidden_messages,
            };
            return (self.drained.replace(read) != Some(read)).then(|| EngineEvent::Drained(read).into());
        }
        let letter = self.queue.visible.pop_front()?;
        let tag = Tag { number: last.number + 1, ..last };
        self.consumer = Some((tag, prefetch));
        self.held.insert(tag, letter);
        self.deliveries += 1;
        self.events.extend(publish_of(letter).map(|publish| RunEvent::ReturnsSeen(vec![publish])));
        let group = match letter {
            DeadLetter::InGroup(group) => Some(GroupKey::of_name(&group.to_string())),
            _ => None,
        };
        let decision = match letter {
            DeadLetter::Selected | DeadLetter::InGroup(_) => MessageAction::Publish { over_limit: false },
            _ => MessageAction::Leave { why: KeptReason::NotSelected, name: None },
        };
        Some(
            EngineEvent::Read(DeliveredMessage { group, ..DeliveredMessage::new(tag, 100, decision) }).into(),
        )
    }

    fn count(&self) -> u64 {
        let (_, late) = self.depths.range(..=self.now.minus(self.queue.count_delay)).next_back().unwrap();
        self.queue.wrong_count.unwrap_or(*late)
    }

    fn publish(&mut self, tag: Tag) -> EngineEvent {
        self.publishes += 1;
        if self.publishes <= self.queue.refusals {
            return EngineEvent::Refused(tag);
        }
        if self.queue.fails.is_some_and(|fails| fails(self.publishes)) {
            self.failing.push_back((self.now + FAILURE_TIME, self.publishes));
        }
        EngineEvent::Confirmed(tag)
    }

    fn consume(&mut self) {
        let arrived = self.publishes.saturating_sub(self.queue.refusals);
        if !self.queue.is_consumer_stopped {
            self.taken = arrived;
        }
        self.unfinished.insert(self.now, arrived - self.taken + self.failing.len() as u64);
    }

    fn sample_consumer(&self) -> ProgressSample {
        let delay = self.queue.count_delay;
        let (_, &late) = self.unfinished.range(..=self.now - delay).next_back().unwrap();
        if self.queue.is_consumer_stopped { to_sample(late, 0, delay) } else { to_sample(0, late, delay) }
    }

    pub(super) fn has_sent_test(&self) -> bool {
        self.moved() > 0 && self.held.is_empty() && self.events.is_empty()
    }

    fn scan(&mut self) -> RunEvent {
        assert!(self.held.is_empty());
        self.scans += 1;
        let found =
            Vec::from_iter(self.queue.visible.iter().take(self.reach()).copied().filter_map(publish_of));
        let is_complete = self.queue.visible.len() <= self.reach();
        let returned = if is_complete {
            Count::Complete(found.len() as u64)
        } else {
            Count::unknown("a group hides them")
        };
        self.events.push_back(RunEvent::ReturnsSeen(found));
        RunEvent::ReturnsCounted(Some(vec![CountedReturns { returned, suspected: 0 }]))
    }

    fn check_queues(&self) -> CheckedTarget {
        let ready = if self.queue.is_consumer_stopped { self.publishes } else { 0 };
        let report = TargetReport {
            target: Some(TargetQueueState { ready, consumers: 0 }),
            observation: Some(TargetObservation::new(TargetPermit::Allows(u64::MAX))),
        };
        CheckedTarget { report, ..CheckedTarget::default() }
    }

    fn answer(&mut self, command: RunCommand) -> Option<RunEvent> {
        Some(match command {
            RunCommand::Engine(command) => self.answer_engine(command)?.into(),
            RunCommand::CheckQueues(number, _) => {
                RunEvent::QueuesChecked { number, ready: self.count(), targets: vec![self.check_queues()] }
            }
            RunCommand::CountReturns(_) => self.scan(),
            RunCommand::Disconnect => RunEvent::Disconnected,
            RunCommand::Observe(RunObservation::Consumers(part)) => {
                RunEvent::ConsumersSampled { part, sample: ConsumerSample::Read(self.sample_consumer()) }
            }
            RunCommand::Observe(RunObservation::Remaining { .. }) => RunEvent::RemainingCounted {
                is_complete: !self.queue.has_hidden_messages,
                parts: vec![Default::default()],
            },
            RunCommand::Observe(RunObservation::FinalReturns { .. }) => {
                RunEvent::FinalReturnsCounted(vec![CountedReturns::of(Count::Complete(0))])
            }
            RunCommand::Observe(RunObservation::ReleasedQueue(part)) => {
                RunEvent::ReleasedQueueCounted { part, depth: Some(self.count()), problem: None }
            }
            RunCommand::Observe(RunObservation::Survey(_)) => panic!("the run is not adaptive"),
            RunCommand::End => {
                self.end = Some(outcome(&self.run));
                return None;
            }
        })
    }

    fn answer_engine(&mut self, command: EngineCommand) -> Option<EngineEvent> {
        match command {
            EngineCommand::Open { .. } => {
                self.acks = 0;
                self.drained = None;
                return Some(EngineEvent::Opened { ready: self.count() });
            }
            EngineCommand::Consume { pass, channel, prefetch } => {
                self.consumer = Some((Tag { pass, channel, number: 0 }, prefetch))
            }
            EngineCommand::Cancel => return self.consumer.take().map(|_| EngineEvent::Cancelled),
            EngineCommand::Publish(tag) => return Some(self.publish(tag)),
            EngineCommand::Record(number, _) => return Some(EngineEvent::Recorded(number)),
            EngineCommand::Ack { channel, number, multiple } => {
                let numbers = if multiple { 0 } else { number }..=number;
                for (_, letter) in
                    self.held.extract_if(.., |tag, _| tag.channel == channel && numbers.contains(&tag.number))
                {
                    assert!(matches!(letter, DeadLetter::Selected | DeadLetter::InGroup(_)));
                    self.acks += 1;
                }
            }
            EngineCommand::Requeue { channel, .. } => {
                let released =
                    self.held.extract_if(.., |tag, _| tag.channel == channel).map(|(_, letter)| letter);
                self.queue.visible = released.chain(self.queue.visible.drain(..)).collect();
            }
            EngineCommand::Flush(number) => return Some(EngineEvent::Flushed(number)),
            EngineCommand::Checkpoint(number, _) => return Some(EngineEvent::Checkpointed(number)),
            EngineCommand::Forget(_) | EngineCommand::Unlock => {}
            EngineCommand::Close | EngineCommand::CheckQueues(_) => panic!("unexpected: {command:?}"),
        }
        None
    }
}

fn publish_of(letter: DeadLetter) -> Option<u64> {
    if let DeadLetter::ReturnOf(publish) = letter { Some(publish) } else { None }
}

fn to_sample(ready: u64, held: u64, delay: Duration) -> ProgressSample {
    let target =
        QueuePosition { ready, held, delay, order: QueueOrder::Unordered, ..QueuePosition::default() };
    ProgressSample { target, retry_queues: Vec::new() }
}
