//! The rates that a pipeline handles without replays, and the rate limits that follow from them.

use std::collections::VecDeque;

use jiff::Timestamp;
use redrive_dead_letter::time::{TimestampExt, millis};

use super::traffic::{TrafficSample, TrafficSamples, TrafficWindow};
use crate::settings::thresholds::{
    MAX_TESTS, QUIET_RATE_LIMIT, RATE_FACTOR, RATE_MEMORY, STATISTICS_INTERVAL, TEST_INTERVAL, TOLERANCE,
    TRAFFIC_MEMORY, WINDOW,
};

/// The rate at which producers usually publish to the work queue.
#[derive(Clone, Debug, Default)]
pub struct UsualTraffic {
    rates: VecDeque<f32>,
    next_sample: Timestamp,
    /// Until this time the counters include a replay.
    replay_ends: Timestamp,
    minute_began: Option<TrafficSample>,
    /// The successes per second in the busiest minute.
    peak: f32,
    peak_time: Timestamp,
}

impl UsualTraffic {
    /// Adds the broker's current figure, in messages per second.
    pub fn add(&mut self, per_second: f64, now: Timestamp) {
        if now >= self.next_sample.max(self.replay_ends) {
            self.next_sample = now.plus(STATISTICS_INTERVAL);
            self.rates.push_front(per_second as f32);
            self.rates.truncate(TRAFFIC_MEMORY.div_duration_f32(STATISTICS_INTERVAL) as usize);
        }
    }

    /// As [`Self::add`], but after the first minute it skips the figures of an outage. Consumers that publish their own
    /// retries multiply the rate then.
    pub fn add_unless_failing(&mut self, per_second: f64, traffic: &TrafficSamples, now: Timestamp) {
        let window = traffic
            .before(WINDOW)
            .zip(traffic.last())
            .map(|(first, last)| TrafficWindow::between(first, last));
        let is_failing =
            window.is_some_and(|window| window.growth as f64 > TOLERANCE * window.deliveries as f64);
        if !is_failing || STATISTICS_INTERVAL * (self.rates.len() as u32) < TEST_INTERVAL {
            self.add(per_second, now);
        }
    }

    /// Looks for a new peak.
    pub fn add_counters(&mut self, sample: TrafficSample) {
        self.minute_began.take_if(|first| first.time < self.replay_ends || !sample.continues(first));
        let first = *self.minute_began.get_or_insert(sample);
        let elapsed = sample.time.elapsed_since(first.time);
        if elapsed < TEST_INTERVAL {
            return;
        }
        self.minute_began = Some(sample);
        let handled =
            TrafficWindow::between(&first, &sample).successes as f32 * 1_000.0 / millis(elapsed) as f32;
        // Consumers that publish their own retries acknowledge a failing message several times.
        let samples = TEST_INTERVAL.div_duration_f32(STATISTICS_INTERVAL);
        let handled = handled.min(self.rates.iter().take(samples as usize).sum::<f32>() / samples);
        if handled >= self.peak || sample.time > self.peak_time.plus(RATE_MEMORY) {
            self.peak = handled;
            self.peak_time = sample.time;
        }
    }

    /// Ignores the next figures if a running replay has `moved` more than its test messages.
    pub fn skip_replay(&mut self, moved: Option<u64>, now: Timestamp) {
        if moved > Some(MAX_TESTS) {
            self.replay_ends = now.plus(WINDOW);
        }
    }

    /// The limit of a rule without a pace: twice the usual traffic, or the room between that traffic and the peak.
    pub fn default_limit(&self) -> u32 {
        let median = self.median();
        let by_traffic =
            if median > 0.0 { RATE_FACTOR * (median.round() as u32).max(1) } else { QUIET_RATE_LIMIT };
        by_traffic.max((self.peak - median) as u32)
    }

    /// The limit after messages have begun to fail at a rate. `None` if the rate is too small a part of the traffic to
    /// explain that: a dependency that fails again and again would otherwise bring recovery to a halt.
    pub fn limit_below(&self, harmful: u32) -> Option<u32> {
        let lowest = (self.median() as u32 / RATE_FACTOR.pow(2)).max(1);
        (harmful > lowest).then(|| (harmful / RATE_FACTOR).max(lowest))
    }

    fn median(&self) -> f32 {
        let mut rates = Vec::from(self.rates.clone());
        rates.sort_by(f32::total_cmp);
        rates.get(rates.len().saturating_sub(1) / 2).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_seconds;

    use super::*;

    #[test]
    fn limit_never_falls_below_a_quarter_of_the_traffic() {
        let mut usual = UsualTraffic::default();
        usual.add(20.0, Timestamp::UNIX_EPOCH);
        assert_eq!([40, 8, 5].map(|harmful| usual.limit_below(harmful)), [Some(20), Some(5), None]);
    }

    #[test]
    fn retries_that_consumers_publish_in_an_outage_do_not_raise_the_limit() {
        let mut usual = UsualTraffic::default();
        let mut traffic = TrafficSamples::default();
        for second in (0..600_u64).step_by(5) {
            let time = from_epoch_seconds(second);
            let dead_letters = 2 * second.saturating_sub(60);
            let delivered = 2 * second + dead_letters;
            traffic.add(TrafficSample { time, delivered, acknowledged: delivered, held: 0, dead_letters });
            usual.add_unless_failing(if dead_letters > 0 { 4.0 } else { 2.0 }, &traffic, time);
        }
        assert_eq!(usual.default_limit(), 4);
    }

    #[test]
    fn acknowledged_retries_are_no_peak() {
        let mut usual = UsualTraffic::default();
        for second in (0..120).step_by(5) {
            let time = from_epoch_seconds(second);
            usual.add(20.0, time);
            usual.add_counters(TrafficSample {
                time,
                delivered: 100 * second,
                acknowledged: 100 * second,
                ..TrafficSample::default()
            });
        }
        assert_eq!(usual.default_limit(), 40);
    }
}
