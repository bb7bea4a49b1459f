//! Which parts of the work topics have been read, and which must be read next.
//!
//! Each partition is read backwards in growing chunks, until it has passed the offsets and the timestamps of the dead
//! letters. The timestamps matter because a key can have moved to any other partition.

use std::collections::BTreeMap;
use std::ops::Range;

use super::state::UnknownReason;

/// The first chunks are small, so that recent dead letters need no large read.
const FIRST_CHUNK: i64 = 256;
const LARGEST_CHUNK: i64 = 65_536;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogRange {
    pub topic: String,
    pub partition: i32,
    pub offsets: Range<i64>,
}

#[derive(Debug)]
struct PartitionCoverage {
    /// The first offset that the broker has.
    start: i64,
    read: Range<i64>,
    /// The offset of its oldest dead letter.
    needed: Option<i64>,
    /// The highest timestamp in the last chunk. Unread records are assumed to be no newer.
    unread_until: i64,
}

impl PartitionCoverage {
    fn has_unread(&self) -> bool {
        self.read.start > self.start
    }
}

#[derive(Debug, Default)]
pub struct LogCoverage {
    /// A topic without partitions has its reason in `gaps`.
    topics: BTreeMap<String, BTreeMap<i32, PartitionCoverage>>,
    gaps: BTreeMap<String, UnknownReason>,
    /// The timestamp of the oldest failed record that was found.
    oldest_needed: Option<i64>,
    /// The highest `unread_until` of the partitions with unread records.
    horizon: Option<i64>,
}

impl LogCoverage {
    /// `needed` has the offset of the oldest dead letter in each partition.
    pub(super) fn open(
        &mut self,
        topic: &str,
        ranges: &BTreeMap<i32, Range<i64>>,
        needed: &BTreeMap<i32, i64>,
    ) {
        let partitions = ranges.iter().map(|(partition, range)| {
            let needed = needed.get(partition).copied().filter(|offset| *offset < range.end);
            let read = range.end..range.end;
            (*partition, PartitionCoverage { start: range.start, read, needed, unread_until: i64::MAX })
        });
        self.topics.insert(topic.to_owned(), partitions.collect());
        self.update_horizon();
    }

    /// Nothing is known about this topic from now on.
    pub fn fail(&mut self, topic: &str, why: UnknownReason) {
        self.topics.remove(topic);
        self.gaps.insert(topic.to_owned(), why);
        self.update_horizon();
    }

    pub fn open_topics(&self) -> Vec<String> {
        self.topics.keys().cloned().collect()
    }

    /// The next older chunk of each partition that needs one.
    pub fn older_ranges(&self) -> Vec<LogRange> {
        let mut ranges = Vec::new();
        for (topic, partitions) in &self.topics {
            for (partition, coverage) in partitions.iter().filter(|(_, coverage)| coverage.has_unread()) {
                let PartitionCoverage { start, read, needed, unread_until } = coverage;
                let is_needed = needed.is_some_and(|offset| offset < read.start)
                    || self.oldest_needed.is_some_and(|time| time <= *unread_until);
                let length = (read.end - read.start).clamp(FIRST_CHUNK, LARGEST_CHUNK);
                let offsets = (read.start - length).max(*start)..read.start;
                ranges.extend(is_needed.then(|| LogRange {
                    topic: topic.clone(),
                    partition: *partition,
                    offsets,
                }));
            }
        }
        ranges
    }

    /// The records that have arrived since the last read. `current` can have further partitions.
    pub fn newer_ranges(&mut self, topic: &str, current: &BTreeMap<i32, Range<i64>>) -> Vec<LogRange> {
        let Some(partitions) = self.topics.get_mut(topic) else { return Vec::new() };
        let ranges = current.iter().map(|(partition, range)| {
            let start = range.start;
            let added = PartitionCoverage { start, read: start..start, needed: None, unread_until: i64::MAX };
            let offsets = partitions.entry(*partition).or_insert(added).read.end..range.end;
            LogRange { topic: topic.to_owned(), partition: *partition, offsets }
        });
        ranges.filter(|range| !range.offsets.is_empty()).collect()
    }

    /// Records that a range was read to its end. `newest` is the highest timestamp of its records.
    pub fn on_read(&mut self, range: &LogRange, newest: Option<i64>) {
        let partitions = self.topics.get_mut(&range.topic);
        let Some(coverage) = partitions.and_then(|all| all.get_mut(&range.partition)) else { return };
        coverage.read.end = coverage.read.end.max(range.offsets.end);
        if range.offsets.start < coverage.read.start {
            coverage.read.start = range.offsets.start;
            coverage.unread_until = newest.unwrap_or(coverage.unread_until);
            self.update_horizon();
        }
    }

    /// Asks for one more chunk of a partition.
    pub(super) fn extend(&mut self, topic: &str, partition: i32) {
        if let Some(coverage) = self.topics.get_mut(topic).and_then(|all| all.get_mut(&partition)) {
            coverage.needed = Some(coverage.needed.unwrap_or(i64::MAX).min(coverage.read.start - 1));
        }
    }

    pub(super) fn on_failed_record(&mut self, timestamp: i64) {
        self.oldest_needed = Some(self.oldest_needed.map_or(timestamp, |oldest| oldest.min(timestamp)));
    }

    fn update_horizon(&mut self) {
        let unread = self.topics.values().flat_map(BTreeMap::values).filter(|one| one.has_unread());
        self.horizon = unread.map(|coverage| coverage.unread_until).max();
    }

    /// `None` for a topic that is open, or that was not needed.
    pub(super) fn gap(&self, topic: &str) -> Option<UnknownReason> {
        self.gaps.get(topic).copied()
    }

    /// Whether the read has ended before this offset, although the broker has it.
    pub(super) fn is_unread(&self, topic: &str, partition: i32, offset: i64) -> bool {
        let Some(partitions) = self.topics.get(topic) else { return true };
        partitions.get(&partition).is_some_and(|one| (one.start..one.read.start).contains(&offset))
    }

    /// Whether all records from this time on were read.
    pub(super) fn covers(&self, timestamp: i64) -> bool {
        self.horizon.is_none_or(|horizon| horizon < timestamp)
    }
}
