//! A model of the broker: the replayed queue, the target, and the messages in flight.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jiff::Timestamp;
use redrive_replay::count::Count;
use redrive_replay::engine::outcome::{Checkpoint, ReplayOutcome};
use redrive_replay::engine::{
    CommandNumber, DeliveredMessage, EngineCommand, EngineEvent, MessageAction, Tag, TargetQueueState,
};
use redrive_replay::policy::TargetReport;
use redrive_replay::run::{CheckedTarget, CountedReturns, Run, RunCommand, RunEvent};

use super::capacity::TargetCapacity;
use super::kinds::Kinds;
use super::scope::Scope;
use super::setup::outcome;

/// The first id of the messages that are dead-lettered after the fence.
pub(crate) const LATER: u32 = 100_000;

/// The size of every message.
pub(crate) const BYTES: u64 = 1_300;

struct Consumer {
    pass: u32,
    channel: u16,
    prefetch: usize,
    cancelling: bool,
}

/// The state of the broker and of the journal.
pub(crate) struct Broker {
    pub(crate) kinds: Kinds,
    pub(crate) scope: Scope,
    /// `None` for a target that needs no permits.
    pub(crate) capacity: Option<TargetCapacity>,
    /// Requeued messages. They are delivered before all others, in the order in which they were requeued.
    returned: VecDeque<u32>,
    ready: VecDeque<u32>,
    unacked: BTreeMap<(u16, u64), u32>,
    numbers: BTreeMap<u16, u64>,
    consumer: Option<Consumer>,
    /// Acknowledgements that may still be lost with the connection.
    acks: VecDeque<(u16, u64)>,
    flying: Vec<(Tag, u32)>,
    /// Publishes whose confirms the engine no longer waits for.
    given_up: BTreeSet<Tag>,
    pub(crate) target: BTreeMap<u32, u32>,
    confirmed: BTreeSet<u32>,
    recorded: BTreeSet<u32>,
    tags: BTreeMap<Tag, u32>,
    answers: VecDeque<RunEvent>,
    checkpoints: VecDeque<(CommandNumber, Checkpoint)>,
    records: VecDeque<(CommandNumber, Vec<Tag>)>,
    pub(crate) durable: Option<Checkpoint>,
    pub(crate) ended: Option<ReplayOutcome>,
    pub(crate) most_flying: u64,
    pub(crate) later: u32,
    /// The times at which the messages that have failed again were moved.
    pub(crate) failed_again: Vec<Timestamp>,
    opened: bool,
    /// Whether a connection was lost. The next worker can't know how many messages were requeued then.
    lost: bool,
    /// Whether messages were requeued behind earlier requeued ones, which changes their order.
    pub(crate) disordered: bool,
    returning: bool,
    /// The checks since the last delivery that have found no ready messages.
    empty_checks: u32,
    /// Whether a check has reported no ready messages although there were some.
    misled: bool,
}

impl Broker {
    pub(crate) fn new(count: u32, kinds: Kinds) -> Self {
        Self {
            kinds,
            scope: Scope::default(),
            capacity: None,
            returned: VecDeque::new(),
            ready: (0..count).collect(),
            unacked: BTreeMap::new(),
            numbers: BTreeMap::new(),
            consumer: None,
            acks: VecDeque::new(),
            flying: Vec::new(),
            given_up: BTreeSet::new(),
            target: BTreeMap::new(),
            confirmed: BTreeSet::new(),
            recorded: BTreeSet::new(),
            tags: BTreeMap::new(),
            answers: VecDeque::new(),
            checkpoints: VecDeque::new(),
            records: VecDeque::new(),
            durable: None,
            ended: None,
            most_flying: 0,
            later: 0,
            failed_again: Vec::new(),
            opened: false,
            lost: false,
            disordered: false,
            returning: false,
            empty_checks: 0,
            misled: false,
        }
    }

    /// Everything in the replayed queue, in the order in which it would be served.
    pub(crate) fn origin(&self) -> Vec<u32> {
        let held = self.unacked.values().copied();
        self.returned.iter().copied().chain(held).chain(self.ready.iter().copied()).collect()
    }

    /// The unacknowledged deliveries, by channel and delivery tag.
    pub(crate) fn held(&self) -> BTreeSet<(u16, u64)> {
        self.unacked.keys().copied().collect()
    }

    /// Whether a message is accounted for: in the replayed queue, in the target, or recorded as deleted.
    pub(crate) fn has(&self, id: u32, origin: &BTreeSet<u32>) -> bool {
        let deleted = self.kinds.decision(id) == MessageAction::Discard && self.recorded.contains(&id);
        origin.contains(&id) || self.target.contains_key(&id) || deleted
    }

    /// Copies in the target beyond the first of each message.
    pub(crate) fn duplicates(&self) -> u32 {
        self.target.values().map(|copies| copies - 1).sum()
    }

    /// Messages that are in the target and still in the replayed queue.
    pub(crate) fn doubled(&self) -> usize {
        self.origin().iter().filter(|id| self.target.contains_key(id)).count()
    }

    /// Messages beyond the fence that left the replayed queue.
    pub(crate) fn moved_later(&self) -> u32 {
        let origin: BTreeSet<_> = self.origin().into_iter().collect();
        u32::try_from((0..self.later).filter(|later| !origin.contains(&(LATER + later))).count()).unwrap()
    }

    /// Dead-letters a message behind the fence. Does nothing until the fence is durable, because before that no message
    /// has moved and a new fence is equally valid.
    pub(crate) fn another_dies(&mut self) {
        if self.durable.is_none() {
            return;
        }
        self.ready.push_back(LATER + self.later);
        self.later += 1;
    }

    /// Replaces the answer to any pending count, as the driver does.
    fn count_returns(&mut self, since: Timestamp) {
        let count = self.failed_again.iter().filter(|moved| **moved >= since).count();
        let counted = CountedReturns::of(Count::Complete(count as u64));
        self.answers.retain(|answer| !matches!(answer, RunEvent::ReturnsCounted(_)));
        self.answers.push_back(RunEvent::ReturnsCounted(Some(vec![counted])));
    }

    /// Executes the commands of a run, and checks the invariants at each one.
    pub(crate) fn obey(&mut self, commands: Vec<RunCommand>, run: &Run) {
        for command in commands {
            self.check_returns(&command);
            match command {
                RunCommand::Engine(command) => self.obey_engine(command),
                RunCommand::CheckQueues(number, _) => self.check_queues(number),
                RunCommand::CountReturns(queries) => self.count_returns(queries[0].fence.time),
                RunCommand::Disconnect => {}
                RunCommand::Observe(observation) => panic!("the part is not observed: {observation:?}"),
                RunCommand::End => {
                    assert!(self.unacked.is_empty(), "ended with messages unacknowledged");
                    assert!(self.consumer.is_none(), "ended with a consumer");
                    self.ended = Some(outcome(run));
                }
            }
            let flying = self.flying.iter().filter(|(tag, _)| !self.given_up.contains(tag)).count();
            let open = flying + self.acks.len();
            self.most_flying = self.most_flying.max(open as u64);
        }
    }

    fn obey_engine(&mut self, command: EngineCommand) {
        match command {
            EngineCommand::Open { .. } => self.open(),
            EngineCommand::Consume { pass, channel, prefetch } => {
                if channel == 0 {
                    self.numbers.clear();
                    self.tags.clear();
                }
                let prefetch = usize::from(prefetch);
                self.check_nothing_comes();
                self.consumer = Some(Consumer { pass, channel, prefetch, cancelling: false });
            }
            EngineCommand::Cancel => {
                let consumer = self.consumer.as_mut().filter(|consumer| !consumer.cancelling);
                consumer.expect("there was a consumer to cancel").cancelling = true;
                self.answers.push_back(EngineEvent::Cancelled.into());
            }
            EngineCommand::Publish(tag) => self.publish(tag),
            EngineCommand::Record(command, tags) => self.records.push_back((command, tags)),
            EngineCommand::Forget(tag) => self.give_up(tag),
            EngineCommand::Ack { channel, number, multiple } => self.ack(channel, number, multiple),
            EngineCommand::Requeue { channel, messages } => self.take_back(channel, messages),
            EngineCommand::Flush(command) => {
                while let Some(ack) = self.acks.pop_front() {
                    self.unacked.remove(&ack);
                }
                self.answers.push_back(EngineEvent::Flushed(command).into());
            }
            EngineCommand::Checkpoint(command, checkpoint) => {
                self.checkpoints.push_back((command, checkpoint))
            }
            EngineCommand::CheckQueues(_) => panic!("the run adds the targets to each check"),
            EngineCommand::Unlock => {
                assert!(self.unacked.is_empty(), "unlocked with messages unacknowledged")
            }
            EngineCommand::Close => self.lose(usize::MAX),
        }
    }

    fn decision(&self, id: u32) -> MessageAction {
        self.scope.decision(self.kinds, id)
    }

    fn check_queues(&mut self, number: CommandNumber) {
        let ready = (self.returned.len() + self.ready.len()) as u64;
        self.empty_checks += u32::from(ready == 0);
        let target = Some(TargetQueueState { ready: 0, consumers: 1 });
        let report = TargetReport { target, observation: None };
        let targets = vec![CheckedTarget { report, ..CheckedTarget::default() }];
        self.answers.push_back(RunEvent::QueuesChecked { number, ready, targets });
        if let Some(capacity) = &mut self.capacity {
            let in_flight =
                self.flying.iter().map(|(tag, _)| *tag).filter(|tag| !self.given_up.contains(tag));
            capacity.on_check(number, in_flight.collect());
        }
    }

    fn give_up(&mut self, tag: Tag) {
        self.given_up.insert(tag);
        self.capacity.iter_mut().for_each(|capacity| capacity.on_publish_failed(tag));
    }

    fn publish(&mut self, tag: Tag) {
        let id = self.tags[&tag];
        let stays = matches!(self.decision(id), MessageAction::Discard | MessageAction::Leave { .. });
        assert!(!stays, "it is not to be published");
        let kept = self.durable.as_ref().and_then(|checkpoint| checkpoint.started);
        assert!(kept.is_some(), "after a crash nobody would know when it began");
        self.capacity.iter_mut().for_each(|capacity| capacity.on_publish(tag));
        self.flying.push((tag, id));
    }

    fn open(&mut self) {
        assert!(self.unacked.is_empty(), "opened with messages unacknowledged");
        self.opened = true;
        self.capacity.iter_mut().for_each(TargetCapacity::revoke);
        // Replaces the answer to any pending `Open`.
        self.answers.retain(|answer| !matches!(answer, RunEvent::Engine(EngineEvent::Opened { .. })));
        let ready = (self.returned.len() + self.ready.len()) as u64;
        self.answers.push_back(EngineEvent::Opened { ready }.into());
    }

    /// Asserts that no delivery is in flight when a consumer is cancelled, because it would be requeued out of order.
    /// A new dead letter can arrive at any time, so only a queue that has stayed empty excuses unused credit.
    fn check_nothing_comes(&self) {
        let Some(consumer) = &self.consumer else { return };
        let channel = consumer.channel;
        let covered = self.acks.iter().filter(|(of, _)| *of == channel).count();
        let unacked = self.unacked.range((channel, 0)..=(channel, u64::MAX)).count();
        assert!(
            unacked - covered >= consumer.prefetch || self.empty_checks >= 2 || self.misled,
            "cancelled with {} of {} held: others may be on their way",
            unacked - covered,
            consumer.prefetch
        );
    }

    fn check_returns(&mut self, command: &RunCommand) {
        let returns = matches!(command, RunCommand::Engine(EngineCommand::Requeue { .. }));
        if returns && !self.returning && !self.returned.is_empty() {
            assert!(self.lost, "returned behind what was returned before");
            self.disordered = true;
        }
        self.returning = returns;
    }

    fn ack(&mut self, channel: u16, number: u64, multiple: bool) {
        let from = if multiple { 0 } else { number };
        let covered: Vec<_> = self.unacked.range((channel, from)..=(channel, number)).collect();
        let fresh: Vec<_> =
            covered.into_iter().filter(|(key, _)| !self.acks.contains(key)).map(|(k, v)| (*k, *v)).collect();
        assert!(fresh.iter().any(|(key, _)| *key == (channel, number)), "acknowledged twice, or never read");
        for (key, id) in fresh {
            let decision = self.decision(id);
            assert!(!matches!(decision, MessageAction::Leave { .. }), "{id} was not selected");
            assert!(self.recorded.contains(&id), "{id} was acknowledged before its record");
            assert!(
                decision == MessageAction::Discard || self.confirmed.contains(&id),
                "{id} was acknowledged before its confirm"
            );
            self.acks.push_back(key);
        }
    }

    fn take_back(&mut self, channel: u16, messages: u64) {
        assert!(self.consumer.is_none(), "returned while the consumer would get it again");
        assert!(self.acks.is_empty(), "returned before all acknowledgements were sure");
        let keys: Vec<_> =
            self.unacked.range((channel, 0)..=(channel, u64::MAX)).map(|(key, _)| *key).collect();
        assert_eq!(keys.len() as u64, messages, "the channel's messages are counted");
        for key in keys {
            self.returned.extend(self.unacked.remove(&key));
        }
    }

    /// Drops the connections. The last `unarrived` acknowledgements never reach the broker.
    pub(crate) fn lose(&mut self, unarrived: usize) {
        self.lost = true;
        self.capacity.iter_mut().for_each(TargetCapacity::revoke);
        self.disordered |= !self.returned.is_empty();
        let keep = self.acks.len().saturating_sub(unarrived);
        for ack in self.acks.drain(..).take(keep) {
            self.unacked.remove(&ack);
        }
        self.acks.clear();
        for id in std::mem::take(&mut self.unacked).into_values() {
            self.returned.push_back(id);
        }
        // Unconfirmed publishes may still have arrived.
        for (index, (_, id)) in std::mem::take(&mut self.flying).into_iter().enumerate() {
            if index % 2 == 0 && !self.kinds.is_unroutable(id) {
                *self.target.entry(id).or_default() += 1;
            }
        }
        self.given_up.clear();
        self.consumer = None;
        self.answers.clear();
        self.records.clear();
        self.opened = false;
    }

    /// Crashes the worker, which loses its unsaved checkpoints.
    pub(crate) fn crash(&mut self, unarrived: usize) {
        self.checkpoints.clear();
        self.ended = None;
        self.lose(unarrived);
    }

    /// The consumer's next message, if it may have one.
    pub(crate) fn deliver(&mut self) -> Option<RunEvent> {
        let consumer = self.consumer.as_ref()?;
        let (pass, channel) = (consumer.pass, consumer.channel);
        if self.unacked.range((channel, 0)..=(channel, u64::MAX)).count() >= consumer.prefetch {
            return None;
        }
        let id = self.returned.pop_front().or_else(|| self.ready.pop_front())?;
        self.empty_checks = 0;
        let number = self.numbers.entry(channel).or_default();
        *number += 1;
        let tag = Tag { pass, channel, number: *number };
        self.unacked.insert((channel, tag.number), id);
        self.tags.insert(tag, id);
        Some(EngineEvent::Read(DeliveredMessage::new(tag, BYTES, self.decision(id))).into())
    }

    /// Makes the pending checks report no ready messages, as if the rest were in flight to the consumer.
    pub(crate) fn shows_nothing_ready(&mut self) {
        for answer in &mut self.answers {
            if let RunEvent::QueuesChecked { ready, .. } = answer {
                self.misled = true;
                *ready = 0;
            }
        }
    }

    /// Another client moves all undelivered messages to the target.
    pub(crate) fn is_emptied(&mut self) {
        let taken = self.returned.drain(..).chain(self.ready.drain(..));
        self.target.extend(taken.map(|id| (id, 1)));
    }

    /// Ends the n-th publish in flight, as refused, unroutable or confirmed.
    pub(crate) fn publish_ends(&mut self, n: usize, refuse: bool) -> Option<RunEvent> {
        if self.flying.is_empty() {
            return None;
        }
        let (tag, id) = self.flying.remove(n % self.flying.len());
        if refuse {
            self.capacity.iter_mut().for_each(|capacity| capacity.on_publish_failed(tag));
            return Some(EngineEvent::Refused(tag).into());
        }
        if self.kinds.is_unroutable(id) {
            return Some(EngineEvent::Unroutable(tag).into());
        }
        *self.target.entry(id).or_default() += 1;
        self.confirmed.insert(id);
        Some(EngineEvent::Confirmed(tag).into())
    }

    /// A publish arrives, and its confirm does not.
    pub(crate) fn confirm_is_lost(&mut self) {
        if let Some((_, id)) = self.flying.pop()
            && !self.kinds.is_unroutable(id)
        {
            *self.target.entry(id).or_default() += 1;
        }
    }

    /// Whether an answer is due.
    pub(crate) fn is_asked(&self) -> bool {
        !self.answers.is_empty()
    }

    /// Whether the next answer is the result of a queue check.
    pub(crate) fn next_is_check(&self) -> bool {
        matches!(self.answers.front(), Some(RunEvent::QueuesChecked { .. }))
    }

    /// Messages that were published so far.
    pub(crate) fn published(&self) -> u32 {
        self.target.values().sum::<u32>() + u32::try_from(self.flying.len()).unwrap()
    }

    pub(crate) fn answer(&mut self) -> Option<RunEvent> {
        let mut answer = self.answers.pop_front();
        if let Some(RunEvent::QueuesChecked { number, targets, .. }) = &mut answer {
            targets[0].report.observation = self.capacity.as_mut().map(|capacity| capacity.answer(*number));
        }
        if matches!(answer, Some(RunEvent::Engine(EngineEvent::Cancelled))) {
            self.check_nothing_comes();
            self.consumer = None;
        }
        answer
    }

    pub(crate) fn record(&mut self, succeed: bool) -> Option<RunEvent> {
        let (command, tags) = self.records.pop_front()?;
        if !succeed {
            return Some(EngineEvent::RecordFailed(command, "no room".into()).into());
        }
        self.recorded.extend(tags.iter().filter_map(|tag| self.tags.get(tag)));
        Some(EngineEvent::Recorded(command).into())
    }

    pub(crate) fn keep(&mut self, succeed: bool) -> Option<RunEvent> {
        let (command, checkpoint) = self.checkpoints.pop_front()?;
        if !succeed {
            return Some(EngineEvent::CheckpointFailed(command, "no answer".into()).into());
        }
        self.durable = Some(checkpoint);
        Some(EngineEvent::Checkpointed(command).into())
    }
}
