//! What a history keeps of one dead letter.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use redrive_dead_letter::kafka::record::{Record, RecordPosition, original_key};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::topic_names::is_certainly_same_group;

/// The hash of a key. It has 128 bits, because a collision could have a dead letter discarded as outdated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId([u64; 2]);

impl KeyId {
    /// `None` for a null key, and for a message that is no record.
    pub fn of(message: &Message) -> Option<Self> {
        original_key(message).map(Self::of_bytes)
    }

    pub(crate) fn of_bytes(key: &[u8]) -> Self {
        Self::hash(key)
    }

    pub(super) fn to_number(self) -> u64 {
        self.0[0]
    }

    pub(super) fn hash(value: impl Hash) -> Self {
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        Self([0_u8, 1].map(|half| hasher.hash_one((half, &value))))
    }
}

/// The hash of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct ValueId(u64);

impl ValueId {
    pub(super) fn of(message: &Message) -> Self {
        let is_null = message.origin.kafka().is_some_and(|record| record.has_null_value);
        Self::hash((!is_null).then_some(&message.body))
    }

    pub(super) fn of_record(record: &Record) -> Self {
        Self::hash(record.value.as_ref())
    }

    fn hash(value: Option<&Vec<u8>>) -> Self {
        Self(BuildHasherDefault::<DefaultHasher>::new().hash_one(value))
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

impl LogPlace {
    pub(super) fn is_in_log_of(self, other: Self) -> bool {
        (self.topic, self.partition) == (other.topic, other.partition)
    }

    pub(super) fn position(self) -> RecordPosition {
        RecordPosition { partition: self.partition, offset: self.offset }
    }
}

/// One delivery of a record to its consumers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Attempt {
    pub(super) place: LogPlace,
    /// The number of the replay that has copied the record at that place, or 0 for that record itself.
    pub(super) replay: u32,
}

impl Attempt {
    pub(super) fn at(place: LogPlace) -> Self {
        Self { place, replay: 0 }
    }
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
    /// False too if only the failed record has the key.
    pub(super) has_own_key: bool,
    pub(super) value: ValueId,
    pub(super) id: RecordPosition,
    /// Milliseconds since 1970.
    pub(super) timestamp: i64,
    /// The attempt in the work topic that has led to this dead letter.
    pub(super) attempt: Option<Attempt>,
    pub(super) first: Option<LogPlace>,
    /// Whether only the work topic shows that position.
    pub(super) is_traced: bool,
    /// The topic in which it has failed last, and to which it returns by default.
    pub(super) last_topic: Option<u32>,
    pub(super) role: LetterRole,
    /// The consumer group in which it has failed, if that is known.
    pub(super) group: Option<u32>,
    /// Its partition in the work topic. Records in different partitions have no order, even if they share a key.
    pub(super) partition: Option<i32>,
    /// The partition and the offset of its first dead letter, if that was recorded.
    pub(super) arrival: Option<RecordPosition>,
    pub(super) arrival_millis: u64,
}

impl KeyedLetter {
    pub(super) fn is_ordered_with(&self, other: &Self) -> bool {
        (self.key, self.partition) == (other.key, other.partition)
    }

    /// Whether both stand for one record that has failed in one group.
    pub(super) fn is_copy_of(&self, other: &Self) -> bool {
        let identify = |letter: &Self| (letter.first, letter.last_topic, letter.group, letter.value);
        self.first.is_some() && identify(self) == identify(other)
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
    /// Whether it is a further dead letter of a taken record.
    pub(super) is_copy: bool,
}

/// One attempt of a consumer that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FailedAttempt {
    pub(super) attempt: Attempt,
    /// `None` if the dead letter has none.
    pub(super) key: Option<KeyId>,
    /// `None` if it is unknown. A replayed record can fail in the group of its target.
    pub(super) group: Option<u32>,
    /// Whether the record waits in a retry topic, where it can still succeed.
    pub(super) is_retrying: bool,
}

impl FailedAttempt {
    /// A record that has failed in another group has still reached this one.
    pub(super) fn concerns(&self, group: Option<u32>, groups: &NameTable) -> bool {
        self.group.zip(group).is_none_or(|(own, other)| {
            own == other || is_certainly_same_group(groups.name(own), groups.name(other))
        })
    }
}
