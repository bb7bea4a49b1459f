//! One message, limited to the parts that the pipeline permits. Pure.

use k8s_openapi::jiff::Timestamp;
use redrive_dead_letter::broker_rules::record_key;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::origin;
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::secrets::mask_secrets;
use redrive_resources::timestamp;
use serde::Serialize;

/// The longest body that is shown whole, in bytes.
const MAX_BODY: usize = 1_024;

/// The longest value of a header that is shown whole, in characters.
const MAX_VALUE: usize = 255;

/// The permitted parts of a message.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MessageSample {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<String>,
    pub(crate) fingerprint: String,
    /// As `NAME=VALUE`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<String>,
    /// The key of a Kafka record. It is shown with the body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) record_key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) message_group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<String>,
    /// The sequence of the original in the application's stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) stream_sequence: Option<u64>,
    /// The start of its retention period.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sent: Option<Timestamp>,
    /// The data types of `headers`, except for plain strings.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) attribute_types: Vec<(String, String)>,
    /// The exchange and the routing key of the first publish.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<MessageOrigin>,
    /// The reason of the last dead-lettering. Missing if the message was published directly to this queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reason: Option<String>,
    /// The queue in which it was first dead-lettered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_queue: Option<String>,
    /// Whether it may belong to another work queue that shares the dead-letter queue.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) work_queue_unknown: bool,
    /// The earliest time at which the message can have failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) since: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_type: Option<String>,
    pub(crate) headers: Vec<(String, String)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) body: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) trace_url: Option<String>,
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    pub(crate) matched: Option<MatchedField>,
}

/// The first field in which a search has found its text.
#[derive(Debug, Serialize)]
pub(crate) struct MatchedField {
    pub(crate) field: String,
    pub(crate) excerpt: String,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MessageOrigin {
    pub(crate) exchange: String,
    pub(crate) routing_key: String,
}

impl MessageSample {
    /// A message with the permitted headers, and with its body if `with_body` is set.
    pub(super) fn new(
        message: &Message,
        fingerprint: Fingerprint,
        context: FailureContext<'_>,
        headers: &[String],
        with_body: bool,
    ) -> Self {
        let FailureContext { queues, frameworks } = context;
        let failure = Failure::read(message, context);
        let value = |name: &String| {
            let value = message.properties.header(name).and_then(HeaderValue::printed)?;
            let value = if frameworks.may_have_error_text(name) {
                mask_secrets(&value)
            } else {
                value.as_str().into()
            };
            Some((name.clone(), short(&value)))
        };
        let view = &message.origin;
        let data_type = |name: &String| Some((name.clone(), short(view.header_type(name)?)));
        let shows_body = with_body && !failure.is_ambiguous(queues);

        Self {
            id: message.properties.message_id.as_deref().map(short),
            fingerprint: fingerprint.to_string(),
            origin: origin::origin(message)
                .or_else(|| queues.collected_route(message).map(|_| origin::by_arrival(message)))
                .map(|origin| MessageOrigin {
                    exchange: short(&origin.exchange),
                    routing_key: short(&origin.routing_key),
                }),
            reason: failure.reason.as_deref().map(short),
            first_queue: failure.first_queue.as_deref().map(short),
            work_queue_unknown: failure.is_ambiguous(queues),
            since: frameworks.failure_time(message).and_then(timestamp),
            error_type: frameworks.error_type(message).map(|error| short(&error)),
            headers: headers.iter().filter_map(value).collect(),
            key: None,
            subject: view.subject().map(short),
            stream_sequence: view.stream_sequence(),
            message_group: view.group().map(short),
            sent: view.sent_at().and_then(|millis| timestamp(millis / 1_000)),
            attribute_types: headers.iter().filter_map(data_type).collect(),
            record_key: record_key(message).filter(|_| shows_body).map(body),
            trace_url: None,
            matched: None,
            body: shows_body.then(|| decoded_body(message, frameworks)),
        }
    }

    pub(super) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let Self {
            id,
            fingerprint: _,
            key,
            record_key,
            message_group,
            subject,
            stream_sequence: _,
            sent: _,
            attribute_types,
            origin,
            reason,
            first_queue,
            work_queue_unknown: _,
            since: _,
            error_type,
            headers,
            body,
            trace_url,
            matched,
        } = self;
        let matched = matched.iter_mut().flat_map(|matched| [&mut matched.field, &mut matched.excerpt]);
        let origin = origin.iter_mut().flat_map(|origin| [&mut origin.exchange, &mut origin.routing_key]);
        let headers = headers.iter_mut().chain(attribute_types).flat_map(|(name, value)| [name, value]);
        [id, key, record_key, message_group, subject, reason, first_queue, error_type, body, trace_url]
            .into_iter()
            .flatten()
            .chain(origin)
            .chain(headers)
            .chain(matched)
    }
}

fn short(text: &str) -> String {
    match text.char_indices().nth(MAX_VALUE) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

fn body(bytes: &[u8]) -> String {
    let more = bytes.len().saturating_sub(MAX_BODY);
    let shown = &bytes[..bytes.len() - more];
    let text = match std::str::from_utf8(shown) {
        Ok(text) => text,
        // The limit splits a multi-byte character.
        Err(error) if more > 0 && error.error_len().is_none() => {
            std::str::from_utf8(&shown[..error.valid_up_to()]).unwrap_or_default()
        }
        Err(_) => return format!("{} bytes of binary data", bytes.len()),
    };
    if more > 0 { format!("{text}… ({} bytes in all)", bytes.len()) } else { text.to_owned() }
}

fn decoded_body(message: &Message, frameworks: &FrameworkTable) -> String {
    if message.origin.is_tombstone() {
        return "null (a tombstone)".to_owned();
    }
    match Payload::open(message, frameworks).content() {
        Ok(decoded) => body(&decoded.bytes),
        Err(error) => format!("{} ({error})", body(&message.body)),
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::HeaderTable;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_permitted_headers_and_bodies_are_kept() {
        let mut message = Message { body: b"card".to_vec(), ..Message::default() };
        let headers = [("x-tenant-id", "42"), ("authorization", "secret")];
        message.properties.headers =
            Some(HeaderTable::from(headers.map(|(name, value)| (name.to_owned(), value.into()))));
        let fingerprint = "bcdfghjklmnpqrst";
        let sample = |headers: &[String], with_body| {
            json!(MessageSample::new(
                &message,
                fingerprint.parse().unwrap(),
                FailureContext::built_in(&Default::default()),
                headers,
                with_body
            ))
        };
        assert_eq!(
            sample(&["x-tenant-id".to_owned(), "x-absent".to_owned()], false),
            json!({"fingerprint": fingerprint, "headers": [["x-tenant-id", "42"]]})
        );
        assert_eq!(sample(&[], true), json!({"fingerprint": fingerprint, "headers": [], "body": "card"}));
    }

    #[test]
    fn long_and_binary_bodies_are_described() {
        assert_eq!(body(&[0xff, 0]), "2 bytes of binary data");
        let long = body("ä".repeat(2_000).as_bytes());
        assert!(long.ends_with("ä… (4000 bytes in all)"), "{long}");
    }
}
