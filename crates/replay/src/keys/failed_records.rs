//! What a replay publishes for a dead letter that differs from the record at its offset.
//!
//! An offset alone does not identify a record, because a mirrored or recreated topic has other offsets. A replay publishes the
//! record instead of its dead letter only if their keys or their values show that it is the one that has failed.

use redrive_dead_letter::compatibility::{Incompatibility, IncompatibleFormat};
use redrive_dead_letter::kafka::record::{FailedRecord, ValueRelation, is_rewritten, read_undeserialized};
use redrive_dead_letter::message::Message;

use super::comparisons::Comparison;
use super::letter::{Attempt, KeyId};
use super::records::KeyRecords;

const NO_ROOM: &str = "they differ from the records that have failed, and one replay publishes at most 32 MiB of such records: repeat the replay";
const UNREAD: &str = "others differ from the records that have failed, and the read of the work topic has not reached theirs: repeat the replay, or select fewer";

/// What a replay publishes for a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayContent<'a> {
    DeadLetter,
    FailedRecord(&'a FailedRecord),
    /// The dead letter may be damaged, and nothing can replace it.
    Incompatible(IncompatibleFormat),
    /// It stays for a later replay, for this reason.
    Postponed(&'static str),
}

impl KeyRecords {
    /// Gives each dead letter without a key that of the record at its offset, if that has its value. Returns whether any
    /// has got one.
    pub(super) fn adopt_keys(&mut self) -> bool {
        let mut has_changed = false;
        for (index, comparison) in self.failed_records.comparisons.iter().enumerate() {
            if let Comparison::Differs { record: Some(record), .. } = comparison
                && let Some(key) = record.key.as_deref().filter(|_| record.has_same_value())
                && !self.letters.letters[index].has_key
            {
                self.letters.set_key(index, KeyId::of_bytes(key));
                has_changed = true;
            }
        }
        has_changed
    }

    /// Whether the record at the offset of a dead letter with a key can be another than the one that has failed.
    pub(super) fn is_misplaced(&self, index: usize) -> bool {
        let is_elsewhere = self.letters.is_value_found(&self.letters.letters[index]);
        match &self.failed_records.comparisons[index] {
            Comparison::Equal => false,
            Comparison::OtherKey => true,
            Comparison::Differs { record: Some(record), .. } if record.has_same_value() => false,
            Comparison::Differs { is_too_new, .. } => {
                *is_too_new || is_elsewhere || self.failed_records.has_shifted_offsets
            }
            Comparison::Unseen => self.failed_records.has_shifted_offsets,
        }
    }

    pub fn content(&self, message: &Message) -> ReplayContent<'_> {
        let index = message.origin.kafka().and_then(|record| self.find(record.position));
        match index.map(|index| (index, &self.failed_records.comparisons[index])) {
            Some((_, Comparison::Equal)) => return ReplayContent::DeadLetter,
            Some((_, Comparison::Differs { record: None, .. })) => return ReplayContent::Postponed(NO_ROOM),
            Some((index, Comparison::Differs { record: Some(record), .. })) => {
                let is_identified = self.letters.letters[index].has_key && !self.is_misplaced(index);
                match record.compare(message) {
                    ValueRelation::Whole => return ReplayContent::FailedRecord(record),
                    _ if is_rewritten(message) => {}
                    ValueRelation::Part => return ReplayContent::FailedRecord(record),
                    ValueRelation::Unknown if is_identified => return ReplayContent::FailedRecord(record),
                    ValueRelation::Contradicts if is_identified => {
                        return ReplayContent::Incompatible(("Kafka", Incompatibility::OtherFailedRecord));
                    }
                    ValueRelation::Unknown | ValueRelation::Contradicts => {}
                }
            }
            _ if self.failed_records.kept_bytes > 0 && index.is_none_or(|index| self.is_unread(index)) => {
                return ReplayContent::Postponed(UNREAD);
            }
            _ => {}
        }
        match read_undeserialized(message) {
            Some(_) => ReplayContent::Incompatible(("Spring Kafka", Incompatibility::Undeserialized)),
            None => ReplayContent::DeadLetter,
        }
    }

    /// Whether the work topic has the offset of a letter's record, but the read has ended before it.
    fn is_unread(&self, index: usize) -> bool {
        self.letters.letters[index].attempt.is_some_and(|Attempt { place, .. }| {
            self.coverage.is_unread(self.letters.topics.name(place.topic), place.partition, place.offset)
        })
    }
}
