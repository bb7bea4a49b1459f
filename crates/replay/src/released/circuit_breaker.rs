//! The released replay guard, which compares returns with the messages that were published.

use std::collections::VecDeque;
use std::time::Duration;

use crate::results::replay_guard::{DepthCheck, are_too_many, returned};
use crate::settings::RunGuard;

#[derive(Clone, Copy, Debug)]
struct ReturnSample {
    moved: u64,
    arrived: u64,
    time: Duration,
}

/// Counts returned messages, over the last messages moved.
#[derive(Clone, Debug)]
pub struct CircuitBreaker {
    /// Arrivals per second before the run.
    usual: f64,
    /// Arrivals of earlier passes.
    before: u64,
    /// Arrivals of this pass: the maximum that a check has shown.
    arrived: u64,
    marks: VecDeque<ReturnSample>,
}

impl CircuitBreaker {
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

#[cfg(test)]
mod tests;
