//! Compares the dead letters with the later records of their keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use redrive_dead_letter::kafka::record::{Record, RecordOrigin, RecordPosition, ReplayedCopy};
use redrive_dead_letter::message::Message;

use super::copy_origins::CopyOrigins;
use super::coverage::LogCoverage;
use super::letter::{FailedAttempt, KeyId, KeyedLetter, LetterPlace, LetterRole, LogPlace};
use super::letters::KeyedLetters;
use super::state::{KeyState, NewerRecord, OutdatedSelector, UnknownReason};

/// A selected or delayed dead letter with a first position.
#[derive(Debug)]
struct WatchedLetter {
    key: KeyId,
    group: Option<u32>,
    first: LogPlace,
    own: OwnRecord,
    newer: Option<NewerRecord>,
}

impl WatchedLetter {
    fn sort_key(&self) -> (KeyId, Option<u32>, LogPlace) {
        (self.key, self.group, self.first)
    }
}

/// What the work topic has at the first position of a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OwnRecord {
    Unseen,
    /// The failed record, with its timestamp.
    Found(i64),
    /// A replayed copy that names no first position.
    Copy,
    /// A record that has failed in another topic before, so this one is a retry topic.
    Retry,
}

#[derive(Debug)]
pub struct KeyRecords {
    pub(super) letters: KeyedLetters,
    /// The indexes of the letters, by their ids.
    by_id: Vec<u32>,
    /// One for each letter.
    pub(super) places: Vec<LetterPlace>,
    /// By key, group and first position.
    watched: Vec<WatchedLetter>,
    /// By key, topic and partition: the last timestamp of a record, even if it has failed. Replayed copies count only if
    /// they lack a first position and have not failed. They have no partition.
    last_times: BTreeMap<(KeyId, u32, Option<i32>), i64>,
    /// Why an unseen dead letter may show that a later record has failed.
    failure_gap: Option<UnknownReason>,
    /// The topic that has the replayed copies, if it is not the work topic.
    target: Option<String>,
    /// The records of the work topics whose retries can still succeed, without their values.
    retrying: Vec<(String, Record)>,
    pub(super) copies: CopyOrigins,
    pub(super) overwritten: Vec<RecordPosition>,
    pub coverage: LogCoverage,
    /// The part of the dead-letter topic whose failures are known.
    pub dead_letters: LogCoverage,
    pub selector: OutdatedSelector,
}

impl KeyRecords {
    pub fn new(letters: KeyedLetters, selector: OutdatedSelector) -> Self {
        let mut key_records = Self {
            letters,
            by_id: Vec::new(),
            places: Vec::new(),
            watched: Vec::new(),
            last_times: BTreeMap::new(),
            failure_gap: None,
            target: None,
            retrying: Vec::new(),
            copies: CopyOrigins::default(),
            overwritten: Vec::new(),
            coverage: LogCoverage::default(),
            dead_letters: LogCoverage::default(),
            selector,
        };
        key_records.restart();
        key_records
    }

    /// Orders the letters, and forgets the records of the work topics.
    pub(super) fn restart(&mut self) {
        self.letters.sort();
        let letters = &self.letters.letters;
        self.by_id = Vec::from_iter(0..letters.len() as u32);
        self.by_id.sort_unstable_by_key(|index| letters[*index as usize].id);
        let is_watched = |letter: &&KeyedLetter| letter.has_key && letter.role != LetterRole::Other;
        self.watched = Vec::from_iter(letters.iter().filter(is_watched).filter_map(|letter| {
            Some(WatchedLetter {
                key: letter.key,
                group: letter.group,
                first: letter.first?,
                own: OwnRecord::Unseen,
                newer: None,
            })
        }));
        self.watched.sort_unstable_by_key(WatchedLetter::sort_key);
        self.watched.dedup_by_key(|letter| letter.sort_key());
        self.last_times.clear();
        self.retrying.clear();
        self.target = None;
        self.coverage = LogCoverage::default();
    }

    /// The topics in which the selected dead letters first were.
    pub fn work_topics(&self) -> Vec<String> {
        let numbers = BTreeSet::from_iter(self.watched.iter().map(|letter| letter.first.topic));
        numbers.into_iter().map(|number| self.letters.topics.name(number).to_owned()).collect()
    }

    /// Returns whether the topic can have a later record for any dead letter.
    pub fn open_work_topic(&mut self, topic: &str, ranges: &BTreeMap<i32, Range<i64>>) -> bool {
        let number = self.letters.topics.find(topic);
        let mut needed = BTreeMap::new();
        for LogPlace { partition, offset, .. } in
            self.watched.iter().map(|one| one.first).filter(|at| Some(at.topic) == number)
        {
            needed
                .entry(partition)
                .and_modify(|oldest: &mut i64| *oldest = offset.min(*oldest))
                .or_insert(offset);
        }
        self.coverage.open(topic, ranges, &needed);
        needed
            .iter()
            .any(|(partition, offset)| ranges.get(partition).is_some_and(|range| *offset < range.end))
    }

    /// A successor that was replayed to another topic has its copy there.
    pub fn open_target(&mut self, topic: &str, ranges: &BTreeMap<i32, Range<i64>>) {
        self.target = Some(topic.to_owned());
        self.coverage.open(topic, ranges, &BTreeMap::new());
    }

    /// Whether any dead letter has a successor, unless that has failed unseen.
    pub fn has_newer_records(&self) -> bool {
        self.watched.iter().any(|letter| letter.newer.is_some())
    }

    fn watches(&self, key: KeyId) -> bool {
        self.watched.binary_search_by_key(&key, |letter| letter.key).is_ok()
    }

    /// Lets later reads add the dead letters behind these ends of the partitions.
    pub fn follow_dead_letters(&mut self, topic: &str, ends: &[i64]) {
        let ranges = (0..).zip(ends).map(|(partition, end)| (partition, 0..*end));
        self.dead_letters.open(topic, &ranges.collect(), &BTreeMap::new());
    }

    /// Adds a dead letter that was not among the letters, or a record that waits in a retry topic.
    pub fn add_failure(&mut self, message: &Message, is_retrying: bool) {
        if KeyId::of(message).is_some_and(|key| self.watches(key)) {
            self.letters.add_failure(message, is_retrying);
        }
    }

    /// Whether a later record counts as failed only until its retry succeeds.
    pub fn has_retrying_records(&self) -> bool {
        !self.retrying.is_empty()
    }

    /// Must precede each read of the retry topics.
    pub fn forget_retries(&mut self) {
        self.letters.failures.retain(|failure| !failure.is_retrying);
    }

    /// Must follow the failures, and precede the records. `gap` is why some failures were not read.
    pub fn end_failures(&mut self, gap: Option<UnknownReason>) {
        let KeyedLetters { failures, groups, .. } = &mut self.letters;
        let selected = BTreeSet::from_iter(self.watched.iter().filter_map(|letter| letter.group));
        // This leaves the failures that concern a dead letter without a known group.
        failures.retain(|failure| {
            selected.is_empty() || selected.iter().any(|group| failure.concerns(Some(*group), groups))
        });
        failures.sort_unstable();
        self.failure_gap = self.failure_gap.or(gap);
        for (topic, record) in std::mem::take(&mut self.retrying) {
            self.add_record(&topic, &record);
        }
    }

    fn find_failures(&self, (place, replay): (LogPlace, u64)) -> impl Iterator<Item = FailedAttempt> {
        let failures = &self.letters.failures;
        let attempt = (place, replay as u32);
        let start = failures.partition_point(|failure| (failure.place, failure.replay) < attempt);
        failures[start..]
            .iter()
            .copied()
            .take_while(move |failure| (failure.place, failure.replay) == attempt)
    }

    /// The groups in which the dead letters of a key have failed.
    fn find_groups(&self, key: KeyId) -> Vec<Option<u32>> {
        let mut groups = Vec::new();
        let mut rest = &self.watched[self.watched.partition_point(|letter| letter.key < key)..];
        while let Some(first) = rest.first().filter(|letter| letter.key == key) {
            groups.push(first.group);
            rest = &rest[rest.partition_point(|letter| (letter.key, letter.group) == (key, first.group))..];
        }
        groups
    }

    /// Takes the records of an open topic in any order.
    pub fn add_record(&mut self, topic: &str, record: &Record) {
        let Some(key) = record.key.as_deref().map(KeyId::of_bytes).filter(|key| self.watches(*key)) else {
            return;
        };
        let topic_number = self.letters.topics.number(topic);
        let place = LogPlace { topic: topic_number, partition: record.partition, offset: record.offset };
        let copy = ReplayedCopy::of(record, topic);
        let is_copy = copy.is_some();
        let first = match copy {
            None => {
                self.add_time((key, topic_number, Some(record.partition)), record);
                Some((place, 0))
            }
            Some(ReplayedCopy { first, replay }) => {
                first.map(|named| (self.copies.add(place, self.letters.place(&named)), replay))
            }
        };
        let attempts = [Some((place, 0)), first].into_iter().flatten();
        let failures = Vec::from_iter(attempts.flat_map(|attempt| self.find_failures(attempt)));
        if failures.iter().any(|failure| failure.is_retrying) {
            let value = record.value.as_ref().map(|_| Vec::new());
            self.retrying.push((topic.to_owned(), Record { value, ..record.clone() }));
        }
        for group in self.find_groups(key) {
            if let Ok(index) = self.find_watched(key, group, place) {
                self.watched[index].own =
                    if is_copy { OwnRecord::Copy } else { self.to_own_record(topic, record) };
                self.coverage.on_failed_record(record.timestamp);
            }
            if failures.iter().any(|failure| failure.concerns(group, &self.letters.groups)) {
                continue;
            }
            match first {
                Some((first, _)) => self.supersede(key, group, first, record),
                None => self.add_time((key, topic_number, None), record),
            }
        }
    }

    fn to_own_record(&self, topic: &str, record: &Record) -> OwnRecord {
        let origin = RecordOrigin::of(&record.clone().into_message(topic, ""), &self.letters.frameworks);
        match origin.last.is_some_and(|last| !last.topic.is_empty() && last.topic != topic) {
            true => OwnRecord::Retry,
            false => OwnRecord::Found(record.timestamp),
        }
    }

    fn add_time(&mut self, log: (KeyId, u32, Option<i32>), record: &Record) {
        let last = self.last_times.entry(log).or_insert(record.timestamp);
        *last = record.timestamp.max(*last);
    }

    fn find_watched(&self, key: KeyId, group: Option<u32>, first: LogPlace) -> Result<usize, usize> {
        self.watched.binary_search_by_key(&(key, group, first), WatchedLetter::sort_key)
    }

    /// The nearest earlier dead letter keeps its first successor. Those before it need only any successor.
    fn supersede(&mut self, key: KeyId, group: Option<u32>, first: LogPlace, record: &Record) {
        let position = RecordPosition { partition: first.partition, offset: first.offset };
        let newer =
            NewerRecord { position, timestamp: record.timestamp, is_tombstone: record.value.is_none() };
        let (Ok(end) | Err(end)) = self.find_watched(key, group, first);
        let is_in_log = |letter: &&mut WatchedLetter| {
            (letter.key, letter.group, letter.first.topic, letter.first.partition)
                == (key, group, first.topic, first.partition)
        };
        let mut earlier = self.watched[..end].iter_mut().rev().take_while(is_in_log);
        if let Some(nearest) =
            earlier.next().filter(|one| one.newer.is_none_or(|known| position < known.position))
        {
            nearest.newer = Some(newer);
        }
        earlier.take_while(|letter| letter.newer.is_none()).for_each(|letter| letter.newer = Some(newer));
    }

    pub(super) fn find(&self, id: RecordPosition) -> Option<usize> {
        let found = self.by_id.binary_search_by_key(&id, |index| self.letters.letters[*index as usize].id);
        found.ok().map(|position| self.by_id[position] as usize)
    }

    /// `None` for a dead letter that was not selected when the history was read, or whose key it has not kept.
    pub fn state(&self, message: &Message) -> Option<KeyState> {
        match KeyId::of(message) {
            Some(_) => self.state_at(message.origin.kafka()?.position),
            None => Some(KeyState::Current),
        }
    }

    /// For a dead letter that is known to be selected.
    pub(crate) fn selected_state(&self, message: &Message) -> KeyState {
        self.state(message).unwrap_or(KeyState::Unknown(UnknownReason::ReadLimit))
    }

    /// As [`Self::state`], by the id of a dead letter with a key.
    pub fn state_at(&self, id: RecordPosition) -> Option<KeyState> {
        let letter = &self.letters.letters[self.find(id)?];
        (letter.role != LetterRole::Other).then(|| self.state_of(letter))
    }

    pub(super) fn state_of(&self, letter: &KeyedLetter) -> KeyState {
        if !letter.has_key {
            return KeyState::Current;
        }
        match letter.first.and_then(|first| self.find_watched(letter.key, letter.group, first).ok()) {
            Some(index) => self.judge(&self.watched[index]).unwrap_or_else(KeyState::Unknown),
            None => KeyState::Unknown(UnknownReason::NoOffset),
        }
    }

    /// A dead letter is current only if the work topic still has its failed record. Otherwise retention or compaction can
    /// have removed a successor too.
    fn judge(
        &self,
        WatchedLetter { key, first, own, newer, .. }: &WatchedLetter,
    ) -> Result<KeyState, UnknownReason> {
        let mut in_retry_topics = self.letters.in_retry_topics.get(key).into_iter().flatten();
        if in_retry_topics.any(|place| self.copies.trace(*place) == *place) {
            return Err(UnknownReason::RetryTopic);
        }
        if let Some(newer) = newer {
            return self.failure_gap.map_or(Ok(KeyState::Outdated(*newer)), Err);
        }
        let topic = self.letters.topics.name(first.topic);
        let mut topics = [topic].into_iter().chain(self.target.as_deref());
        topics.find_map(|topic| self.coverage.gap(topic)).map_or(Ok(()), Err)?;
        let timestamp = match *own {
            _ if self.coverage.is_unread(topic, first.partition, first.offset) => {
                return Err(UnknownReason::ReadLimit);
            }
            OwnRecord::Unseen => return Err(UnknownReason::Expired),
            OwnRecord::Copy => return Err(UnknownReason::NoFirstPosition),
            OwnRecord::Retry => return Err(UnknownReason::RetryTopic),
            OwnRecord::Found(timestamp) => timestamp,
        };
        let of_key = self.last_times.range((*key, first.topic, None)..=(*key, first.topic, Some(i32::MAX)));
        let mut elsewhere = of_key.filter(|((.., partition), _)| *partition != Some(first.partition));
        if let Some(((.., partition), _)) = elsewhere.find(|(_, last)| **last >= timestamp) {
            return Err(partition.map_or(UnknownReason::NoFirstPosition, |_| UnknownReason::MovedKey));
        }
        self.coverage.covers(timestamp).then_some(KeyState::Current).ok_or(UnknownReason::ReadLimit)
    }

    /// The topic in which a dead letter with a key first was.
    pub(super) fn work_topic(&self, id: RecordPosition) -> Option<&str> {
        let letter = Some(&self.letters.letters[self.find(id)?]).filter(|letter| letter.has_key)?;
        Some(self.letters.topics.name(letter.first?.topic))
    }

    /// Whether the selector takes a dead letter. It takes none that the history lacks, unless it takes all.
    pub fn takes(&self, message: &Message) -> bool {
        self.selector == OutdatedSelector::Include
            || self.state(message).is_some_and(|state| self.selector.takes(state))
    }
}

/// The history of one plan or run. A run adds the records that arrive while it moves.
#[derive(Clone)]
pub struct SharedKeyRecords(Arc<RwLock<KeyRecords>>);

impl SharedKeyRecords {
    pub fn new(key_records: KeyRecords) -> Self {
        Self(Arc::new(RwLock::new(key_records)))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, KeyRecords> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn write(&self) -> RwLockWriteGuard<'_, KeyRecords> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for SharedKeyRecords {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SharedHistory").finish_non_exhaustive()
    }
}
