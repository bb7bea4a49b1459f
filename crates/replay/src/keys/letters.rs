//! The dead letters of a topic, in the order of their keys' records.

use std::collections::HashMap;

use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::kafka::record::{Record, RecordOrigin, RecordSource, TopicPosition, consumer_group};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::topic_names::is_retry_name;

use super::letter::{Attempt, FailedAttempt, KeyId, KeyedLetter, LetterRole, LogPlace, NameTable, ValueId};
use super::sample::KeySample;

/// A key and a value that a dead letter has.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailedValue {
    /// The earliest of their first positions.
    pub(super) first: LogPlace,
    /// Whether a producer has written such a record to the work topic.
    pub(super) is_found: bool,
}

/// Takes the dead letters of one read.
#[derive(Debug)]
pub struct KeyedLetters {
    pub(super) frameworks: FrameworkTable,
    /// For a writer that records no topic.
    assumed_topic: String,
    pub(super) topics: NameTable,
    pub(super) groups: NameTable,
    pub(super) letters: Vec<KeyedLetter>,
    pub(super) failures: Vec<FailedAttempt>,
    pub(super) failed_values: HashMap<(KeyId, ValueId), FailedValue>,
    /// Whether the work topic has shown that the writer drops keys.
    pub(super) has_dropped_keys: bool,
    /// By key: the first positions that are in a retry topic.
    pub(super) in_retry_topics: HashMap<KeyId, Vec<LogPlace>>,
    pub(super) sample: KeySample,
}

impl KeyedLetters {
    pub fn new(frameworks: FrameworkTable, assumed_topic: &str) -> Self {
        Self {
            frameworks,
            assumed_topic: assumed_topic.to_owned(),
            topics: NameTable::default(),
            groups: NameTable::default(),
            letters: Vec::new(),
            failures: Vec::new(),
            failed_values: HashMap::new(),
            has_dropped_keys: false,
            in_retry_topics: HashMap::new(),
            sample: KeySample::default(),
        }
    }

    /// Adds a dead letter that has not been replayed or discarded. `find_role` may change it.
    pub fn add(&mut self, mut message: Message, find_role: impl FnOnce(&mut Message) -> LetterRole) {
        let Some((id, timestamp)) = message.origin.kafka().map(|record| (record.position, record.timestamp))
        else {
            return;
        };
        let origin = RecordOrigin::of(&message, &self.frameworks);
        let first = origin.first.as_ref().map(|first| self.place(first));
        let own_key = KeyId::of(&message);
        let Some(key) = own_key.or_else(|| first.map(KeyId::hash)) else { return };
        let is_kept = self.sample.keeps(key);
        let value = ValueId::of(&message);
        let group = is_kept.then(|| self.add_attempts(&message, value, &origin, false)).flatten();
        let last = origin.last.as_ref().map(|last| self.place(last));
        // An edit, or an application that repeats a dead letter itself, can have changed the record.
        let attempt = first.map(|first| match last.filter(|last| last.topic == first.topic) {
            Some(last) if origin.replay == 0 || last != first => Attempt::at(last),
            _ => Attempt { place: first, replay: origin.replay as u32 },
        });
        let partition = first
            .map(|first| first.partition)
            .or_else(|| RecordSource::of(&message.origin, &message.properties).partition);
        let role = find_role(&mut message);
        let letter = KeyedLetter {
            key,
            has_key: own_key.is_some(),
            has_own_key: own_key.is_some(),
            value,
            id,
            timestamp,
            attempt,
            first,
            is_traced: false,
            last_topic: last.map(|last| last.topic),
            role,
            group,
            partition,
            arrival: origin.arrival,
            arrival_millis: origin.arrival_millis.unwrap_or_default(),
        };
        self.sample.observe(&letter);
        if is_kept {
            self.letters.push(letter);
            self.sample.shrink(&mut self.letters);
        }
    }

    /// Ends the first read. Returns whether all dead letters must be added once more.
    pub fn needs_second_read(&mut self) -> bool {
        let is_needed = self.sample.require_keys();
        if is_needed {
            self.letters.clear();
            self.failures.clear();
            self.failed_values.clear();
        }
        is_needed
    }

    pub(super) fn add_failure(&mut self, message: &Message, is_retrying: bool) {
        let origin = RecordOrigin::of(message, &self.frameworks);
        self.add_attempts(message, ValueId::of(message), &origin, is_retrying);
    }

    /// Returns the group in which the record has failed.
    fn add_attempts(
        &mut self,
        message: &Message,
        value: ValueId,
        origin: &RecordOrigin,
        is_retrying: bool,
    ) -> Option<u32> {
        let group = consumer_group(message).filter(|_| origin.replay == 0);
        let group = group.map(|name| self.groups.number(name));
        let key = KeyId::of(message);
        let [first, last] = [&origin.first, &origin.last].map(|named| Some(self.place(named.as_ref()?)));
        if let Some((key, first)) = key.zip(first) {
            self.add_value(key, value, first);
            // A work topic can have such a name too, but then its dead-letter topic is named after it.
            let topic = origin.first.as_ref().map_or("", |first| &first.topic);
            if is_retry_name(topic) && !message.routing_key.contains(topic) {
                let places = self.in_retry_topics.entry(key).or_default();
                places.extend((!places.contains(&first)).then_some(first));
            }
        }
        let attempts = [
            first.map(|place| Attempt { place, replay: origin.replay as u32 }),
            last.filter(|_| last != first).map(Attempt::at),
        ];
        let to_failure = |attempt| FailedAttempt { attempt, key, group, is_retrying };
        self.failures.extend(attempts.into_iter().flatten().map(to_failure));
        group
    }

    fn add_value(&mut self, key: KeyId, value: ValueId, first: LogPlace) {
        let known = self.failed_values.entry((key, value)).or_insert(FailedValue { first, is_found: false });
        known.first = first.min(known.first);
    }

    /// For a dead letter whose writer has dropped the key.
    pub(super) fn set_key(&mut self, index: usize, key: KeyId) {
        self.has_dropped_keys = true;
        let letter = &mut self.letters[index];
        (letter.key, letter.has_key) = (key, true);
        if let KeyedLetter { first: Some(first), value, .. } = *letter {
            self.add_value(key, value, first);
        }
    }

    pub(super) fn first_failure_of(&self, key: KeyId, value: ValueId) -> Option<LogPlace> {
        Some(self.failed_values.get(&(key, value))?.first)
    }

    pub(super) fn is_value_found(&self, letter: &KeyedLetter) -> bool {
        self.failed_values.get(&(letter.key, letter.value)).is_some_and(|value| value.is_found)
    }

    pub(super) fn place_of(&mut self, topic: &str, record: &Record) -> LogPlace {
        LogPlace { topic: self.topics.number(topic), partition: record.partition, offset: record.offset }
    }

    pub(super) fn place(&mut self, TopicPosition { topic, position }: &TopicPosition) -> LogPlace {
        let name = if topic.is_empty() { &self.assumed_topic } else { topic };
        LogPlace { topic: self.topics.number(name), partition: position.partition, offset: position.offset }
    }

    /// Sorts the records of each key by the best evidence that they have in common: their offsets in the work topic, else
    /// the offsets of their first dead letters, else the timestamps of those.
    pub(super) fn sort(&mut self) {
        self.letters.shrink_to_fit();
        self.letters
            .sort_unstable_by_key(|letter| (letter.key, letter.partition, letter.arrival_millis, letter.id));
        for of_key in self.letters.chunk_by_mut(KeyedLetter::is_ordered_with).filter(|all| all.len() > 1) {
            sort_within_logs(of_key, |letter| letter.arrival.map(|id| (id.partition, id.offset)));
            sort_within_logs(of_key, |letter| letter.first.map(|at| (at.topic, at.offset)));
        }
    }
}

/// Offsets are comparable only within one log. The letters of each log swap places, and all others keep theirs.
fn sort_within_logs<L: Ord + Copy>(
    letters: &mut [KeyedLetter],
    locate: impl Fn(&KeyedLetter) -> Option<(L, i64)>,
) {
    let located = letters.iter().enumerate().filter_map(|(index, letter)| Some((locate(letter)?, index)));
    let mut by_offset = Vec::from_iter(located);
    let mut by_index = by_offset.clone();
    by_offset.sort_unstable();
    by_index.sort_unstable_by_key(|((log, _), index)| (*log, *index));
    let mut destinations = Vec::from_iter(0..letters.len());
    for ((_, from), (_, to)) in by_offset.into_iter().zip(by_index) {
        destinations[from] = to;
    }
    for index in 0..letters.len() {
        while destinations[index] != index {
            let to = destinations[index];
            letters.swap(index, to);
            destinations.swap(index, to);
        }
    }
}
