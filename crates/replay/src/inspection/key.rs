//! The value by which a team knows a message, such as its order number. It is hidden with its body or header.

#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;

use redrive_dead_letter::broker_rules::record_key;
use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::edit::is_managed_header;
use redrive_dead_letter::envelope;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::body::MAX_DECODED_BYTES;
use redrive_dead_letter::message::body_fields::{BodyField, is_pointer, pointer_names, to_pointer};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::{HeaderValue, Message, Properties};
use redrive_dead_letter::payload::Payload;

use super::header_text::to_text;
use crate::inspection::export::ExportRules;
use crate::inspection::search::{SearchGaps, is_uuid};

/// The longest pointer or header name, in bytes.
const MAX_LOCATION_BYTES: usize = 127;
/// A longer value is no key. A shortened one could name another message.
const MAX_KEY_BYTES: usize = 128;
const RECORD_KEY_NAME: &str = "key";

pub const INVALID_KEY_POINTER: &str =
    "write a JSON Pointer of at most 127 bytes, such as /orderId or /order/id";

/// Where the messages of a queue have their key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyLocation {
    /// A JSON Pointer into the payload.
    Body(String),
    Header(String),
    /// The key of a record in a log. It is hidden wherever the body is.
    RecordKey,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyLocationError {
    #[error("write /FIELD for a field of the body, such as /orderId, or header:NAME")]
    Notation,
    #[error("{INVALID_KEY_POINTER}")]
    Pointer,
    #[error("a header's name has 1 to 127 bytes, and no control characters")]
    HeaderName,
    #[error("Redrive or the broker manages this header: leave it out")]
    ManagedHeader,
}

/// The value in a search for `NAME=VALUE`.
#[derive(Clone, Copy, Debug)]
pub struct WantedKey<'a>(&'a str);

impl KeyLocation {
    /// The location that the user has `named`, or else the broker's own key.
    pub fn or_default(named: Option<Self>, broker: Capabilities) -> Option<Self> {
        named.or((broker.kind == BrokerKind::Kafka).then_some(Self::RecordKey))
    }

    /// The same rules as in the CRD.
    pub fn validate(&self) -> Result<(), KeyLocationError> {
        let (Self::Body(text) | Self::Header(text)) = self else { return Ok(()) };
        let is_name = (1..=MAX_LOCATION_BYTES).contains(&text.len()) && !text.contains(char::is_control);
        match self {
            Self::Body(_)
                if !is_name || !is_pointer(text) || pointer_names(text).any(|name| name.is_empty()) =>
            {
                Err(KeyLocationError::Pointer)
            }
            Self::Header(_) if !is_name => Err(KeyLocationError::HeaderName),
            Self::Header(_) if is_managed_header(text) => Err(KeyLocationError::ManagedHeader),
            _ => Ok(()),
        }
    }

    /// The name of the header or the field. An item of an array has no name, and goes by its pointer.
    pub fn name(&self) -> String {
        match self {
            Self::Header(name) => name.clone(),
            Self::RecordKey => RECORD_KEY_NAME.to_owned(),
            Self::Body(pointer) => pointer_names(pointer)
                .last()
                .filter(|name| name.parse::<usize>().is_err())
                .unwrap_or_else(|| pointer.clone()),
        }
    }

    /// A key as lists show it, which is also the search that finds it.
    pub fn label(&self, key: &str) -> String {
        format!("{}={key}", self.name())
    }

    /// `None` unless the search is `NAME=VALUE` with this key's name, in any case, or with its pointer.
    pub fn parse_search<'a>(&self, search: &'a str) -> Option<WantedKey<'a>> {
        let location = match self {
            Self::Body(location) | Self::Header(location) => location,
            Self::RecordKey => RECORD_KEY_NAME,
        };
        [&self.name(), location].into_iter().find_map(|name| {
            search.get(..name.len()).filter(|start| start.eq_ignore_ascii_case(name))?;
            let value = search[name.len()..].trim_start().strip_prefix('=')?;
            Some(WantedKey(value.trim()))
        })
    }

    pub fn is_visible(&self, rules: &ExportRules, frameworks: &FrameworkTable) -> bool {
        match self {
            Self::Body(_) | Self::RecordKey => rules.with_bodies,
            Self::Header(name) => frameworks.is_failure_header(name) || rules.permits_header(name),
        }
    }

    /// The key of a message, or the gap that the message leaves in a search for keys. Neither depends on hidden data.
    pub fn read(
        &self,
        message: &Message,
        context: FailureContext<'_>,
        rules: &ExportRules,
    ) -> Result<String, SearchGaps> {
        let no_gaps = SearchGaps::default();
        let is_visible = self.is_visible(rules, context.frameworks);
        let shows_body = rules.with_bodies && !context.has_unknown_queue(message);
        let key = match self {
            Self::Body(_) | Self::RecordKey if !is_visible => {
                return Err(SearchGaps { hidden_bodies: 1, ..no_gaps });
            }
            Self::Body(_) | Self::RecordKey if !shows_body => {
                return Err(SearchGaps { unclaimed_bodies: 1, ..no_gaps });
            }
            Self::Header(_) if !is_visible => return Err(SearchGaps { hidden_headers: 1, ..no_gaps }),
            Self::RecordKey => read_record_key(message),
            Self::Body(pointer) => read_field(&Payload::open(message, context.frameworks), pointer),
            Self::Header(name) => {
                // An error envelope can have the headers of its message in its body.
                let inner = shows_body.then(|| read_header(&envelope::open(message)?.properties, name));
                inner.flatten().or_else(|| read_header(&message.properties, name))
            }
        };
        key.filter(|key| (1..=MAX_KEY_BYTES).contains(&key.len()))
            .ok_or(SearchGaps { missing_keys: 1, ..no_gaps })
    }
}

/// A binary key, such as a serialized number, is no label.
fn read_record_key(message: &Message) -> Option<String> {
    let key = str::from_utf8(record_key(message)?).ok()?;
    (!key.contains(char::is_control)).then(|| key.to_owned())
}

fn read_header(properties: &Properties, name: &str) -> Option<String> {
    match properties.header(name)? {
        HeaderValue::Text(bytes) | HeaderValue::Bytes(bytes) => Some(to_text(bytes).into_owned()),
        other => other.printed(),
    }
}

/// A string, or a number with all its digits. A conversion to a float would merge large ids.
fn read_field(payload: &Payload<'_>, pointer: &str) -> Option<String> {
    let names = Vec::from_iter(pointer_names(pointer));
    let path = payload.locate_key(&names);
    let body = payload.layer(path.layer).ok().filter(|body| body.bytes.len() <= MAX_DECODED_BYTES)?;

    let field = BodyField::at(&body.bytes, &to_pointer(path.names));
    match field.as_number() {
        // Some encoders write every number as a float.
        Some(number) => Some(number.strip_suffix(".0").unwrap_or(number).to_owned()),
        None => field.as_string().map(String::from),
    }
}

impl WantedKey<'_> {
    /// The case counts, except in a UUID. The value may have the quotes with which it was copied from JSON.
    pub fn matches(self, key: &str) -> bool {
        let unquoted = self.0.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(self.0);
        key == self.0 || key == unquoted || is_uuid(key.as_bytes()) && key.eq_ignore_ascii_case(unquoted)
    }
}

impl FromStr for KeyLocation {
    type Err = KeyLocationError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let location = match text.split_once(':') {
            Some(("header", name)) => Self::Header(name.trim().to_owned()),
            Some(("body", pointer)) => Self::Body(pointer.trim().to_owned()),
            _ if text.starts_with('/') => Self::Body(text.to_owned()),
            _ => return Err(KeyLocationError::Notation),
        };
        location.validate()?;
        Ok(location)
    }
}

/// The value of `--message-key`.
impl fmt::Display for KeyLocation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Body(pointer) => formatter.write_str(pointer),
            Self::Header(name) => write!(formatter, "header:{name}"),
            Self::RecordKey => formatter.write_str("the record's key"),
        }
    }
}
