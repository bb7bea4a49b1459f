//! A model of a leased queue with late counts, and of a consumer whose failures take minutes to return.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::engine::{
    ConsumerEvidence, DrainedRead, Engine, EngineCommand, EngineEvent, EngineOptions, LeasedRun,
    MessageAction, ReadExtent, ReturnCount, Setup, Tag, TargetObservation, TargetQueueState,
};
use redrive_replay::exits::TargetPermit;
use redrive_replay::selection::message_groups::GroupKey;
use redrive_replay::settings::KeptReason;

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
    pub(super) engine: Engine,
    pub(super) queue: LeasedQueue,
    pub(super) now: Duration,
    pub(super) held: BTreeMap<Tag, DeadLetter>,
    pub(super) events: VecDeque<EngineEvent>,
    pub(super) deliveries: u64,
    pub(super) scans: u64,
    pub(super) is_out_of_time: bool,
    /// When the consumer has last had unfinished messages.
    last_busy: Duration,
    publishes: u64,
    /// The last tag and the prefetch.
    consumer: Option<(Tag, u16)>,
    acks: u64,
    drained: Option<DrainedRead>,
    failing: VecDeque<(Duration, u64)>,
    depths: BTreeMap<Duration, u64>,
    end: Option<RunEnd>,
}

impl LeasedReplay {
    pub(super) fn new(queue: LeasedQueue, setup: Setup, run: LeasedRun, planned: Option<u64>) -> Self {
        let now = Duration::from_secs(1_800_000_000);
        let options =
            EngineOptions { extent: ReadExtent::UntilDrained(run), planned, ..EngineOptions::default() };
        Self {
            engine: Engine::start(setup, options, now),
            depths: [(Duration::ZERO, queue.visible.len() as u64)].into(),
            queue,
            now,
            held: BTreeMap::new(),
            events: [EngineEvent::Tick].into(),
            deliveries: 0,
            scans: 0,
            is_out_of_time: false,
            last_busy: now,
            publishes: 0,
            consumer: None,
            acks: 0,
            drained: None,
            failing: VecDeque::new(),
            end: None,
        }
    }

    pub(super) fn moved(&self) -> u64 {
        self.engine.counts().replayed
    }

    pub(super) fn finish(&mut self) -> ReplayOutcome {
        self.run_until(|replay| replay.end.is_some());
        assert!(self.held.is_empty());
        let Some(RunEnd::Finished(outcome)) = self.end.clone() else { panic!("the run was interrupted") };
        outcome
    }

    pub(super) fn run_until(&mut self, is_reached: impl Fn(&Self) -> bool) {
        while !is_reached(self) {
            assert_eq!(self.end, None);
            let event = self.events.pop_front().or_else(|| self.poll()).unwrap_or_else(|| self.wait());
            for command in self.engine.step([event], self.now) {
                let answer = self.answer(command);
                self.events.extend(answer);
            }
            self.depths.insert(self.now, (self.queue.visible.len() + self.held.len()) as u64);
        }
    }

    fn wait(&mut self) -> EngineEvent {
        self.now = self.engine.wake().unwrap().min(self.now + Duration::from_secs(1));
        while let Some(&(time, publish)) = self.failing.front()
            && time <= self.now
        {
            self.failing.pop_front();
            let position = if self.queue.delivers_returns_first { 0 } else { self.queue.visible.len() };
            self.queue.visible.insert(position, DeadLetter::ReturnOf(publish));
        }
        EngineEvent::Tick
    }

    fn reach(&self) -> usize {
        if self.queue.is_one_group { 10 } else { usize::MAX }
    }

    fn poll(&mut self) -> Option<EngineEvent> {
        let (last, prefetch) = self.consumer?;
        if self.held.range(Tag { number: 0, ..last }..).count() >= prefetch.into() {
            return None;
        }
        if self.queue.visible.is_empty() || self.held.len() >= self.reach() {
            let read = DrainedRead {
                after_acks: self.queue.is_one_group.then_some(self.acks),
                is_complete: !self.queue.has_hidden_messages,
            };
            self.engine.observe_drained(read);
            return (self.drained.replace(read) != Some(read)).then_some(EngineEvent::Tick);
        }
        let letter = self.queue.visible.pop_front()?;
        let tag = Tag { number: last.number + 1, ..last };
        self.consumer = Some((tag, prefetch));
        self.held.insert(tag, letter);
        self.deliveries += 1;
        self.engine.observe_returns(publish_of(letter));
        if let DeadLetter::InGroup(group) = letter {
            self.engine.observe_group(tag, Some(GroupKey::of_name(&group.to_string())));
        }
        let decision = match letter {
            DeadLetter::Selected | DeadLetter::InGroup(_) => MessageAction::Publish { over_limit: false },
            _ => MessageAction::Leave { why: KeptReason::NotSelected, name: None },
        };
        Some(EngineEvent::Read { tag, bytes: 100, decision })
    }

    fn count(&self) -> u64 {
        let (_, late) =
            self.depths.range(..=self.now.saturating_sub(self.queue.count_delay)).next_back().unwrap();
        self.queue.wrong_count.unwrap_or(*late)
    }

    fn publish(&mut self, tag: Tag) -> EngineEvent {
        self.publishes += 1;
        self.last_busy = self.now;
        if self.publishes <= self.queue.refusals {
            return EngineEvent::Refused(tag);
        }
        if self.queue.fails.is_some_and(|fails| fails(self.publishes)) {
            self.failing.push_back((self.now + FAILURE_TIME, self.publishes));
        }
        EngineEvent::Confirmed(tag)
    }

    fn observe_consumer(&mut self) {
        if self.queue.is_consumer_stopped || !self.failing.is_empty() {
            self.last_busy = self.now;
        }
        let finished = if self.now > self.last_busy + self.queue.count_delay { self.moved() } else { 0 };
        let consumers =
            Some(ConsumerEvidence { finished, arrived_elsewhere: 0, is_out_of_time: self.is_out_of_time });
        self.engine.observe_target(TargetObservation {
            consumers,
            ..TargetObservation::new(TargetPermit::Allows(u64::MAX))
        });
    }

    pub(super) fn has_sent_test(&self) -> bool {
        self.moved() > 0 && self.held.is_empty() && self.events.is_empty()
    }

    fn scan(&mut self) -> ReturnCount {
        assert!(self.held.is_empty());
        self.scans += 1;
        let found =
            Vec::from_iter(self.queue.visible.iter().take(self.reach()).copied().filter_map(publish_of));
        let count = ReturnCount::Returned(found.len() as u64);
        self.engine.observe_returns(found);
        if self.queue.visible.len() > self.reach() { ReturnCount::TooMany } else { count }
    }

    fn answer(&mut self, command: EngineCommand) -> Option<EngineEvent> {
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
            EngineCommand::CheckQueues(number) => {
                let ready = if self.queue.is_consumer_stopped { self.publishes } else { 0 };
                self.observe_consumer();
                let target = Some(TargetQueueState { ready, consumers: 0 });
                return Some(EngineEvent::QueuesChecked { number, ready: self.count(), target });
            }
            EngineCommand::CountReturns { number, .. } => {
                return Some(EngineEvent::ReturnsCounted(number, self.scan()));
            }
            EngineCommand::Forget(_) | EngineCommand::Unlock => {}
            EngineCommand::Close => panic!("the pass has not settled"),
            EngineCommand::End(end) => self.end = Some(end),
        }
        None
    }
}

fn publish_of(letter: DeadLetter) -> Option<u64> {
    if let DeadLetter::ReturnOf(publish) = letter { Some(publish) } else { None }
}
