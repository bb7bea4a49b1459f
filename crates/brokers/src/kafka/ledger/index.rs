//! What earlier reads have found out about a topic, so that a count reads only new records.
//!
//! Offsets alone give no count, because compaction and transaction markers leave offsets without records.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::offset_set::OffsetSet;
use crate::kafka::client::EpochEnd;

#[derive(Default)]
pub(super) struct RecordIndex {
    pub(super) examined: OffsetSet,
    /// Offsets without a dead letter: transaction markers, and records that are aborted, removed or another group's.
    pub(super) vacant: OffsetSet,
    pub(super) of_other_groups: OffsetSet,
    /// The number and the size of the records that were read, for their mean size.
    pub(super) records_read: u64,
    pub(super) bytes_read: u64,
}

/// The index of one topic id.
#[derive(Clone, Default)]
pub(super) struct SharedIndex(Arc<Mutex<RecordIndex>>);

impl SharedIndex {
    pub(super) fn lock(&self) -> MutexGuard<'_, RecordIndex> {
        self.0.lock()
    }

    /// A copy, which earlier readers can't change. `ends` has the partitions with a new or restarted leader, and the ends of
    /// their last known epochs. All their vacant offsets are read again, because not every loss moves that end.
    pub(super) fn after_leader_changes(&self, ends: &BTreeMap<i32, EpochEnd>) -> Self {
        let old = self.lock();
        let examined_end = |partition| ends.get(&partition).map_or(i64::MAX, |end| end.offset);
        let vacant_end = |partition| if ends.contains_key(&partition) { 0 } else { i64::MAX };
        let vacant = old.vacant.clone().before(vacant_end);
        Self(Arc::new(Mutex::new(RecordIndex {
            examined: old.examined.clone().before(examined_end).without(&old.vacant).with(&vacant),
            vacant,
            of_other_groups: old.of_other_groups.clone().before(vacant_end),
            ..*old
        })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn election_drops_only_the_vacant_and_the_lost_offsets_of_its_partition() {
        let old = SharedIndex::default();
        old.lock().examined.try_extend([(0, 0..5), (1, 7..9)]).unwrap();
        old.lock().vacant.try_extend([(0, 1..2), (1, 8..9)]).unwrap();

        let new = old.after_leader_changes(&[(0, EpochEnd { epoch: 0, offset: 3 })].into());
        old.lock().vacant.insert_range(0, 4..5);

        let offsets = |set: &OffsetSet| Vec::from_iter(set.positions().map(|position| position.offset));
        assert_eq!(offsets(&new.lock().examined), [0, 2, 7, 8]);
        assert_eq!(offsets(&new.lock().vacant), [8]);
    }
}
