//! The message that a replay publishes to the application's stream.

use sha2::{Digest, Sha256};

use super::dead_letter::{MESSAGE_ID, ORIGIN_MESSAGE_ID, REPLAY_ID_PREFIX, TERM_REASON, was_replayed};
use super::headers::{NatsHeaders, PublishRefusal, is_server_header, is_valid_header};
use super::stored::NewStreamMessage;
use super::subject::{is_literal_subject, may_be_altered};
use crate::message::origin::{NatsMetadata, NatsTime};
use crate::message::{HeaderValue, MessageOrigin, Properties};

/// The producer's subject, for a consumer that receives replays on `replaySubject`.
const ORIGIN_SUBJECT: &str = "x-redrive-origin-subject";
/// A message to one of these would be a command with Redrive's rights.
const SERVER_SUBJECTS: [&str; 4] = ["$JS.", "$JSC.", "$NRG.", "$SYS."];

impl NewStreamMessage {
    /// The stream takes it for a duplicate only if the same dead letter has arrived with the same content, for the
    /// same consumer. A deleted consumer can take the first copy with it.
    pub fn replayed(
        origin: &MessageOrigin,
        properties: &Properties,
        body: Vec<u8>,
        replay_subject: Option<&str>,
        consumer_created: NatsTime,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        let nats = origin.nats().ok_or(PublishRefusal::Subject)?;
        let subject = replay_subject.unwrap_or(&nats.subject);
        check_subject(subject)?;
        let id = deduplication_id(nats, consumer_created, subject, properties, &body);
        let headers = to_headers(origin, properties, id)?;
        headers.room(body.len(), max_bytes)?;
        Ok(Self { subject: subject.to_owned(), headers, body })
    }
}

/// Whether [`NewStreamMessage::replayed`] accepts a message.
pub(crate) fn check_replay(
    origin: &MessageOrigin,
    properties: &Properties,
    body_bytes: usize,
    max_bytes: usize,
) -> Result<(), PublishRefusal> {
    to_headers(origin, properties, 0)?.room(body_bytes, max_bytes).map(drop)
}

/// [`NewStreamMessage::size`] of a replay. `None` if the message can't be replayed.
pub(crate) fn replayed_size(
    origin: &MessageOrigin,
    properties: &Properties,
    body_bytes: usize,
) -> Option<usize> {
    Some(to_headers(origin, properties, 0).ok()?.size() + body_bytes)
}

/// Removes the recorded error, which would be taken for that of the next failure.
pub fn prepare_replay(properties: &mut Properties) {
    properties.headers.get_or_insert_default().remove(TERM_REASON);
}

/// Whether a header that an edit sets would reach the consumer.
pub(crate) fn is_settable_header(name: &str, value: &str) -> bool {
    is_valid_header(name, value) && !is_server_header(name)
}

fn check_subject(subject: &str) -> Result<(), PublishRefusal> {
    let is_command = SERVER_SUBJECTS.iter().any(|prefix| subject.starts_with(prefix));
    if is_command || may_be_altered(subject) || !is_literal_subject(subject) {
        return Err(PublishRefusal::Subject);
    }
    Ok(())
}

fn to_headers(
    origin: &MessageOrigin,
    properties: &Properties,
    id: u128,
) -> Result<NatsHeaders, PublishRefusal> {
    let nats = origin.nats().ok_or(PublishRefusal::Subject)?;
    check_subject(&nats.subject)?;
    let mut headers = NatsHeaders::default();
    headers.push(MESSAGE_ID, &format!("{REPLAY_ID_PREFIX}{id:032x}"))?;
    if let Some(original) = &properties.message_id {
        headers.push(ORIGIN_MESSAGE_ID, original)?;
    }
    let of_earlier_replay = properties.headers.as_ref().filter(|headers| was_replayed(headers));
    let first_subject = of_earlier_replay.and_then(|headers| headers.get(ORIGIN_SUBJECT)?.as_text());
    headers.push(ORIGIN_SUBJECT, first_subject.unwrap_or(&nats.subject))?;
    for (name, value) in published_headers(properties) {
        headers.push_values(name, value)?;
    }
    Ok(headers)
}

fn published_headers(properties: &Properties) -> impl Iterator<Item = (&String, &HeaderValue)> {
    properties.iter_headers().filter(|(name, _)| {
        !is_server_header(name) && ![TERM_REASON, ORIGIN_MESSAGE_ID, ORIGIN_SUBJECT].contains(&name.as_str())
    })
}

/// A message that fails again or is restored has a new position, and an edit changes the content. What differs between
/// runs is left out, so that the stream drops the messages that a run repeats after another was killed.
fn deduplication_id(
    nats: &NatsMetadata,
    consumer_created: NatsTime,
    subject: &str,
    properties: &Properties,
    body: &[u8],
) -> u128 {
    let mut digest = Sha256::new();
    let mut add = |part: &[u8]| {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    };
    add(nats.work_queue.as_bytes());
    add(&consumer_created.0.to_be_bytes());
    add(&nats.sequence.to_be_bytes());
    add(&nats.stored_at.0.to_be_bytes());
    add(subject.as_bytes());
    add(body);
    // A generated idempotency key repeats this id.
    let id_in_run = properties.header("x-redrive-replay-id");
    for (name, value) in published_headers(properties) {
        if !name.starts_with("x-redrive-") && Some(value) != id_in_run {
            add(name.as_bytes());
            // An edit can't write a list, so a list is always that of the dead letter.
            add(value.as_text().unwrap_or("\n").as_bytes());
        }
    }
    digest.finalize()[..16].iter().fold(0, |number, byte| number << 8 | u128::from(*byte))
}
