//! When the circuit breaker of a pipeline pauses its retries, and when it resumes them.
//!
//! A failure is growth of the retry queues and the DLQ, or a delivery that ends unacknowledged. The breaker stays open
//! for at least two `WINDOW`s. `close_after` begins again only if the last `min_deliveries` deliveries show an outage,
//! not after a few failures in a row or after failed test messages.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::traffic::{FailurePattern, TrafficSamples, TrafficWindow};
use crate::settings::thresholds::{HOLD_TIME, WINDOW};

/// The thresholds of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BreakerThresholds {
    /// The share of failed deliveries that opens it.
    pub failure_percent: u64,
    /// The number of last deliveries that the share refers to.
    pub min_deliveries: u64,
    /// For how long deliveries must succeed before it closes.
    pub close_after: Duration,
    /// How often a failing message is delivered while the breaker is closed.
    pub attempts: u64,
}

impl BreakerThresholds {
    fn pattern(&self, failed_tests: u64) -> FailurePattern {
        FailurePattern { attempts: self.attempts, failed_tests }
    }

    /// The breaker closes only at half the failure odds at which it opens, so that it does not flap.
    fn is_unhealthy(&self, window: TrafficWindow) -> bool {
        window.failures > 0
            && window.failures.saturating_mul(2 * (100 - self.failure_percent))
                >= window.successes.saturating_mul(self.failure_percent)
    }

    /// Whether an outage has begun again. That takes as many deliveries as opening the breaker, because a few can all
    /// fail by chance.
    fn is_relapse(&self, traffic: &TrafficSamples) -> bool {
        let mut windows = traffic.observed(Timestamp::MIN, self.pattern(0)).filter(|window| window.is_long);
        windows
            .find(|window| window.counts.failures + window.counts.successes >= self.min_deliveries)
            .is_some_and(|window| self.is_unhealthy(window.counts))
    }
}

/// The in-memory state of a circuit breaker. Whether it is open is stored in the pipeline's status.
#[derive(Clone, Copy, Debug)]
pub struct RetryBreaker {
    /// When the breaker was last open. Earlier deliveries don't count towards opening.
    last_open: Timestamp,
    /// Until this time the window includes retried deliveries, and can't distinguish copies from successes.
    earliest_close: Timestamp,
    /// The last window with failures and too few proven successes.
    last_unhealthy: Timestamp,
    /// When the outage has ended. `None` until a success is proven, and again after a relapse.
    outage_end: Option<Timestamp>,
    failed_tests: u64,
}

impl RetryBreaker {
    /// A breaker without any history before `now`.
    #[must_use]
    pub fn new(now: Timestamp) -> Self {
        Self {
            last_open: Timestamp::MIN,
            earliest_close: Timestamp::MIN,
            last_unhealthy: now,
            outage_end: None,
            failed_tests: 0,
        }
    }

    /// For a closed breaker: the window of deliveries that opens it, if there is one.
    pub fn opens(
        &mut self,
        traffic: &TrafficSamples,
        thresholds: &BreakerThresholds,
    ) -> Option<TrafficWindow> {
        self.record_unhealthy(traffic.last()?.time);
        self.earliest_close = self.last_unhealthy.plus(2 * WINDOW);
        // Acknowledgements may belong to copies in the DLQ, and only a long window can match the two.
        let found = traffic.observed(self.last_open, thresholds.pattern(self.failed_tests)).find(|window| {
            window.counts.failures + window.counts.successes >= thresholds.min_deliveries
                && (window.is_long || !window.has_acknowledgements)
        });
        found.map(|window| window.counts).filter(|window| {
            window.failures.saturating_mul(100)
                >= (window.failures + window.successes) * thresholds.failure_percent
        })
    }

    /// Sets the number of acknowledgements to discount. A consumer that publishes a failed test message to the DLQ
    /// again acknowledges it, and leaves the depth unchanged, which looks like a success.
    pub fn set_failed_tests(&mut self, count: u64) {
        self.failed_tests = count;
    }

    /// Restarts the time for which deliveries must succeed before the breaker closes.
    pub(crate) fn record_unhealthy(&mut self, time: Timestamp) {
        self.last_unhealthy = time;
        self.outage_end = None;
    }

    /// For an open breaker: whether deliveries succeed again, or none has failed for five minutes.
    pub fn closes(&mut self, traffic: &TrafficSamples, thresholds: &BreakerThresholds) -> bool {
        self.would_close(traffic, &BreakerThresholds { attempts: 1, ..*thresholds })
    }

    /// As [`Self::closes`], while messages are still retried.
    pub fn would_close(&mut self, traffic: &TrafficSamples, thresholds: &BreakerThresholds) -> bool {
        let recent = traffic
            .observed(Timestamp::MIN, thresholds.pattern(self.failed_tests))
            .find(|window| window.is_long);
        let Some((window, last)) = recent.map(|window| window.counts).zip(traffic.last()) else {
            return false;
        };
        // The next updates of the counters still include deliveries without retries.
        self.last_open = last.time.plus(WINDOW);
        let mut latest =
            traffic.observed(Timestamp::MIN, thresholds.pattern(0)).take_while(|window| !window.is_long);
        let would_reopen = latest.any(|window| {
            !window.has_acknowledgements && window.counts.failures >= thresholds.min_deliveries
        });
        let is_unhealthy = thresholds.is_unhealthy(window);
        if would_reopen || (is_unhealthy && thresholds.is_relapse(traffic)) {
            self.record_unhealthy(last.time);
            return false;
        }
        // Discounted acknowledgements prove neither a success nor a relapse.
        if is_unhealthy {
            self.last_unhealthy = last.time;
            return false;
        }
        let (since, required) = match window.successes {
            0 => (self.last_unhealthy, thresholds.close_after.max(HOLD_TIME)),
            _ => (*self.outage_end.get_or_insert(self.last_unhealthy), thresholds.close_after),
        };
        last.time >= self.earliest_close && last.time > since && last.time.elapsed_since(since) >= required
    }
}
