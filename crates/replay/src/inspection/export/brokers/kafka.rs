//! The key `record`, with the parts of a Kafka record that the other keys of a line can't hold.

use std::collections::{BTreeMap, VecDeque};

use redrive_dead_letter::kafka::record::attach;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::origin::{KafkaMetadata, OrderedHeader, OrderedValue, RecordPosition};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::inspection::export::header_types::read_bytes;

/// `Name` is a string, and `Bytes` is a string or `{"base64": …}`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ExportedRecord<Name: Ord, Bytes> {
    topic_id: Name,
    partition: i32,
    offset: i64,
    timestamp: i64,
    /// Missing if it is null, or hidden with the body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<Bytes>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    null_value: bool,
    header_order: Vec<Name>,
    /// The values of repeated headers, except the last.
    #[serde(default = "BTreeMap::new", skip_serializing_if = "BTreeMap::is_empty")]
    earlier_headers: BTreeMap<Name, VecDeque<Option<Bytes>>>,
}

impl<'a, Bytes> ExportedRecord<&'a str, Bytes> {
    pub(crate) fn new(record: &'a KafkaMetadata, to_json: fn(&'a [u8]) -> Bytes) -> Self {
        let mut header_order = Vec::new();
        let mut earlier_headers = BTreeMap::<_, VecDeque<_>>::new();
        for header in record.order() {
            header_order.push(header.name);
            if let OrderedValue::Earlier(value) = header.value {
                earlier_headers.entry(header.name).or_default().push_back(value.map(to_json));
            }
        }
        Self {
            topic_id: &record.topic_id,
            partition: record.position.partition,
            offset: record.position.offset,
            timestamp: record.timestamp,
            key: record.key.as_deref().map(to_json),
            null_value: record.has_null_value,
            header_order,
            earlier_headers,
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error("write record.key and each value in record.earlierHeaders as a string, or as {{\"base64\": \"…\"}}")]
pub(crate) struct InvalidRecordBytes;

impl ExportedRecord<String, &RawValue> {
    pub(crate) fn attach_to(mut self, message: &mut Message) -> Result<(), InvalidRecordBytes> {
        let read =
            |json: Option<&RawValue>| json.map(|json| read_bytes(json).ok_or(InvalidRecordBytes)).transpose();
        let mut order = Vec::new();
        for name in &self.header_order {
            let earlier =
                self.earlier_headers.get_mut(name).and_then(VecDeque::pop_front).map(read).transpose()?;
            let value =
                earlier.as_ref().map_or(OrderedValue::Shown, |value| OrderedValue::Earlier(value.as_deref()));
            OrderedHeader { name, value }.append_to(&mut order);
        }
        let record = KafkaMetadata {
            topic_id: self.topic_id,
            position: RecordPosition { partition: self.partition, offset: self.offset },
            timestamp: self.timestamp,
            key: read(self.key)?,
            has_null_value: self.null_value,
            packed_order: order,
            ..KafkaMetadata::default()
        };
        attach(message, record);
        Ok(())
    }
}
