//! Finds out whether a message can wait for a busy consumer, in a queue that drops it when it expires.
//!
//! A job may take longer than the TTL. Until the run has seen a short one, it moves a message only if a consumer can
//! receive it immediately.

use std::time::Duration;

/// One check of the queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct JobCheck {
    pub(super) moved: u64,
    /// Ready and unacknowledged messages. `None` if the broker has not reported them.
    pub(super) depth: Option<u64>,
    /// The depth includes the moves before this time.
    pub(super) counted_until: Duration,
    /// Whether one consumer has finished several messages within the permitted wait.
    pub(super) has_turnover: bool,
    pub(super) now: Duration,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct JobTimes {
    moved: u64,
    last_move: Duration,
    /// Whether the last moved message can still prove a short job.
    is_timing: bool,
    /// The moves since the depth last included all of them.
    pub(super) uncounted: u64,
    pub(super) has_seen_short_job: bool,
}

impl JobTimes {
    /// The time at which an earlier worker has `moved` its messages is unknown.
    pub(super) fn new(moved: u64) -> Self {
        Self { moved, ..Self::default() }
    }

    /// A job is short if it takes less than `permitted_wait`.
    pub(super) fn record(&mut self, check: JobCheck, permitted_wait: Duration) {
        if check.moved > self.moved {
            self.uncounted += check.moved - self.moved;
            self.moved = check.moved;
            self.last_move = check.now;
            self.is_timing = true;
        }
        let is_empty = check.depth == Some(0);
        if !is_empty && check.now >= self.last_move + permitted_wait {
            self.is_timing = false;
        }
        if check.counted_until > self.last_move {
            self.uncounted = 0;
        }
        self.has_seen_short_job |= check.has_turnover || (self.is_timing && self.uncounted == 0 && is_empty);
    }
}
