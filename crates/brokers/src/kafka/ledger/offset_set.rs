//! Sets of offsets. Even a million scattered ones take less than a mebibyte.

use std::collections::BTreeMap;
use std::ops::Range;

use redrive_dead_letter::kafka::record::RecordPosition;
use roaring::RoaringTreemap;

/// Limits the memory that a range from a broker or from a ledger can take.
pub(super) const MAX_OFFSETS: u64 = 4_000_000_000;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the topic or its ledger has more than {MAX_OFFSETS} offsets: shorten the topic's retention")]
pub struct TooManyOffsets;

#[derive(Clone, Debug, Default)]
pub struct OffsetSet(BTreeMap<i32, RoaringTreemap>);

impl OffsetSet {
    pub fn insert(&mut self, position: RecordPosition) {
        self.0.entry(position.partition).or_default().insert(unsigned(position.offset));
    }

    /// For a range that is known to fit within [`MAX_OFFSETS`].
    pub(super) fn insert_range(&mut self, partition: i32, range: Range<i64>) {
        self.0.entry(partition).or_default().insert_range(unsigned(range.start)..unsigned(range.end));
    }

    pub(super) fn try_extend(
        &mut self,
        ranges: impl IntoIterator<Item = (i32, Range<i64>)>,
    ) -> Result<(), TooManyOffsets> {
        let mut room = MAX_OFFSETS.saturating_sub(self.count());
        for (partition, range) in ranges {
            let length = unsigned(range.end).saturating_sub(unsigned(range.start));
            room = room.checked_sub(length).ok_or(TooManyOffsets)?;
            self.insert_range(partition, range);
        }
        Ok(())
    }

    pub fn contains(&self, position: RecordPosition) -> bool {
        self.0.get(&position.partition).is_some_and(|offsets| offsets.contains(unsigned(position.offset)))
    }

    pub(super) fn first(&self, partition: i32) -> Option<i64> {
        self.0.get(&partition)?.min().map(u64::cast_signed)
    }

    /// At most `limit` offsets: the same share of each partition, from its end.
    pub(super) fn newest(mut self, limit: u64) -> Self {
        let total = self.count();
        for offsets in self.0.values_mut().filter(|_| total > limit) {
            let kept = offsets.len().saturating_mul(limit) / total;
            offsets.remove_range(..offsets.select(offsets.len() - kept).unwrap_or(u64::MAX));
        }
        self
    }

    pub fn count(&self) -> u64 {
        self.0.values().map(RoaringTreemap::len).sum()
    }

    /// A partition with an offset that its range has not reached. A broker may not know a new partition yet.
    pub(super) fn find_beyond(&self, ranges: &BTreeMap<i32, Range<i64>>) -> Option<i32> {
        self.0.iter().find_map(|(partition, offsets)| {
            (offsets.max()? >= unsigned(ranges.get(partition)?.end)).then_some(*partition)
        })
    }

    pub(super) fn with(mut self, other: &Self) -> Self {
        for (partition, offsets) in &other.0 {
            *self.0.entry(*partition).or_default() |= offsets;
        }
        self
    }

    pub fn without(mut self, other: &Self) -> Self {
        for (partition, offsets) in &mut self.0 {
            if let Some(removed) = other.0.get(partition) {
                *offsets -= removed;
            }
        }
        self
    }

    /// The offsets below the end of their partition.
    pub fn before(mut self, end: impl Fn(i32) -> i64) -> Self {
        for (partition, offsets) in &mut self.0 {
            offsets.remove_range(unsigned(end(*partition))..);
        }
        self
    }

    pub(crate) fn last_of_partitions(&self) -> Self {
        Self(
            self.0
                .iter()
                .map(|(partition, offsets)| (*partition, offsets.max().into_iter().collect()))
                .collect(),
        )
    }

    /// Removes the offsets below the ranges that a topic still has.
    pub(super) fn remove_expired(&mut self, ranges: &BTreeMap<i32, Range<i64>>) {
        for (partition, offsets) in &mut self.0 {
            offsets.remove_range(..ranges.get(partition).map_or(0, |range| unsigned(range.start)));
        }
    }

    /// The partitions that have offsets.
    pub(super) fn partitions(&self) -> impl Iterator<Item = i32> {
        self.0.iter().filter(|(_, offsets)| !offsets.is_empty()).map(|(partition, _)| *partition)
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = RecordPosition> {
        self.0.iter().flat_map(|(&partition, offsets)| {
            offsets.iter().map(move |offset| RecordPosition { partition, offset: offset.cast_signed() })
        })
    }

    /// The partitions that have offsets, in ascending order.
    pub(super) fn into_partitions(self) -> impl Iterator<Item = PartitionOffsets> {
        self.0.into_iter().filter_map(|(partition, offsets)| {
            let end = offsets.max()?.cast_signed() + 1;
            let mut later = offsets.into_iter();
            Some(PartitionOffsets { partition, remaining: later.next()?.cast_signed()..end, later })
        })
    }
}

/// A cursor over the offsets of one partition.
pub(super) struct PartitionOffsets {
    pub(super) partition: i32,
    /// From the current offset to the last one. Empty at the end.
    pub(super) remaining: Range<i64>,
    later: roaring::treemap::IntoIter,
}

impl PartitionOffsets {
    /// Moves to the first offset that is at least `offset`.
    pub(super) fn advance_to(&mut self, offset: i64) {
        while self.remaining.start < offset.min(self.remaining.end) {
            self.remaining.start = self.later.next().map_or(self.remaining.end, u64::cast_signed);
        }
    }
}

fn unsigned(offset: i64) -> u64 {
    offset.max(0).unsigned_abs()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Ranges around 2^32, where the bitmap splits its values.
    fn ranges() -> impl Strategy<Value = Vec<(i32, Range<i64>)>> {
        let range = (-40..40_i64, 0..20_i64)
            .prop_map(|(start, length)| (1 << 32) + start..(1 << 32) + start + length);
        prop::collection::vec((0..2, range), 0..10)
    }

    fn to_set(ranges: &[(i32, Range<i64>)]) -> OffsetSet {
        let mut set = OffsetSet::default();
        assert_eq!(set.try_extend(ranges.to_vec()), Ok(()));
        set
    }

    fn to_model(ranges: Vec<(i32, Range<i64>)>) -> BTreeSet<RecordPosition> {
        let ranges = ranges.into_iter();
        ranges
            .flat_map(|(partition, range)| range.map(move |offset| RecordPosition { partition, offset }))
            .collect()
    }

    proptest! {
        #[test]
        fn difference_equals_that_of_plain_sets(all in ranges(), settled in ranges()) {
            let left = to_set(&all).without(&to_set(&settled));
            let expected = &to_model(all) - &to_model(settled);
            prop_assert_eq!(left.count(), expected.len() as u64);
            prop_assert_eq!(BTreeSet::from_iter(left.positions()), expected);
        }
    }

    #[test]
    fn newest_offsets_come_from_the_ends_of_all_partitions() {
        let offsets = |limit| {
            let newest = to_set(&[(0, 0..4), (1, 10..12)]).newest(limit);
            Vec::from_iter(newest.positions().map(|position| position.offset))
        };
        assert_eq!(offsets(3), [2, 3, 11]);
        assert_eq!(offsets(6).len(), 6);
    }

    #[test]
    fn range_that_would_exhaust_the_memory_is_refused() {
        assert_eq!(OffsetSet::default().try_extend([(0, i64::MIN..i64::MAX)]), Err(TooManyOffsets));
    }
}
