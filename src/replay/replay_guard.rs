//! Detects whether replayed messages fail again, by counting those that return to the replayed queue.
//!
//! A replay gets no report that its messages fail: they come back to the queue. So the replay guard counts the messages
//! in the queue (ready, or held by the replay), minus the earlier messages and the usual arrivals. Messages that the
//! broker has sent and the replay has not received yet are missing from the count. So no count is too high, and the
//! highest one is the best estimate.

use std::collections::VecDeque;
use std::time::Duration;

use super::run::RunGuard;

/// One count of the replayed queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DepthCheck {
    /// Messages ready.
    pub ready: u64,
    /// Messages that the run holds unacknowledged, counted before the request to the broker.
    pub held: u64,
    /// Messages expected in the queue if none had arrived: ready when this pass began, minus those acknowledged since.
    pub expected: u64,
    /// Messages moved by the run so far.
    pub moved: u64,
    /// The time of the count.
    pub time: Duration,
}

#[derive(Clone, Copy, Debug)]
struct ReturnSample {
    moved: u64,
    arrived: u64,
    time: Duration,
}

/// Counts returned messages, over the last messages moved.
#[derive(Clone, Debug)]
pub struct ReplayGuard {
    /// Arrivals per second before the run.
    usual: f64,
    /// Arrivals of earlier passes.
    before: u64,
    /// Arrivals of this pass: the maximum that a check has shown.
    arrived: u64,
    marks: VecDeque<ReturnSample>,
}

impl ReplayGuard {
    /// A replay guard that expects `usual` arrivals per second in addition to returned messages.
    #[must_use]
    pub fn new(usual: f64) -> Self {
        Self { usual: usual.max(0.0), before: 0, arrived: 0, marks: VecDeque::new() }
    }

    /// Expected arrivals per second in addition to returned messages.
    #[must_use]
    pub fn usual(&self) -> f64 {
        self.usual
    }

    /// Begins a pass: arrivals count from zero again, and earlier samples are kept.
    pub fn begin_pass(&mut self, moved: u64, now: Duration) {
        self.before += std::mem::take(&mut self.arrived);
        if self.marks.is_empty() {
            self.marks.push_back(ReturnSample { moved, arrived: self.before, time: now });
        }
    }

    /// Resets the count of returned messages, after a successful canary test.
    pub fn forget(&mut self) {
        self.marks.clear();
    }

    /// Records a check.
    pub fn record_check(&mut self, check: DepthCheck) {
        let arrived = (check.ready + check.held).saturating_sub(check.expected);
        self.arrived = self.arrived.max(arrived);
        self.marks.push_back(ReturnSample {
            moved: check.moved,
            arrived: self.before + self.arrived,
            time: check.time,
        });
    }

    /// The arrivals of all passes.
    pub(crate) fn total(&self) -> u64 {
        self.before + self.arrived
    }

    /// How many messages returned while the last `sample` messages moved.
    pub fn returns(&mut self, sample: u32) -> u64 {
        let Some(last) = self.marks.back().copied() else { return 0 };
        let from = last.moved.saturating_sub(u64::from(sample));
        while self.marks.get(1).is_some_and(|second| second.moved <= from) {
            self.marks.pop_front();
        }
        let Some(first) = self.marks.front() else { return 0 };
        returned(last.arrived - first.arrived, self.usual, last.time.saturating_sub(first.time))
    }

    /// The number of returned messages, if it trips the replay guard.
    pub fn trips(&mut self, guard: &RunGuard) -> Option<u64> {
        Some(self.returns(guard.sample)).filter(|returns| are_too_many(*returns, guard))
    }
}

/// Whether this number of returns in the last sample trips the replay guard.
#[must_use]
pub fn are_too_many(returns: u64, guard: &RunGuard) -> bool {
    let is_enough = returns > 0 && returns >= u64::from(guard.min_returns);
    is_enough && exceeds(returns, guard.stop_on_return_percent, u64::from(guard.sample))
}

/// Arrivals that the usual rate does not explain.
#[must_use]
pub fn returned(arrived: u64, usual: f64, during: Duration) -> u64 {
    let expected = (usual * during.as_secs_f64()).ceil();
    // The cast saturates, and a rate is never negative.
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    arrived.saturating_sub(expected as u64)
}

/// Whether `returns` is at least `percent` percent of `of`.
#[must_use]
pub fn exceeds(returns: u64, percent: u32, of: u64) -> bool {
    returns.saturating_mul(100) >= u64::from(percent).saturating_mul(of)
}

#[cfg(test)]
mod tests;
