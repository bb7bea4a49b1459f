//! Lossless conversions between lapin's types and Redrive's. Each of lapin's header types has a variant in
//! [`HeaderValue`].

use std::collections::BTreeMap;

use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, DecimalValue, FieldArray, FieldTable, ShortString};
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, MessageOrigin, Properties};

/// Converts a delivery to a message. The body is moved; the properties are copied, because lapin only lends them.
pub fn message(delivery: Delivery) -> Message {
    Message {
        origin: MessageOrigin::RabbitMq,
        exchange: delivery.exchange.into(),
        routing_key: delivery.routing_key.into(),
        redelivered: delivery.redelivered,
        properties: properties(&delivery.properties),
        body: delivery.data,
    }
}

/// Converts the client's properties to Redrive's type.
pub fn properties(from: &BasicProperties) -> Properties {
    let text = |value: &Option<ShortString>| value.as_ref().map(|text| text.as_str().to_owned());
    Properties {
        content_type: text(from.content_type()),
        content_encoding: text(from.content_encoding()),
        headers: from.headers().as_ref().map(table),
        delivery_mode: *from.delivery_mode(),
        priority: *from.priority(),
        correlation_id: text(from.correlation_id()),
        reply_to: text(from.reply_to()),
        expiration: text(from.expiration()),
        message_id: text(from.message_id()),
        timestamp: *from.timestamp(),
        kind: text(from.kind()),
        user_id: text(from.user_id()),
        app_id: text(from.app_id()),
        cluster_id: text(from.cluster_id()),
    }
}

fn table(from: &FieldTable) -> HeaderTable {
    from.inner().iter().map(|(name, value)| (name.as_str().to_owned(), self::value(value))).collect()
}

fn value(from: &AMQPValue) -> HeaderValue {
    match from {
        AMQPValue::Boolean(value) => HeaderValue::Bool(*value),
        AMQPValue::ShortShortInt(value) => HeaderValue::I8(*value),
        AMQPValue::ShortShortUInt(value) => HeaderValue::U8(*value),
        AMQPValue::ShortInt(value) => HeaderValue::I16(*value),
        AMQPValue::ShortUInt(value) => HeaderValue::U16(*value),
        AMQPValue::LongInt(value) => HeaderValue::I32(*value),
        AMQPValue::LongUInt(value) => HeaderValue::U32(*value),
        AMQPValue::LongLongInt(value) => HeaderValue::I64(*value),
        AMQPValue::Float(value) => HeaderValue::F32(*value),
        AMQPValue::Double(value) => HeaderValue::F64(*value),
        AMQPValue::DecimalValue(decimal) => {
            HeaderValue::Decimal { scale: decimal.scale, value: decimal.value }
        }
        AMQPValue::ShortString(text) => HeaderValue::Short(text.as_str().to_owned()),
        AMQPValue::LongString(text) => HeaderValue::Text(text.as_bytes().to_vec()),
        AMQPValue::FieldArray(list) => HeaderValue::Array(list.as_slice().iter().map(value).collect()),
        AMQPValue::Timestamp(seconds) => HeaderValue::Timestamp(*seconds),
        AMQPValue::FieldTable(inner) => HeaderValue::Table(table(inner)),
        AMQPValue::ByteArray(bytes) => HeaderValue::Bytes(bytes.as_slice().to_vec()),
        AMQPValue::Void => HeaderValue::Void,
    }
}

/// A string exceeds the 255 bytes of an AMQP short string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong;

/// Converts a string to an AMQP short string.
pub fn short(text: String) -> Result<ShortString, TooLong> {
    ShortString::try_new(text).map_err(|_| TooLong)
}

/// Converts Redrive's properties to the client's type.
///
/// # Errors
/// [`TooLong`] if a header name or a short string exceeds 255 bytes.
pub fn to_properties(from: Properties) -> Result<BasicProperties, TooLong> {
    copy_properties(&from)
}

/// As [`to_properties`], for a message that may have to be published again.
pub(super) fn copy_properties(from: &Properties) -> Result<BasicProperties, TooLong> {
    let short = |text: &String| short(text.clone());
    let mut to = BasicProperties::default();
    macro_rules! set {
        ($field:ident, $with:ident, $convert:expr) => {
            if let Some(value) = &from.$field {
                to = to.$with($convert(value)?);
            }
        };
    }
    set!(content_type, with_content_type, short);
    set!(content_encoding, with_content_encoding, short);
    set!(headers, with_headers, to_table);
    set!(delivery_mode, with_delivery_mode, copy);
    set!(priority, with_priority, copy);
    set!(correlation_id, with_correlation_id, short);
    set!(reply_to, with_reply_to, short);
    set!(expiration, with_expiration, short);
    set!(message_id, with_message_id, short);
    set!(timestamp, with_timestamp, copy);
    set!(kind, with_type, short);
    set!(user_id, with_user_id, short);
    set!(app_id, with_app_id, short);
    set!(cluster_id, with_cluster_id, short);
    Ok(to)
}

fn copy<T: Copy>(value: &T) -> Result<T, TooLong> {
    Ok(*value)
}

/// Whether every short string of a message has at most 255 bytes, so that its conversion succeeds.
pub(super) fn fits_short_strings(properties: &Properties) -> bool {
    let strings = [
        &properties.content_type,
        &properties.content_encoding,
        &properties.correlation_id,
        &properties.reply_to,
        &properties.expiration,
        &properties.message_id,
        &properties.kind,
        &properties.user_id,
        &properties.app_id,
        &properties.cluster_id,
    ];
    strings.into_iter().flatten().all(|text| is_short(text))
        && properties.headers.as_ref().is_none_or(table_fits)
}

pub(super) fn is_short(text: &str) -> bool {
    text.len() <= usize::from(u8::MAX)
}

fn table_fits(table: &HeaderTable) -> bool {
    table.iter().all(|(name, value)| is_short(name) && value_fits(value))
}

fn value_fits(value: &HeaderValue) -> bool {
    match value {
        HeaderValue::Short(text) => is_short(text),
        HeaderValue::Array(list) => list.iter().all(value_fits),
        HeaderValue::Table(inner) => table_fits(inner),
        _ => true,
    }
}

fn to_table(from: &HeaderTable) -> Result<FieldTable, TooLong> {
    let mut to = BTreeMap::new();
    for (name, value) in from {
        to.insert(short(name.clone())?, to_value(value)?);
    }
    Ok(to.into())
}

fn to_value(from: &HeaderValue) -> Result<AMQPValue, TooLong> {
    Ok(match from {
        HeaderValue::Bool(value) => AMQPValue::Boolean(*value),
        HeaderValue::I8(value) => AMQPValue::ShortShortInt(*value),
        HeaderValue::U8(value) => AMQPValue::ShortShortUInt(*value),
        HeaderValue::I16(value) => AMQPValue::ShortInt(*value),
        HeaderValue::U16(value) => AMQPValue::ShortUInt(*value),
        HeaderValue::I32(value) => AMQPValue::LongInt(*value),
        HeaderValue::U32(value) => AMQPValue::LongUInt(*value),
        HeaderValue::I64(value) => AMQPValue::LongLongInt(*value),
        HeaderValue::F32(value) => AMQPValue::Float(*value),
        HeaderValue::F64(value) => AMQPValue::Double(*value),
        HeaderValue::Decimal { scale, value } => {
            AMQPValue::DecimalValue(DecimalValue { scale: *scale, value: *value })
        }
        HeaderValue::Short(text) => AMQPValue::ShortString(short(text.clone())?),
        HeaderValue::Text(bytes) => AMQPValue::LongString(bytes.clone().into()),
        HeaderValue::Array(list) => {
            let list = list.iter().map(to_value).collect::<Result<Vec<_>, _>>()?;
            AMQPValue::FieldArray(FieldArray::from(list))
        }
        HeaderValue::Timestamp(seconds) => AMQPValue::Timestamp(*seconds),
        HeaderValue::Table(inner) => AMQPValue::FieldTable(to_table(inner)?),
        HeaderValue::Bytes(bytes) => AMQPValue::ByteArray(bytes.clone().into()),
        HeaderValue::Void => AMQPValue::Void,
    })
}

#[cfg(test)]
mod tests;
