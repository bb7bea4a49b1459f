//! What a history keeps of one dead letter.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use redrive_dead_letter::kafka::record::{RecordPosition, original_key};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::topic_names::is_same_group;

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
