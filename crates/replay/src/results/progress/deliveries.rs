//! Finds messages that have left a queue without a delivery. A purge, an expiry and an overflow empty a queue as
//! consumers do, but the broker's counter of deliveries does not follow.
//!
//! If the target is a quorum queue or has had ready messages, the result waits for that counter. The pace does not.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::position::QueuePosition;
use super::time_series::TimeSeries;

/// The counter includes a delivery after this time, even on a broker that collects its statistics once a minute.
pub(super) const MAX_COUNTER_DELAY: Duration = Duration::from_secs(70);

#[derive(Debug, Default)]
pub(super) struct DeliveryCheck {
    last_depth: u64,
    /// Whether the first sample is from before the first move.
    pub(super) has_seen_start: bool,
    first_time: Option<Timestamp>,
    /// Consumers that take each message immediately leave nothing to lose, so no result waits for the counter.
    may_have_had_backlog: bool,
    counter: u64,
    /// The increases of the counter, and the messages that consumers held before the first move.
    delivered: u64,
    earlier_delivered: TimeSeries,
    moved: TimeSeries,
    /// The deliveries that explain the decreases of the depth.
    explaining: u64,
    /// The numbers that `delivered` has yet to reach, and since when.
    awaited: VecDeque<(Timestamp, u64)>,
    pub(super) undelivered: u64,
}

impl DeliveryCheck {
    pub(super) fn new(before: &QueuePosition) -> Self {
        Self {
            has_seen_start: !before.is_hidden(),
            counter: before.deliveries.unwrap_or_default(),
            delivered: before.held,
            ..Self::default()
        }
    }

    /// Whether the counter may still explain the messages that had left by this time.
    pub(super) fn awaits_counter(&self, time: Timestamp) -> bool {
        self.may_have_had_backlog && self.awaited.front().is_some_and(|(since, _)| *since <= time)
    }

    pub(super) fn record(&mut self, moved: u64, position: &QueuePosition, now: Timestamp) {
        self.moved.record(moved, now);
        // Late counts can miss a backlog.
        self.may_have_had_backlog |= position.ready > 0 || !position.delay.is_zero();
        let decrease =
            std::mem::replace(&mut self.last_depth, position.depth()).saturating_sub(position.depth());
        let Some(counter) = position.deliveries else { return self.awaited.clear() };
        self.delivered += counter.saturating_sub(std::mem::replace(&mut self.counter, counter));
        self.earlier_delivered.record(self.delivered, now);

        // A late depth falls after the deliveries that explain it were counted.
        let lateness = 2 * position.delay;
        let first_time = *self.first_time.get_or_insert(now);
        if now >= first_time.plus(lateness) {
            self.explaining += decrease;
            // Earlier deliveries explain no later departure, except that of a message which a consumer holds.
            let spent = self.earlier_delivered.earlier(lateness, now).saturating_sub(position.held);
            self.explaining = self.explaining.max(spent);
        }
        let arrived = if self.has_seen_start { self.moved.earlier(position.delay, now) } else { 0 };
        let needed = self.explaining.max(arrived.saturating_sub(position.depth()));
        self.awaited.push_back((now, needed));
        while let Some(&(since, needed)) = self.awaited.front()
            && (needed <= self.delivered || now >= since.plus(MAX_COUNTER_DELAY))
        {
            self.undelivered = self.undelivered.max(needed.saturating_sub(self.delivered));
            self.awaited.pop_front();
        }
    }
}
