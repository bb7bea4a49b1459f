//! Finds a field in JSON without converting the rest, so that an edit keeps all other bytes.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value;
use serde_json::value::RawValue;

use crate::message::HeaderValue;

/// The position of the value at a path such as `options.retries`. Names ignore case, as in .NET.
pub fn find(json: &[u8], path: &str) -> Option<Range<usize>> {
    let value = path.split('.').try_fold(json, |object, name| {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_slice(object).ok()?;
        let similar =
            || fields.iter().find_map(|(key, value)| key.eq_ignore_ascii_case(name).then_some(value));
        fields.get(name).or_else(similar).copied().map(|value| value.get().as_bytes())
    })?;
    let start = value.as_ptr().addr() - json.as_ptr().addr();
    Some(start..start + value.len())
}

/// The value at a path, unless it is null.
pub fn read(json: &[u8], path: &str) -> Option<Value> {
    serde_json::from_slice(&json[find(json, path)?]).ok().flatten()
}

/// The first item of a list; any other JSON as it is.
pub(crate) fn first_item(json: &[u8]) -> &[u8] {
    let items: Vec<&RawValue> = serde_json::from_slice(json).unwrap_or_default();
    items.into_iter().next().map_or(json, |item| item.get().as_bytes())
}

pub(crate) fn is_object_or_list(json: &[u8]) -> bool {
    serde_json::from_slice::<&RawValue>(json).is_ok_and(|value| value.get().starts_with(['{', '[']))
}

pub fn to_header(value: &Value) -> HeaderValue {
    match value {
        Value::Null => HeaderValue::Void,
        Value::Bool(value) => HeaderValue::Bool(*value),
        Value::Number(number) => {
            number.as_i64().map_or(HeaderValue::F64(number.as_f64().unwrap_or_default()), HeaderValue::I64)
        }
        Value::String(text) => text.as_str().into(),
        Value::Array(items) => HeaderValue::Array(items.iter().map(to_header).collect()),
        Value::Object(fields) => {
            HeaderValue::Table(fields.iter().map(|(name, value)| (name.clone(), to_header(value))).collect())
        }
    }
}
