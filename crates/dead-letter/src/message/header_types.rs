//! The two forms of Redrive's own headers: with AMQP's types, and as strings for consumers that accept nothing else.
//!
//! A replay writes all its headers in one form, including those of earlier replays. Readers accept both forms.

use crate::message::{HeaderTable, HeaderValue};

/// The types that a consumer accepts in Redrive's headers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HeaderTypes {
    /// Integers, timestamps and lists, in addition to strings.
    #[default]
    Any,
    /// Numbers and times are decimal digits, and a list is a JSON array.
    Strings,
}

/// The type of a header that is not a string in the form [`HeaderTypes::Any`].
#[derive(Clone, Copy, Debug)]
pub enum TypedHeader {
    Integer,
    Timestamp,
    List,
}

impl HeaderTypes {
    /// Converts the `typed` headers to this form. A value that can't be converted is not from Redrive, and is kept.
    pub fn convert(self, headers: &mut HeaderTable, typed: &[(&str, TypedHeader)]) {
        for (name, value) in headers {
            let Some((_, kind)) = typed.iter().find(|(typed_name, _)| typed_name == name) else { continue };
            let converted = match self {
                Self::Any => from_string(value, *kind),
                Self::Strings => to_string(value),
            };
            if let Some(converted) = converted {
                *value = converted;
            }
        }
    }
}

fn to_string(value: &HeaderValue) -> Option<HeaderValue> {
    let text = match value {
        HeaderValue::Array(_) => serde_json::to_string(&read_list(value)?).ok()?,
        _ => value.printed()?,
    };
    Some(HeaderValue::Text(text.into_bytes()))
}

fn from_string(value: &HeaderValue, kind: TypedHeader) -> Option<HeaderValue> {
    let text = value.as_text()?;
    Some(match kind {
        TypedHeader::Integer => HeaderValue::I64(text.parse().ok()?),
        TypedHeader::Timestamp => HeaderValue::Timestamp(text.parse().ok()?),
        TypedHeader::List => {
            HeaderValue::Array(read_list(value)?.iter().map(|item| item.as_str().into()).collect())
        }
    })
}

/// A count, or a time in milliseconds, in either form.
pub fn read_integer(value: &HeaderValue) -> Option<u64> {
    value.as_count().or_else(|| value.as_text()?.parse().ok())
}

/// A list of strings in either form, up to the first item that is not a string.
pub fn read_list(value: &HeaderValue) -> Option<Vec<String>> {
    match value {
        HeaderValue::Array(items) => {
            Some(items.iter().map_while(HeaderValue::as_text).map(str::to_owned).collect())
        }
        _ => serde_json::from_str(value.as_text()?).ok(),
    }
}
