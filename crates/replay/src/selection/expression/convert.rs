//! Converts a message to CEL values.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use cel::Value as Cel;
use cel::objects::{Key, Map};
use redrive_dead_letter::broker_rules;
use redrive_dead_letter::message::body::{BodyError, MAX_DECODED_BYTES};
use redrive_dead_letter::message::{HeaderValue, Message};
use serde_json::Value as Json;

use super::check::BodyForm;

/// Lists and tables that are nested deeper become null.
const MAX_DEPTH: usize = 32;

pub(super) fn headers(message: &Message) -> Cel {
    table(message.properties.iter_headers(), 0)
}

/// A string, bytes if the key is not UTF-8, or null. `None` if the message is not a record.
pub(super) fn record_key(message: &Message) -> Option<Cel> {
    let key = message.origin.is_record().then(|| broker_rules::record_key(message))?;
    Some(key.map_or(Cel::Null, |key| value(&HeaderValue::Text(key.to_vec()), 0)))
}

/// The properties that are set, and the last exchange and routing key.
pub(super) fn properties(message: &Message) -> Cel {
    let properties = &message.properties;
    let mut map = HashMap::new();
    let mut add = |name: &'static str, value: Option<Cel>| {
        if let Some(value) = value {
            map.insert(Key::from(name.to_owned()), value);
        }
    };
    let text = |text: &Option<String>| text.as_deref().map(Cel::from);
    let (exchange, routing_key) = redrive_dead_letter::origin::arrival(message);
    add("exchange", Some(Cel::from(exchange)));
    add("routingKey", Some(Cel::from(routing_key)));
    add("contentType", text(&properties.content_type));
    add("contentEncoding", text(&properties.content_encoding));
    add("deliveryMode", properties.delivery_mode.map(|mode| Cel::Int(mode.into())));
    add("priority", properties.priority.map(|priority| Cel::Int(priority.into())));
    add("correlationId", text(&properties.correlation_id));
    add("replyTo", text(&properties.reply_to));
    add("expiration", text(&properties.expiration));
    add("messageId", text(&properties.message_id));
    add("timestamp", properties.timestamp.map(seconds));
    add("type", text(&properties.kind));
    add("userId", text(&properties.user_id));
    add("appId", text(&properties.app_id));
    Cel::Map(Map { map: Arc::new(map) })
}

/// A decoded body. The error has no content of the message.
pub(super) fn body(bytes: Cow<'_, [u8]>, form: BodyForm) -> Result<Cel, String> {
    match form {
        BodyForm::Bytes => Ok(Cel::Bytes(Arc::new(bytes.into_owned()))),
        BodyForm::Text => String::from_utf8(bytes.into_owned())
            .map(Cel::from)
            .map_err(|_| BodyError::Malformed("UTF-8").to_string()),
        BodyForm::Json if bytes.len() > MAX_DECODED_BYTES => {
            Err("the body has more than 1 MiB, and is not parsed as JSON: use body.contains()".to_owned())
        }
        BodyForm::Json => {
            let without_mark = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
            let parsed = serde_json::from_slice(without_mark);
            parsed
                .map(json)
                .map_err(|_| "the body is not JSON, and has no fields: use body.contains()".to_owned())
        }
    }
}

fn json(value: Json) -> Cel {
    match value {
        Json::Null => Cel::Null,
        Json::Bool(value) => Cel::Bool(value),
        Json::Number(number) => (number.as_i64().map(Cel::Int))
            .or_else(|| number.as_u64().map(Cel::UInt))
            .unwrap_or_else(|| Cel::Float(number.as_f64().unwrap_or(f64::NAN))),
        Json::String(text) => Cel::from(text),
        Json::Array(values) => Cel::List(Arc::new(values.into_iter().map(json).collect())),
        Json::Object(fields) => {
            let entries = fields.into_iter().map(|(name, value)| (Key::from(name), json(value)));
            Cel::Map(Map { map: Arc::new(entries.collect()) })
        }
    }
}

fn seconds(seconds: u64) -> Cel {
    i64::try_from(seconds).map_or(Cel::UInt(seconds), Cel::Int)
}

fn table<'a>(table: impl IntoIterator<Item = (&'a String, &'a HeaderValue)>, depth: usize) -> Cel {
    let entries = table.into_iter().map(|(name, field)| (Key::from(name.clone()), value(field, depth)));
    Cel::Map(Map { map: Arc::new(entries.collect()) })
}

/// Integers become CEL's `int`, so that they compare with integer literals.
fn value(field: &HeaderValue, depth: usize) -> Cel {
    match field {
        HeaderValue::Bool(value) => Cel::Bool(*value),
        HeaderValue::I8(value) => Cel::Int((*value).into()),
        HeaderValue::U8(value) => Cel::Int((*value).into()),
        HeaderValue::I16(value) => Cel::Int((*value).into()),
        HeaderValue::U16(value) => Cel::Int((*value).into()),
        HeaderValue::I32(value) => Cel::Int((*value).into()),
        HeaderValue::U32(value) => Cel::Int((*value).into()),
        HeaderValue::I64(value) => Cel::Int(*value),
        HeaderValue::F32(value) => Cel::Float((*value).into()),
        HeaderValue::F64(value) => Cel::Float(*value),
        HeaderValue::Decimal { scale, value } => Cel::Float(f64::from(*value) / 10_f64.powi((*scale).into())),
        HeaderValue::Short(text) => Cel::from(text.as_str()),
        HeaderValue::Text(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) => Cel::from(text),
            Err(_) => Cel::Bytes(Arc::new(bytes.clone())),
        },
        HeaderValue::Bytes(bytes) => Cel::Bytes(Arc::new(bytes.clone())),
        HeaderValue::Timestamp(time) => seconds(*time),
        HeaderValue::Void => Cel::Null,
        HeaderValue::Array(_) | HeaderValue::Table(_) if depth >= MAX_DEPTH => Cel::Null,
        HeaderValue::Array(values) => {
            Cel::List(Arc::new(values.iter().map(|field| value(field, depth + 1)).collect()))
        }
        HeaderValue::Table(fields) => table(fields, depth + 1),
    }
}
