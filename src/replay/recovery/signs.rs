//! Signs of an outage or its end in the broker's counters. They can bring a test forward, but never postpone one.

use std::collections::VecDeque;

use super::super::adaptive::MAX_TESTS;
use super::traffic::{TrafficHistory, TrafficWindow, WINDOW};

/// Counts up to this number may be chance.
pub(super) const NOISE: u64 = 2;
/// The number of failures in a window that suggests an outage. The retries of a single message cause fewer.
const OUTAGE_FAILURES: u64 = 8;
/// The DLQ has stopped growing if this many expected dead letters have not arrived.
const MISSED_DEAD_LETTERS: u64 = 16;
/// The usual traffic is the median of an hour's rates.
const RATE_INTERVAL: u64 = 5_000;
const RATE_SAMPLES: usize = 720;
/// The lowest limit that follows from the traffic, in messages per second.
pub(crate) const MIN_RATE_LIMIT: u32 = 10;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OutageSigns {
    /// The last ten seconds, without the returns of a replay.
    pub(super) window: Option<TrafficWindow>,
    /// The moving average of the DLQ's growth in a window, and the last time that it grew by at least a quarter of
    /// that.
    growth: (f64, u64),
    /// The acknowledgement counter at which acknowledgements have stopped.
    stalled_at: Option<u64>,
    /// When acknowledgements last resumed.
    resumed: u64,
}

impl OutageSigns {
    /// Returns whether acknowledgements have resumed, or the growth of the DLQ has fallen to a quarter. Up to `returns`
    /// deliveries were replayed messages that failed again.
    pub(super) fn observe(&mut self, traffic: &TrafficHistory, returns: u64) -> bool {
        self.window = None;
        let Some((first, last)) = traffic.recent() else { return false };
        let mut window = TrafficWindow::between(first, last);
        let acknowledged = last.acknowledged - first.acknowledged;
        // A failed test can change the depth of the DLQ, or the acknowledgements, by up to this number.
        let by_test = returns.min(MAX_TESTS as u64);
        let has_resumed =
            self.stalled_at.take_if(|count| count.abs_diff(last.acknowledged) > by_test).is_some();
        if has_resumed {
            self.resumed = last.time;
        }
        // A consumer that publishes its failures to the DLQ acknowledges them, so its acknowledgements never stall.
        window.successes = if first.time < self.resumed {
            acknowledged.saturating_sub(by_test)
        } else {
            window.successes.saturating_sub(returns)
        };
        window.failures = window.failures.saturating_sub(returns).max(window.growth.saturating_sub(by_test));
        self.window = Some(window);
        if acknowledged == 0 && window.failures >= OUTAGE_FAILURES {
            self.stalled_at = Some(last.acknowledged);
        }
        self.has_stopped_growing(window.growth, by_test, last.time) || has_resumed
    }

    fn has_stopped_growing(&mut self, growth: u64, by_test: u64, now: u64) -> bool {
        let (mean, last_growth) = &mut self.growth;
        let windows = now.saturating_sub(*last_growth) as f64 / WINDOW as f64;
        if *mean <= (NOISE.max(4 * growth)) as f64 {
            let proven = mean.clamp(growth.saturating_sub(by_test) as f64, growth as f64);
            *mean = *mean + (proven - *mean) * (windows / 2.0).min(0.5);
            *last_growth = now;
            return false;
        }
        let has_stopped = *mean * (1.0 + windows) >= (MISSED_DEAD_LETTERS + by_test) as f64;
        if has_stopped {
            *mean = 0.0;
        }
        has_stopped
    }

    /// Whether deliveries fail, and none succeeds.
    pub(super) fn is_outage(&self) -> bool {
        self.window.is_some_and(|window| window.failures >= OUTAGE_FAILURES && window.successes == 0)
    }

    pub(super) fn others_succeed(&self) -> bool {
        self.window.is_some_and(|window| window.successes > NOISE)
    }
}

/// The rate at which producers usually publish to the work queue.
#[derive(Clone, Debug, Default)]
pub struct UsualTraffic {
    rates: VecDeque<f32>,
    next_sample: u64,
}

impl UsualTraffic {
    /// Adds the broker's current figure, in messages per second.
    pub fn add(&mut self, per_second: f64, now: u64) {
        if now >= self.next_sample {
            self.next_sample = now + RATE_INTERVAL;
            self.rates.truncate(RATE_SAMPLES - 1);
            self.rates.push_front(per_second as f32);
        }
    }

    /// Ignores the next figures if a running replay has `moved` more than its test messages.
    pub fn skip_replay(&mut self, moved: Option<u64>, now: u64) {
        if moved > Some(MAX_TESTS as u64) {
            self.next_sample = now + 2 * RATE_INTERVAL;
        }
    }

    /// The highest rate of a rule without a pace: twice the usual traffic, and at least ten messages per second. If
    /// consumers retry replayed messages, a part of that is left for the retries.
    #[must_use]
    pub fn rate_limit(&self, has_retries: bool) -> u32 {
        let mut rates = Vec::from(self.rates.clone());
        rates.sort_by(f32::total_cmp);
        let median = rates.get(rates.len().saturating_sub(1) / 2).copied().unwrap_or_default();
        let factor = if has_retries { 1.5 } else { 2.0 };
        ((factor * median).round() as u32).max(MIN_RATE_LIMIT)
    }
}

#[cfg(test)]
mod tests {
    use super::super::traffic::TrafficSample;
    use super::*;

    #[test]
    fn acknowledged_copies_of_test_messages_do_not_end_an_outage() {
        let mut traffic = TrafficHistory::default();
        let mut signs = OutageSigns::default();
        for (step, acknowledged, has_ended) in [(0, 0, false), (1, 0, false), (2, 20, false), (3, 80, true)] {
            let time = step * WINDOW;
            let delivered = step * 200;
            let dead_letters = step * 100;
            traffic.add(TrafficSample { time, delivered, acknowledged, held: 0, dead_letters });
            assert_eq!((signs.observe(&traffic, 20), signs.others_succeed()), (has_ended, has_ended));
        }
    }
}
