//! The changes to a moved record, in addition to those to every message.

use crate::message::header_types::read_integer;
use crate::message::origin::KafkaMetadata;
use crate::message::{HeaderValue, Properties};

/// On a replayed record: the timestamp of its first dead letter, in milliseconds since 1970.
pub(super) const ORIGIN_TIMESTAMP: &str = "x-redrive-origin-timestamp";
/// On a set-aside or restored record: the timestamp that it had in its dead-letter topic.
pub(crate) const ARRIVAL_TIMESTAMP: &str = "x-redrive-arrival-timestamp";
/// On a replayed record: the partition from the user's row.
pub(super) const ORIGIN_PARTITION: &str = "x-redrive-origin-partition";

pub(super) fn arrival_millis(record: &KafkaMetadata, properties: &Properties) -> Option<u64> {
    let own = u64::try_from(record.timestamp).ok();
    properties.header(ARRIVAL_TIMESTAMP).and_then(read_integer).or(own).filter(|millis| *millis > 0)
}

/// The timestamp of its first dead letter.
pub(crate) fn origin_millis(record: &KafkaMetadata, properties: &Properties) -> Option<u64> {
    properties.header(ORIGIN_TIMESTAMP).and_then(read_integer).or_else(|| arrival_millis(record, properties))
}

pub(super) fn keep_timestamp(record: &KafkaMetadata, properties: &mut Properties, header: &str) {
    if let Some(millis) = arrival_millis(record, properties) {
        let headers = properties.headers.get_or_insert_default();
        headers
            .entry(header.to_owned())
            .or_insert_with(|| HeaderValue::Text(millis.to_string().into_bytes()));
    }
}

/// Keeps the time of the failure in a record that stays a dead letter.
pub(crate) fn record_arrival(record: &KafkaMetadata, properties: &mut Properties) {
    keep_timestamp(record, properties, ARRIVAL_TIMESTAMP);
}

/// Whether the client has replaced bytes of a header's name that are not UTF-8.
pub(crate) fn has_altered_name(properties: &Properties) -> bool {
    properties.iter_headers().any(|(name, _)| !name.is_ascii() && name.contains(char::REPLACEMENT_CHARACTER))
}

/// Digits, or four big-endian bytes.
pub(super) fn read_partition(value: &HeaderValue) -> Option<i32> {
    match value {
        HeaderValue::Text(bytes) if bytes.starts_with(&[0]) => {
            bytes.as_slice().try_into().ok().map(i32::from_be_bytes)
        }
        _ => read_integer(value)?.try_into().ok(),
    }
}

/// Digits, or eight big-endian bytes.
pub(super) fn read_offset(value: &HeaderValue) -> Option<i64> {
    match value {
        HeaderValue::Text(bytes) if bytes.starts_with(&[0]) => {
            bytes.as_slice().try_into().ok().map(i64::from_be_bytes)
        }
        _ => read_integer(value)?.try_into().ok(),
    }
}
