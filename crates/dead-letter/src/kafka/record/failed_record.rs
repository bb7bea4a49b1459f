//! The record that has failed, for a dead letter that differs from it.
//!
//! Spring's JSON serializer writes the consumer's object, which lacks the fields that its class doesn't know. After a
//! deserialization error it writes the bytes as a Base64 string. Other writers drop the key.

use std::mem::discriminant;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::rewrite::ARRIVAL_TIMESTAMP;
use super::{Record, RecordHeader};
use crate::message::{HeaderValue, Message};

/// Spring's JSON serializer replaces these headers by the class that it has written.
const TYPE_HEADERS: [&str; 3] = ["__TypeId__", "__ContentTypeId__", "__KeyTypeId__"];
/// Java's name for an array of bytes.
const BYTES_TYPE: &str = "[B";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedRecord {
    pub key: Option<Vec<u8>>,
    value: FailedValue,
    type_headers: Vec<RecordHeader>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum FailedValue {
    AsInDeadLetter,
    Other(Option<Vec<u8>>),
}

/// How the value of a dead letter relates to that of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueRelation {
    /// It has the same bytes, or their Base64.
    Whole,
    /// Both are JSON objects that agree in all common fields. A class can have fields that the record lacks.
    Part,
    Contradicts,
    Unknown,
}

impl FailedRecord {
    /// `has_same_value` is whether the dead letter has the value of the record.
    pub fn new(record: &Record, has_same_value: bool) -> Self {
        let is_type = |header: &&RecordHeader| TYPE_HEADERS.contains(&header.name.as_str());
        Self {
            key: record.key.clone(),
            value: match has_same_value {
                true => FailedValue::AsInDeadLetter,
                false => FailedValue::Other(record.value.clone()),
            },
            type_headers: record.headers.iter().filter(is_type).cloned().collect(),
        }
    }

    pub fn has_same_value(&self) -> bool {
        self.value == FailedValue::AsInDeadLetter
    }

    /// The bytes that it keeps in memory.
    pub fn size(&self) -> usize {
        let value = match &self.value {
            FailedValue::Other(Some(value)) => value.len(),
            FailedValue::Other(None) | FailedValue::AsInDeadLetter => 0,
        };
        size_of::<Self>() + self.key.as_ref().map_or(0, Vec::len) + value
    }

    pub fn compare(&self, dead_letter: &Message) -> ValueRelation {
        let value = match &self.value {
            FailedValue::AsInDeadLetter => return ValueRelation::Whole,
            FailedValue::Other(value) => value.as_deref().unwrap_or_default(),
        };
        if decode_base64_string(&dead_letter.body).is_some_and(|decoded| decoded == value) {
            return ValueRelation::Whole;
        }
        let parse = |bytes| serde_json::from_slice::<Value>(bytes).ok().filter(Value::is_object);
        match parse(&dead_letter.body).zip(parse(value)) {
            Some((part, whole)) if !agrees(&part, &whole) => ValueRelation::Contradicts,
            Some((part, whole)) if shares_a_field(&part, &whole) => ValueRelation::Part,
            _ => ValueRelation::Unknown,
        }
    }

    /// Gives the message the key and the value of this record.
    pub fn apply_to(&self, message: &mut Message) {
        let Some(record) = message.origin.kafka_mut() else { return };
        record.key.clone_from(&self.key);
        let FailedValue::Other(value) = &self.value else { return };
        record.has_null_value = value.is_none();
        message.body = value.clone().unwrap_or_default();
        let headers = message.properties.headers.get_or_insert_default();
        headers.retain(|name, _| !TYPE_HEADERS.contains(&name.as_str()));
        for RecordHeader { name, value } in self.type_headers.iter().cloned() {
            headers.insert(name, value.map_or(HeaderValue::Void, HeaderValue::Text));
        }
    }
}

/// Whether a restore or a replay has written the dead letter. A user can have changed its value on purpose.
pub fn is_rewritten(dead_letter: &Message) -> bool {
    dead_letter.properties.header(ARRIVAL_TIMESTAMP).is_some()
}

/// The bytes that Spring's JSON serializer has written as a Base64 string, after its consumer could not read them.
pub fn read_undeserialized(dead_letter: &Message) -> Option<Vec<u8>> {
    dead_letter.origin.kafka()?;
    let class = dead_letter.properties.header(TYPE_HEADERS[0])?.as_text()?;
    (class == BYTES_TYPE).then(|| decode_base64_string(&dead_letter.body))?
}

fn decode_base64_string(json: &[u8]) -> Option<Vec<u8>> {
    STANDARD.decode(json.strip_prefix(b"\"")?.strip_suffix(b"\"")?).ok()
}

fn shares_a_field(part: &Value, whole: &Value) -> bool {
    part.as_object().is_some_and(|part| {
        part.iter().any(|(name, value)| {
            whole.get(name).is_some_and(|other| discriminant(value) == discriminant(other))
        })
    })
}

/// A serializer can change the type of a field, as from a time's string to a number. Such fields show nothing.
fn agrees(part: &Value, whole: &Value) -> bool {
    match (part, whole) {
        (Value::Object(part), Value::Object(whole)) => {
            part.iter().all(|(name, value)| whole.get(name).is_none_or(|other| agrees(value, other)))
        }
        (Value::Array(part), Value::Array(whole)) => {
            part.len() == whole.len() && part.iter().zip(whole).all(|(part, whole)| agrees(part, whole))
        }
        (Value::Number(part), Value::Number(whole)) if part.is_f64() || whole.is_f64() => {
            part.as_f64() == whole.as_f64()
        }
        _ => discriminant(part) != discriminant(whole) || part == whole,
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::kafka::record::NewRecord;

    fn record(value: &str, class: &str) -> Record {
        let headers = vec![RecordHeader { name: "__TypeId__".to_owned(), value: Some(class.into()) }];
        Record { value: Some(value.into()), headers, ..Record::default() }
    }

    #[rstest]
    #[case::unknown_field(r#"{"id":7}"#, r#"{"id": 7, "discount": 20}"#, ValueRelation::Part)]
    #[case::field_of_the_class(r#"{"id":7.0,"note":null}"#, r#"{"id": 7}"#, ValueRelation::Part)]
    #[case::time_as_a_number(
        r#"{"id":7,"at":0}"#,
        r#"{"id": 7, "at": "1970-01-01T00:00:00Z"}"#,
        ValueRelation::Part
    )]
    #[case::nested(r#"{"items":[{"id":7}]}"#, r#"{"items": [{"id": 7, "size": 2}]}"#, ValueRelation::Part)]
    #[case::base64(r#""eyJpZCI6""#, r#"{"id":"#, ValueRelation::Whole)]
    #[case::other_order(r#"{"id":7,"total":5}"#, r#"{"id": 8, "total": 5}"#, ValueRelation::Contradicts)]
    #[case::large_ids(r#"{"id":9007199254740993}"#, r#"{"id":9007199254740992}"#, ValueRelation::Contradicts)]
    #[case::nothing_in_common(r#"{"id":7}"#, r#"{"name": "a"}"#, ValueRelation::Unknown)]
    fn values_are_compared_by_their_common_fields(
        #[case] dead_letter: &str,
        #[case] failed: &str,
        #[case] relation: ValueRelation,
    ) {
        let dead_letter = record(dead_letter, "Order").into_message("dlt", "");

        assert_eq!(FailedRecord::new(&record(failed, "Order"), false).compare(&dead_letter), relation);
    }

    #[test]
    fn base64_dead_letter_gets_the_key_the_value_and_the_class_of_its_record() {
        let failed = Record { key: Some(b"k".into()), ..record(r#"{"id":"#, "shop.Order") };
        let mut message = record(r#""eyJpZCI6""#, "[B").into_message("dlt", "");
        assert_eq!(read_undeserialized(&message), failed.value);

        FailedRecord::new(&failed, false).apply_to(&mut message);

        assert_eq!(
            NewRecord::from_parts(message.origin, message.properties, message.body),
            NewRecord { key: failed.key, value: failed.value, headers: failed.headers }
        );
    }
}
