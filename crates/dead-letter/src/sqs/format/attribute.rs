//! Message attributes, and the names and values that SQS accepts.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::message::HeaderValue;

pub(super) const STRING: &str = "String";
const NUMBER: &str = "Number";
const BINARY: &str = "Binary";

/// For the name, and for the data type.
const MAX_LABEL_CHARACTERS: usize = 256;
const RESERVED_PREFIXES: [&str; 2] = ["aws", "amazon"];
const MAX_NUMBER_DIGITS: usize = 38;
/// A number other than zero is between these powers of ten.
const NUMBER_MAGNITUDES: RangeInclusive<f64> = 1e-128..=1e126;

pub(crate) type MessageAttributes = BTreeMap<String, MessageAttribute>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageAttribute {
    /// `String`, `Number` or `Binary`, optionally with a dot and the application's own label.
    pub data_type: String,
    pub value: AttributeValue,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttributeValue {
    /// Also a number, whose 38 digits fit no numeric header.
    Text(String),
    Binary(Vec<u8>),
}

impl AttributeValue {
    /// The data type of an attribute for which none is listed.
    pub(super) fn plain_type(&self) -> &'static str {
        match self {
            Self::Text(_) => STRING,
            Self::Binary(_) => BINARY,
        }
    }

    pub(super) fn into_header(self) -> HeaderValue {
        match self {
            Self::Text(text) => HeaderValue::Text(text.into_bytes()),
            Self::Binary(bytes) => HeaderValue::Bytes(bytes),
        }
    }
}

impl MessageAttribute {
    /// `None` if SQS would refuse the value or its type.
    pub(super) fn from_header(header: &HeaderValue, listed_type: Option<&str>) -> Option<Self> {
        let value = match header {
            HeaderValue::Bytes(bytes) => AttributeValue::Binary(bytes.clone()),
            other => AttributeValue::Text(other.as_text()?.to_owned()),
        };
        let data_type = listed_type.unwrap_or(value.plain_type());
        let fits_type = match (data_type.split('.').next()?, &value) {
            (STRING, AttributeValue::Text(text)) => is_accepted_text(text),
            (NUMBER, AttributeValue::Text(text)) => is_number(text),
            (BINARY, AttributeValue::Binary(bytes)) => !bytes.is_empty(),
            _ => false,
        };
        let is_type = is_accepted_text(data_type) && data_type.chars().count() <= MAX_LABEL_CHARACTERS;
        (fits_type && is_type).then(|| Self { data_type: data_type.to_owned(), value })
    }

    /// The bytes that it adds to the size of its message.
    pub(super) fn size(&self, name: &str) -> usize {
        let value = match &self.value {
            AttributeValue::Text(text) => text.len(),
            AttributeValue::Binary(bytes) => bytes.len(),
        };
        name.len() + self.data_type.len() + value
    }
}

pub(super) fn total_size(attributes: &MessageAttributes) -> usize {
    attributes.iter().map(|(name, attribute)| attribute.size(name)).sum()
}

pub(super) fn is_attribute_name(name: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty()
            && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
    };
    let is_reserved = name
        .split_once('.')
        .is_some_and(|(first, _)| RESERVED_PREFIXES.iter().any(|prefix| first.eq_ignore_ascii_case(prefix)));
    name.len() <= MAX_LABEL_CHARACTERS && name.split('.').all(is_word) && !is_reserved
}

/// Bodies and strings must not be empty, and may have only the characters of XML.
pub(super) fn is_accepted_text(text: &str) -> bool {
    let is_accepted = |letter| matches!(letter, '\t' | '\n' | '\r' | ' '..='\u{FFFD}' | '\u{10000}'..);
    !text.is_empty() && text.chars().all(is_accepted)
}

fn is_number(text: &str) -> bool {
    let Some(number) = text.parse::<f64>().ok().filter(|number| number.is_finite()) else { return false };
    let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
    let digits = mantissa.trim_matches(['+', '-', '0', '.']).bytes().filter(u8::is_ascii_digit).count();
    digits == 0 || digits <= MAX_NUMBER_DIGITS && NUMBER_MAGNITUDES.contains(&number.abs())
}
