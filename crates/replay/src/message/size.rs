//! How many bytes a message's properties take on the wire.

use crate::message::{HeaderTable, HeaderValue, Properties};

/// Type, channel, length and end of every frame.
const FRAME: usize = 8;

/// Class, weight, size of the body and the flags of a content header.
const CONTENT_HEADER: usize = 14;

/// The size in bytes of the frame with a message's properties. AMQP can't split it, so a message above the connection's
/// `frame_max` can't be published.
#[must_use]
pub fn header_frame(properties: &Properties) -> usize {
    let Properties {
        content_type,
        content_encoding,
        headers,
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
    let texts = [
        content_type,
        content_encoding,
        correlation_id,
        reply_to,
        expiration,
        message_id,
        kind,
        user_id,
        app_id,
        cluster_id,
    ];
    let texts: usize = texts.into_iter().flatten().map(|text| 1 + text.len()).sum();
    let octets = usize::from(delivery_mode.is_some()) + usize::from(priority.is_some());
    let timestamp = if timestamp.is_some() { 8 } else { 0 };
    FRAME + CONTENT_HEADER + texts + octets + timestamp + headers.as_ref().map_or(0, table)
}

/// The bytes by which a table grows with these fields.
#[must_use]
pub fn fields(fields: &HeaderTable) -> usize {
    fields.iter().map(|(name, field)| 1 + name.len() + value(field)).sum()
}

fn table(table: &HeaderTable) -> usize {
    4 + fields(table)
}

/// The size of a value in bytes, including its type tag.
fn value(field: &HeaderValue) -> usize {
    1 + match field {
        HeaderValue::Void => 0,
        HeaderValue::Bool(_) | HeaderValue::I8(_) | HeaderValue::U8(_) => 1,
        HeaderValue::I16(_) | HeaderValue::U16(_) => 2,
        HeaderValue::I32(_) | HeaderValue::U32(_) | HeaderValue::F32(_) => 4,
        HeaderValue::Decimal { .. } => 5,
        HeaderValue::I64(_) | HeaderValue::F64(_) | HeaderValue::Timestamp(_) => 8,
        HeaderValue::Short(text) => 1 + text.len(),
        HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => 4 + bytes.len(),
        HeaderValue::Array(values) => 4 + values.iter().map(value).sum::<usize>(),
        HeaderValue::Table(fields) => table(fields),
    }
}
