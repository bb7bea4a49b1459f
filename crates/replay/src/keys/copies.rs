//! What the replayed copies in a work topic show.
//!
//! A writer that drops the headers of a failed record names the offset of the replayed copy as its origin. That copy is
//! still in the work topic, with the earlier position in its headers.

use redrive_dead_letter::kafka::record::{Record, RecordPosition, ReplayedCopy};

use super::letter::{Attempt, FailedAttempt, KeyId, LogPlace};
use super::records::KeyRecords;
use super::state::KeyState;

impl KeyRecords {
    /// Gives the dead letters that name a copy their first positions. Returns whether any position has changed.
    pub(super) fn trace_copies(&mut self) -> bool {
        let mut has_changed = self.copies.shorten();
        for letter in &mut self.letters.letters {
            let Some(first) = letter.first.map(|named| self.copies.trace(named)) else { continue };
            if letter.first.replace(first) != Some(first) {
                self.letters.failures.push(FailedAttempt {
                    attempt: Attempt::at(first),
                    key: letter.has_key.then_some(letter.key),
                    group: letter.group,
                    is_retrying: false,
                });
                letter.partition = Some(first.partition);
                letter.is_traced = true;
                has_changed = true;
            }
        }
        has_changed
    }

    /// As [`Self::add_record`], for the records that arrive during a run, in the order of their partition.
    pub fn add_new_record(&mut self, topic: &str, record: &Record) {
        let newer = self.find_overwritten(topic, record);
        self.overwritten.extend(newer);
        self.add_record(topic, record);
    }

    /// For each replayed copy that follows a newer record of its key in the work topic, the position of that record.
    pub fn overwritten_records(&self) -> Vec<RecordPosition> {
        [self.overwritten.clone(), self.overwritten_by_pending()].concat()
    }

    fn find_overwritten(&mut self, topic: &str, record: &Record) -> Option<RecordPosition> {
        let named = self.letters.place(&ReplayedCopy::of(record, topic)?.first?);
        let first = Some(self.copies.trace(named)).filter(|first| {
            self.letters.topics.name(first.topic) == topic && first.partition == record.partition
        })?;
        self.find_newer(self.find_taken(KeyId::of_bytes(record.key.as_deref()?), first)?)
    }

    /// The index of the letter that a replay takes for this record.
    pub(super) fn find_taken(&self, key: KeyId, first: LogPlace) -> Option<usize> {
        let letters = &self.letters.letters;
        let start = letters.partition_point(|letter| letter.key < key);
        let mut of_key = (start..self.places.len()).take_while(|index| letters[*index].key == key);
        of_key.find(|index| self.places[*index].is_taken && letters[*index].first == Some(first))
    }

    pub(super) fn find_newer(&self, index: usize) -> Option<RecordPosition> {
        match self.state_of(index) {
            KeyState::Outdated(newer) => Some(newer.position),
            KeyState::Current | KeyState::Unknown(_) => None,
        }
    }
}
