//! The messages of the dead-letter stream, and their conversion to [`Message`].
//!
//! Redrive's record of the failure is read only on its own subjects. There, a producer's headers that begin with
//! `Redrive-` or `Nats-` are renamed, so they can neither forge the record nor instruct the server.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::advisory::Advisory;
use super::dead_letter_subject::DeadLetterAuthor;
use super::headers::{NatsHeaders, PublishRefusal, is_server_header, line_overhead};
use super::names::ConsumerName;
use super::stored::{NewStreamMessage, StoredMessage};
use super::subject::may_be_altered;
use crate::message::origin::{AdvisoryKind, NatsMetadata, NatsTime};
use crate::message::{HeaderTable, HeaderValue, Message, MessageOrigin, Properties};

/// The header of a [`Message`] with the reason of `term`. No producer can send a name with a colon.
pub const TERM_REASON: &str = "term:reason";
/// The header of a [`Message`] with a block that can't be parsed. Its name keeps the message from being published.
const UNREADABLE_BLOCK: &str = "unreadable:headers";

pub(super) const MESSAGE_ID: &str = "Nats-Msg-Id";
/// How the [`MESSAGE_ID`] of a replayed message begins.
pub(super) const REPLAY_ID_PREFIX: &str = "redrive-";
/// On a replayed message: the producer's [`MESSAGE_ID`].
pub(super) const ORIGIN_MESSAGE_ID: &str = "x-redrive-origin-message-id";

/// A [`StoredFailure`] as JSON.
const FAILURE_HEADER: &str = "Redrive-Failure";
/// The reason of `term` as a JSON string, because a header has only one line.
const REASON_HEADER: &str = "Redrive-Term-Reason";
const TTL_HEADER: &str = "Nats-TTL";
const RENAMED_PREFIX: &str = "Redrive-Original-";
/// Replaces the middle of a reason that is too long. It is indented, so that it reads as a stack frame.
const OMISSION: &str = "\n  ... shortened by Redrive ... ";

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredFailure {
    subject: String,
    failed_at: NatsTime,
    reason: Option<AdvisoryKind>,
    stream_sequence: Option<u64>,
    published_at: Option<NatsTime>,
    deliveries: Option<u64>,
}

impl NewStreamMessage {
    /// The collector's copy. The stream refuses it while it has another copy of the same message.
    pub fn collected(
        name: &ConsumerName,
        original: StoredMessage,
        advisory: &Advisory,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        if may_be_altered(&original.subject) {
            return Err(PublishRefusal::Subject);
        }
        let mut headers = NatsHeaders::default();
        headers.push("Nats-Expected-Last-Subject-Sequence", "0")?;
        // Within the duplicate window, this also prevents a second copy after a replay has deleted the first.
        headers.push(MESSAGE_ID, &format!("{}.{}", original.sequence, advisory.time.0))?;
        for (name, value) in NatsHeaders::parse(&original.headers)?.iter() {
            headers.push(&to_stored_name(name), value)?;
        }
        let subject = name.collected_subject(&original);
        let failure = StoredFailure {
            subject: original.subject,
            failed_at: advisory.time,
            reason: Some(advisory.kind),
            stream_sequence: Some(original.sequence),
            published_at: Some(original.time),
            deliveries: Some(advisory.deliveries).filter(|count| *count > 0),
        };
        Self { subject, headers, body: original.body }.with_failure(
            &failure,
            advisory.reason.as_deref(),
            max_bytes,
        )
    }

    /// A dead letter that is appended again. It has no [`MESSAGE_ID`], so the stream never drops it as a duplicate.
    pub fn restored(
        name: &ConsumerName,
        random_id: u128,
        origin: &MessageOrigin,
        properties: &Properties,
        body: Vec<u8>,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        let nats = origin.nats().ok_or(PublishRefusal::Subject)?;
        let mut headers = NatsHeaders::default();
        let mut reason = None;
        for (name, value) in properties.iter_headers() {
            match value.as_text() {
                Some(text) if name == TERM_REASON => reason = Some(text),
                _ => headers.push_values(&to_stored_name(name), value)?,
            }
        }
        let failure = StoredFailure {
            subject: nats.subject.clone(),
            failed_at: nats.failed_at,
            reason: nats.kind,
            stream_sequence: nats.stream_sequence,
            published_at: nats.published_at,
            deliveries: nats.deliveries,
        };
        Self { subject: name.restored_subject(random_id), headers, body }
            .with_failure(&failure, reason, max_bytes)
    }

    /// The copy of a dead letter for the stream of originals. It expires after the `expiration` of its properties.
    pub fn kept(
        name: &ConsumerName,
        random_id: u128,
        origin: &MessageOrigin,
        properties: &Properties,
        body: Vec<u8>,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        let time_to_live = properties.expiration.as_ref().map(|millis| format!("{millis}ms"));
        let reserved = time_to_live.as_ref().map_or(0, |time| line_overhead(TTL_HEADER) + time.len());
        let mut copy =
            Self::restored(name, random_id, origin, properties, body, max_bytes.saturating_sub(reserved))?;
        if let Some(time) = time_to_live {
            copy.headers.push(TTL_HEADER, &time)?;
        }
        Ok(Self { subject: name.to_originals_subject(&copy.subject), ..copy })
    }

    /// The reason gets only the room that the message leaves.
    fn with_failure(
        mut self,
        failure: &StoredFailure,
        reason: Option<&str>,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        self.headers.push(FAILURE_HEADER, &json!(failure).to_string())?;
        let room =
            self.headers.room(self.body.len(), max_bytes)?.saturating_sub(line_overhead(REASON_HEADER));
        if let Some(encoded) = reason.and_then(|reason| encode_reason(reason, room)) {
            self.headers.push(REASON_HEADER, &encoded)?;
        }
        Ok(self)
    }
}

/// Keeps both ends of a long reason: Java's traces begin with the exception, and Python's end with it.
fn encode_reason(reason: &str, room: usize) -> Option<String> {
    let mut encoded = json!(reason).to_string();
    let mut end_bytes = reason.len().min(room) / 2;
    while encoded.len() > room {
        end_bytes = end_bytes * 7 / 8;
        if end_bytes == 0 {
            return None;
        }
        let start = &reason[..reason.floor_char_boundary(end_bytes)];
        let end = &reason[reason.ceil_char_boundary(reason.len() - end_bytes)..];
        // A line that is cut within its indentation must not remain as an empty line.
        encoded = json!(format!("{}{OMISSION}{end}", start.trim_end())).to_string();
    }
    Some(encoded)
}

fn is_reserved_name(name: &str) -> bool {
    is_server_header(name) || name.starts_with("Redrive-")
}

/// The result does not contain the old name, because the server searches the whole block for its headers.
fn to_stored_name(name: &str) -> Cow<'_, str> {
    if is_reserved_name(name) {
        format!("{RENAMED_PREFIX}{}", name.replacen('-', "_", 1)).into()
    } else {
        name.into()
    }
}

/// `None` for a header that only the copy has.
fn to_original_name(stored: &str) -> Option<String> {
    match stored.strip_prefix(RENAMED_PREFIX) {
        Some("") => None,
        Some(renamed) => Some(renamed.replacen('_', "-", 1)),
        None => (!is_reserved_name(stored)).then(|| stored.to_owned()),
    }
}

impl StoredMessage {
    /// Reads a message of the dead-letter stream of `name`.
    pub fn into_message(self, name: &ConsumerName) -> Message {
        let author = name.find_author(&self.subject);
        let parsed = NatsHeaders::parse(&self.headers).ok();
        let recorded = parsed.as_ref().filter(|_| author == DeadLetterAuthor::Redrive).and_then(read_record);
        let (failure, headers) = recorded.unwrap_or_else(|| {
            let headers = read_headers(self.headers);
            let subject = match author {
                DeadLetterAuthor::Consumer { subject, .. } => subject.to_owned(),
                DeadLetterAuthor::Redrive | DeadLetterAuthor::Unknown => String::new(),
            };
            (StoredFailure { subject, failed_at: self.time, ..StoredFailure::default() }, headers)
        });
        let nats = NatsMetadata {
            work_queue: name.work_queue(),
            sequence: self.sequence,
            stored_at: self.time,
            subject: failure.subject,
            failed_at: failure.failed_at,
            kind: failure.reason,
            stream_sequence: failure.stream_sequence,
            published_at: failure.published_at,
            deliveries: failure.deliveries,
        };
        to_message(nats, headers, self.body)
    }
}

/// The headers of a copy that an application has published.
pub(super) fn read_headers(block: Vec<u8>) -> HeaderTable {
    match NatsHeaders::parse(&block) {
        Ok(headers) => to_table(&headers, |name| Some(name.to_owned())),
        Err(_) => [(UNREADABLE_BLOCK.to_owned(), HeaderValue::Text(block))].into(),
    }
}

fn read_record(headers: &NatsHeaders) -> Option<(StoredFailure, HeaderTable)> {
    let failure = serde_json::from_str(headers.get(FAILURE_HEADER)?).ok()?;
    let mut table = to_table(headers, to_original_name);
    if let Some(encoded) = headers.get(REASON_HEADER) {
        let reason: String = serde_json::from_str(encoded).ok()?;
        table.insert(TERM_REASON.to_owned(), HeaderValue::Text(reason.into_bytes()));
    }
    Some((failure, table))
}

/// A repeated header becomes a list.
fn to_table(headers: &NatsHeaders, rename: impl Fn(&str) -> Option<String>) -> HeaderTable {
    let mut table = HeaderTable::new();
    for (name, value) in headers.iter() {
        let Some(name) = rename(name) else { continue };
        match table.entry(name).or_insert(HeaderValue::Void) {
            missing @ HeaderValue::Void => *missing = value.into(),
            HeaderValue::Array(values) => values.push(value.into()),
            first => *first = HeaderValue::Array(vec![first.clone(), value.into()]),
        }
    }
    table
}

/// The routing key is the subject. The properties repeat what the metadata and the headers contain.
pub fn to_message(nats: NatsMetadata, headers: HeaderTable, body: Vec<u8>) -> Message {
    let in_any_case = |wanted: &str| {
        let (_, value) = headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
        value.printed()
    };
    let id_header = if was_replayed(&headers) { ORIGIN_MESSAGE_ID } else { MESSAGE_ID };
    let properties = Properties {
        content_type: in_any_case("Content-Type"),
        content_encoding: in_any_case("Content-Encoding"),
        message_id: headers.get(id_header).and_then(HeaderValue::printed),
        timestamp: nats.published_at.map(NatsTime::seconds),
        headers: Some(headers),
        ..Properties::default()
    };
    let routing_key = nats.subject.clone();
    Message {
        origin: MessageOrigin::Nats(Box::new(nats)),
        routing_key,
        properties,
        body,
        ..Message::default()
    }
}

/// Consumers copy Redrive's headers to follow-up messages, but those need an id of their own.
pub(super) fn was_replayed(headers: &HeaderTable) -> bool {
    headers.get(MESSAGE_ID).and_then(HeaderValue::as_text).is_some_and(|id| id.starts_with(REPLAY_ID_PREFIX))
}
