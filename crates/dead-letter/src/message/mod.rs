//! A message of any broker: the fields of AMQP 0.9.1, and its [`MessageOrigin`].

pub mod body;
pub mod body_fields;
pub mod broker;
pub mod death;
pub mod event;
pub mod fingerprint;
pub mod header_types;
pub mod id;
pub mod missing_target;
pub mod origin;
pub mod publishing;
pub mod repeats;
pub mod replay_header;
pub mod size;

use std::borrow::Cow;
use std::collections::BTreeMap;

pub use self::origin::MessageOrigin;

/// Up to this size, a scan of the headers is faster than a search, because most names differ in their length.
const MAX_SCANNED_HEADERS: usize = 11;

/// A header's value. It has every type that RabbitMQ supports, so that a replay changes no type.
#[derive(Clone, Debug, PartialEq)]
pub enum HeaderValue {
    /// True or false.
    Bool(bool),
    /// A signed byte.
    I8(i8),
    /// An unsigned byte.
    U8(u8),
    /// 16 bits, signed.
    I16(i16),
    /// 16 bits, unsigned.
    U16(u16),
    /// 32 bits, signed.
    I32(i32),
    /// 32 bits, unsigned.
    U32(u32),
    /// 64 bits, signed.
    I64(i64),
    /// A 32-bit float.
    F32(f32),
    /// A 64-bit float.
    F64(f64),
    /// A decimal: `value` divided by 10 to the power of `scale`.
    Decimal {
        /// The number of decimal places.
        scale: u8,
        /// The unscaled value.
        value: u32,
    },
    /// A short string, of up to 255 bytes.
    Short(String),
    /// A long string, which need not be UTF-8.
    Text(Vec<u8>),
    /// A list.
    Array(Vec<HeaderValue>),
    /// Seconds since 1970.
    Timestamp(u64),
    /// A nested table.
    Table(HeaderTable),
    /// A byte array.
    Bytes(Vec<u8>),
    /// No value.
    Void,
}

/// Headers, by name.
pub type HeaderTable = BTreeMap<String, HeaderValue>;

/// The 14 properties of a message.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Properties {
    /// The MIME type of the body.
    pub content_type: Option<String>,
    /// The encoding of the body, such as `gzip`.
    pub content_encoding: Option<String>,
    /// The headers; `None` differs from an empty table.
    pub headers: Option<HeaderTable>,
    /// 1 for transient, 2 for persistent.
    pub delivery_mode: Option<u8>,
    /// The priority.
    pub priority: Option<u8>,
    /// The id of the request that it replies to.
    pub correlation_id: Option<String>,
    /// The address for replies.
    pub reply_to: Option<String>,
    /// Its TTL in milliseconds, as a string.
    pub expiration: Option<String>,
    /// Its id.
    pub message_id: Option<String>,
    /// When it was created, in seconds since 1970.
    pub timestamp: Option<u64>,
    /// The property `type`.
    pub kind: Option<String>,
    /// The user who published it; the broker compares it with the connection's user.
    pub user_id: Option<String>,
    /// Which application published it.
    pub app_id: Option<String>,
    /// Reserved.
    pub cluster_id: Option<String>,
}

/// A message that was read from a queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Message {
    /// Its broker, with the metadata that only this broker has.
    pub origin: MessageOrigin,
    /// The exchange that it was last published to.
    pub exchange: String,
    /// The routing key that it was last published with.
    pub routing_key: String,
    /// Whether it was delivered before.
    pub redelivered: bool,
    /// Its properties.
    pub properties: Properties,
    /// Its body.
    pub body: Vec<u8>,
}

/// A message to publish, with its exchange and routing key.
#[derive(Clone, Debug, PartialEq)]
pub struct Outgoing {
    /// That of its dead letter, with the changes that its target needs.
    pub origin: MessageOrigin,
    /// The exchange; empty for the default one, whose routing key is a queue's name.
    pub exchange: String,
    /// The routing key.
    pub routing_key: String,
    /// Its properties, rewritten.
    pub properties: Properties,
    /// Its body.
    pub body: Vec<u8>,
}

impl From<Outgoing> for Message {
    /// The message as a queue that changes nothing would first deliver it.
    fn from(Outgoing { origin, exchange, routing_key, properties, body }: Outgoing) -> Self {
        Self { origin, exchange, routing_key, redelivered: false, properties, body }
    }
}

impl HeaderValue {
    /// The value, if it is a UTF-8 string.
    pub fn as_text(&self) -> Option<&str> {
        match self {
            Self::Short(text) => Some(text),
            Self::Text(bytes) => std::str::from_utf8(bytes).ok(),
            _ => None,
        }
    }

    /// A string or a byte array as a string. A publisher that shortens a string may cut its last character in two.
    pub(crate) fn as_lossy_text(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::Short(text) => Some(text.into()),
            // The strict check is faster on long stack traces.
            Self::Text(bytes) | Self::Bytes(bytes) => {
                Some(str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed))
            }
            _ => None,
        }
    }

    /// A field of a table.
    pub fn field(&self, name: &str) -> Option<&Self> {
        if let Self::Table(table) = self { table.get(name) } else { None }
    }

    /// The value, if it is a non-negative integer.
    pub fn as_count(&self) -> Option<u64> {
        match self {
            Self::U8(value) => Some((*value).into()),
            Self::U16(value) => Some((*value).into()),
            Self::U32(value) => Some((*value).into()),
            Self::I8(value) => u64::try_from(*value).ok(),
            Self::I16(value) => u64::try_from(*value).ok(),
            Self::I32(value) => u64::try_from(*value).ok(),
            Self::I64(value) => u64::try_from(*value).ok(),
            _ => None,
        }
    }

    /// The value as seconds since 1970: a timestamp or a number in any usual unit, or a string in RFC 3339 or in the
    /// format of NServiceBus, `2026-01-02 10:00:00:000000 Z`.
    pub fn as_time(&self) -> Option<u64> {
        let Some(text) = self.as_text() else {
            return if let Self::Timestamp(time) = self {
                to_seconds(*time)
            } else {
                to_seconds(self.as_count()?)
            };
        };
        let nservicebus = || {
            let (time, _) = text.strip_suffix(" Z")?.rsplit_once(':')?;
            format!("{time}Z").parse().ok()
        };
        match text.parse().ok().or_else(nservicebus).map(jiff::Timestamp::as_second) {
            Some(seconds) => u64::try_from(seconds).ok(),
            None => to_seconds(text.parse().ok()?),
        }
    }

    /// The value as users write it: strings as they are, numbers in digits, booleans as `true` and `false`, and times
    /// in seconds since 1970. `None` for bytes, lists, tables and void.
    pub fn printed(&self) -> Option<String> {
        match self {
            Self::Short(_) | Self::Text(_) => self.as_text().map(str::to_owned),
            Self::Bool(value) => Some(value.to_string()),
            Self::I8(value) => Some(value.to_string()),
            Self::U8(value) => Some(value.to_string()),
            Self::I16(value) => Some(value.to_string()),
            Self::U16(value) => Some(value.to_string()),
            Self::I32(value) => Some(value.to_string()),
            Self::U32(value) => Some(value.to_string()),
            Self::I64(value) => Some(value.to_string()),
            Self::F32(value) => Some(value.to_string()),
            Self::F64(value) => Some(value.to_string()),
            Self::Timestamp(seconds) => Some(seconds.to_string()),
            Self::Decimal { scale, value } => Some(decimal(*scale, *value)),
            Self::Array(_) | Self::Table(_) | Self::Bytes(_) | Self::Void => None,
        }
    }
}

/// Seconds since 1970. AMQP prescribes seconds, but many publishers write milliseconds, microseconds or nanoseconds,
/// and some write zero for no time.
pub fn to_seconds(mut time: u64) -> Option<u64> {
    // The year 5138 in seconds, and 1973 in milliseconds.
    while time >= 100_000_000_000 {
        time /= 1_000;
    }
    (time > 0).then_some(time)
}

/// The beginning of a string, up to this number of characters.
#[must_use]
pub fn truncate(text: &str, characters: usize) -> &str {
    if text.len() <= characters {
        return text;
    }
    text.char_indices().nth(characters).map_or(text, |(end, _)| &text[..end])
}

/// Formats a decimal with `scale` decimal places.
fn decimal(scale: u8, value: u32) -> String {
    let scale = usize::from(scale);
    let digits = format!("{value:0>width$}", width = scale + 1);
    let (whole, behind) = digits.split_at(digits.len() - scale);
    if behind.is_empty() { digits } else { format!("{whole}.{behind}") }
}

impl From<&str> for HeaderValue {
    fn from(text: &str) -> Self {
        Self::Text(text.as_bytes().to_vec())
    }
}

impl Properties {
    /// The headers in the order of their names.
    pub fn iter_headers(&self) -> impl Iterator<Item = (&String, &HeaderValue)> {
        self.headers.iter().flatten()
    }

    /// The header of that name.
    pub fn header(&self, name: &str) -> Option<&HeaderValue> {
        let headers = self.headers.as_ref()?;
        if headers.len() > MAX_SCANNED_HEADERS {
            return headers.get(name);
        }
        headers.iter().find(|(other, _)| *other == name).map(|(_, value)| value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scalar_headers_print_as_strings_and_others_as_none() {
        let cases = [
            (HeaderValue::Bool(true), Some("true")),
            (HeaderValue::I8(-1), Some("-1")),
            (HeaderValue::U32(42), Some("42")),
            (HeaderValue::F64(1.5), Some("1.5")),
            (HeaderValue::Decimal { scale: 3, value: 5 }, Some("0.005")),
            (HeaderValue::Decimal { scale: 0, value: 5 }, Some("5")),
            (HeaderValue::Timestamp(9), Some("9")),
            (HeaderValue::from("a b"), Some("a b")),
            (HeaderValue::Text(vec![0xFF]), None),
            (HeaderValue::Bytes(vec![65]), None),
            (HeaderValue::Array(Vec::new()), None),
            (HeaderValue::Void, None),
        ];
        for (value, printed) in cases {
            assert_eq!(value.printed().as_deref(), printed, "{value:?}");
        }
    }
}
