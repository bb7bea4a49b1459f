//! How fast consumers finish the run's own messages. Live messages show nothing about that: a dead letter may have
//! failed because its job is slow.

use std::time::Duration;

use super::RunDepth;
use super::departures::SeenDepartures;

/// The run's waiting messages may be work for the TTL divided by this number. The rest is for live messages, and for
/// jobs that take longer than the earlier ones.
pub(super) const BACKLOG_DIVISOR: u32 = 4;

/// A job is short if it ends within the TTL divided by this number. A wait for a longer one could look like a stall.
const SHORT_JOB_DIVISOR: u32 = 3;

/// Consumers that keep this share of their usual rate are not slowed by the run's messages.
const MIN_RATE_SHARE: f64 = 0.7;

/// The broker's count of the ready and unacknowledged messages of a queue.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LateCount {
    pub(super) is_zero: bool,
    /// It includes the moves before this time.
    pub(super) counted_until: Duration,
}

#[derive(Clone, Copy, Debug)]
struct TimedMove {
    moved: u64,
    time: Duration,
}

#[derive(Debug, Default)]
pub(super) struct JobTimes {
    /// The messages of earlier workers, which were moved at an unknown time.
    earlier: u64,
    run: RunDepth,
    finishes: SeenDepartures,
    last_move: Duration,
    /// The move that can still prove a short job.
    timed: Option<TimedMove>,
    has_timed_short_job: bool,
    /// The first rate at which consumers were seen to finish messages.
    usual_rate: Option<f64>,
    /// The moved messages when consumers were last idle, or slower than usual.
    moved_at_slowdown: u64,
    /// The moves since the broker's count last included all of them.
    pub(super) uncounted: u64,
}

impl JobTimes {
    pub(super) fn new(run: RunDepth) -> Self {
        Self { earlier: run.moved, moved_at_slowdown: run.moved, run, ..Self::default() }
    }

    pub(super) fn record(&mut self, run: RunDepth, count: LateCount, ttl: Duration, now: Duration) {
        if run.moved > self.run.moved {
            self.uncounted += run.moved - self.run.moved;
            self.last_move = now;
            self.timed.get_or_insert(TimedMove { moved: run.moved, time: now });
        }
        self.run = run;
        self.finishes.record(0, Some(run.tried.saturating_sub(self.earlier)), now);
        if count.counted_until > self.last_move {
            self.uncounted = 0;
        }
        self.timed.take_if(|timed| !count.is_zero && now >= timed.time + ttl / SHORT_JOB_DIVISOR);
        self.has_timed_short_job |= self.timed.is_some_and(|timed| run.tried >= timed.moved);
    }

    pub(super) fn record_rate(&mut self, handled_per_second: f64, has_backlog: bool) {
        self.usual_rate = self.usual_rate.or((handled_per_second > 0.0).then_some(handled_per_second));
        if !has_backlog || self.usual_rate.is_none_or(|usual| handled_per_second < usual * MIN_RATE_SHARE) {
            self.moved_at_slowdown = self.run.moved;
        }
    }

    /// A backlog hides how long a job takes, but busy consumers would be slowed by a long one. Each message that has not
    /// slowed them permits two more.
    pub(super) fn room_behind_backlog(&self) -> u64 {
        let harmless = self.run.tried.saturating_sub(self.moved_at_slowdown);
        (2 * harmless).saturating_sub(self.outstanding())
    }

    pub(super) fn outstanding(&self) -> u64 {
        self.run.moved.saturating_sub(self.run.tried)
    }

    /// Consumers hold at most `prefetch` messages.
    pub(super) fn has_seen_short_job(&self, ttl: Duration, prefetch: u64) -> bool {
        self.has_timed_short_job || self.finishes.has_turnover(ttl / SHORT_JOB_DIVISOR, prefetch)
    }

    /// How many messages may move to a queue in which `waiting` messages of any origin can expire.
    pub(super) fn room(&self, ttl: Duration, waiting: u64) -> u64 {
        self.finishes
            .expected_within(ttl / BACKLOG_DIVISOR, 0)
            .saturating_sub(self.outstanding().min(waiting))
    }
}
