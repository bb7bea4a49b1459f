//! The records behind an open transaction.
//!
//! A reader of committed records can't pass the oldest open transaction of a partition. Most consumers can, so they may have
//! handled any record behind it.

use redrive_dead_letter::kafka::record::{Record, RecordPosition, ReplayedCopy};

use super::letter::{KeyId, LogPlace};
use super::records::{KeyRecords, PendingRecord};

impl KeyRecords {
    /// `None` unless a selected dead letter has its key.
    pub fn to_pending(&mut self, topic: &str, record: &Record) -> Option<PendingRecord> {
        let key = record.key.as_deref().map(KeyId::of_bytes).filter(|key| self.watches(*key))?;
        let named = ReplayedCopy::of(record, topic).and_then(|copy| copy.first);
        let first = named.map(|named| self.copies.trace(self.letters.place(&named)));
        Some(PendingRecord { key, place: self.letters.place_of(topic, record), first })
    }

    /// Replaces the earlier ones of this topic.
    pub fn set_pending(&mut self, topic: &str, records: Vec<PendingRecord>) {
        let topic = self.letters.topics.number(topic);
        self.pending.retain(|record| record.place.topic != topic);
        self.pending.extend(records);
        self.pending.sort_unstable();
    }

    /// Whether a pending record can be the one at `first`, or a later one.
    pub(super) fn has_pending(&self, key: KeyId, first: LogPlace) -> bool {
        let start = self.pending.partition_point(|record| record.key < key);
        let mut of_key = self.pending[start..].iter().take_while(|record| record.key == key);
        of_key.any(|record| record.first.is_none_or(|other| !other.is_in_log_of(first) || other > first))
    }

    /// For each pending copy of a selected record that follows a newer record, the position of that record.
    pub(super) fn overwritten_by_pending(&self) -> Vec<RecordPosition> {
        let mut overwritten = Vec::new();
        for of_key in
            self.pending.chunk_by(|one, next| one.key == next.key && one.place.is_in_log_of(next.place))
        {
            let mut newer = None;
            for PendingRecord { key, place, first } in of_key {
                match first.map(|first| self.find_taken(*key, first)) {
                    None => newer = Some(place.position()),
                    Some(Some(index)) => overwritten.extend(self.find_newer(index).or(newer)),
                    Some(None) => {}
                }
            }
        }
        overwritten
    }
}
