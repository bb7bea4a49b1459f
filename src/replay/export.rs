//! A message as one line of `redrive export`.

mod header_types;
mod integrity;
mod read;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

pub(crate) use self::integrity::LineIntegrity;
pub(crate) use self::read::{ExportLineError, ExportReader, ParsedExportLine};
use super::cause::{Cause, CauseVariant, cause_of_id};
use super::error_text::is_error_text;
use super::fingerprint::Fingerprint;
use super::framework::{FRAMEWORKS, SNEAKERS_INFO};
use super::message::{HeaderTable, HeaderValue, Message, Properties};
use super::pipeline_queues::OWN_HEADERS;

/// The prefixes of the headers in which RabbitMQ and Redrive record a failure.
const FAILURE_HEADERS: [&str; 6] =
    ["x-death", "x-first-death-", "x-last-death-", "x-delivery-count", "x-acquired-count", OWN_HEADERS];

/// Whether RabbitMQ, Redrive or a client library records a failure in this header.
#[must_use]
pub fn is_failure_header(name: &str) -> bool {
    let mut starts = FAILURE_HEADERS.iter().chain(FRAMEWORKS.iter().flat_map(|row| row.exported));
    // The header of Sneakers also contains all headers of the application.
    is_error_text(name) && name != SNEAKERS_INFO || starts.any(|start| name.starts_with(start))
}

/// What an export may contain.
#[derive(Clone, Debug)]
pub struct ExportRules {
    /// The permitted headers in addition to those of failures; `None` for all.
    pub headers: Option<Vec<String>>,
    /// Whether bodies are permitted.
    pub with_bodies: bool,
}

/// The key `unfinishedDiscard`, which each line of an archive carries until its replay or discard has ended.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UnfinishedDiscard {
    /// `run.uid` in its audit records.
    pub(crate) uid: String,
    pub(crate) audit_file: String,
}

/// The permitted parts of a message, and the names of the omitted headers.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExportedMessage {
    cause: String,
    variant: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    fingerprint: Option<String>,
    exchange: String,
    routing_key: String,
    properties: Map<String, Value>,
    headers: Map<String, Value>,
    /// Null for a message without a table of headers.
    header_types: Option<Map<String, Value>>,
    /// Headers that the pipeline does not permit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omitted_headers: Vec<String>,
    body_bytes: usize,
    /// A string, or `{"base64": …}` if it is not UTF-8. Missing if the pipeline does not permit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<Value>,
    /// The position in its export, from 1. Together with `last` it reveals missing lines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sequence: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) last: bool,
}

impl ExportedMessage {
    /// The line of a message.
    #[must_use]
    pub fn new(message: Message, cause: &Cause, rules: &ExportRules) -> Self {
        let variant = CauseVariant::of(&message, cause);
        Self::of_variant(message, &variant, rules)
    }

    /// As [`Self::new`], for a caller that has the variant.
    pub(crate) fn of_variant(message: Message, variant: &CauseVariant, rules: &ExportRules) -> Self {
        let Message { exchange, routing_key, redelivered: _, mut properties, body } = message;
        let is_permitted = |(name, _): &(String, HeaderValue)| {
            rules.headers.as_ref().is_none_or(|listed| listed.contains(name)) || is_failure_header(name)
        };
        let has_table = properties.headers.is_some();
        let (headers, omitted): (HeaderTable, HeaderTable) =
            properties.headers.take().into_iter().flatten().partition(is_permitted);
        Self {
            cause: cause_of_id(&variant.id).to_owned(),
            variant: variant.id.clone(),
            fingerprint: None,
            exchange,
            routing_key,
            properties: properties_to_json(properties),
            headers: table_to_json(&headers),
            header_types: has_table.then(|| header_types::of_table(&headers)),
            omitted_headers: omitted.into_keys().collect(),
            body_bytes: body.len(),
            body: rules.with_bodies.then(|| text_to_json(&body)),
            sequence: None,
            last: false,
        }
    }

    /// Adds the fingerprint of the message as it was read. The caller of [`Self::new`] may have edited the message.
    pub(crate) fn with_fingerprint(self, fingerprint: Fingerprint) -> Self {
        Self { fingerprint: Some(fingerprint.to_string()), ..self }
    }
}

fn properties_to_json(properties: Properties) -> Map<String, Value> {
    // Without `..`, so that no property can be forgotten.
    let Properties {
        content_type,
        content_encoding,
        headers: _,
        delivery_mode,
        priority,
        correlation_id,
        reply_to,
        expiration,
        message_id,
        timestamp,
        kind,
        user_id,
        app_id,
        cluster_id,
    } = properties;
    let all = json!({
        "contentType": content_type, "contentEncoding": content_encoding, "deliveryMode": delivery_mode,
        "priority": priority, "correlationId": correlation_id, "replyTo": reply_to, "expiration": expiration,
        "messageId": message_id, "timestamp": timestamp, "type": kind, "userId": user_id, "appId": app_id,
        "clusterId": cluster_id,
    });
    let Value::Object(mut all) = all else { return Map::new() };
    all.retain(|_, value| !value.is_null());
    all
}

fn table_to_json(table: &HeaderTable) -> Map<String, Value> {
    table.iter().map(|(name, value)| (name.clone(), value_to_json(value))).collect()
}

/// Types that JSON lacks are objects with the name of the type as their only key.
fn value_to_json(value: &HeaderValue) -> Value {
    match value {
        HeaderValue::Short(text) => json!(text),
        HeaderValue::Text(bytes) => text_to_json(bytes),
        HeaderValue::Bytes(bytes) => base64(bytes),
        HeaderValue::Array(values) => values.iter().map(value_to_json).collect(),
        HeaderValue::Table(table) => table_to_json(table).into(),
        HeaderValue::Timestamp(seconds) => json!({"timestamp": seconds}),
        HeaderValue::Decimal { .. } => json!({"decimal": value.printed()}),
        HeaderValue::F64(number) if number.is_finite() => json!(number),
        // A cast would add digits: 0.1 would become 0.10000000149011612.
        HeaderValue::F32(number) if number.is_finite() => json!(number.to_string().parse::<f64>().ok()),
        // Booleans, integers and void. NaN and infinity are strings.
        other => other.printed().map_or(Value::Null, |text| text.parse().unwrap_or(Value::String(text))),
    }
}

pub(crate) fn text_to_json(bytes: &[u8]) -> Value {
    std::str::from_utf8(bytes).map_or_else(|_| base64(bytes), Value::from)
}

fn base64(bytes: &[u8]) -> Value {
    use base64::Engine as _;
    json!({"base64": base64::engine::general_purpose::STANDARD.encode(bytes)})
}
