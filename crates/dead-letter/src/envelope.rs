//! Restores a failed message from the envelope in which its framework has published it to an error queue.

use serde_json::Value;

use crate::framework::{self, EnvelopeFormat, FrameworkFormat, SNEAKERS_INFO, json};
use crate::message::body::base64_text;
use crate::message::{HeaderTable, HeaderValue, Message, Properties};
use crate::pipeline_queues::OWN_HEADERS;
use crate::rewrite::STRIPPED;

/// The message in an envelope.
pub struct EnvelopeContent {
    pub properties: Properties,
    /// `None` if the envelope's body is the message's.
    pub body: Option<Vec<u8>>,
    /// False if the envelope does not determine the encoding of the body or the type of a header.
    pub is_exact: bool,
}

pub(crate) fn format_of(message: &Message) -> Option<&'static FrameworkFormat> {
    framework::formats_with(message, |row| row.envelope.is_some()).next()
}

/// `None` if the message is not an envelope, or the envelope is incomplete.
pub fn open(message: &Message) -> Option<EnvelopeContent> {
    let in_body = |name: &str| json::read(&message.body, name);
    let (recorded, body) = match format_of(message)?.envelope? {
        EnvelopeFormat::EasyNetQ => {
            return open_easynetq(&in_body("BasicProperties")?, in_body("Message")?.as_str()?);
        }
        EnvelopeFormat::SneakersHeader => {
            let info = message.properties.header(SNEAKERS_INFO)?.as_text()?;
            (json::read(json::first_item(info.as_bytes()), "properties"), None)
        }
        EnvelopeFormat::SneakersBody => {
            let recorded =
                in_body("properties").and_then(|text| serde_json::from_slice(&from_base64(&text)?).ok());
            (recorded, Some(from_base64(&in_body("payload")?)?))
        }
    };
    let properties = match recorded {
        Some(recorded) => {
            let headers = headers(&recorded).map(|(name, value)| (name.clone(), json::to_header(value)));
            properties(&recorded, headers.collect())
        }
        None => Properties { headers: None, ..message.properties.clone() },
    };
    Some(EnvelopeContent { properties, body, is_exact: true })
}

/// Copies the headers of an earlier replay from the message to its envelope, where limits and schedules read them.
pub fn expose_replay_headers(message: &mut Message) {
    let inner = open(message).and_then(|content| content.properties.headers).unwrap_or_default();
    for (name, value) in inner.into_iter().filter(|(name, _)| name.starts_with(OWN_HEADERS)) {
        message.properties.headers.get_or_insert_default().entry(name).or_insert(value);
    }
}

/// A field in any spelling: `ContentType`, `contentType` or `content_type`.
fn field<'a>(object: &'a Value, name: &str) -> Option<&'a Value> {
    let mut fields = object.as_object()?.iter();
    fields.find_map(|(key, value)| key.replace('_', "").eq_ignore_ascii_case(name).then_some(value))
}

fn from_base64(text: &Value) -> Option<Vec<u8>> {
    base64_text::decode(text.as_str()?.as_bytes())
}

/// The headers that a replay keeps. Json.NET adds `$type`.
fn headers(recorded: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let all = field(recorded, "headers").and_then(Value::as_object).into_iter().flatten();
    all.filter(|(name, _)| !STRIPPED.contains(&name.as_str()) && *name != "$type")
}

fn properties(recorded: &Value, headers: HeaderTable) -> Properties {
    let text = |name| field(recorded, name)?.as_str().map(str::to_owned);
    let priority = field(recorded, "priority").and_then(Value::as_u64).filter(|priority| *priority > 0);
    let ruby_time = || {
        let time = jiff::Timestamp::strptime("%F %T %z", text("timestamp")?.replace("UTC", "+0000")).ok()?;
        u64::try_from(time.as_second()).ok()
    };
    let timestamp = field(recorded, "timestamp")
        .and_then(|time| time.as_u64().or_else(|| json::to_header(time).as_time()));
    Properties {
        content_type: text("contentType"),
        content_encoding: text("contentEncoding"),
        headers: Some(headers),
        delivery_mode: None,
        priority: priority.and_then(|priority| priority.try_into().ok()),
        correlation_id: text("correlationId"),
        reply_to: text("replyTo"),
        expiration: text("expiration"),
        message_id: text("messageId"),
        timestamp: timestamp.filter(|time| *time > 0).or_else(ruby_time),
        kind: text("type"),
        user_id: text("userId"),
        app_id: text("appId"),
        cluster_id: text("clusterId"),
    }
}

/// EasyNetQ decodes the body as UTF-8, or optionally writes Base64. Only intact JSON is certainly the original.
fn open_easynetq(recorded: &Value, body: &str) -> Option<EnvelopeContent> {
    let mut is_exact =
        json::is_object_or_list(body.as_bytes()) && !body.contains(char::REPLACEMENT_CHARACTER);
    // Depending on its serializer, it writes all strings of headers as they are, or all in Base64.
    let is_base64 = headers(recorded).all(|(_, value)| !value.is_string() || from_base64(value).is_some());
    let mut table = HeaderTable::new();
    for (name, value) in headers(recorded) {
        let exact = match value {
            Value::String(_) if is_base64 => {
                let text = String::from_utf8(from_base64(value)?).ok();
                text.filter(|text| !text.contains(char::is_control)).map(|text| text.as_str().into())
            }
            Value::String(_) | Value::Bool(_) | Value::Null => Some(json::to_header(value)),
            Value::Object(_) => typed_header(value),
            // .NET consumers cast a number to its exact type.
            Value::Number(_) | Value::Array(_) => None,
        };
        is_exact &= exact.is_some() || name.starts_with(OWN_HEADERS);
        table.insert(name.clone(), exact.unwrap_or_else(|| json::to_header(value)));
    }
    Some(EnvelopeContent { properties: properties(recorded, table), body: Some(body.into()), is_exact })
}

/// A byte array of Json.NET, or a value with its number from EasyNetQ's `JsonHeaderType.cs`.
fn typed_header(typed: &Value) -> Option<HeaderValue> {
    if let Some(bytes) = typed.get("$value") {
        return from_base64(bytes).map(HeaderValue::Text);
    }
    let value = field(typed, "value")?;
    Some(match field(typed, "type")?.as_u64()? {
        1 | 2 | 8 | 13 => json::to_header(value),
        3 => HeaderValue::U8(value.as_i64()?.try_into().ok()?),
        4 => HeaderValue::I8(value.as_i64()?.try_into().ok()?),
        5 => HeaderValue::I16(value.as_i64()?.try_into().ok()?),
        6 => HeaderValue::I32(value.as_i64()?.try_into().ok()?),
        7 => HeaderValue::U32(value.as_i64()?.try_into().ok()?),
        12 => HeaderValue::Timestamp(value.as_u64()?),
        14 => HeaderValue::Text(from_base64(value)?),
        15 => HeaderValue::Array(value.as_array()?.iter().map(typed_header).collect::<Option<_>>()?),
        17 => HeaderValue::Bytes(from_base64(value)?),
        _ => return None,
    })
}
