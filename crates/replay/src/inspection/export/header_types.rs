//! The AMQP types of exported headers. JSON has one type of number, and none for bytes.
//!
//! `headerTypes` has the structure of `headers`, with indexes as the keys of a list. It omits each value that is read
//! correctly without it.

use std::collections::BTreeMap;

use base64::Engine as _;
use redrive_dead_letter::message::{HeaderTable, HeaderValue};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// An object with one of these as its only key is a tagged scalar, not a table, unless `headerTypes` has an object for
/// it.
const TAGS: [&str; 3] = ["base64", "timestamp", "decimal"];

/// More levels don't fit into a frame of 128 KiB.
const MAX_DEPTH: usize = 27_000;

/// The fields of an object, unparsed: [`Value`] rounds floating-point numbers, and has at most 128 levels.
pub(super) type RawFields<'a> = BTreeMap<String, &'a RawValue>;

pub(super) fn of_table<'a>(
    table: impl IntoIterator<Item = (&'a String, &'a HeaderValue)>,
) -> Map<String, Value> {
    table.into_iter().filter_map(|(name, value)| Some((name.clone(), of_value(value)?))).collect()
}

fn of_value(value: &HeaderValue) -> Option<Value> {
    let name = match value {
        HeaderValue::I8(_) => "int8",
        HeaderValue::U8(_) => "uint8",
        HeaderValue::I16(_) => "int16",
        HeaderValue::U16(_) => "uint16",
        HeaderValue::I32(_) => "int32",
        HeaderValue::U32(_) => "uint32",
        HeaderValue::F32(_) => "float32",
        HeaderValue::F64(_) => "float64",
        HeaderValue::Text(_) if value.as_text().is_none() => "string",
        HeaderValue::Array(values) => {
            let typed = |(index, value): (usize, _)| Some((index.to_string(), of_value(value)?));
            let types: Map<_, _> = values.iter().enumerate().filter_map(typed).collect();
            return (!types.is_empty()).then(|| types.into());
        }
        HeaderValue::Table(table) => {
            let types = of_table(table);
            return (!types.is_empty() || tagged(table).is_some()).then(|| types.into());
        }
        _ => return None,
    };
    Some(name.into())
}

fn tagged<T>(fields: &BTreeMap<String, T>) -> Option<(&'static str, &T)> {
    TAGS.into_iter().find_map(|tag| Some((tag, fields.get(tag)?))).filter(|_| fields.len() == 1)
}

/// The headers, or the name of one whose value does not fit its type.
pub(super) fn read_table(
    fields: RawFields<'_>,
    types: &RawFields<'_>,
    depth: usize,
) -> Result<HeaderTable, String> {
    let read = |(name, json): (String, _)| match read_value(json, types.get(&name).copied(), depth) {
        Some(value) => Ok((name, value)),
        None => Err(name),
    };
    fields.into_iter().map(read).collect()
}

fn read_value(json: &RawValue, kind: Option<&RawValue>, depth: usize) -> Option<HeaderValue> {
    if let Some(name) = kind.and_then(parse::<&str>) {
        return read_as(json, name);
    }
    let types: RawFields<'_> = kind.map_or(Some(RawFields::new()), parse).filter(|_| depth < MAX_DEPTH)?;
    match json.get().bytes().next()? {
        b'n' => Some(HeaderValue::Void),
        b't' | b'f' => parse(json).map(HeaderValue::Bool),
        b'"' => read_as(json, "string"),
        b'[' => {
            let mut values = Vec::new();
            for item in parse::<Vec<&RawValue>>(json)? {
                values.push(read_value(item, types.get(&values.len().to_string()).copied(), depth + 1)?);
            }
            Some(HeaderValue::Array(values))
        }
        b'{' => {
            let fields: RawFields<'_> = parse(json)?;
            let value = match tagged(&fields).filter(|_| kind.is_none()) {
                Some(("timestamp", seconds)) => parse(seconds).map(HeaderValue::Timestamp),
                Some(("decimal", digits)) => parse(digits).and_then(read_decimal),
                Some(_) => read_bytes(json).map(HeaderValue::Bytes),
                None => None,
            };
            value.or_else(|| read_table(fields, &types, depth + 1).ok().map(HeaderValue::Table))
        }
        _ => read_as(json, "int64").or_else(|| read_as(json, "float64")),
    }
}

fn read_as(json: &RawValue, kind: &str) -> Option<HeaderValue> {
    // NaN and infinity are strings.
    let float = json.get().trim_matches('"');
    match kind {
        "int8" => parse(json).map(HeaderValue::I8),
        "uint8" => parse(json).map(HeaderValue::U8),
        "int16" => parse(json).map(HeaderValue::I16),
        "uint16" => parse(json).map(HeaderValue::U16),
        "int32" => parse(json).map(HeaderValue::I32),
        "uint32" => parse(json).map(HeaderValue::U32),
        "int64" => parse(json).map(HeaderValue::I64),
        "float32" => float.parse().ok().map(HeaderValue::F32),
        "float64" => float.parse().ok().map(HeaderValue::F64),
        "string" => read_bytes(json).map(HeaderValue::Text),
        _ => None,
    }
}

fn read_decimal(digits: &str) -> Option<HeaderValue> {
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let value = [whole, fraction].concat().parse().ok()?;
    Some(HeaderValue::Decimal { scale: fraction.len().try_into().ok()?, value })
}

/// The bytes of a string, or of `{"base64": …}`.
pub(super) fn read_bytes(json: &RawValue) -> Option<Vec<u8>> {
    parse(json).map(String::into_bytes).or_else(|| {
        let fields: BTreeMap<String, String> = parse(json)?;
        let ("base64", text) = tagged(&fields)? else { return None };
        base64::engine::general_purpose::STANDARD.decode(text).ok()
    })
}

fn parse<'a, T: Deserialize<'a>>(json: &'a RawValue) -> Option<T> {
    serde_json::from_str(json.get()).ok()
}
