//! Detects moved messages that wait in a queue for so long that they may expire.
//!
//! An expiry lowers the depth like a delivery. The run must therefore end before the first one, or it would keep
//! feeding a queue whose consumers have stopped.

use std::time::Duration;

use super::RunDepth;

/// Without checks for this long, it is unknown how long messages have waited.
const MAX_CHECK_GAP: Duration = Duration::from_secs(3);

/// The checks of one queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct StallDetector {
    last_check: Duration,
    ready: u64,
    /// No waiting message is older.
    last_empty: Option<Duration>,
    /// The moved messages when the queue was last empty.
    moved_when_empty: u64,
    /// The highest number of moved messages that are known to have left the queue.
    taken: u64,
    handled: u64,
    /// Whether a moved message may be the job behind which others wait.
    has_job: bool,
    /// When a message last left the queue.
    last_progress: Duration,
}

impl StallDetector {
    pub(super) fn new(ready: u64, moved: u64, now: Duration) -> Self {
        let taken = moved.saturating_sub(ready);
        Self {
            last_check: now,
            last_empty: (ready == 0).then_some(now),
            ready,
            moved_when_empty: moved,
            taken,
            handled: 0,
            has_job: false,
            last_progress: now,
        }
    }

    /// Live messages can arrive faster than consumers take slow jobs, so that only the broker's counter shows progress.
    pub(super) fn record_handled(&mut self, handled: u64, run: RunDepth, now: Duration) {
        self.has_job = run.tried < run.moved;
        if std::mem::replace(&mut self.handled, handled) < handled || !self.has_job {
            self.last_progress = now;
        }
    }

    /// Adds a check, and returns whether a moved message, or one behind it, is about to expire.
    pub(super) fn is_stalled(&mut self, ready: u64, moved: u64, ttl: Duration, now: Duration) -> bool {
        let has_moved_messages = (self.has_job || moved > self.moved_when_empty) && self.ready > 0;
        let is_continuous = now <= self.last_check + MAX_CHECK_GAP;
        // The first of several messages may have waited for half of its TTL before the consumers stopped.
        let patience = if self.ready > 1 { ttl * 3 / 8 } else { ttl * 3 / 4 };
        let may_be_old = self.last_empty.is_none_or(|time| time + ttl * 3 / 4 <= now);
        let is_stalled =
            has_moved_messages && may_be_old && is_continuous && self.last_progress + patience <= now;
        let taken = moved.saturating_sub(ready);
        if ready < self.ready || taken > self.taken || !has_moved_messages || !is_continuous {
            self.last_progress = now;
        }
        if ready == 0 {
            self.moved_when_empty = moved;
            self.last_empty = Some(now);
        }
        self.last_check = now;
        self.ready = ready;
        self.taken = self.taken.max(taken);
        is_stalled
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[test]
    fn job_that_keeps_live_messages_waiting_is_a_stall() {
        let mut detector = StallDetector::new(0, 0, Duration::ZERO);
        let stalled = (0..8).find(|second| {
            let now = Duration::from_secs(*second);
            detector.record_handled(0, RunDepth { moved: 1, ..RunDepth::default() }, now);
            detector.is_stalled(*second, 1, Duration::from_secs(8), now)
        });
        assert_eq!(stalled, Some(6));
    }

    /// Each case lists the ready and the moved messages, with one check per second. The TTL is 8 seconds.
    #[rstest]
    #[case::prompt_consumer(&[(0, 5), (1, 10), (0, 15), (0, 20), (1, 25), (0, 30), (0, 35)], None)]
    #[case::slow_consumer(&[(1, 1), (1, 1), (1, 1), (1, 1), (1, 1), (0, 1), (1, 2), (1, 2)], None)]
    #[case::steady_live_backlog(&[(90, 1), (95, 2), (91, 3), (99, 4), (92, 5), (97, 6), (93, 7)], None)]
    #[case::only_live_messages(&[(5, 0), (6, 0), (7, 0), (8, 0), (9, 0), (9, 0), (9, 0)], None)]
    #[case::single_message(&[(1, 1), (1, 1), (1, 1), (1, 1), (1, 1), (1, 1), (1, 1), (1, 1)], Some(7))]
    #[case::stall_while_messages_move(&[(0, 5), (5, 10), (10, 15), (15, 20), (20, 25), (20, 25), (20, 25)], Some(7))]
    fn stall_is_noticed_before_the_first_expiry(#[case] checks: &[(u64, u64)], #[case] second: Option<u64>) {
        let mut detector = StallDetector::new(0, 0, Duration::ZERO);
        let stalled = (1..).zip(checks).find(|(second, (ready, moved))| {
            detector.is_stalled(*ready, *moved, Duration::from_secs(8), Duration::from_secs(*second))
        });
        assert_eq!(stalled.map(|(second, _)| second), second);
    }
}
