//! Compares each selected dead letter with the record at the offset that it names.
//!
//! An offset alone does not identify a record, because a mirrored or recreated topic has other offsets. A replay publishes the
//! record instead of its dead letter only if their keys or their values show that it is the one that has failed.

use redrive_dead_letter::compatibility::{Incompatibility, IncompatibleFormat};
use redrive_dead_letter::kafka::record::{
    FailedRecord, Record, ValueRelation, is_rewritten, read_undeserialized,
};
use redrive_dead_letter::message::Message;

use super::letter::{Attempt, KeyId, KeyedLetter, LetterRole, ValueId};
use super::records::KeyRecords;

/// For all records that differ from their dead letters.
const MAX_KEPT_BYTES: usize = 32 << 20;
/// How far a producer's clock may be ahead of its consumer's.
const CLOCK_SKEW_MILLIS: i64 = 60_000;

const NO_ROOM: &str = "they differ from the records that have failed, and one replay publishes at most 32 MiB of such records: repeat the replay";
const UNREAD: &str = "others differ from the records that have failed, and the read of the work topic has not reached theirs: repeat the replay, or select fewer";

/// What the work topic has where a dead letter has failed.
#[derive(Debug, Default)]
pub(super) enum Comparison {
    #[default]
    Unseen,
    Equal,
    OtherKey,
    Differs {
        /// `None` if the memory for such records is used up.
        record: Option<Box<FailedRecord>>,
        has_key: bool,
        /// Whether it is newer than the dead letter.
        is_too_new: bool,
    },
}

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

#[derive(Debug, Default)]
pub(super) struct FailedRecords {
    /// The indexes of the selected and delayed letters, by the attempts that have failed.
    pub(super) by_attempt: Vec<(Attempt, u32)>,
    /// One for each letter.
    pub(super) comparisons: Vec<Comparison>,
    kept_bytes: usize,
    /// Whether any offset has turned out to be that of another key's record.
    has_shifted_offsets: bool,
}

impl FailedRecords {
    pub(super) fn of(letters: &[KeyedLetter]) -> Self {
        let watched = letters.iter().zip(0..).filter(|(letter, _)| letter.role != LetterRole::Other);
        let mut by_attempt =
            Vec::from_iter(watched.filter_map(|(letter, index)| Some((letter.attempt?, index))));
        by_attempt.sort_unstable();
        let comparisons = letters.iter().map(|_| Comparison::Unseen).collect();
        Self { by_attempt, comparisons, ..Self::default() }
    }

    /// `record` is the one that consumers got in this attempt.
    pub(super) fn compare(&mut self, letters: &[KeyedLetter], attempt: Attempt, record: &Record) {
        let start = self.by_attempt.partition_point(|(other, _)| *other < attempt);
        for (_, index) in self.by_attempt[start..].iter().take_while(|(other, _)| *other == attempt) {
            let (letter, comparison) = (&letters[*index as usize], &mut self.comparisons[*index as usize]);
            let key = record.key.as_deref().map(KeyId::of_bytes);
            let has_same_value = ValueId::of_record(record) == letter.value;
            *comparison = if letter.has_key && key != Some(letter.key) {
                self.has_shifted_offsets = true;
                Comparison::OtherKey
            } else if has_same_value && (key.is_none() || letter.has_own_key) {
                Comparison::Equal
            } else if !matches!(comparison, Comparison::Unseen) {
                // A reopened dead letter can have two copies with one number.
                continue;
            } else {
                let failed = FailedRecord::new(record, has_same_value);
                self.kept_bytes += failed.size();
                Comparison::Differs {
                    record: (self.kept_bytes <= MAX_KEPT_BYTES).then(|| Box::new(failed)),
                    has_key: key.is_some(),
                    is_too_new: record.timestamp.saturating_sub(CLOCK_SKEW_MILLIS) > letter.timestamp,
                }
            };
        }
    }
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
