//! How many messages a run has seen consumers take from a queue, and how many it may therefore let wait there.
//!
//! A message that a consumer receives immediately shows nothing: it may only fill a prefetch.

use std::collections::VecDeque;
use std::time::Duration;

use redrive_topology::statistics::{MAX_STATISTICS_DELAY, STATISTICS_DELAY};

/// The checks of this time make one entry.
const RESOLUTION: Duration = Duration::from_millis(250);
const MEMORY: Duration = Duration::from_secs(600);

/// How far back a pace is measured at least, and the most for which a shorter observation stands in.
const PACE_TIME: Duration = Duration::from_secs(30);

/// RabbitMQ's default consumer timeout. No job takes longer.
const LONGEST_JOB: Duration = Duration::from_mins(30);

#[derive(Clone, Copy, Debug, Default)]
struct DepartureTotals {
    time: Duration,
    /// The time of the check before. `ready` was counted later.
    previous_time: Duration,
    ready: u64,
    /// The sum of all decreases of the ready messages.
    taken: u64,
    handled: u64,
}

#[derive(Debug, Default)]
pub(super) struct SeenDepartures {
    counter: Option<u64>,
    current: DepartureTotals,
    earlier: VecDeque<DepartureTotals>,
}

impl SeenDepartures {
    /// `counter` is the broker's count of handled messages.
    pub(super) fn record(&mut self, ready: u64, counter: Option<u64>, now: Duration) {
        self.current.previous_time = std::mem::replace(&mut self.current.time, now);
        self.current.taken += self.current.ready.saturating_sub(ready);
        self.current.handled += counter.zip(self.counter).map_or(0, |(new, old)| new.saturating_sub(old));
        self.current.ready = ready;
        self.counter = counter;
        if self.earlier.back().is_none_or(|last| last.time + RESOLUTION <= now) {
            self.earlier.push_back(self.current);
        }
        while self.earlier.front().is_some_and(|first| first.time + MEMORY < now) {
            self.earlier.pop_front();
        }
    }

    /// How many messages consumers will take within `time`, but at least one. `in_work` is the number that they hold.
    pub(super) fn expected_within(&self, time: Duration, in_work: u64) -> u64 {
        let observed = self.during_last(time.max(PACE_TIME));
        // Each job that was in work may have begun long before the observation.
        let whole_jobs = observed.taken.max(observed.handled).saturating_sub(in_work);
        let period = (observed.time + MAX_STATISTICS_DELAY).max(time.min(PACE_TIME));
        let by_pace = whole_jobs as f64 * time.div_duration_f64(period);
        let by_timeout = time.div_duration_f64(LONGEST_JOB);
        self.during_last(time).taken.max(by_pace.max(by_timeout) as u64).max(1)
    }

    /// An upper bound for the age of the ready messages: all that were counted earlier have left.
    pub(super) fn longest_wait(&self, in_work: u64) -> Option<Duration> {
        let now = self.current;
        if now.ready == 0 {
            return Some(Duration::ZERO);
        }
        let has_left = |then: &&DepartureTotals| {
            let handled = self.during_last(now.time.saturating_sub(then.time + STATISTICS_DELAY)).handled;
            then.ready <= (now.taken - then.taken).max(handled.saturating_sub(in_work))
        };
        self.earlier.iter().rev().find(has_left).map(|then| now.time.saturating_sub(then.previous_time))
    }

    /// Whether [`Self::longest_wait`] would show in time that a message behind the ready ones was taken. The broker's
    /// counter is too late for a short TTL.
    pub(super) fn can_follow_message(&self, ttl: Duration) -> bool {
        let by_counter =
            ttl.checked_sub(STATISTICS_DELAY * 2).map_or(0, |time| self.expected_within(time, 0));
        self.current.ready <= self.during_last(ttl / 2).taken.max(by_counter)
    }

    pub(super) fn has_recent_acks(&self) -> bool {
        self.during_last(STATISTICS_DELAY).handled > 0
    }

    pub(super) fn handled(&self) -> u64 {
        self.current.handled
    }

    /// Whether one of the `consumers` has finished several messages within `time`, as far as the counter can show it.
    pub(super) fn has_turnover(&self, time: Duration, consumers: u64) -> bool {
        let recent = self.during_last(time);
        recent.taken.max(recent.handled) > consumers.max(1)
    }

    fn during_last(&self, time: Duration) -> DepartureTotals {
        let now = self.current;
        let index = self.earlier.partition_point(|totals| totals.time.saturating_add(time) < now.time);
        let first = self.earlier.get(index).unwrap_or(&now);
        DepartureTotals {
            time: now.time.saturating_sub(first.time),
            taken: now.taken - first.taken,
            handled: now.handled - first.handled,
            ..now
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Feeds a consumer for ten minutes. Returns the longest wait of a message in seconds, and the handled messages.
    fn feed(job: u64, workers: u64, prefetch: u64, ttl: u64, has_counter: bool) -> (u64, u64) {
        let mut seen = SeenDepartures::default();
        let mut ready = VecDeque::new();
        let mut running = VecDeque::new();
        let mut held = 0;
        let mut handled = 0;
        let mut counter = None;
        let mut longest_wait = 0;
        for second in 0..600_u64 {
            while running.front().is_some_and(|end| *end <= second) {
                running.pop_front();
                held -= 1;
                handled += 1;
            }
            longest_wait = longest_wait.max(ready.front().map_or(0, |since| second - since));
            while held < workers * prefetch && ready.pop_front().is_some() {
                held += 1;
            }
            running.resize(held.min(workers) as usize, second + job);
            if has_counter && second.is_multiple_of(5) {
                counter = Some(handled);
            }
            let now = Duration::from_secs(second);
            seen.record(ready.len() as u64, counter, now);
            let permitted = seen.expected_within(Duration::from_secs(ttl) / 2, held) as usize;
            let prefetched = (permitted.saturating_sub(ready.len()) as u64).min(workers * prefetch - held);
            held += prefetched;
            ready.resize(ready.len().max(permitted - prefetched as usize), second);
            seen.record(ready.len() as u64, counter, now);
        }
        (longest_wait, handled)
    }

    proptest! {
        #[test]
        fn no_message_expires_and_the_consumer_stays_busy(
            job in 1..50_u64,
            workers in 1..20_u64,
            prefetch in 1..20_u64,
            ttl in 60..300_u64,
            has_counter: bool,
        ) {
            let (longest_wait, handled) = feed(job, workers, prefetch, ttl, has_counter);
            prop_assert!(longest_wait < ttl, "{longest_wait}");
            prop_assert!(handled >= 500 / job, "{handled}");
        }
    }

    #[test]
    fn long_ttl_permits_a_backlog_before_any_message_has_left() {
        let mut seen = SeenDepartures::default();
        seen.record(1, None, Duration::ZERO);
        assert_eq!(seen.expected_within(Duration::from_hours(12), 1), 24);
    }
}
