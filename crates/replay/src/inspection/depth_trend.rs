//! The growth of a queue, from samples of its depth.
//!
//! RabbitMQ does not count the dead letters that arrive. A rise of the depth proves arrivals, but messages that leave
//! can hide as many.

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

const GROWTH_WINDOW: SignedDuration = SignedDuration::from_secs(60);
/// A queue that has shrunk since its last rise is falling once that rise is this old.
const DRAINING_AFTER: SignedDuration = SignedDuration::from_secs(15);
const TREND_POINTS: i32 = 20;
/// The time between two points of a trend. After a longer gap between counts, a series begins again.
const TREND_STEP: SignedDuration = SignedDuration::from_secs(30);

/// The ages at which a trend needs samples, the oldest first. The growth needs finer steps than the points.
pub fn trend_ages() -> impl Iterator<Item = SignedDuration> {
    let points = (3..=TREND_POINTS).rev().map(|steps| TREND_STEP * steps);
    points.chain((1..=14).rev().map(|steps| SignedDuration::from_secs(5) * steps))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DepthSample {
    pub time: Timestamp,
    pub depth: u64,
}

/// The change of a queue's depth in the last minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(tag = "state", content = "perMinute")]
pub enum QueueGrowth {
    Rising(u64),
    /// Messages have also left, or only a part of the minute was seen.
    RisingAtLeast(u64),
    Steady,
    Falling,
    /// The queue is at its limit, so its depth can't show arrivals.
    Full,
    #[default]
    Unknown,
}

impl QueueGrowth {
    /// The arrivals that are proven.
    pub fn per_minute(self) -> u64 {
        match self {
            Self::Rising(messages) | Self::RisingAtLeast(messages) => messages,
            Self::Steady | Self::Falling | Self::Full | Self::Unknown => 0,
        }
    }

    pub fn is_growing(self) -> bool {
        self.per_minute() > 0
    }

    pub fn is_unknown(self) -> bool {
        matches!(self, Self::Full | Self::Unknown)
    }

    /// What remains known if the queue is at its limit.
    pub fn at_limit(self) -> Self {
        if self.is_growing() { Self::RisingAtLeast(self.per_minute()) } else { Self::Full }
    }

    /// What remains known while a replay takes messages from the queue.
    pub fn during_replay(self) -> Self {
        match self {
            Self::Rising(messages) => Self::RisingAtLeast(messages),
            Self::Steady => Self::Unknown,
            other => other,
        }
    }
}

impl fmt::Display for QueueGrowth {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rising(messages) => write!(formatter, "+{messages}/min"),
            Self::RisingAtLeast(messages) => write!(formatter, "at least +{messages}/min"),
            Self::Steady => formatter.write_str("not growing"),
            Self::Falling => formatter.write_str("falling"),
            Self::Full => formatter.write_str("unknown (full)"),
            Self::Unknown => formatter.write_str("unknown"),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct DepthTrend {
    pub growth: QueueGrowth,
    /// The depths of the last ten minutes, the oldest first. `None` was not seen.
    #[serde(rename = "trend")]
    pub depths: Vec<Option<u64>>,
}

/// The counts of one queue, without a gap.
#[derive(Clone, Debug)]
pub struct DepthSeries {
    /// The counts that differ from the one before, the oldest first.
    changes: Vec<DepthSample>,
    pub began: Timestamp,
    pub last: DepthSample,
}

impl DepthSeries {
    pub fn new(sample: DepthSample) -> Self {
        Self { changes: vec![sample], began: sample.time, last: sample }
    }

    pub fn record(&mut self, sample: DepthSample) {
        if !(SignedDuration::ZERO..=TREND_STEP).contains(&sample.time.duration_since(self.last.time)) {
            *self = Self::new(sample);
        }
        if sample.depth != self.last.depth {
            self.changes.push(sample);
        }
        self.last = sample;
        let oldest = sample.time - TREND_STEP * TREND_POINTS;
        let expired = self.changes.partition_point(|change| change.time <= oldest);
        self.changes.drain(..expired.saturating_sub(1));
    }

    /// Since when all counts have been equal.
    pub fn unchanged_since(&self) -> Timestamp {
        self.changes.last().map_or(self.began, |change| change.time)
    }

    /// The trend up to the last count. `history` has the broker's own samples, the oldest first.
    pub fn trend(&self, history: &[DepthSample]) -> DepthTrend {
        let earlier = history.iter().filter(|sample| sample.time < self.began);
        let samples = Vec::from_iter(earlier.chain(&self.changes).copied());
        let position_at =
            |time: Timestamp| samples.partition_point(|sample| sample.time <= time).checked_sub(1);
        let times = (0..TREND_POINTS).rev().map(|steps| self.last.time - TREND_STEP * steps);
        let depths = times.map(|time| Some(samples[position_at(time)?].depth)).collect();
        let start = position_at(self.last.time - GROWTH_WINDOW);
        let pairs = || samples[start.unwrap_or(0)..].windows(2);
        let rise =
            pairs().map(|pair| pair[1].depth.saturating_sub(pair[0].depth)).fold(0, u64::saturating_add);
        let has_fallen = pairs().any(|pair| pair[1].depth < pair[0].depth);
        let last_rise = pairs().rfind(|pair| pair[1].depth > pair[0].depth).map(|pair| pair[1]);
        let is_draining = last_rise.map_or(has_fallen, |peak| {
            self.last.depth < peak.depth && self.last.time.duration_since(peak.time) >= DRAINING_AFTER
        });
        let growth = match rise {
            _ if is_draining => QueueGrowth::Falling,
            0 if start.is_some() || self.last.depth == 0 => QueueGrowth::Steady,
            0 => QueueGrowth::Unknown,
            _ if has_fallen || start.is_none() => QueueGrowth::RisingAtLeast(rise),
            _ => QueueGrowth::Rising(rise),
        };
        DepthTrend { growth, depths }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn sample(second: i64, depth: u64) -> DepthSample {
        DepthSample { time: Timestamp::constant(second, 0), depth }
    }

    #[rstest]
    #[case(&[0, 500, 510, 520, 530], "+30/min")]
    #[case(&[0, 500, 500, 500, 500], "not growing")]
    #[case(&[500, 510, 200, 205], "at least +15/min")]
    #[case(&[500, 400, 300, 200], "falling")]
    #[case(&[338, 358, 340, 314], "falling")]
    #[case(&[500, 510], "at least +10/min")]
    #[case(&[500, 500], "unknown")]
    #[case(&[0], "not growing")]
    fn growth_is_the_same_from_counts_and_from_the_brokers_samples(
        #[case] depths: &[u64],
        #[case] expected: &str,
    ) {
        let samples = Vec::from_iter((0..).zip(depths).map(|(step, depth)| sample(step * 20, *depth)));
        for first_count in 0..samples.len() {
            let mut series = DepthSeries::new(samples[first_count]);
            samples[first_count..].iter().for_each(|sample| series.record(*sample));
            assert_eq!(series.trend(&samples).growth.to_string(), expected);
        }
    }

    #[test]
    fn rise_during_a_gap_is_no_growth_of_the_last_minute() {
        let mut series = DepthSeries::new(sample(0, 5));
        series.record(sample(300, 900));
        let trend = series.trend(&[]);
        assert_eq!(trend.growth, QueueGrowth::Unknown);
        assert_eq!(trend.depths[18..], [None, Some(900)]);
    }

    #[test]
    fn series_keeps_only_ten_minutes() {
        let mut series = DepthSeries::new(sample(0, 0));
        (1..=1_000).for_each(|step| series.record(sample(step * 10, step.unsigned_abs())));
        assert_eq!(series.changes.len(), 61);
        assert_eq!(series.trend(&[]).depths[0], Some(943));
    }
}
