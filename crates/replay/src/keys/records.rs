//! Collects the later records of the dead letters' keys.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use redrive_dead_letter::kafka::record::{Record, RecordOrigin, RecordPosition, ReplayedCopy};
use redrive_dead_letter::message::Message;

use super::comparisons::FailedRecords;
use super::copy_origins::CopyOrigins;
use super::coverage::LogCoverage;
use super::letter::{Attempt, FailedAttempt, KeyId, KeyedLetter, LetterPlace, LetterRole, LogPlace, ValueId};
use super::letters::KeyedLetters;
use super::state::{NewerRecord, OutdatedSelector, UnknownReason};

/// A selected or delayed dead letter with a first position.
#[derive(Debug)]
pub(super) struct WatchedLetter {
    pub(super) key: KeyId,
    pub(super) group: Option<u32>,
    pub(super) first: LogPlace,
    pub(super) is_selected: bool,
    pub(super) own: OwnRecord,
    pub(super) newer: Option<NewerRecord>,
}

impl WatchedLetter {
    fn sort_key(&self) -> (KeyId, Option<u32>, LogPlace) {
        (self.key, self.group, self.first)
    }
}

/// What the work topic has at the first position of a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnRecord {
    Unseen,
    /// The failed record, with its timestamp.
    Found(i64),
    /// A replayed copy that names no first position.
    Copy,
    /// A record that has failed in another topic before, so this one is a retry topic.
    Retry,
}

/// A record that has not failed.
#[derive(Clone, Copy, Debug)]
pub(super) struct HandledRecord {
    pub(super) record: NewerRecord,
    pub(super) value: ValueId,
}

/// The highest values among some records.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastRecord {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
}

/// A record behind an open transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PendingRecord {
    pub(super) key: KeyId,
    pub(super) place: LogPlace,
    /// Set for a replayed copy that names its first position.
    pub(super) first: Option<LogPlace>,
}

/// What follows a read of the work topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextRead {
    /// The coverage has further ranges.
    Older,
    /// The work topics must be opened and read again.
    Again,
    None,
}

#[derive(Debug)]
pub struct KeyRecords {
    pub(super) letters: KeyedLetters,
    /// The indexes of the letters, by their ids.
    by_id: Vec<u32>,
    /// One for each letter.
    pub(super) places: Vec<LetterPlace>,
    /// By key, group and first position.
    pub(super) watched: Vec<WatchedLetter>,
    pub(super) failed_records: FailedRecords,
    /// By key, topic and partition: the last record, even if it has failed. Replayed copies count only if
    /// they lack a first position and have not failed. They have no partition.
    pub(super) last_records: BTreeMap<(KeyId, u32, Option<i32>), LastRecord>,
    /// By key, group, topic and partition: the one with the last first position.
    pub(super) last_handled: HashMap<(KeyId, Option<u32>, u32, i32), HandledRecord>,
    /// By key and place.
    pub(super) pending: Vec<PendingRecord>,
    /// Why an unseen dead letter may show that a later record has failed.
    pub(super) failure_gap: Option<UnknownReason>,
    /// The topic that has the replayed copies, if it is not the work topic.
    pub(super) target: Option<String>,
    /// The records of the work topics whose retries can still succeed, without their values.
    retrying: Vec<(String, Record, ValueId)>,
    pub(super) copies: CopyOrigins,
    pub(super) overwritten: Vec<RecordPosition>,
    pub coverage: LogCoverage,
    /// The part of the dead-letter topic whose failures are known.
    pub dead_letters: LogCoverage,
    pub selector: OutdatedSelector,
    /// Whether groups in which the records have not failed get them too.
    pub has_other_groups: bool,
    /// The maximum number of records that move.
    pub limit: Option<u64>,
}

impl KeyRecords {
    pub fn new(letters: KeyedLetters, selector: OutdatedSelector) -> Self {
        let mut key_records = Self {
            letters,
            by_id: Vec::new(),
            places: Vec::new(),
            watched: Vec::new(),
            failed_records: FailedRecords::default(),
            last_records: BTreeMap::new(),
            last_handled: HashMap::new(),
            pending: Vec::new(),
            failure_gap: None,
            target: None,
            retrying: Vec::new(),
            copies: CopyOrigins::default(),
            overwritten: Vec::new(),
            coverage: LogCoverage::default(),
            dead_letters: LogCoverage::default(),
            selector,
            has_other_groups: false,
            limit: None,
        };
        key_records.restart();
        key_records
    }

    /// Orders the letters, and forgets the records of the work topics.
    fn restart(&mut self) {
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
                is_selected: letter.role != LetterRole::Delayed,
                own: OwnRecord::Unseen,
                newer: None,
            })
        }));
        self.watched.sort_unstable_by_key(WatchedLetter::sort_key);
        self.watched.dedup_by_key(|letter| letter.sort_key());
        self.failed_records = FailedRecords::of(letters);
        self.last_records.clear();
        self.last_handled.clear();
        self.retrying.clear();
        self.target = None;
        self.coverage = LogCoverage::default();
    }

    /// Must follow each read of [`LogCoverage::older_ranges`].
    pub fn next_read(&mut self) -> NextRead {
        if !self.coverage.older_ranges().is_empty() {
            return NextRead::Older;
        }
        if self.adopt_keys() || self.trace_copies() {
            self.restart();
            return NextRead::Again;
        }
        if self.widen_read() { NextRead::Older } else { NextRead::None }
    }

    /// Where the selected dead letters first were, and where they have failed.
    fn failed_places(&self) -> impl Iterator<Item = LogPlace> {
        let attempts = self.failed_records.by_attempt.iter().map(|(attempt, _)| attempt.place);
        self.watched.iter().map(|letter| letter.first).chain(attempts)
    }

    /// The topics in which the selected dead letters first were.
    pub fn work_topics(&self) -> Vec<String> {
        let numbers = BTreeSet::from_iter(self.failed_places().map(|place| place.topic));
        numbers.into_iter().map(|number| self.letters.topics.name(number).to_owned()).collect()
    }

    /// Returns whether the topic can have a record for any dead letter.
    pub fn open_work_topic(&mut self, topic: &str, ranges: &BTreeMap<i32, Range<i64>>) -> bool {
        let number = self.letters.topics.find(topic);
        let mut needed = BTreeMap::new();
        for LogPlace { partition, offset, .. } in self.failed_places().filter(|at| Some(at.topic) == number) {
            needed
                .entry(partition)
                .and_modify(|oldest: &mut i64| *oldest = offset.min(*oldest))
                .or_insert(offset);
        }
        self.coverage.open(topic, ranges, &needed);
        needed.keys().any(|partition| ranges.get(partition).is_some_and(|range| range.end > 0))
    }

    /// A successor that was replayed to another topic has its copy there.
    pub fn open_target(&mut self, topic: &str, ranges: &BTreeMap<i32, Range<i64>>) {
        self.target = Some(topic.to_owned());
        self.coverage.open(topic, ranges, &BTreeMap::new());
    }

    /// Whether any dead letter has a successor, unless that has failed unseen.
    pub fn has_newer_records(&self) -> bool {
        let is_superseded = |letter: &WatchedLetter| {
            let log = (letter.key, letter.group, letter.first.topic, letter.first.partition);
            letter.newer.is_some() || letter.own == OwnRecord::Unseen && self.last_handled.contains_key(&log)
        };
        self.watched.iter().any(is_superseded)
    }

    pub(super) fn watches(&self, key: KeyId) -> bool {
        self.watched.binary_search_by_key(&key, |letter| letter.key).is_ok()
    }

    /// Lets later reads add the dead letters behind these ends of the partitions.
    pub fn follow_dead_letters(&mut self, topic: &str, ends: &[i64]) {
        let ranges = (0..).zip(ends).map(|(partition, end)| (partition, 0..*end));
        self.dead_letters.open(topic, &ranges.collect(), &BTreeMap::new());
    }

    /// Adds a dead letter that was not among the letters, or a record that waits in a retry topic.
    pub fn add_failure(&mut self, message: &Message, is_retrying: bool) {
        let may_lack_keys = self.failed_records.by_attempt.len() > self.watched.len();
        if KeyId::of(message).map_or(may_lack_keys || self.letters.has_dropped_keys, |key| self.watches(key))
        {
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
        // Without their keys, the dead letters of one key are sampled separately.
        let lacks_some = self.letters.has_dropped_keys && self.letters.sample.is_partial();
        self.failure_gap = self.failure_gap.or(gap).or(lacks_some.then_some(UnknownReason::ReadLimit));
        for (topic, record, value) in std::mem::take(&mut self.retrying) {
            self.add_keyed_record(&topic, &record, value);
        }
    }

    /// The failure of a later attempt counts too: a record is replayed only after it has failed, even if that dead letter has
    /// expired. A dead letter with another key names a wrong offset.
    fn find_failures(&self, key: KeyId, attempt: Attempt) -> impl Iterator<Item = FailedAttempt> {
        let failures = &self.letters.failures;
        let start = failures.partition_point(|failure| failure.attempt < attempt);
        let of_attempt = failures[start..]
            .iter()
            .copied()
            .take_while(move |failure| failure.attempt.place == attempt.place);
        of_attempt.filter(move |failure| failure.key.is_none_or(|other| other == key))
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
        let own = Attempt::at(self.letters.place_of(topic, record));
        let replayed = ReplayedCopy::of(record, topic).and_then(|ReplayedCopy { first, replay }| {
            Some(Attempt { place: self.letters.place(&first?), replay: replay as u32 })
        });
        for attempt in [Some(own), replayed].into_iter().flatten() {
            self.failed_records.compare(&self.letters.letters, attempt, record);
        }
        if record.key.as_deref().is_some_and(|key| self.watches(KeyId::of_bytes(key))) {
            self.add_keyed_record(topic, record, ValueId::of_record(record));
        }
    }

    /// For a record whose key is watched.
    fn add_keyed_record(&mut self, topic: &str, record: &Record, value: ValueId) {
        let key = KeyId::of_bytes(record.key.as_deref().unwrap_or_default());
        let place = self.letters.place_of(topic, record);
        let copy = ReplayedCopy::of(record, topic);
        let is_copy = copy.is_some();
        let first = match copy {
            None => Some(Attempt::at(self.add_produced(topic, record, key, value))),
            Some(ReplayedCopy { first, replay }) => first.map(|named| Attempt {
                place: self.copies.add(place, self.letters.place(&named)),
                replay: replay as u32,
            }),
        };
        let attempts = [Some(Attempt::at(place)), first.filter(|_| is_copy)].into_iter().flatten();
        let failures = Vec::from_iter(attempts.flat_map(|attempt| self.find_failures(key, attempt)));
        if failures.iter().any(|failure| failure.is_retrying) {
            let kept = Record { value: record.value.as_ref().map(|_| Vec::new()), ..record.clone() };
            self.retrying.push((topic.to_owned(), kept, value));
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
            let Some(Attempt { place: first, .. }) = first else {
                self.add_last((key, place.topic, None), record);
                continue;
            };
            let position = if is_copy { first } else { place }.position();
            let newer =
                NewerRecord { position, timestamp: record.timestamp, is_tombstone: record.value.is_none() };
            // A resent record that has succeeded also supersedes its own dead letter.
            let end = LogPlace { offset: first.offset + i64::from(!is_copy && first != place), ..first };
            self.supersede(key, group, end, newer);
            let record = NewerRecord { position: first.position(), ..newer };
            let last = self.last_handled.entry((key, group, first.topic, first.partition));
            let last = last.or_insert(HandledRecord { record, value });
            if last.record.position < record.position {
                *last = HandledRecord { record, value };
            }
        }
    }

    /// For a record that no replay has written. Returns its first position, which is earlier if it is a dead letter that was
    /// sent again with its headers.
    fn add_produced(&mut self, topic: &str, record: &Record, key: KeyId, value: ValueId) -> LogPlace {
        let place = self.letters.place_of(topic, record);
        let failed = self.letters.failed_values.get_mut(&(key, value)).map(|failed| {
            failed.is_found = true;
            failed.first
        });
        let resent = failed.filter(|failed| failed.is_in_log_of(place) && *failed < place).filter(|failed| {
            self.read_origin(topic, record).first.is_some_and(|named| self.letters.place(&named) == *failed)
        });
        if resent.is_none() {
            self.add_last((key, place.topic, Some(place.partition)), record);
        }
        resent.unwrap_or(place)
    }

    fn read_origin(&self, topic: &str, record: &Record) -> RecordOrigin {
        RecordOrigin::of(&record.clone().into_message(topic, ""), &self.letters.frameworks)
    }

    fn to_own_record(&self, topic: &str, record: &Record) -> OwnRecord {
        let last = self.read_origin(topic, record).last;
        match last.is_some_and(|last| !last.topic.is_empty() && last.topic != topic) {
            true => OwnRecord::Retry,
            false => OwnRecord::Found(record.timestamp),
        }
    }

    fn add_last(&mut self, log: (KeyId, u32, Option<i32>), Record { offset, timestamp, .. }: &Record) {
        let last =
            self.last_records.entry(log).or_insert(LastRecord { offset: *offset, timestamp: *timestamp });
        *last = LastRecord { offset: last.offset.max(*offset), timestamp: last.timestamp.max(*timestamp) };
    }

    pub(super) fn find_watched(
        &self,
        key: KeyId,
        group: Option<u32>,
        first: LogPlace,
    ) -> Result<usize, usize> {
        self.watched.binary_search_by_key(&(key, group, first), WatchedLetter::sort_key)
    }

    /// Of the dead letters before `end`, the nearest keeps its first successor. The others need only any successor.
    fn supersede(&mut self, key: KeyId, group: Option<u32>, end: LogPlace, newer: NewerRecord) {
        let (Ok(count) | Err(count)) = self.find_watched(key, group, end);
        let is_in_log = |letter: &&mut WatchedLetter| {
            (letter.key, letter.group) == (key, group) && letter.first.is_in_log_of(end)
        };
        let mut earlier = self.watched[..count].iter_mut().rev().take_while(is_in_log);
        if let Some(nearest) =
            earlier.next().filter(|one| one.newer.is_none_or(|known| newer.position < known.position))
        {
            nearest.newer = Some(newer);
        }
        earlier.take_while(|letter| letter.newer.is_none()).for_each(|letter| letter.newer = Some(newer));
    }

    pub(super) fn find(&self, id: RecordPosition) -> Option<usize> {
        let found = self.by_id.binary_search_by_key(&id, |index| self.letters.letters[*index as usize].id);
        found.ok().map(|position| self.by_id[position] as usize)
    }

    /// The topic in which a dead letter with a key first was.
    pub(super) fn work_topic(&self, id: RecordPosition) -> Option<&str> {
        let letter = Some(&self.letters.letters[self.find(id)?]).filter(|letter| letter.has_key)?;
        Some(self.letters.topics.name(letter.first?.topic))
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
