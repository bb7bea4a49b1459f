//! Where and when a record has failed, according to the framework that has written it.

use super::rewrite::{arrival_millis, read_partition};
use crate::framework::{RecordColumns, newest_value, record_rows};
use crate::message::event::MessageEvent;
use crate::message::origin::{KafkaMetadata, OrderedValue, RecordSource};
use crate::message::{HeaderValue, Message, MessageOrigin, Properties};

impl RecordSource {
    /// `None` without a topic.
    pub(crate) fn into_event(self) -> Option<MessageEvent> {
        let mut text = format!("Failed in {}", self.topic?);
        text.extend(self.partition.map(|partition| format!(", partition {partition}")));
        text.extend(self.group.map(|group| format!(", consumer group {group}")));
        Some(MessageEvent { time: None, text })
    }

    /// All parts are from its last writer.
    pub fn of(origin: &MessageOrigin, properties: &Properties) -> Self {
        if let Some(kept) = origin.kafka().and_then(|record| record.kept_source.as_ref()) {
            return kept.clone();
        }
        let mut topics = record_rows(origin).flat_map(|row| row.work_queue);
        Self {
            topic: topics.find_map(|location| location.read_topic(origin, properties)).map(str::to_owned),
            partition: columns(origin)
                .find_map(|row| read_partition(&*newest_value(origin, properties, row.partition?)?)),
            group: read_group(origin, properties).map(str::to_owned),
        }
    }
}

fn columns(origin: &MessageOrigin) -> impl Iterator<Item = RecordColumns> {
    record_rows(origin).filter_map(|row| row.record)
}

/// The group of the failed consumer.
pub fn consumer_group(message: &Message) -> Option<&str> {
    read_group(&message.origin, &message.properties)
}

fn read_group<'a>(origin: &MessageOrigin, properties: &'a Properties) -> Option<&'a str> {
    columns(origin)
        .flat_map(|row| row.groups)
        .find_map(|name| properties.header(name)?.as_text().filter(|name| !name.is_empty()))
}

/// Whether a record names groups, and has never failed in `own`. After a replay, it can fail in a retry topic's group.
pub fn is_of_other_group(message: &Message, own: &str) -> bool {
    let has_failed_earlier = |record: &KafkaMetadata| {
        record.order().any(|header| {
            header.value == OrderedValue::Earlier(Some(own.as_bytes()))
                && columns(&message.origin).any(|row| row.groups.contains(&header.name))
        })
    };
    consumer_group(message).is_some_and(|last| last != own)
        && !message.origin.kafka().is_some_and(has_failed_earlier)
}

/// When a record arrived in its dead-letter topic, in seconds since 1970. `None` if its writer has copied the timestamp
/// of the failed record.
pub fn failure_time(Message { origin, properties, .. }: &Message) -> Option<u64> {
    let record = origin.kafka().filter(|record| !record.rows.is_ambiguous)?;
    let millis = arrival_millis(record, properties)?;
    columns(origin).all(|row| !row.copies_timestamp).then_some(millis / 1_000)
}

/// Whether a dead letter only refers to the failed record. Its replay would publish an empty record.
pub(crate) fn lacks_content(origin: &MessageOrigin) -> bool {
    origin.kafka().is_some_and(|record| record.key.is_none() && record.has_null_value)
        && columns(origin).any(|row| row.may_omit_content)
}

/// Whether a dead letter has the headers of the failed record, or else its key and value. That applies to the frameworks
/// that record its partition. An application's own code may wrap the value, and drop the headers.
pub fn is_faithful_copy(Message { origin, properties, .. }: &Message) -> bool {
    columns(origin).any(|row| row.partition.is_some_and(|name| properties.header(name).is_some()))
        && !lacks_content(origin)
}

/// The key of the failed record.
pub fn original_key(message: &Message) -> Option<&[u8]> {
    key_in_header(message).unwrap_or(message.origin.ordering_key())
}

/// Karafka replaces the key by the partition, and records it in a header. It writes a null key as an empty string.
pub(super) fn key_in_header(Message { origin, properties, .. }: &Message) -> Option<Option<&[u8]>> {
    match columns(origin).find_map(|row| properties.header(row.key?))? {
        HeaderValue::Text(key) => Some(Some(key.as_slice()).filter(|key| !key.is_empty())),
        _ => None,
    }
}

pub fn replay_warning(Message { origin, properties, .. }: &Message) -> Option<&'static str> {
    let row = columns(origin).find(|row| row.key.is_some_and(|name| properties.header(name).is_none()))?;
    let partition = properties.header(row.partition?)?.as_text()?;
    (origin.ordering_key()? == partition.as_bytes()).then_some(
"Karafka has replaced some keys by their partition, and has not recorded them: check that the consumer reads no keys")
}
