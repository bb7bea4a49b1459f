//! Distinguishes returned messages of this run from other dead letters.
//!
//! The breaker only sees how many messages arrive. Before that pauses a run or fails a test, the messages are
//! counted that carry the run's headers.

use std::collections::VecDeque;
use std::time::Duration;

use super::Engine;
use super::canary::CanaryTest;
use super::event::{CommandNumber, Counted};
use super::phase::EnginePhase;
use crate::replay::breaker::are_too_many;

/// A test whose messages have moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WatchedTest {
    /// How long it is watched.
    pub(super) until: Duration,
    /// Arrivals that were found to be other messages.
    pub(super) others: u64,
    /// Its own messages that were found to be back.
    pub(super) own: u64,
}

/// What the number of arrivals suggests, until the messages are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReturnEstimate {
    /// The number of returned messages in the last sample.
    Sample(u64),
    /// The number of test messages that returned.
    Test(u64, WatchedTest),
}

/// Messages of this run that returned to the origin queue.
#[derive(Debug, Default)]
pub(super) struct Returns {
    /// As many as the last count has found.
    total: u64,
    /// What each count has added, with how many messages had moved by then.
    counts: VecDeque<(u64, u64)>,
    /// Arrivals are not evaluated before that: they were found to be other messages.
    pub(super) trusted_until: Duration,
}

impl Returns {
    /// How many are new since the last count.
    fn update(&mut self, total: u64) -> u64 {
        let new = total.saturating_sub(self.total);
        self.total = self.total.max(total);
        new
    }

    /// How many messages returned while the last `sample` messages moved.
    fn add(&mut self, moved: u64, new: u64, sample: u32) -> u64 {
        self.counts.push_back((moved, new));
        self.counts.retain(|(at, _)| at + u64::from(sample) > moved);
        self.counts.iter().map(|(_, new)| new).sum()
    }
}

impl Engine {
    /// Resets the count of returned messages, after a successful canary test.
    pub(super) fn forget_returns(&mut self) {
        self.breaker.forget();
        self.returns.counts.clear();
    }

    /// Handles the result of a count of returned messages.
    pub(super) fn returns_counted(&mut self, order: CommandNumber, counted: Counted, now: Duration) {
        let CanaryTest::Checking { suspicion, asked: Some((asked, since)) } = self.canary else { return };
        if asked != order || self.phase != EnginePhase::Resting {
            return;
        }
        let new = match counted {
            Counted::Returned(total) => Some(self.returns.update(total)),
            Counted::TooMany => None,
            Counted::Lost => return self.count_again(suspicion, now),
        };
        match suspicion {
            ReturnEstimate::Sample(arrived) => {
                let new = new.map_or(arrived, |new| new.min(arrived));
                self.evaluate_sample(new, now, now.saturating_sub(since));
            }
            ReturnEstimate::Test(back, watch) => {
                let own = new.map_or(back, |new| back.min(watch.own + new));
                if self.fails_test(own) {
                    self.test_failed(own, now);
                } else {
                    self.canary =
                        CanaryTest::Watching(WatchedTest { others: watch.others + back - own, own, ..watch });
                }
            }
        }
    }

    /// The connection was lost. Over the next one the same arrivals lead here again, or the test begins again.
    fn count_again(&mut self, suspicion: ReturnEstimate, now: Duration) {
        self.canary = match suspicion {
            ReturnEstimate::Sample(_) => CanaryTest::None,
            ReturnEstimate::Test(..) => {
                let why = "the test of a few messages was interrupted".to_owned();
                CanaryTest::Waiting { until: now, failed: self.failed_tests, why }
            }
        };
    }

    /// `took` is how long counting took. If others fail all the time, it takes half of the time at most.
    fn evaluate_sample(&mut self, new: u64, now: Duration, took: Duration) {
        let (guard, moved) = (&self.orders.guard, self.counts.replayed + self.counts.quarantined);
        let returns = self.returns.add(moved, new, guard.sample);
        if are_too_many(returns, guard) {
            let (sample, percent) = (guard.sample, guard.stop_on_return_percent);
            let why = format!("{returns} of the last {sample} messages came back, the limit is {percent} %");
            self.canary = CanaryTest::Waiting { until: now + guard.canary.after, failed: 0, why };
        } else {
            self.canary = CanaryTest::None;
            self.breaker.forget();
            self.returns.trusted_until = now + took;
            self.renews = true;
        }
    }
}
