//! The records that a ledger lists, and which of them the topic still has. Pure.
//!
//! A partition that loses its last records gives their offsets to new ones, but in a later leader epoch. A listed offset
//! therefore counts only below the end of the epoch in which its record was written (KIP-320).
//!
//! A single broker of Kafka 3.6 keeps its epoch after a crash. The checksum of the last listed record shows that loss.
//! A topic that is recreated on a broker without topic ids looks the same.

use std::collections::BTreeMap;
use std::ops::Range;

use redrive_dead_letter::kafka::record::{Record, RecordPosition};

use super::offset_set::{MAX_OFFSETS, OffsetSet, TooManyOffsets};
use crate::kafka::client::{EpochEnd, LeaderEpochs, OffsetRanges};

/// By epoch, and then by partition.
pub(super) type EpochEnds = BTreeMap<i32, BTreeMap<i32, EpochEnd>>;

/// Names one record of a topic, even if its offset is used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordIdentity {
    pub position: RecordPosition,
    /// Negative if the broker has no epochs.
    pub(super) leader_epoch: i32,
    /// A ledger keeps it only for the last record of an epoch.
    pub(super) checksum: Option<u32>,
}

/// Part of the stored format.
pub(super) fn to_checksum(record: &Record) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(&record.timestamp.to_be_bytes());
    crc.update(record.key.as_deref().unwrap_or_default());
    crc.update(record.value.as_deref().unwrap_or_default());
    crc.sum()
}

/// Lost records stay listed, because another unclean election can bring them back.
#[derive(Clone, Debug, Default)]
pub(super) struct SettledRecords {
    by_epoch: BTreeMap<i32, OffsetSet>,
    /// By partition and epoch.
    last: BTreeMap<(i32, i32), RecordIdentity>,
}

impl SettledRecords {
    /// Takes the partition, the offsets and the epoch of each range.
    pub(super) fn try_extend(
        &mut self,
        ranges: impl IntoIterator<Item = (i32, Range<i64>, i32)>,
    ) -> Result<(), TooManyOffsets> {
        let mut room = MAX_OFFSETS.saturating_sub(self.count());
        for (partition, range, epoch) in ranges {
            room = room.checked_sub(range.end.abs_diff(range.start)).ok_or(TooManyOffsets)?;
            self.by_epoch.entry(epoch).or_default().insert_range(partition, range);
        }
        Ok(())
    }

    /// The checksums stay, because they also prove the records before a removed one.
    pub(super) fn remove_ranges(
        &mut self,
        ranges: impl IntoIterator<Item = (i32, Range<i64>, i32)>,
    ) -> Result<(), TooManyOffsets> {
        let mut removed = Self::default();
        removed.try_extend(ranges)?;
        *self = std::mem::take(self).without(&removed);
        Ok(())
    }

    pub(super) fn contains(&self, record: RecordIdentity) -> bool {
        self.by_epoch.get(&record.leader_epoch).is_some_and(|offsets| offsets.contains(record.position))
    }

    pub(super) fn has_position(&self, position: RecordPosition) -> bool {
        self.by_epoch.values().any(|offsets| offsets.contains(position))
    }

    pub(super) fn add_checksums(&mut self, records: impl IntoIterator<Item = RecordIdentity>) {
        for record in records.into_iter().filter(|record| record.checksum.is_some()) {
            let last = self.last.entry((record.position.partition, record.leader_epoch)).or_insert(record);
            *last = record.max(*last);
        }
    }

    /// The last surviving record with a checksum, by partition. A log that has it has all earlier records too.
    pub(super) fn last_records(&self, ends: &EpochEnds) -> BTreeMap<i32, RecordIdentity> {
        let mut records = BTreeMap::new();
        for (&(partition, epoch), record) in &self.last {
            if record.position.offset < find_end(ends, epoch, partition) {
                records.insert(partition, *record);
            }
        }
        records
    }

    pub(super) fn count(&self) -> u64 {
        self.by_epoch.values().map(OffsetSet::count).sum()
    }

    pub(super) fn with(mut self, other: &Self) -> Self {
        for (epoch, added) in &other.by_epoch {
            let offsets = self.by_epoch.entry(*epoch).or_default();
            *offsets = std::mem::take(offsets).with(added);
        }
        self.add_checksums(other.last.values().copied());
        self
    }

    pub(super) fn without(mut self, other: &Self) -> Self {
        for (epoch, offsets) in &mut self.by_epoch {
            if let Some(removed) = other.by_epoch.get(epoch) {
                *offsets = std::mem::take(offsets).without(removed);
            }
        }
        self
    }

    pub(super) fn remove_expired(&mut self, ranges: &OffsetRanges) {
        self.by_epoch.retain(|_, offsets| {
            offsets.remove_expired(ranges);
            offsets.count() > 0
        });
        self.last.retain(|(partition, epoch), record| {
            let first = self.by_epoch.get(epoch).and_then(|offsets| offsets.first(*partition));
            first.is_some_and(|first| first <= record.position.offset)
        });
    }

    pub(super) fn identities(&self) -> impl Iterator<Item = RecordIdentity> {
        self.by_epoch.iter().flat_map(move |(&leader_epoch, offsets)| {
            offsets.positions().map(move |position| {
                let last = self.last.get(&(position.partition, leader_epoch));
                let checksum = last.filter(|last| last.position == position).and_then(|last| last.checksum);
                RecordIdentity { position, leader_epoch, checksum }
            })
        })
    }

    /// The partitions of each epoch whose ends [`Self::into_surviving`] needs in addition to the `known` ones.
    pub(super) fn find_missing_ends(
        &self,
        current: &LeaderEpochs,
        known: &EpochEnds,
    ) -> BTreeMap<i32, Vec<i32>> {
        let mut missing = BTreeMap::<i32, Vec<i32>>::new();
        for (epoch, offsets) in self.by_epoch.range(0..) {
            for partition in offsets.partitions() {
                let has_ended = current.get(&partition).is_some_and(|current| current != epoch);
                if has_ended && !known.get(epoch).is_some_and(|ends| ends.contains_key(&partition)) {
                    missing.entry(*epoch).or_default().push(partition);
                }
            }
        }
        missing
    }

    /// The offsets that still have the listed record.
    pub(super) fn into_surviving(self, ends: &EpochEnds) -> OffsetSet {
        let mut surviving = OffsetSet::default();
        for (epoch, offsets) in self.by_epoch {
            surviving = surviving.with(&offsets.before(|partition| find_end(ends, epoch, partition)));
        }
        surviving
    }
}

/// An epoch without an end is the current one.
fn find_end(ends: &EpochEnds, epoch: i32, partition: i32) -> i64 {
    match ends.get(&epoch).and_then(|ends| ends.get(&partition)) {
        None => i64::MAX,
        Some(end) if end.epoch == epoch => end.offset,
        Some(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settled<const N: usize>(ranges: [(i32, Range<i64>, i32); N]) -> SettledRecords {
        let mut settled = SettledRecords::default();
        settled.try_extend(ranges).unwrap();
        settled
    }

    #[rstest::rstest]
    #[case::clean_election(EpochEnd { epoch: 3, offset: 5 }, &[2, 3, 4, 9])]
    #[case::lost_tail(EpochEnd { epoch: 3, offset: 3 }, &[2, 9])]
    #[case::leader_that_has_missed_the_epoch(EpochEnd { epoch: 2, offset: 8 }, &[9])]
    #[case::future_epoch(EpochEnd { epoch: -1, offset: -1 }, &[9])]
    fn offset_is_hidden_only_within_the_epoch_of_its_record(#[case] end: EpochEnd, #[case] hidden: &[i64]) {
        let ends = EpochEnds::from([(3, [(0, end)].into())]);
        let surviving = settled([(0, 2..5, 3), (1, 9..10, 3)]).into_surviving(&ends);
        assert_eq!(Vec::from_iter(surviving.positions().map(|position| position.offset)), hidden);
    }

    #[test]
    fn end_is_requested_once_and_only_for_an_epoch_that_has_ended() {
        let settled = settled([(0, 0..1, -1), (0, 1..2, 3), (0, 2..3, 4), (1, 0..1, 3)]);
        let current = LeaderEpochs::from([(0, 4), (1, 3)]);
        assert_eq!(settled.find_missing_ends(&current, &EpochEnds::new()), [(3, vec![0])].into());
        let known = EpochEnds::from([(3, [(0, EpochEnd { epoch: 3, offset: 2 })].into())]);
        assert!(settled.find_missing_ends(&current, &known).is_empty());
    }

    #[test]
    fn checksum_of_the_last_surviving_record_is_compared_and_outlasts_a_merge() {
        let record = |offset, leader_epoch| RecordIdentity {
            position: RecordPosition { partition: 0, offset },
            leader_epoch,
            checksum: Some(7),
        };
        let mut settled = settled([(0, 0..3, 0), (0, 3..6, 1)]);
        settled.add_checksums([record(2, 0), record(5, 1), record(4, 1)]);
        let mut merged = SettledRecords::default();
        merged.add_checksums(settled.identities());

        assert_eq!(merged.last_records(&EpochEnds::new())[&0], record(5, 1));
        let lost_tail = EpochEnds::from([(1, [(0, EpochEnd { epoch: 1, offset: 4 })].into())]);
        assert_eq!(merged.last_records(&lost_tail)[&0], record(2, 0));
    }

    #[test]
    fn checksum_of_a_reopened_record_stays_while_it_proves_earlier_records() {
        let position = RecordPosition { partition: 0, offset: 2 };
        let last = RecordIdentity { position, leader_epoch: 0, checksum: Some(7) };
        let mut settled = settled([(0, 0..3, 0)]);
        settled.add_checksums([last]);
        settled.remove_ranges([(0, 2..3, 0)]).unwrap();

        settled.remove_expired(&[(0, 1..3)].into());
        assert_eq!(settled.last_records(&EpochEnds::new())[&0], last);
        settled.remove_expired(&[(0, 2..3)].into());
        assert!(settled.last_records(&EpochEnds::new()).is_empty());
    }

    #[test]
    fn checksum_stays_the_same() {
        let record = Record { timestamp: 1, key: Some(vec![2]), value: Some(vec![3]), ..Record::default() };
        assert_eq!(to_checksum(&record), 1_232_548_217);
    }

    #[test]
    fn record_in_the_file_is_not_taken_for_a_lost_one_at_its_offset() {
        let file = settled([(0, 0..2, 0), (0, 2..5, 1)]);
        assert_eq!(file.without(&settled([(0, 0..5, 0)])).count(), 3);
    }
}
