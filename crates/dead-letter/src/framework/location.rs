//! The locations in a message that the framework table refers to.

use std::borrow::Cow;
use std::ops::Bound;

use serde_json::value::RawValue;

use super::kafka_headers::{newest_text, newest_value};
use super::{json, php};
use crate::message::body::base64_text;
use crate::message::{HeaderTable, HeaderValue, Message, MessageOrigin, Properties};

/// Symfony's JSON serializer writes each class of stamps to a header with this prefix.
const STAMP_HEADER: &str = r"X-Message-Stamp-Symfony\Component\Messenger\Stamp\";

/// The location of a value in a message. The names in a path are separated by dots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldLocation {
    /// A header.
    Header(&'static str),
    /// A header with the URI of a queue.
    Address(&'static str),
    /// A path in a header that is a table or JSON.
    InHeader(&'static str, &'static str),
    /// A copy of `x-death` at a path in a header. The value is the queue of the last rejection.
    Rejection(&'static str, &'static str),
    /// A path in a JSON body.
    Body(&'static str),
    /// A class of Symfony's stamps, in the body or in a header, and its property.
    Stamp(&'static str, &'static str),
}

/// What identifies the messages of a framework.
#[derive(Clone, Copy, Debug)]
pub enum FrameworkMarker {
    /// A field with any value.
    Field(FieldLocation),
    /// The prefix of a header's name.
    HeaderPrefix(&'static str),
    /// The prefix of the content type.
    ContentType(&'static str),
    /// A part of the property `type`.
    MessageType(&'static str),
    /// The first field of a JSON body, and further fields. Bodies that begin differently are not parsed.
    JsonBody(&'static str, &'static [&'static str]),
    /// A body from Symfony's PHP serializer.
    PhpEnvelope,
}

impl FrameworkMarker {
    pub(super) fn is_in(self, message: &Message) -> bool {
        let Message { properties, body, .. } = message;
        match self {
            Self::Field(location) => location.read(message).is_some(),
            Self::HeaderPrefix(prefix) => properties.headers.as_ref().is_some_and(|headers| {
                let mut following = headers.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
                following.next().is_some_and(|(name, _)| name.starts_with(prefix))
            }),
            Self::ContentType(start) => {
                let in_header = || properties.header("Content-Type")?.as_text();
                properties
                    .content_type
                    .as_deref()
                    .or_else(in_header)
                    .is_some_and(|name| name.starts_with(start))
            }
            Self::MessageType(part) => properties.kind.as_ref().is_some_and(|name| name.contains(part)),
            Self::JsonBody(first, others) => {
                let body = &without_base64(message);
                body.strip_prefix(b"{\"").is_some_and(|rest| rest.starts_with(first.as_bytes()))
                    && others.iter().all(|name| json::find(body, name).is_some())
            }
            Self::PhpEnvelope => php::is_envelope(body),
        }
    }
}

impl FieldLocation {
    pub fn read(self, message: &Message) -> Option<HeaderValue> {
        let header = |name: &str| message.properties.header(name);
        let in_json = |bytes: &[u8], path: &str| json::read(bytes, path).as_ref().map(json::to_header);
        match self {
            Self::Header(name) => {
                newest_value(&message.origin, &message.properties, name).map(Cow::into_owned)
            }
            Self::Address(_) if message.origin.is_record() => {
                self.read_topic(&message.origin, &message.properties).map(HeaderValue::from)
            }
            Self::Address(name) => queue_of_address(header(name)?.as_text()?).map(HeaderValue::from),
            Self::InHeader(name, path) => match header(name)? {
                // Sneakers writes a list after a second failure, the newest first.
                HeaderValue::Text(text) => in_json(json::first_item(text), path),
                table => path.split('.').try_fold(table, field_of_table).cloned(),
            },
            Self::Rejection(name, path) => {
                let HeaderValue::Array(deaths) = Self::InHeader(name, path).read(message)? else {
                    return None;
                };
                deaths
                    .iter()
                    .find(|death| death.field("reason") == Some(&"rejected".into()))?
                    .field("queue")
                    .cloned()
            }
            Self::Body(path) => in_json(&without_base64(message), path),
            Self::Stamp(class, property) => {
                let values = match header(&format!("{STAMP_HEADER}{class}")) {
                    Some(stamps) => {
                        let stamps: Vec<&RawValue> = serde_json::from_str(stamps.as_text()?).ok()?;
                        stamps.iter().filter_map(|stamp| in_json(stamp.get().as_bytes(), property)).collect()
                    }
                    None => php::stamp_values(&message.body, class, property)?,
                };
                // Takes the last value, or the highest of several counts, because the failure transport appends a zero.
                values.into_iter().max_by_key(HeaderValue::as_count)
            }
        }
    }

    pub fn read_text(self, message: &Message) -> Option<String> {
        match self {
            Self::Header(name) => newest_text(&message.origin, &message.properties, name).map(str::to_owned),
            _ => self.read(message)?.as_text().map(str::to_owned),
        }
    }

    /// The name of a topic in a record's header.
    pub fn read_topic<'a>(self, origin: &'a MessageOrigin, properties: &'a Properties) -> Option<&'a str> {
        match self {
            Self::Header(name) => newest_text(origin, properties, name),
            Self::Address(name) => Some(properties.header(name)?.as_text()?.split_once("://topic/")?.1),
            _ => None,
        }
    }

    /// Whether the value is in this header.
    pub(crate) fn is_in_header(self, header: &str) -> bool {
        match self {
            Self::Header(name) | Self::Address(name) | Self::InHeader(name, _) | Self::Rejection(name, _) => {
                name == header
            }
            Self::Stamp(class, _) => header.strip_prefix(STAMP_HEADER) == Some(class),
            Self::Body(_) => false,
        }
    }

    /// Whether a signature of the message would cover the value.
    pub fn is_content(self) -> bool {
        matches!(self, Self::Body(_) | Self::Stamp(..))
    }

    pub(crate) fn remove_from_headers(self, headers: &mut HeaderTable) {
        match self {
            Self::Header(name) | Self::Address(name) => drop(headers.remove(name)),
            Self::Stamp(class, _) => drop(headers.remove(&format!("{STAMP_HEADER}{class}"))),
            Self::InHeader(name, field) => {
                if let Some(HeaderValue::Table(table)) = headers.get_mut(name) {
                    table.remove(field);
                }
            }
            Self::Body(_) | Self::Rejection(..) => {}
        }
    }

    /// Removes the value; in a JSON body it becomes `blank`. Returns false if the body can't be edited.
    pub fn clear(self, message: &mut Message, blank: &str) -> bool {
        message.properties.headers.iter_mut().for_each(|headers| self.remove_from_headers(headers));
        match self {
            Self::Body(path) => {
                let json = without_base64(message);
                if let Some(range) =
                    json::find(&json, path).filter(|range| json[range.clone()] != *blank.as_bytes())
                {
                    let cleared = [&json[..range.start], blank.as_bytes(), &json[range.end..]].concat();
                    message.body = match json {
                        Cow::Owned(_) => base64_text::encode(&cleared).into_bytes(),
                        Cow::Borrowed(_) => cleared,
                    };
                }
            }
            Self::Stamp(class, _) if php::is_envelope(&message.body) => {
                let Some(body) = php::without_stamps(&message.body, class) else { return false };
                message.body = body;
            }
            _ => {}
        }
        true
    }
}

/// Owned if the body is Base64.
fn without_base64(message: &Message) -> Cow<'_, [u8]> {
    let decoded =
        message.origin.broker().carries_only_text().then(|| base64_text::decode_undeclared(&message.body));
    decoded.flatten().map_or(Cow::Borrowed(&message.body), Cow::Owned)
}

/// `*` matches the first field of a table.
fn field_of_table<'a>(table: &'a HeaderValue, name: &str) -> Option<&'a HeaderValue> {
    match table {
        HeaderValue::Table(fields) if name == "*" => fields.values().next(),
        _ => table.field(name),
    }
}

/// The queue name in an address: `billing` in MassTransit's `rabbitmq://host/vhost/billing?bind=true` and Wolverine's
/// `rabbitmq://queue/billing`.
fn queue_of_address(address: &str) -> Option<&str> {
    let (host, path) = address.split(['?', '#']).next()?.split_once("://")?.1.split_once('/')?;
    let name = match host {
        "exchange" | "topic" => return None,
        _ => path.rsplit('/').next()?,
    };
    (!name.is_empty()).then_some(name)
}
