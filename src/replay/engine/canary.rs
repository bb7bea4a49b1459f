//! The canary test after too many messages returned: a wait with nothing held, a few test messages, a decision.

use std::time::Duration;

use super::Engine;
use super::event::{CommandNumber, EngineCommand};
use super::phase::AfterPass;
use super::queue_checks::QueueChecks;
use super::returns::{ReturnEstimate, WatchedTest};
use crate::replay::breaker::{OriginQueueCheck, exceeds, returned};
use crate::replay::outcome::ReplayOutcome;

/// How long a test is watched at most, once its messages are moved.
const WATCH: Duration = Duration::from_secs(30);

/// The state of a test. `failed` counts the failed tests before it; a passed one resets the count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CanaryTest {
    /// Messages move, and no test is needed.
    None,
    /// Nothing moves until the returned messages are counted; asked for by this order, at this time.
    Checking { suspicion: ReturnEstimate, asked: Option<(CommandNumber, Duration)> },
    /// Nothing moves until then.
    Waiting { until: Duration, failed: u32, why: String },
    /// The test's messages move.
    Sending { left: u32 },
    /// Waits for a while to see whether the test messages return.
    Watching(WatchedTest),
}

impl CanaryTest {
    /// Why nothing moves, in words.
    pub(super) fn pause(&self) -> Option<&str> {
        match self {
            Self::Checking { .. } => Some("the replay counts the messages that came back"),
            Self::Waiting { why, .. } => Some(why),
            _ => None,
        }
    }
}

impl Engine {
    /// The next step of a run that rests without being held: open, or watch, or wait.
    pub(super) fn resume_canary(&mut self, now: Duration) -> bool {
        match self.canary {
            CanaryTest::None | CanaryTest::Sending { .. } => true,
            CanaryTest::Waiting { until, failed, .. } if until <= now => {
                self.failed_tests = failed;
                self.canary = CanaryTest::Sending { left: self.orders.guard.canary.messages.max(1) };
                true
            }
            CanaryTest::Checking { asked: None, suspicion } => {
                let order = self.next_order();
                self.canary = CanaryTest::Checking { suspicion, asked: Some((order, now)) };
                self.out.push(EngineCommand::CountReturns(order));
                false
            }
            CanaryTest::Checking { .. } => false,
            CanaryTest::Watching(WatchedTest { until, .. }) if until <= now => {
                self.failed_tests = 0;
                self.canary = CanaryTest::None;
                self.forget_returns();
                true
            }
            CanaryTest::Waiting { until, .. } => {
                self.wake_at(until);
                false
            }
            CanaryTest::Watching(WatchedTest { until, .. }) => {
                self.wake_at(until);
                self.check_queues_while_resting(now);
                false
            }
        }
    }

    /// What follows for the test once a pass is settled.
    pub(super) fn pause_canary(&mut self, now: Duration) {
        if let CanaryTest::Sending { left } = self.canary {
            self.queue_checks = QueueChecks::default();
            let canary = &self.orders.guard.canary;
            self.canary = if left == 0 {
                CanaryTest::Watching(WatchedTest { until: now + canary.after.min(WATCH), others: 0, own: 0 })
            } else {
                // Held or cut off in the midst of it: it begins again.
                let why = "the test of a few messages was interrupted".to_owned();
                CanaryTest::Waiting { until: now, failed: self.failed_tests, why }
            };
        }
    }

    /// Evaluates a test by the messages that returned since its pass began.
    pub(super) fn evaluate_canary(&mut self, check: OriginQueueCheck, now: Duration) {
        let CanaryTest::Watching(watch) = self.canary else { return };
        let since = now.saturating_sub(self.pass.began);
        let arrived = check.ready.saturating_sub(check.expected);
        let back = returned(arrived, self.breaker.usual(), since).saturating_sub(watch.others);
        if self.fails_test(back) {
            self.canary = CanaryTest::Checking { suspicion: ReturnEstimate::Test(back, watch), asked: None };
        }
    }

    pub(super) fn fails_test(&self, back: u64) -> bool {
        back > 0 && exceeds(back, self.orders.guard.stop_on_return_percent, self.pass.acked)
    }

    pub(super) fn test_failed(&mut self, back: u64, now: Duration) {
        let guard = &self.orders.guard;
        let failed = self.failed_tests + 1;
        let why = format!("{back} of {} test messages came back", self.pass.acked);
        if failed >= guard.canary.tries {
            let tests = if failed == 1 { "1 test".to_owned() } else { format!("{failed} tests") };
            let stopped = format!("{why}, after {tests}: repair the consumers, then create a new replay");
            self.canary = CanaryTest::None;
            self.end(AfterPass::End(ReplayOutcome::Stopped(stopped)));
        } else {
            self.canary = CanaryTest::Waiting { until: now + guard.canary.after, failed, why };
        }
    }

    /// Opens the origin queue.
    pub(super) fn open(&mut self) {
        let expected = self.fence_estimate.surely(self.left());
        self.out.push(EngineCommand::Open { expected });
    }
}
