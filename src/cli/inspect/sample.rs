//! One message, limited to the parts that the pipeline permits. Pure.

use std::fmt::Write as _;

use k8s_openapi::jiff::Timestamp;
use serde::Serialize;

use crate::cli::replay::text::clean;
use crate::replay::death;
use crate::replay::error_type::error_type;
use crate::replay::message::{HeaderValue, Message};
use crate::replay::origin;

/// The longest body that is shown whole, in bytes.
const MAX_BODY: usize = 1_024;

/// The longest value of a header that is shown whole, in characters.
const MAX_VALUE: usize = 255;

/// The permitted parts of a message. All texts are safe to print.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MessageSample {
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    /// The exchange and the routing key of the first publish.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<MessageOrigin>,
    /// Why it was last dead-lettered; missing if it was published to this queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The queue in which it was first dead-lettered.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_queue: Option<String>,
    /// It was last dead-lettered at this time or later.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_type: Option<String>,
    headers: Vec<(String, String)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct MessageOrigin {
    exchange: String,
    routing_key: String,
}

impl MessageSample {
    /// A message with the permitted headers, and with its body if `with_body` is set.
    pub(super) fn new(message: &Message, headers: &[String], with_body: bool) -> Self {
        let deaths = death::deaths(message);
        let value = |name: &String| {
            let value = message.properties.header(name).and_then(HeaderValue::printed)?;
            Some((clean(name), short(&value)))
        };
        Self {
            id: message.properties.message_id.as_deref().map(short),
            origin: origin::origin(message).map(|origin| MessageOrigin {
                exchange: short(&origin.exchange),
                routing_key: short(&origin.routing_key),
            }),
            reason: deaths.last_reason.as_deref().map(short),
            first_queue: deaths.first.and_then(|death| death.queue).map(|queue| short(&queue)),
            since: deaths.time.and_then(|seconds| Timestamp::from_second(i64::try_from(seconds).ok()?).ok()),
            error_type: error_type(message).map(|error| short(&error)),
            headers: headers.iter().filter_map(value).collect(),
            body: with_body.then(|| body(&message.body)),
        }
    }

    pub(super) fn text(&self, number: u64) -> String {
        let mut out = format!("  {number}. {}\n", self.id.as_deref().unwrap_or("without an id"));
        let mut row = |name: &str, text: &str| {
            let _ = writeln!(out, "       {name:<12} {text}");
        };
        if let Some(MessageOrigin { exchange, routing_key }) = &self.origin {
            row("from", &format!("{exchange:?} with key {routing_key:?}"));
        }
        let reason = self.reason.as_deref().unwrap_or("never: it was published here");
        let first = self.first_queue.as_ref().map(|queue| format!(", first in {queue}")).unwrap_or_default();
        let since = self.since.map(|since| format!(", at {since} or later")).unwrap_or_default();
        row("dead letter", &format!("{reason}{first}{since}"));
        if let Some(error) = &self.error_type {
            row("error", error);
        }
        self.headers.iter().for_each(|(name, value)| row(name, value));
        if let Some(body) = &self.body {
            row("body", body);
        }
        out
    }
}

fn short(text: &str) -> String {
    match text.char_indices().nth(MAX_VALUE) {
        Some((end, _)) => format!("{}…", clean(&text[..end])),
        None => clean(text),
    }
}

fn body(bytes: &[u8]) -> String {
    let more = bytes.len().saturating_sub(MAX_BODY);
    let shown = &bytes[..bytes.len() - more];
    let text = match std::str::from_utf8(shown) {
        Ok(text) => text,
        // The limit cuts a character in two.
        Err(error) if more > 0 && error.error_len().is_none() => {
            std::str::from_utf8(&shown[..error.valid_up_to()]).unwrap_or_default()
        }
        Err(_) => return format!("{} bytes that are no text", bytes.len()),
    };
    if more > 0 { format!("{}… ({} bytes in all)", clean(text), bytes.len()) } else { clean(text) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::message::HeaderTable;

    fn message() -> Message {
        let mut message = Message::default();
        message.properties.message_id = Some("m-1".to_owned());
        message.properties.headers = Some(HeaderTable::from([
            ("x-first-death-queue".to_owned(), HeaderValue::from("orders.queue")),
            ("x-first-death-reason".to_owned(), HeaderValue::from("rejected")),
            ("x-last-death-reason".to_owned(), HeaderValue::from("rejected")),
            ("x-tenant-id".to_owned(), HeaderValue::from("42\u{1b}[2J")),
            ("authorization".to_owned(), HeaderValue::from("secret")),
        ]));
        message.body = b"{\"card\": 1}".to_vec();
        message
    }

    #[test]
    fn only_what_is_allowed_is_shown() {
        let text =
            MessageSample::new(&message(), &["x-tenant-id".to_owned(), "x-absent".to_owned()], false).text(1);
        let wanted = "  1. m-1\n       dead letter  rejected, first in orders.queue\n       x-tenant-id  42\\u{1b}[2J\n";
        assert_eq!(text, wanted);
    }

    #[test]
    fn a_body_is_shown_where_that_is_allowed() {
        let shown = MessageSample::new(&message(), &[], true).text(1);
        assert!(shown.ends_with("       body         {\"card\": 1}\n"), "{shown}");
        assert_eq!(body(&[0xff, 0]), "2 bytes that are no text");
        let long = body("ä".repeat(2_000).as_bytes());
        assert!(long.ends_with("ä… (4000 bytes in all)"), "{long}");
        assert_eq!(body(b"a\nb"), "a\\nb");
    }
}
