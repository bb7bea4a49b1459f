//! Concludes from the reads whether a dead letter is outdated.

use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;

use super::comparisons::Comparison;
use super::letter::{KeyId, KeyedLetter, LetterRole, LogPlace};
use super::records::{HandledRecord, KeyRecords, OwnRecord, WatchedLetter};
use super::state::{KeyState, Treatment, UnknownReason};

impl KeyRecords {
    /// `None` for a dead letter that was not selected when the history was read, or whose key it has not kept.
    pub fn state(&self, message: &Message) -> Option<KeyState> {
        let known = message.origin.kafka().and_then(|record| self.state_at(record.position));
        let has_no_key = || KeyId::of(message).is_none() && !self.letters.has_dropped_keys;
        known.or_else(|| has_no_key().then_some(KeyState::Current))
    }

    /// For a dead letter that is known to be selected.
    pub(crate) fn selected_state(&self, message: &Message) -> KeyState {
        self.state(message).unwrap_or(KeyState::Unknown(UnknownReason::ReadLimit))
    }

    /// A dead letter that was not selected when the history was read, such as one above the limit, has not been checked.
    pub fn treatment(&self, message: &Message) -> Treatment {
        if self.selector.takes_all() {
            return Treatment::Take;
        }
        let is_unselected =
            || message.origin.kafka().is_some_and(|record| self.find(record.position).is_some());
        match self.state(message) {
            Some(state) => self.selector.treat(state),
            None if is_unselected() => Treatment::LeaveOut,
            None => self.selector.treat(KeyState::Unknown(UnknownReason::ReadLimit)),
        }
    }

    /// As [`Self::state`], by the id of a dead letter.
    pub fn state_at(&self, id: RecordPosition) -> Option<KeyState> {
        let index = self.find(id)?;
        (self.letters.letters[index].role != LetterRole::Other).then(|| self.state_of(index))
    }

    /// By the index of a letter.
    pub(super) fn state_of(&self, index: usize) -> KeyState {
        if !self.letters.letters[index].has_key {
            return match self.failed_records.comparisons[index] {
                Comparison::Differs { has_key: true, .. } => KeyState::Unknown(UnknownReason::OtherRecord),
                Comparison::Unseen if self.letters.has_dropped_keys => {
                    KeyState::Unknown(UnknownReason::Expired)
                }
                _ => KeyState::Current,
            };
        }
        match self.find_watched_letter(index) {
            Some(watched) => self.judge(index, watched).unwrap_or_else(KeyState::Unknown),
            None => KeyState::Unknown(UnknownReason::NoOffset),
        }
    }

    fn find_watched_letter(&self, index: usize) -> Option<&WatchedLetter> {
        let KeyedLetter { key, group, first, .. } = self.letters.letters[index];
        Some(&self.watched[self.find_watched(key, group, first?).ok()?])
    }

    /// Reads on for the failed records that are not at their offsets. Returns whether more must be read.
    pub(super) fn widen_read(&mut self) -> bool {
        for index in 0..self.letters.letters.len() {
            let Some(watched) = self.find_watched_letter(index) else { continue };
            let is_misplaced = matches!(self.failed_records.comparisons[index], Comparison::OtherKey);
            if watched.own != OwnRecord::Unseen || watched.newer.is_some() && !is_misplaced {
                continue;
            }
            let first = watched.first;
            let last = self.last_handled(watched);
            match last.filter(|_| self.letters.is_value_found(&self.letters.letters[index])) {
                Some(last) => self.coverage.on_failed_record(last.record.timestamp),
                None => self.coverage.extend(self.letters.topics.name(first.topic), first.partition),
            }
        }
        !self.coverage.older_ranges().is_empty()
    }

    fn last_handled(&self, WatchedLetter { key, group, first, .. }: &WatchedLetter) -> Option<HandledRecord> {
        self.last_handled.get(&(*key, *group, first.topic, first.partition)).copied()
    }

    /// The offset of the last record with the key in its partition, even if that has failed.
    fn last_offset(&self, WatchedLetter { key, first, .. }: &WatchedLetter) -> Option<i64> {
        Some(self.last_records.get(&(*key, first.topic, Some(first.partition)))?.offset)
    }

    /// A dead letter is current only if the work topic still has its failed record. Otherwise retention or compaction can
    /// have removed a successor too.
    fn judge(&self, index: usize, watched: &WatchedLetter) -> Result<KeyState, UnknownReason> {
        let WatchedLetter { key, first, own, newer, .. } = watched;
        let letter = &self.letters.letters[index];
        let mut in_retry_topics = self.letters.in_retry_topics.get(key).into_iter().flatten();
        if in_retry_topics.any(|place| self.copies.trace(*place) == *place) {
            return Err(UnknownReason::RetryTopic);
        }
        if self.is_misplaced(index) || *own == OwnRecord::Unseen && self.letters.is_value_found(letter) {
            return self.judge_by_value(letter, watched);
        }
        if let Some(newer) = newer {
            let last = self.last_handled(watched).filter(|last| last.value != letter.value);
            let failed_at = last.and_then(|last| self.letters.first_failure_of(*key, last.value));
            return match failed_at.is_some_and(|at| at.is_in_log_of(*first) && at < *first) {
                true => Err(UnknownReason::Resent),
                false => self.failure_gap.map_or(Ok(KeyState::Outdated(*newer)), Err),
            };
        }
        self.check_reads(watched)?;
        let topic = self.letters.topics.name(first.topic);
        match *own {
            _ if self.coverage.is_unread(topic, first.partition, first.offset) => {
                Err(UnknownReason::ReadLimit)
            }
            OwnRecord::Unseen => Err(UnknownReason::Expired),
            OwnRecord::Copy => Err(UnknownReason::NoFirstPosition),
            OwnRecord::Retry => Err(UnknownReason::RetryTopic),
            OwnRecord::Found(_) if self.reverts_other_groups(watched) => Err(UnknownReason::OtherGroup),
            OwnRecord::Found(timestamp) => self.check_other_partitions(watched, timestamp),
        }
    }

    /// For a dead letter whose offset does not lead to its record. The offsets of the other failures are then wrong too.
    fn judge_by_value(
        &self,
        letter: &KeyedLetter,
        watched: &WatchedLetter,
    ) -> Result<KeyState, UnknownReason> {
        self.check_reads(watched)?;
        let last = self.last_handled(watched).filter(|last| {
            self.letters.is_value_found(letter)
                && Some(last.record.position.offset) >= self.last_offset(watched)
        });
        let HandledRecord { record, value } = last.ok_or(UnknownReason::OtherRecord)?;
        if value == letter.value {
            return self.check_other_partitions(watched, record.timestamp);
        }
        match self.letters.first_failure_of(watched.key, value) {
            Some(_) => Err(UnknownReason::OtherRecord),
            None => self.failure_gap.map_or(Ok(KeyState::Outdated(record)), Err),
        }
    }

    fn check_reads(&self, WatchedLetter { key, first, .. }: &WatchedLetter) -> Result<(), UnknownReason> {
        let mut topics = [self.letters.topics.name(first.topic)].into_iter().chain(self.target.as_deref());
        let pending = || self.has_pending(*key, *first).then_some(UnknownReason::OpenTransaction);
        topics.find_map(|topic| self.coverage.gap(topic)).or_else(pending).map_or(Ok(()), Err)
    }

    /// Another group can have handled a later record that has failed in this one, and needs that record last.
    fn reverts_other_groups(&self, watched: &WatchedLetter) -> bool {
        let later = self.last_offset(watched).filter(|offset| *offset > watched.first.offset);
        later.filter(|_| self.has_other_groups).is_some_and(|offset| {
            let last = self.find_watched(watched.key, watched.group, LogPlace { offset, ..watched.first });
            let is_cut = self.limit.is_some_and(|limit| limit < self.failed_records.by_attempt.len() as u64);
            is_cut || !last.is_ok_and(|index| self.watched[index].is_selected)
        })
    }

    /// `timestamp` is that of the failed record.
    fn check_other_partitions(
        &self,
        watched: &WatchedLetter,
        timestamp: i64,
    ) -> Result<KeyState, UnknownReason> {
        let WatchedLetter { key, first, .. } = watched;
        let of_key = self.last_records.range((*key, first.topic, None)..=(*key, first.topic, Some(i32::MAX)));
        let mut elsewhere = of_key.filter(|((.., partition), _)| *partition != Some(first.partition));
        if let Some(((.., partition), _)) = elsewhere.find(|(_, last)| last.timestamp >= timestamp) {
            return Err(partition.map_or(UnknownReason::NoFirstPosition, |_| UnknownReason::MovedKey));
        }
        self.coverage.covers(timestamp).then_some(KeyState::Current).ok_or(UnknownReason::ReadLimit)
    }
}
