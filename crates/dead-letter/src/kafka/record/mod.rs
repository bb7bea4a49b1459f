//! Kafka's records, and their conversion to and from [`Message`].
//!
//! Guarantee: the conversion keeps the key, the value and the headers, including nulls, repeated names and their order.

mod failed_record;
mod failure;
mod origin;
mod replay;
mod rewrite;

use std::borrow::Cow;
use std::collections::btree_map::Entry;

pub use self::failed_record::{FailedRecord, ValueRelation, is_rewritten, read_undeserialized};
pub(crate) use self::failure::lacks_content;
pub use self::failure::{
    consumer_group, failure_time, is_faithful_copy, is_of_other_group, original_key, replay_warning,
};
pub use self::origin::{RecordOrigin, ReplayedCopy, TopicPosition};
pub(crate) use self::replay::keep_origin;
pub use self::replay::prepare_replay;
pub(crate) use self::rewrite::{ARRIVAL_TIMESTAMP, has_altered_name, origin_millis, record_arrival};
use crate::framework::{binary_number_bytes, match_record_rows};
use crate::message::body::Compression;
use crate::message::origin::{HeaderOrder, KafkaMetadata, OrderedHeader, OrderedValue};
pub use crate::message::origin::{RecordPosition, RecordSource};
use crate::message::{HeaderTable, HeaderValue, Message, MessageOrigin, Properties};

/// The header of a batch, and the longest encoding of a record's own lengths and deltas.
const RECORD_OVERHEAD: usize = 61 + 36;
/// Kafka's default for `max.message.bytes`.
pub const DEFAULT_RECORD_LIMIT: usize = 1_048_588;

/// A smaller record is never compressed, so that a plan need not compress each record to know its size.
pub const MIN_COMPRESSED_BYTES: usize = 256 << 10;

/// The longest encoding of the lengths of a name and a value.
const HEADER_OVERHEAD: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordHeader {
    pub name: String,
    pub value: Option<Vec<u8>>,
}

/// A record that was read from a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since 1970; negative if the record has no timestamp.
    pub timestamp: i64,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<RecordHeader>,
}

/// A record to publish. It gets the current time, because retention would soon delete a record with an old timestamp.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewRecord {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<RecordHeader>,
}

impl Record {
    /// The bytes of its key, its value and its headers.
    pub fn content_size(&self) -> usize {
        let size = |part: &Option<Vec<u8>>| part.as_ref().map_or(0, Vec::len);
        let headers: usize = self.headers.iter().map(|header| header.name.len() + size(&header.value)).sum();
        size(&self.key) + size(&self.value) + headers
    }

    /// The message has the id `PARTITION:OFFSET`, the topic as its routing key, and the last value of each header.
    pub fn into_message(self, topic: &str, topic_id: &str) -> Message {
        let position = RecordPosition { partition: self.partition, offset: self.offset };
        let mut order = Vec::with_capacity(self.headers.iter().map(|header| header.name.len() + 8).sum());
        let properties = Properties {
            headers: Some(to_table(self.headers, &mut order)),
            message_id: Some(position.to_string()),
            timestamp: u64::try_from(self.timestamp).ok().map(|millis| millis / 1_000),
            ..Properties::default()
        };
        let record = KafkaMetadata {
            topic_id: topic_id.to_owned(),
            position,
            timestamp: self.timestamp,
            key: self.key,
            has_null_value: self.value.is_none(),
            packed_order: order,
            ..KafkaMetadata::default()
        };
        let mut message = Message {
            routing_key: topic.to_owned(),
            properties,
            body: self.value.unwrap_or_default(),
            ..Message::default()
        };
        attach(&mut message, record);
        message
    }
}

/// Makes a message a record. Its framework rows are matched here, and not again for each column.
pub fn attach(message: &mut Message, record: KafkaMetadata) {
    message.origin = MessageOrigin::Kafka(Box::new(record));
    let rows = match_record_rows(message);
    if let Some(record) = message.origin.kafka_mut() {
        record.rows = rows;
    }
}

/// Returns the last value of each name, and writes the rest to `order`. A header without a name is only in `order`,
/// where fingerprints and exports have it.
fn to_table(headers: Vec<RecordHeader>, order: &mut Vec<u8>) -> HeaderTable {
    // The last header is read first. Reversing each entry, and then the whole, restores the order without a copy.
    let mut prepend = |header: OrderedHeader<'_>| {
        let start = order.len();
        header.append_to(order);
        order[start..].reverse();
    };
    let mut table = HeaderTable::new();
    for RecordHeader { name, value } in headers.into_iter().rev() {
        match table.entry(name) {
            Entry::Vacant(entry) if !entry.key().is_empty() => {
                prepend(OrderedHeader { name: entry.key(), value: OrderedValue::Shown });
                let shown = value.map_or(HeaderValue::Void, |bytes| to_header_value(entry.key(), bytes));
                entry.insert(shown);
            }
            entry => {
                prepend(OrderedHeader { name: entry.key(), value: OrderedValue::Earlier(value.as_deref()) })
            }
        }
    }
    order.reverse();
    table
}

fn to_header_value(name: &str, bytes: Vec<u8>) -> HeaderValue {
    let number = match binary_number_bytes(name) {
        Some(4) => bytes.as_slice().try_into().ok().map(i32::from_be_bytes).map(HeaderValue::I32),
        Some(8) => bytes.as_slice().try_into().ok().map(i64::from_be_bytes).map(HeaderValue::I64),
        _ => None,
    };
    number.unwrap_or(HeaderValue::Text(bytes))
}

fn to_bytes<'a>(name: &str, value: &'a HeaderValue) -> Option<Cow<'a, [u8]>> {
    match value {
        HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => Some(bytes.into()),
        HeaderValue::I32(number) if binary_number_bytes(name).is_some() => {
            Some(number.to_be_bytes().to_vec().into())
        }
        HeaderValue::I64(number) if binary_number_bytes(name).is_some() => {
            Some(number.to_be_bytes().to_vec().into())
        }
        other => other.printed().map(|text| text.into_bytes().into()),
    }
}

fn to_record_header((name, value): (String, HeaderValue)) -> RecordHeader {
    let value = match value {
        HeaderValue::Text(bytes) => Some(bytes),
        other => to_bytes(&name, &other).map(Cow::into_owned),
    };
    RecordHeader { name, value }
}

impl NewRecord {
    /// Added headers follow the original ones. A header that was removed loses its earlier values too.
    pub fn from_parts(origin: MessageOrigin, properties: Properties, body: Vec<u8>) -> Self {
        let KafkaMetadata { key, has_null_value, packed_order, .. } = match origin {
            MessageOrigin::Kafka(record) => *record,
            _ => KafkaMetadata::default(),
        };
        let is_null = has_null_value && body.is_empty();
        let mut table = properties.headers.unwrap_or_default();
        let mut headers = Vec::with_capacity(table.len());
        for OrderedHeader { name, value } in HeaderOrder(&packed_order) {
            match value {
                OrderedValue::Shown => {
                    headers.extend(table.remove_entry(name).map(to_record_header));
                }
                OrderedValue::Earlier(value) if name.is_empty() || table.contains_key(name) => {
                    headers.push(RecordHeader { name: name.to_owned(), value: value.map(<[u8]>::to_vec) });
                }
                _ => {}
            }
        }
        headers.extend(table.into_iter().map(to_record_header));
        Self { key, value: (!is_null).then_some(body), headers }
    }

    /// An upper bound for the size of an uncompressed batch with only this record, which `max.message.bytes` limits.
    pub fn size(&self) -> usize {
        let headers = self.headers.iter().map(|header| header_size(&header.name, header.value.as_deref()));
        let content = self.key.iter().chain(&self.value).map(Vec::len);
        RECORD_OVERHEAD + headers.chain(content).sum::<usize>()
    }
}

/// An upper bound for the size of an uncompressed batch with only the record of this message.
pub fn record_size(origin: &MessageOrigin, properties: &Properties, body_bytes: usize) -> usize {
    let shown =
        properties.iter_headers().map(|(name, value)| header_size(name, to_bytes(name, value).as_deref()));
    let earlier =
        origin.kafka().into_iter().flat_map(KafkaMetadata::order).map(|header| match header.value {
            OrderedValue::Earlier(value)
                if header.name.is_empty() || properties.header(header.name).is_some() =>
            {
                header_size(header.name, value)
            }
            _ => 0,
        });
    RECORD_OVERHEAD
        + origin.ordering_key().map_or(0, <[u8]>::len)
        + body_bytes
        + shown.chain(earlier).sum::<usize>()
}

/// The size that must fit into `max.message.bytes`. A large record is published with gzip if it does not fit otherwise.
pub fn smallest_size(origin: &MessageOrigin, properties: &Properties, body: &[u8]) -> usize {
    let plain = record_size(origin, properties, body.len());
    let compressed = (plain >= MIN_COMPRESSED_BYTES).then(|| Compression::Gzip.compress(body).ok()).flatten();
    // The batch is compressed as a whole, which can shift the result a little.
    compressed.map_or(plain, |value| plain.min(plain - body.len() + value.len() + value.len() / 100))
}

fn header_size(name: &str, value: Option<&[u8]>) -> usize {
    HEADER_OVERHEAD + name.len() + value.map_or(0, <[u8]>::len)
}
