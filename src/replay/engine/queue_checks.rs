//! Checks of the origin queue and the target while messages move, and their consequences.

use std::time::Duration;

use super::Engine;
use super::canary::CanaryTest;
use super::event::{CommandNumber, EngineCommand, TargetQueueState};
use super::pass::ReadingState;
use super::phase::{AfterPass, EnginePhase};
use super::returns::ReturnEstimate;
use crate::replay::breaker::OriginQueueCheck;

/// How often it checks at least.
const EACH: Duration = Duration::from_secs(1);
/// How often it checks at most, however short the batches are.
const AT_MOST_EACH: Duration = Duration::from_millis(20);
/// The time without ready messages or deliveries after which the queue counts as read. A message is no longer
/// counted as ready once it is being delivered; and a quorum queue without a leader counts none.
const SILENCE: Duration = Duration::from_secs(10);

/// What is known from checks, and what is asked.
#[derive(Debug, Default)]
pub(super) struct QueueChecks {
    asked: Option<PendingCheck>,
    last: Option<Duration>,
    /// Whether this pass had one.
    seen: bool,
    /// Whether one was asked and answered since the last batch ended.
    seen_between: bool,
    /// When a check found nothing ready, and how much was read by then.
    empty_at: Option<(Duration, u64)>,
    /// Why the target should get nothing now, in words.
    pub(super) obstacle: Option<String>,
}

/// A check under way.
#[derive(Clone, Copy, Debug)]
struct PendingCheck {
    order: CommandNumber,
    /// What we held when the broker was asked.
    check: OriginQueueCheck,
    /// Whether that was after the last batch.
    between: bool,
}

impl QueueChecks {
    pub(super) fn begin_pass(&mut self) {
        *self = Self::default();
    }
}

impl Engine {
    fn check(&mut self, now: Duration) {
        if self.queue_checks.asked.is_some() {
            return;
        }
        self.queue_checks.last = Some(now);
        let order = self.next_order();
        let check = OriginQueueCheck {
            ready: 0,
            held: self.ledger.unacked(),
            expected: self.pass.ready.saturating_sub(self.pass.acked),
            moved: self.moved(),
            time: now,
        };
        let between = self.rate.between_batches();
        self.queue_checks.asked = Some(PendingCheck { order, check, between });
        self.out.push(EngineCommand::CheckQueues(order));
    }

    pub(super) fn check_queues_each_second(&mut self, now: Duration) {
        let next = self.queue_checks.last.map_or(now, |last| last + EACH);
        if next <= now {
            self.check(now);
        }
        if self.queue_checks.asked.is_none() {
            self.wake_at(next.max(now));
        }
    }

    /// Checks the queues before a batch. A batch that lasts longer than a check waits for what it shows: else
    /// a breaker would trip a batch too late. The answer for a shorter one may come while it is
    /// under way, so that it costs no time; but a batch later it must be there.
    pub(super) fn check_queues_before_batch(&mut self, now: Duration) -> bool {
        if self.queue_checks.seen_between {
            return true;
        }
        if self.queue_checks.asked.is_some() {
            return false;
        }
        if self.queue_checks.last.is_none_or(|last| last + AT_MOST_EACH <= now) {
            self.check(now);
            return self.queue_checks.seen && self.rate.batch_lasts(now) < AT_MOST_EACH;
        }
        self.queue_checks.seen
    }

    /// What is seen from now on may lack what this batch does.
    pub(super) fn batch_begins(&mut self) {
        self.queue_checks.seen_between = false;
        if let Some(asked) = &mut self.queue_checks.asked {
            asked.between = false;
        }
    }

    pub(super) fn on_queues_checked(
        &mut self,
        order: CommandNumber,
        ready: u64,
        target: Option<TargetQueueState>,
        now: Duration,
    ) {
        let Some(asked) = self.queue_checks.asked.take_if(|asked| asked.order == order) else { return };
        let check = OriginQueueCheck { ready, ..asked.check };
        self.queue_checks.seen = true;
        self.queue_checks.seen_between |= asked.between;
        match self.phase {
            EnginePhase::Moving => {
                self.queue_checks.obstacle = target.and_then(|target| self.target_obstacle(target));
                self.notice_the_end(ready, now);
                self.breaker.record_check(check);
                self.evaluate_returns(now);
            }
            EnginePhase::Settling(..) => self.notice_the_end(ready, now),
            EnginePhase::Resting => self.evaluate_canary(check, now),
            _ => {}
        }
    }

    fn target_obstacle(&self, target: TargetQueueState) -> Option<String> {
        let guard = &self.orders.guard;
        if guard.require_consumers && target.consumers == 0 {
            return Some("the target has no consumer (one that polls is not counted): start one, or use --without-consumers (guard.requireConsumers: false)".to_owned());
        }
        let most = guard.pause_above_target_depth.filter(|most| target.ready > *most)?;
        Some(format!("the target holds more than {most} messages"))
    }

    /// Ends reading early if the queue holds fewer messages than the fence counted, as another client took some or
    /// they expired. Two checks with nothing read between them, ten seconds apart, prove it.
    fn notice_the_end(&mut self, ready: u64, now: Duration) {
        if ready > 0 || self.pass.reading != ReadingState::On {
            self.queue_checks.empty_at = None;
            return;
        }
        match self.queue_checks.empty_at {
            Some((since, taken)) if taken == self.pass.taken => {
                if since + SILENCE <= now {
                    self.stop_reading();
                }
            }
            _ => self.queue_checks.empty_at = Some((now, self.pass.taken)),
        }
    }

    fn evaluate_returns(&mut self, now: Duration) {
        if self.canary != CanaryTest::None {
            return;
        }
        if now < self.returns.trusted_until {
            return;
        }
        if let Some(returns) = self.breaker.trips(&self.orders.guard) {
            self.canary = CanaryTest::Checking { suspicion: ReturnEstimate::Sample(returns), asked: None };
            self.begin_settling(AfterPass::Rest, now);
        }
    }

    /// Checks again while a test is watched.
    pub(super) fn check_queues_while_resting(&mut self, now: Duration) {
        self.check_queues_each_second(now);
    }
}
