//! Follows the moved messages through the queue that consumers read.
//!
//! Each sample with new moves sets a *mark*. The first counts that include those moves show where the queue ended then.
//! Later samples show how many messages in front of that end are left.
//!
//! Counts that prove nothing can still be a hint:
//!
//! - On RabbitMQ, fewer messages are ready than were moved, by more than the consumers' prefetch. That count is never
//!   late. It is not used if a client polls or does not acknowledge, or if the queue delays retries or has a TTL.
//! - On SQS, the total has stayed at its earlier level for a minute. Or the visible messages and those in flight have
//!   each been zero since the move showed, and no more messages are delayed than before.
//!
//! Otherwise a message is presumed finished once a longer wait would show nothing:
//!
//! - On RabbitMQ, after [`MAX_JOB_TIME`] in which consumers hold more messages than before, unless a backlog waits. A
//!   quorum queue counts as a priority queue once it has shown ready messages of different priorities.
//! - On NATS, if few messages are pending, after `max_deliver` times `ack_wait`, or the `backoff`.
//! - On SQS, after the delay and `maxReceiveCount` visibility timeouts, unless the queue is shrinking or still seems to
//!   have all moved messages.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::position::{QueueOrder, QueuePosition};
use crate::settings::thresholds::{STATISTICS_DELAY, STATISTICS_INTERVAL, TEST_MESSAGES, WINDOW};

/// How long one message is assumed to stay in work, if nothing shows whether it does.
pub const MAX_JOB_TIME: Duration = Duration::from_secs(300);

/// How long a failure is assumed to take at least, if the broker shows nothing of the target.
const MIN_UNSEEN_FAILURE_TIME: Duration = Duration::from_secs(10);

/// Beyond this number, a new mark replaces the last one.
const MAX_MARKS: usize = 256;

/// The moved messages that consumers have finished, with or without success.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FinishedMessages {
    /// A lower bound. Results report this number.
    pub certain: u64,
    /// Includes the messages about which a longer wait would show nothing. The pace and all waits follow this number.
    pub presumed: u64,
}

impl FinishedMessages {
    /// Leaves out the first `earlier` messages.
    pub fn beyond(self, earlier: u64) -> Self {
        Self {
            certain: self.certain.saturating_sub(earlier),
            presumed: self.presumed.saturating_sub(earlier),
        }
    }

    pub(super) fn raise(&mut self, certain: u64, presumed: u64) {
        self.certain = self.certain.max(certain);
        self.presumed = self.presumed.max(presumed).max(self.certain);
    }
}

/// The messages up to a mark that consumers have not finished.
#[derive(Clone, Copy, Default)]
struct UnfinishedMessages {
    at_most: u64,
    presumed: u64,
    /// Those that the order of the queue shows, or that no other message can stand for.
    known: u64,
    /// Whether those that consumers hold are presumed to be other messages, only because a backlog fills each prefetch.
    ignores_held: bool,
}

#[derive(Debug)]
struct MoveMark {
    moved: u64,
    time: Timestamp,
    end: Option<MarkedEnd>,
}

#[derive(Debug)]
struct MarkedEnd {
    position: QueuePosition,
    time: Timestamp,
    departures: QueueDepartures,
    /// The first count of deliveries that is newer than `position`.
    deliveries: Option<u64>,
    /// When consumers had got past it, apart from the messages that they hold.
    passed: Option<Timestamp>,
    /// The fewest unfinished messages in front of it, and since when.
    closest: (u64, Timestamp),
    /// The lowest count of each kind since its messages could be delivered.
    lowest: Option<MessageCounts>,
}

/// The messages of a queue that shows no order.
#[derive(Clone, Copy, Debug)]
struct MessageCounts {
    ready: u64,
    in_work: u64,
    delayed: u64,
}

impl MessageCounts {
    fn of(position: &QueuePosition) -> Self {
        Self { ready: position.ready, in_work: position.held - position.delayed, delayed: position.delayed }
    }

    fn min(self, other: Self) -> Self {
        Self {
            ready: self.ready.min(other.ready),
            in_work: self.in_work.min(other.in_work),
            delayed: self.delayed.min(other.delayed),
        }
    }
}

/// Two lower bounds for the messages that have left a queue since its first sample.
#[derive(Clone, Copy, Debug, Default)]
struct QueueDepartures {
    deliveries: u64,
    /// The sum of all decreases of the depth.
    decreases: u64,
}

/// The samples of the queue, as far as marks need them.
#[derive(Debug, Default)]
struct QueueSamples {
    /// From before the first move.
    before: QueuePosition,
    last: QueuePosition,
    now: Timestamp,
    depth_since: Timestamp,
    last_increase: Timestamp,
    departures: QueueDepartures,
    has_live_traffic: bool,
    has_priorities: bool,
    /// How long a failure takes by the queue's settings.
    failure_time: Duration,
}

#[derive(Debug)]
pub(super) struct QueueProgress {
    samples: QueueSamples,
    marks: VecDeque<MoveMark>,
    pub(super) finished: FinishedMessages,
    /// Whether the last sample has shown a moved message in the queue.
    pub(super) has_known_message: bool,
    /// Whether a backlog has ever hidden which messages consumers hold.
    pub(super) has_ignored_held: bool,
}

impl QueueProgress {
    pub(super) fn new(before: QueuePosition, failure_time: Duration) -> Self {
        let has_live_traffic = before.depth() > 0;
        Self {
            samples: QueueSamples { before, has_live_traffic, failure_time, ..QueueSamples::default() },
            marks: VecDeque::new(),
            finished: FinishedMessages::default(),
            has_known_message: false,
            has_ignored_held: false,
        }
    }

    pub(super) fn depth_before(&self) -> u64 {
        self.samples.before.depth()
    }

    /// When a message last moved, or consumers last came closer to it.
    pub(super) fn last_advance(&self) -> Timestamp {
        self.marks
            .back()
            .map_or(Timestamp::UNIX_EPOCH, |mark| mark.end.as_ref().map_or(mark.time, |end| end.closest.1))
    }

    pub(super) fn record(&mut self, moved: u64, position: QueuePosition, now: Timestamp) {
        if moved > self.marks.back().map_or(0, |mark| mark.moved) {
            self.marks.truncate(MAX_MARKS - 1);
            self.marks.push_back(MoveMark { moved, time: now, end: None });
        }
        let has_counted_all = self.marks.back().is_some_and(|mark| mark.end.is_some());
        self.samples.has_live_traffic |= has_counted_all && position.depth() > self.samples.last.depth();
        self.samples.record(position, now);
        self.has_known_message = false;
        for mark in &mut self.marks {
            if let Some(left) = self.samples.count_unfinished(mark) {
                self.has_known_message |= left.known > 0;
                self.has_ignored_held |= left.ignores_held;
                self.finished
                    .raise(mark.moved.saturating_sub(left.at_most), mark.moved.saturating_sub(left.presumed));
            }
        }
        while self.marks.len() > 1 && self.marks[0].moved <= self.finished.presumed {
            self.marks.pop_front();
        }
    }
}

impl QueueSamples {
    fn record(&mut self, position: QueuePosition, now: Timestamp) {
        if let (QueueOrder::Deliveries(earlier), QueueOrder::Deliveries(current)) =
            (&self.last.order, &position.order)
        {
            let deliveries = current.zip(*earlier).map(|(current, earlier)| current.saturating_sub(earlier));
            self.departures.deliveries += deliveries.unwrap_or_default();
            self.departures.decreases += self.last.depth().saturating_sub(position.depth());
        }
        if position.depth() != self.last.depth() {
            self.depth_since = now;
        }
        if position.depth() > self.last.depth() {
            self.last_increase = now;
        }
        self.has_priorities |= position.has_priorities || self.before.has_priorities;
        self.last = position;
        self.now = now;
    }

    /// `None` if the sample shows nothing about the mark.
    fn count_unfinished(&self, mark: &mut MoveMark) -> Option<UnfinishedMessages> {
        let age = self.now.elapsed_since(mark.time);
        if self.last.is_hidden() {
            let could_have_failed = age >= self.failure_time.max(MIN_UNSEEN_FAILURE_TIME);
            return could_have_failed
                .then_some(UnfinishedMessages { at_most: u64::MAX, ..UnfinishedMessages::default() });
        }
        if age < self.last.delay {
            return None;
        }
        let end = mark.end.get_or_insert_with(|| MarkedEnd {
            position: self.last.clone(),
            time: self.now,
            departures: self.departures,
            deliveries: None,
            passed: None,
            closest: (u64::MAX, self.now),
            lowest: None,
        });
        let left = match (&self.last.order, &end.position.order) {
            (QueueOrder::Offsets(current), QueueOrder::Offsets(marked)) => self.by_offsets(current, marked),
            (QueueOrder::Sequences { acknowledged, delivered, .. }, QueueOrder::Sequences { stored, .. }) => {
                let stored = *stored;
                let left = self.by_sequences(*acknowledged, *delivered, stored);
                if *delivered >= stored || self.last.ready == 0 {
                    end.passed.get_or_insert(self.now);
                }
                if self.has_outlasted_redeliveries(end, mark.moved) {
                    UnfinishedMessages { presumed: 0, ..left }
                } else {
                    left
                }
            }
            (QueueOrder::Deliveries(_), _) => self.by_deliveries(end),
            _ => self.by_counts(end, mark.moved, age),
        };
        let at_most = left.at_most.min(self.last.depth());
        let presumed = left.presumed.min(at_most);
        if presumed < end.closest.0 {
            end.closest = (presumed, self.now);
        }
        Some(UnfinishedMessages { at_most, presumed, known: left.known.min(presumed), ..left })
    }

    /// A partition that has not grown has no moved record, however far behind it is. Its end falls when its last moved
    /// records are dead letters again.
    fn by_offsets(
        &self,
        current: &BTreeMap<i32, Range<u64>>,
        marked: &BTreeMap<i32, Range<u64>>,
    ) -> UnfinishedMessages {
        let mut left = 0;
        for (partition, Range { end, .. }) in marked {
            let earlier_end = match &self.before.order {
                QueueOrder::Offsets(before) => before.get(partition).map(|range| range.end),
                _ => None,
            };
            if earlier_end != Some(*end) {
                left += current
                    .get(partition)
                    .map_or(*end, |range| range.end.min(*end).saturating_sub(range.start));
            }
        }
        UnfinishedMessages { at_most: left, presumed: left, known: left, ignores_held: false }
    }

    fn by_sequences(&self, acknowledged: u64, delivered: u64, end: u64) -> UnfinishedMessages {
        let undelivered = end.saturating_sub(delivered).min(self.last.ready);
        let at_most = end.saturating_sub(acknowledged).min(undelivered + self.last.held);
        // The retries of earlier messages keep the ack floor where it was.
        let is_blocked = matches!(self.before.order, QueueOrder::Sequences { acknowledged: floor, .. } if floor == acknowledged);
        let presumed = if is_blocked { undelivered + self.newly_held() } else { at_most };
        let known = if is_blocked { undelivered } else { at_most };
        UnfinishedMessages { at_most, presumed, known, ignores_held: false }
    }

    /// A message that has used up its deliveries keeps the ack floor in place until nothing is pending, which live
    /// retries can prevent for ever. Many pending messages may be moved ones whose client asks for longer delays.
    fn has_outlasted_redeliveries(&self, end: &MarkedEnd, moved: u64) -> bool {
        !self.failure_time.is_zero()
            && end.passed.is_some_and(|time| self.now >= time.plus(self.failure_time))
            && self.has_live_traffic
            && 2 * self.newly_held() < moved
    }

    fn by_deliveries(&self, end: &mut MarkedEnd) -> UnfinishedMessages {
        let QueueDepartures { deliveries, decreases } = self.departures;
        // Each channel reports at its own time, and the interval is a setting of the broker.
        if self.now >= end.time.plus(STATISTICS_INTERVAL) && deliveries > end.departures.deliveries {
            end.deliveries.get_or_insert(deliveries);
        }
        let by_depth = end.position.depth().saturating_sub(decreases - end.departures.decreases);
        let by_counter = end
            .deliveries
            .map(|first| (end.position.ready + self.last.held).saturating_sub(deliveries - first));
        let in_front = by_depth.min(by_counter.unwrap_or(u64::MAX));
        if in_front == 0 {
            end.passed.get_or_insert(self.now);
        }
        // Later messages can overtake one that a consumer holds or requeues.
        let is_overdue = end.passed.is_some_and(|time| self.now >= time.plus(MAX_JOB_TIME));
        // Behind a backlog, consumers hold their whole prefetch, whichever messages those are.
        let has_backlog = end.position.ready > 0 && self.last.ready > 0;
        let suspect = if self.is_draining() { self.last.held } else { self.newly_held() };
        let presumed = if is_overdue || has_backlog { in_front } else { in_front.max(suspect) };
        let overtaken = if self.last.held == 0 { self.last.ready } else { self.last.held };
        // With priorities, any ready message may be a moved one too.
        let at_most = if self.has_priorities { self.last.depth() } else { in_front + overtaken };
        UnfinishedMessages {
            at_most,
            presumed,
            known: in_front,
            ignores_held: has_backlog && self.last.held > 0,
        }
    }

    /// Live traffic hides the moved messages among others. But a failing message stays in work until its time is over,
    /// so counts that have once been too low for the moved messages are a hint.
    fn by_counts(&self, end: &mut MarkedEnd, moved: u64, age: Duration) -> UnfinishedMessages {
        let depth = self.last.depth();
        if age >= self.last.delay + self.last.delivery_delay {
            let current = MessageCounts::of(&self.last);
            end.lowest = Some(end.lowest.map_or(current, |lowest| lowest.min(current)));
        }
        let is_as_before = depth == self.before.depth() && self.now >= self.depth_since.plus(self.last.delay);
        // A framework may send a failed message again, with a delay.
        let has_none = |counts: MessageCounts| {
            counts.ready + counts.in_work == 0 && counts.delayed <= self.before.delayed
        };
        let is_too_low = self.has_live_traffic && end.lowest.is_some_and(has_none);
        let is_shrinking = self.now < end.closest.1.plus(self.last.delay);
        let has_let_go =
            depth < self.before.depth() + moved || (self.last.held > 0 && self.newly_held() == 0);
        let is_over = self.has_live_traffic && age >= self.failure_time && !is_shrinking && has_let_go;
        UnfinishedMessages {
            at_most: depth,
            presumed: if is_as_before || is_too_low || is_over { 0 } else { depth },
            known: if self.has_live_traffic { 0 } else { depth },
            ignores_held: false,
        }
    }

    /// Whether the depth keeps falling. After an outage, earlier messages time out, and so hide the moved ones.
    fn is_draining(&self) -> bool {
        self.before.held >= TEST_MESSAGES
            && self.now >= self.last_increase.plus(WINDOW)
            && self.now < self.depth_since.plus(STATISTICS_DELAY)
    }

    fn newly_held(&self) -> u64 {
        self.last.held.saturating_sub(self.before.held)
    }
}
