//! What earlier reads have found out about a topic, so that a count reads only new records.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::offset_set::OffsetSet;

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
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
