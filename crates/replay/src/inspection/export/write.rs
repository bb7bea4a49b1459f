//! Serializes a message without copying it.

use base64::Engine as _;
use redrive_dead_letter::cause::cause_of_id;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use serde::{Serialize, Serializer};
use serde_json::{Map, Value};

use super::brokers::ExportedBrokerParts;
use super::header_types;

/// The keys of one line, in their order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageLine<'a> {
    cause: &'a str,
    variant: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    fingerprint: Option<String>,
    exchange: &'a str,
    routing_key: &'a str,
    #[serde(flatten)]
    pub(super) broker: Option<ExportedBrokerParts<'a, ExportedText<'a>>>,
    #[serde(serialize_with = "write_properties")]
    properties: &'a Properties,
    #[serde(serialize_with = "write_headers")]
    headers: &'a Properties,
    /// Null for a message without a table of headers.
    header_types: Option<Map<String, Value>>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    pub(super) omitted_headers: &'a [String],
    pub(super) body_bytes: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) body: Option<ExportedText<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub last: bool,
}

impl<'a> MessageLine<'a> {
    /// A line with the body and all headers, and without a position.
    pub fn whole(message: &'a Message, variant: &'a str, fingerprint: Option<Fingerprint>) -> Self {
        let headers = message.properties.headers.as_ref();
        Self {
            cause: cause_of_id(variant),
            variant,
            fingerprint: fingerprint.map(|fingerprint| fingerprint.to_string()),
            exchange: &message.exchange,
            routing_key: &message.routing_key,
            broker: ExportedBrokerParts::of(message, ExportedText),
            properties: &message.properties,
            headers: &message.properties,
            header_types: headers.map(|headers| header_types::of_table(headers.iter())),
            omitted_headers: &[],
            body_bytes: message.body.len(),
            body: Some(ExportedText(&message.body)),
            sequence: None,
            last: false,
        }
    }
}

#[derive(Serialize)]
#[serde(untagged)]
enum ExportedProperty<'a> {
    Text(&'a str),
    Byte(u8),
    Time(u64),
}

fn write_properties<S: Serializer>(properties: &Properties, serializer: S) -> Result<S::Ok, S::Error> {
    use ExportedProperty::{Byte, Text, Time};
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
    let all = [
        ("appId", app_id.as_deref().map(Text)),
        ("clusterId", cluster_id.as_deref().map(Text)),
        ("contentEncoding", content_encoding.as_deref().map(Text)),
        ("contentType", content_type.as_deref().map(Text)),
        ("correlationId", correlation_id.as_deref().map(Text)),
        ("deliveryMode", delivery_mode.map(Byte)),
        ("expiration", expiration.as_deref().map(Text)),
        ("messageId", message_id.as_deref().map(Text)),
        ("priority", priority.map(Byte)),
        ("replyTo", reply_to.as_deref().map(Text)),
        ("timestamp", timestamp.map(Time)),
        ("type", kind.as_deref().map(Text)),
        ("userId", user_id.as_deref().map(Text)),
    ];
    serializer.collect_map(all.into_iter().filter_map(|(name, value)| Some((name, value?))))
}

fn write_headers<S: Serializer>(properties: &Properties, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(properties.iter_headers().map(|(name, value)| (name, ExportedHeader(value))))
}

fn write_table<S: Serializer>(table: &HeaderTable, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(table.iter().map(|(name, value)| (name, ExportedHeader(value))))
}

/// Types that JSON lacks are objects with the name of the type as their only key.
pub(super) struct ExportedHeader<'a>(pub(super) &'a HeaderValue);

impl Serialize for ExportedHeader<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            HeaderValue::Array(values) => serializer.collect_seq(values.iter().map(ExportedHeader)),
            HeaderValue::Table(table) => write_table(table, serializer),
            scalar => write_scalar(scalar, serializer),
        }
    }
}

fn write_scalar<S: Serializer>(value: &HeaderValue, serializer: S) -> Result<S::Ok, S::Error> {
    match value {
        HeaderValue::Short(text) => text.serialize(serializer),
        HeaderValue::Text(bytes) => ExportedText(bytes).serialize(serializer),
        HeaderValue::Bytes(bytes) => write_base64(bytes, serializer),
        HeaderValue::Timestamp(seconds) => serializer.collect_map([("timestamp", seconds)]),
        HeaderValue::Decimal { .. } => serializer.collect_map([("decimal", value.printed())]),
        HeaderValue::F64(number) if number.is_finite() => number.serialize(serializer),
        // A cast would add digits: 0.1 would become 0.10000000149011612.
        HeaderValue::F32(number) if number.is_finite() => {
            number.to_string().parse::<f64>().ok().serialize(serializer)
        }
        HeaderValue::I32(number) => number.serialize(serializer),
        HeaderValue::I64(number) => number.serialize(serializer),
        // Booleans, other integers and void. NaN and infinity are strings.
        other => {
            other.printed().map(|text| text.parse().unwrap_or(Value::String(text))).serialize(serializer)
        }
    }
}

/// A string, or `{"base64": …}` if the bytes are not UTF-8.
pub(super) struct ExportedText<'a>(pub(super) &'a [u8]);

impl Serialize for ExportedText<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match str::from_utf8(self.0) {
            Ok(text) => text.serialize(serializer),
            Err(_) => write_base64(self.0, serializer),
        }
    }
}

fn write_base64<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map([("base64", base64::engine::general_purpose::STANDARD.encode(bytes))])
}
