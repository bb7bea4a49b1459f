//! Converts MessagePack to JSON, and keeps the order of its keys.

use jiff::Timestamp;
use rmpv::ValueRef;
use rmpv::decode::read_value_ref_with_max_depth;
use serde::{Serialize, Serializer};

use super::{BodyError, MAX_DECODED_BYTES};
use crate::message::Properties;

pub(super) const NAME: &str = "MessagePack";

/// The 128 levels of the JSON parser. `rmpv` counts each level twice.
const MAX_DEPTH: usize = 256;

const TIMESTAMP_EXTENSION: i8 = -1;
/// MessagePack for C# wraps a compressed body in one of these extensions.
const LZ4_EXTENSIONS: [i8; 2] = [98, 99];

/// `None` for another format. An undeclared body must be exactly one map or array.
pub(super) fn to_json(bytes: &[u8], properties: &Properties) -> Result<Option<Vec<u8>>, BodyError> {
    let content_type = properties.content_type.as_deref().unwrap_or_default().to_ascii_lowercase();
    if content_type.contains("msgpack") || content_type.contains("messagepack") {
        return convert(bytes).map(Some);
    }
    let begins_collection = matches!(bytes, [0x81..=0x9f | 0xdc..=0xdf, _, ..]);
    match begins_collection.then(|| convert(bytes)) {
        Some(Ok(json)) => Ok(Some(json)),
        // After any other error, the body is in another format.
        Some(Err(error @ BodyError::Unsupported(_))) => Err(error),
        Some(Err(_)) | None => Ok(None),
    }
}

fn convert(mut bytes: &[u8]) -> Result<Vec<u8>, BodyError> {
    if bytes.len() > MAX_DECODED_BYTES {
        return Err(BodyError::TooLarge(NAME));
    }
    let value = read_value_ref_with_max_depth(&mut bytes, MAX_DEPTH).map_err(|_| BodyError::Invalid(NAME))?;
    if !bytes.is_empty() {
        return Err(BodyError::Invalid(NAME));
    }
    if is_lz4(&value) {
        return Err(BodyError::Unsupported("lz4"));
    }
    let json = serde_json::to_vec(&AsJson(&value)).map_err(|_| BodyError::Invalid(NAME))?;
    if json.len() > MAX_DECODED_BYTES {
        return Err(BodyError::TooLarge(NAME));
    }
    Ok(json)
}

fn is_lz4(value: &ValueRef<'_>) -> bool {
    match value {
        ValueRef::Ext(extension, _) => LZ4_EXTENSIONS.contains(extension),
        ValueRef::Array(items) => items.first().is_some_and(is_lz4),
        _ => false,
    }
}

/// Binary values become strings, because many encoders write text and nested JSON as binary.
struct AsJson<'a>(&'a ValueRef<'a>);

impl Serialize for AsJson<'_> {
    fn serialize<S: Serializer>(&self, json: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            ValueRef::Nil => json.serialize_unit(),
            ValueRef::Boolean(value) => value.serialize(json),
            ValueRef::Integer(number) => match number.as_u64() {
                Some(number) => number.serialize(json),
                None => number.as_i64().serialize(json),
            },
            ValueRef::F32(number) => number.serialize(json),
            ValueRef::F64(number) => number.serialize(json),
            ValueRef::String(text) => String::from_utf8_lossy(text.as_bytes()).serialize(json),
            ValueRef::Ext(TIMESTAMP_EXTENSION, bytes) => {
                to_timestamp(bytes).map(|time| time.to_string()).serialize(json)
            }
            ValueRef::Binary(bytes) | ValueRef::Ext(_, bytes) => {
                String::from_utf8_lossy(bytes).serialize(json)
            }
            ValueRef::Array(items) => json.collect_seq(items.iter().map(AsJson)),
            ValueRef::Map(entries) => {
                json.collect_map(entries.iter().map(|(key, value)| (AsJson(key), AsJson(value))))
            }
        }
    }
}

/// In all three sizes, the seconds are the low bits and the nanoseconds are the rest.
fn to_timestamp(bytes: &[u8]) -> Option<Timestamp> {
    let second_bits = match bytes.len() {
        4 => 32,
        8 => 34,
        12 => 64,
        _ => return None,
    };
    let number = bytes.iter().fold(0_u128, |number, byte| number << 8 | u128::from(*byte));
    let seconds = u64::try_from(number % (1 << second_bits)).ok()?.cast_signed();
    Timestamp::new(seconds, i32::try_from(number >> second_bits).ok()?).ok()
}
