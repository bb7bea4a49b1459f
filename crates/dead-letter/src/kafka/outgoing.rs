//! What the checks of a topic must know about the records of a run.

use std::collections::BTreeSet;

use super::partitioning::PlacedKeys;
use crate::kafka::record::{RecordSource, has_altered_name, lacks_content, record_size, smallest_size};
use crate::message::Outgoing;
use crate::message::publishing::{MoveRefusal, Purpose, Unmovable, Wire};
use crate::message::repeats::RepeatedKeys;

/// The limits for the names of consumer groups, which come from headers.
const MAX_GROUPS: usize = 8;
const MAX_GROUP_LENGTH: usize = 255;

/// A summary in bounded memory. It stays empty for messages that are not records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutgoingRecords {
    /// The first consumer groups in which they have failed.
    pub groups: BTreeSet<String>,
    /// Whether some go to the topic in which they have failed.
    pub returns_to_work_topic: bool,
    pub has_key_without_partition: bool,
    /// The highest partition in which a record with a key has failed.
    pub highest_partition: Option<u32>,
    pub placed_keys: PlacedKeys,
    /// In bytes.
    pub largest: u64,
    /// The records by their content, each with the group in which it has failed.
    pub copies: RepeatedKeys,
}

impl OutgoingRecords {
    pub fn add(&mut self, message: &Outgoing) {
        let Some(record) = message.origin.kafka() else { return };
        let source = RecordSource::of(&message.origin, &message.properties);
        self.returns_to_work_topic |= source.topic.as_ref() == Some(&message.routing_key);
        if let Some(key) = &record.key {
            let partition = source.partition.and_then(|partition| u32::try_from(partition).ok());
            if let Some(partition) = partition {
                self.placed_keys.add(key, partition);
            }
            self.has_key_without_partition |= partition.is_none();
            self.highest_partition = self.highest_partition.max(partition);
        }
        if let Some(group) = source.group.filter(|_| self.groups.len() < MAX_GROUPS) {
            self.copies.add((&record.key, &message.body), &group);
            self.groups.insert(group.chars().take(MAX_GROUP_LENGTH).collect());
        }
        self.largest =
            self.largest.max(smallest_size(&message.origin, &message.properties, &message.body) as u64);
    }
}

/// Kafka limits the size of the whole record.
pub fn check(message: &Outgoing, purpose: Purpose, wire: Wire) -> Result<(), MoveRefusal> {
    let Outgoing { origin, properties, body, .. } = message;
    let bytes = record_size(origin, properties, body.len());
    if has_altered_name(properties) {
        return Err(Unmovable::Headers { bytes: bytes - body.len() }.into());
    }
    let is_too_large = wire.max_body.is_some_and(|most| bytes as u64 > most);
    if is_too_large || purpose == Purpose::Replay && lacks_content(origin) {
        return Err(Unmovable::Body { bytes }.into());
    }
    Ok(())
}
