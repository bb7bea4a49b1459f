//! Compares each selected dead letter with the record at the offset that it names.

use redrive_dead_letter::kafka::record::{FailedRecord, Record};

use super::letter::{Attempt, KeyId, KeyedLetter, LetterRole, ValueId};

/// For all records that differ from their dead letters.
const MAX_KEPT_BYTES: usize = 32 << 20;
/// How far a producer's clock may be ahead of its consumer's.
const CLOCK_SKEW_MILLIS: i64 = 60_000;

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

#[derive(Debug, Default)]
pub(super) struct FailedRecords {
    /// The indexes of the selected and delayed letters, by the attempts that have failed.
    pub(super) by_attempt: Vec<(Attempt, u32)>,
    /// One for each letter.
    pub(super) comparisons: Vec<Comparison>,
    pub(super) kept_bytes: usize,
    /// Whether any offset has turned out to be that of another key's record.
    pub(super) has_shifted_offsets: bool,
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
            let letter = &letters[*index as usize];
            let comparison = &mut self.comparisons[*index as usize];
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
