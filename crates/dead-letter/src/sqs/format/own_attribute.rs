//! The one attribute that holds all of Redrive's headers, because a message can have only ten.
//!
//! It is a JSON object of strings. The key `replay-id` stands for the header `x-redrive-replay-id`.

use std::collections::BTreeMap;

use super::attribute::{AttributeValue, MessageAttribute, MessageAttributes, STRING};
use crate::message::{HeaderTable, HeaderValue};

pub(super) const OWN_ATTRIBUTE: &str = "x-redrive";
/// On a set-aside or restored message: its `DeadLetterQueueSourceArn`, which no sender can set.
pub(super) const SOURCE_ARN: &str = "x-redrive-source-arn";

/// On a kept original: the application's attribute whose place Redrive's attribute has taken, as JSON.
const DISPLACED_KEY: &str = "displaced-attribute";

/// The key of one of Redrive's headers; `None` for any other header.
pub(super) fn key_of(header: &str) -> Option<&str> {
    header.strip_prefix(OWN_ATTRIBUTE)?.strip_prefix('-')
}

pub(super) fn pack(fields: &BTreeMap<&str, String>) -> Option<MessageAttribute> {
    MessageAttribute::from_header(&HeaderValue::Text(serde_json::to_vec(fields).ok()?), None)
}

/// Moves one of the application's attributes into `fields`, to make a place for Redrive's attribute.
pub(super) fn displace(attributes: &mut MessageAttributes, fields: &mut BTreeMap<&str, String>) {
    let displaced = attributes.remove_entry(OWN_ATTRIBUTE).or_else(|| attributes.pop_last());
    fields.insert(DISPLACED_KEY, serde_json::json!(displaced).to_string());
}

/// Removes the attribute, and returns its headers. An attribute that Redrive can't have written stays as it is.
pub(super) fn unpack(attributes: &mut MessageAttributes) -> Option<HeaderTable> {
    let attribute = attributes.get(OWN_ATTRIBUTE).filter(|attribute| attribute.data_type == STRING)?;
    let AttributeValue::Text(json) = &attribute.value else { return None };
    let mut fields: BTreeMap<String, String> = serde_json::from_str(json).ok()?;
    let displaced = fields.remove(DISPLACED_KEY);
    let displaced: Option<(String, MessageAttribute)> =
        displaced.as_deref().map(serde_json::from_str).transpose().ok()?;
    let headers: HeaderTable = fields
        .into_iter()
        .map(|(key, text)| (format!("{OWN_ATTRIBUTE}-{key}"), HeaderValue::Text(text.into_bytes())))
        .collect();
    if headers.is_empty() || headers.keys().any(|name| attributes.contains_key(name)) {
        return None;
    }
    attributes.remove(OWN_ATTRIBUTE);
    attributes.extend(displaced);
    Some(headers)
}
