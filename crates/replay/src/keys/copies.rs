//! What the replayed copies in a work topic show.
//!
//! A writer that drops the headers of a failed record names the offset of the replayed copy as its origin. That copy is
//! still in the work topic, with the earlier position in its headers.

use redrive_dead_letter::kafka::record::{Record, RecordPosition, ReplayedCopy};

use super::letter::{FailedAttempt, KeyId};
use super::records::KeyRecords;
use super::state::KeyState;

impl KeyRecords {
    /// Gives the dead letters that name a copy their first positions. Returns whether any position has changed. The work
    /// topics must then be opened and read again.
    pub fn trace_copies(&mut self) -> bool {
        let mut has_changed = self.copies.shorten();
        for letter in &mut self.letters.letters {
            let Some(first) = letter.first.map(|named| self.copies.trace(named)) else { continue };
            if letter.first.replace(first) != Some(first) {
                let attempt =
                    FailedAttempt { place: first, replay: 0, group: letter.group, is_retrying: false };
                self.letters.failures.push(attempt);
                letter.partition = Some(first.partition);
                letter.is_traced = true;
                has_changed = true;
            }
        }
        if has_changed {
            self.restart();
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
    pub fn overwritten_records(&self) -> &[RecordPosition] {
        &self.overwritten
    }

    fn find_overwritten(&mut self, topic: &str, record: &Record) -> Option<RecordPosition> {
        let named = self.letters.place(&ReplayedCopy::of(record, topic)?.first?);
        let first = Some(self.copies.trace(named)).filter(|first| {
            self.letters.topics.name(first.topic) == topic && first.partition == record.partition
        })?;
        let key = KeyId::of_bytes(record.key.as_deref()?);
        let start = self.letters.letters.partition_point(|letter| letter.key < key);
        let placed = self.letters.letters[start..].iter().zip(self.places.get(start..)?);
        let (letter, _) = placed
            .take_while(|(letter, _)| letter.key == key)
            .find(|(letter, place)| place.is_taken && letter.first == Some(first))?;
        match self.state_of(letter) {
            KeyState::Outdated(newer) => Some(newer.position),
            KeyState::Current | KeyState::Unknown(_) => None,
        }
    }
}
