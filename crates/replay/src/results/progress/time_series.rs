//! The earlier values of a number.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

/// The maximum number of changes that are kept.
const MAX_CHANGES: usize = 8_192;

#[derive(Debug, Default)]
pub(super) struct TimeSeries(VecDeque<(Timestamp, u64)>);

impl TimeSeries {
    pub(super) fn record(&mut self, value: u64, now: Timestamp) {
        if self.0.back().is_none_or(|(_, last)| *last != value) {
            self.0.push_back((now, value));
        }
        if self.0.len() > MAX_CHANGES {
            self.0.pop_front();
        }
    }

    /// The value that it had `age` ago, or 0 if that is not recorded.
    pub(super) fn earlier(&self, age: Duration, now: Timestamp) -> u64 {
        self.index_at(age, now).map_or(0, |index| self.0[index].1)
    }

    /// The highest value from `age` ago until now.
    pub(super) fn highest(&self, age: Duration, now: Timestamp) -> u64 {
        let first = self.index_at(age, now).unwrap_or_default();
        self.0.range(first..).map(|(_, value)| *value).max().unwrap_or_default()
    }

    /// The lowest value from `age` ago until now, or 0 if it was not recorded for that long.
    pub(super) fn lowest(&self, age: Duration, now: Timestamp) -> u64 {
        let values = self.index_at(age, now).map(|first| self.0.range(first..).map(|(_, value)| *value));
        values.and_then(Iterator::min).unwrap_or_default()
    }

    fn index_at(&self, age: Duration, now: Timestamp) -> Option<usize> {
        let moment = now.minus(age);
        self.0.partition_point(|(time, _)| *time <= moment).checked_sub(1)
    }
}
