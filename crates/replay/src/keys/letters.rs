//! The dead letters of a topic, in the order of their keys' records.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use crate::framework::FrameworkTable;
use crate::kafka::names::is_same_group;
use crate::kafka::record::{
    RecordOrigin, RecordPosition, RecordSource, RecordView, TopicPosition, consumer_group, original_key,
};
use crate::message::Message;
use crate::message::fingerprint::Fingerprint;

/// The hash of a key. It has 128 bits, because a collision could have a dead letter discarded as outdated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId([u64; 2]);

impl KeyId {
    /// `None` for a null key, and for a message that is no record.
    pub fn of(message: &Message) -> Option<Self> {
        original_key(&message.properties).map(Self::of_bytes)
    }

    pub(crate) fn of_bytes(key: &[u8]) -> Self {
        Self::hash(key)
    }

    fn hash(value: impl Hash) -> Self {
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        Self([0_u8, 1].map(|half| hasher.hash_one((half, &value))))
    }
}

/// What a replay does with a dead letter, before the selector for outdated records applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LetterRole {
    Selected(Fingerprint),
    /// Recovery replays it later, or leaves it to a user's replay. The later records of its key wait for it.
    Delayed,
    Other,
}

/// A position with the number of its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct LogPlace {
    pub(super) topic: u32,
    pub(super) partition: i32,
    pub(super) offset: i64,
}

/// Numbers the names of topics and groups.
#[derive(Debug, Default)]
pub(super) struct NameTable {
    numbers: HashMap<String, u32>,
    names: Vec<String>,
}

impl NameTable {
    pub(super) fn number(&mut self, name: &str) -> u32 {
        self.find(name).unwrap_or_else(|| {
            let number = self.names.len() as u32;
            self.numbers.insert(name.to_owned(), number);
            self.names.push(name.to_owned());
            number
        })
    }

    pub(super) fn find(&self, name: &str) -> Option<u32> {
        self.numbers.get(name).copied()
    }

    pub(super) fn name(&self, number: u32) -> &str {
        &self.names[number as usize]
    }
}

#[derive(Debug)]
pub(super) struct KeyedLetter {
    /// Without a key, it stands for the first position, so that the copies of a record are together.
    pub(super) key: KeyId,
    pub(super) has_key: bool,
    pub(super) id: RecordPosition,
    pub(super) first: Option<LogPlace>,
    pub(super) role: LetterRole,
    /// The consumer group in which it has failed, if that is known.
    pub(super) group: Option<u32>,
    /// Its partition in the work topic. Records in different partitions have no order, even if they share a key.
    partition: Option<i32>,
    /// The partition and the offset of its first dead letter, if that was recorded.
    arrival: Option<RecordPosition>,
    arrival_millis: u64,
}

impl KeyedLetter {
    pub(super) fn is_ordered_with(&self, other: &Self) -> bool {
        (self.key, self.partition) == (other.key, other.partition)
    }
}

/// How a dead letter relates to the others of its key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LetterPlace {
    pub(super) is_taken: bool,
    /// An earlier record is delayed, so this one must wait too.
    pub(super) is_behind_delayed: bool,
    /// An earlier record stays in the topic, and is not known to be outdated.
    pub(super) overtakes: bool,
    /// Whether an earlier record is taken too.
    pub(super) follows: bool,
    /// Whether that record has the same first position.
    pub(super) is_copy: bool,
}

/// One attempt of a consumer that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FailedAttempt {
    pub(super) place: LogPlace,
    /// The number of the replay whose copy has failed, or 0 for the record at that place.
    pub(super) replay: u32,
    /// `None` if it is unknown. A replayed record can fail in the group of its target.
    pub(super) group: Option<u32>,
    /// Whether the record waits in a retry topic, where it can still succeed.
    pub(super) is_retrying: bool,
}

impl FailedAttempt {
    /// A record that has failed in another group has still reached this one.
    pub(super) fn concerns(&self, group: Option<u32>, groups: &NameTable) -> bool {
        self.group
            .zip(group)
            .is_none_or(|(own, other)| own == other || is_same_group(groups.name(own), groups.name(other)))
    }
}

/// Takes the dead letters of one read.
#[derive(Debug)]
pub struct KeyedLetters {
    frameworks: FrameworkTable,
    /// For a writer that records no topic.
    assumed_topic: String,
    pub(super) topics: NameTable,
    pub(super) groups: NameTable,
    pub(super) letters: Vec<KeyedLetter>,
    pub(super) failures: Vec<FailedAttempt>,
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
        }
    }

    /// Adds a dead letter that has not been replayed or discarded. `find_role` may change it.
    pub fn add(&mut self, mut message: Message, find_role: impl FnOnce(&mut Message) -> LetterRole) {
        let Some(id) = RecordView::of(&message.properties).map(|record| record.position) else { return };
        let origin = RecordOrigin::of(&message, &self.frameworks);
        let first = origin.first.as_ref().map(|first| self.place(first));
        let own_key = KeyId::of(&message);
        let Some(key) = own_key.or_else(|| first.map(KeyId::hash)) else { return };
        let group = own_key.and_then(|_| self.add_attempts(&message, &origin, false));
        let partition =
            first.map(|first| first.partition).or_else(|| RecordSource::of(&message.properties).partition);
        let role = find_role(&mut message);
        self.letters.push(KeyedLetter {
            key,
            has_key: own_key.is_some(),
            id,
            first,
            role,
            group,
            partition,
            arrival: origin.arrival,
            arrival_millis: origin.arrival_millis.unwrap_or_default(),
        });
    }

    pub(super) fn add_failure(&mut self, message: &Message, is_retrying: bool) {
        self.add_attempts(message, &RecordOrigin::of(message, &self.frameworks), is_retrying);
    }

    /// Returns the group in which the record has failed.
    fn add_attempts(&mut self, message: &Message, origin: &RecordOrigin, is_retrying: bool) -> Option<u32> {
        let group = consumer_group(&message.properties).filter(|_| origin.replay == 0);
        let group = group.map(|name| self.groups.number(name));
        let last = origin.last.as_ref().filter(|_| origin.last != origin.first);
        for (position, replay) in [(origin.first.as_ref(), origin.replay), (last, 0)] {
            if let Some(position) = position {
                let place = self.place(position);
                self.failures.push(FailedAttempt { place, replay: replay as u32, group, is_retrying });
            }
        }
        // A record is replayed only after its first attempt has failed, even if that dead letter has expired.
        if let Some(first) = origin.first.as_ref().filter(|_| origin.replay > 0) {
            let place = self.place(first);
            self.failures.push(FailedAttempt { place, replay: 0, group, is_retrying: false });
        }
        group
    }

    pub(super) fn place(&mut self, TopicPosition { topic, position }: &TopicPosition) -> LogPlace {
        let name = if topic.is_empty() { &self.assumed_topic } else { topic };
        LogPlace { topic: self.topics.number(name), partition: position.partition, offset: position.offset }
    }

    /// Sorts the records of each key by the best evidence that they have in common: their offsets in the work topic, else
    /// the offsets of their first dead letters, else the timestamps of those.
    pub(super) fn sort(&mut self) {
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
