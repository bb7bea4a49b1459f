//! Rewrites a moved message. A replay removes what [`STRIPPED`] and the framework table name. A message that is set
//! aside keeps the record of its failure.
//!
//! Guarantees: the body and every property and header that no list names are kept bit for bit; the result can be
//! published, or [`Unmovable`] reports why not. Left out: limits that the broker does not announce, such as its
//! `max_message_size`.

use jiff::Timestamp;

use crate::broker_rules;
use crate::framework::{self, FieldLocation};
use crate::message::death::Death;
use crate::message::header_types::{HeaderTypes, TypedHeader, read_integer};
use crate::message::id::replay_id;
use crate::message::publishing::MoveRefusal;
pub use crate::message::publishing::{PublishAddress, Purpose, Unmovable, Wire};
pub use crate::message::replay_header as header;
use crate::message::{HeaderTable, HeaderValue, Message, Outgoing, Properties, size};
use crate::origin::{arrival, first_failure, header as origin};
use crate::rewriting::{FailureHandling, Rewriting};
use crate::time::to_epoch_millis;

/// The replay that has last moved a message, as `namespace/name`.
pub fn last_replay(message: &Message) -> Option<&str> {
    message.properties.header(header::REQUEST)?.as_text()
}

/// Headers that would route a copy to further queues, and the counters of the queue that the message was in.
pub(crate) const DELIVERY_HEADERS: [&str; 4] = ["CC", "BCC", "x-delivery-count", "x-acquired-count"];

const SET_ASIDE_HEADERS: [&str; 10] = [
    header::KEPT_FOR,
    header::RESTORED_AT,
    header::RESTORED_FOR,
    header::RESTORED_FROM,
    header::RESTORED_BY,
    header::SET_ASIDE_AT,
    header::SET_ASIDE_BY,
    header::SUPERSEDED,
    origin::ARRIVAL_EXCHANGE,
    origin::ARRIVAL_KEY,
];

/// Those of Redrive's headers whose type depends on the consumer. All others are always strings.
const TYPED_HEADERS: [(&str, TypedHeader); 11] = [
    (header::COUNT, TypedHeader::Integer),
    (header::RECOVERIES, TypedHeader::Integer),
    (header::TESTS, TypedHeader::Integer),
    (header::EXCUSED, TypedHeader::Integer),
    (header::ROLLOUT_REPEATS, TypedHeader::Integer),
    (header::SKIPPED_RETRIES, TypedHeader::Integer),
    (header::AT, TypedHeader::Integer),
    (header::SET_ASIDE_AT, TypedHeader::Integer),
    (origin::TIME, TypedHeader::Timestamp),
    (origin::FIRST_FAILURE, TypedHeader::Timestamp),
    (origin::KEYS, TypedHeader::List),
];

/// Headers that a replay removes: they record how the message was dead-lettered, or would misroute it.
pub const STRIPPED: [&str; 16] = [
    "CC",
    "BCC",
    "x-delivery-count",
    "x-acquired-count",
    "x-opt-redrive",
    "x-opt-category",
    header::ON_FAILURE,
    "x-death",
    "x-first-death-queue",
    "x-first-death-reason",
    "x-first-death-exchange",
    "x-last-death-queue",
    "x-last-death-reason",
    "x-last-death-exchange",
    // A delayed-message exchange would delay the message again, and a deduplicating exchange would drop it.
    "x-delay",
    "x-deduplication-header",
];

/// The pseudo-queue of direct reply-to, which is valid only on the requester's own channel.
pub(crate) const DIRECT_REPLY: &str = "amq.rabbitmq.reply-to";

/// The longest TTL that the broker accepts, in milliseconds.
const MAX_EXPIRATION: u64 = 315_360_000_000;

/// How often a message was replayed so far; 0 if the header is not a number.
#[must_use]
pub fn replays(message: &Message) -> u64 {
    message.properties.header(header::COUNT).and_then(read_integer).unwrap_or_default()
}

/// How many of a message's replays were tests.
pub fn test_count(properties: &Properties) -> u64 {
    properties.header(header::TESTS).and_then(read_integer).unwrap_or_default()
}

/// A replayed message whose replay counts as a test. `None` if its headers have no room for that.
pub fn as_test(message: &Outgoing, frame_max: u32) -> Option<Outgoing> {
    let count = test_count(&message.properties).saturating_add(1);
    let count = match message.properties.header(header::COUNT)? {
        HeaderValue::I64(_) => HeaderValue::I64(i64::try_from(count).ok()?),
        _ => count.to_string().as_str().into(),
    };
    let mut test = message.clone();
    test.properties.headers.get_or_insert_default().insert(header::TESTS.to_owned(), count);
    (frame_max == 0 || size::header_frame(&test.properties) <= frame_max as usize).then_some(test)
}

/// The message as it will be published at `now`.
///
/// The origin headers are left out if they would make the headers exceed a frame.
///
/// # Errors
/// [`Unmovable`], for a message that is left in the queue.
pub fn rewrite(
    message: Message,
    to: PublishAddress<'_>,
    purpose: Purpose,
    rewriting: &Rewriting,
    wire: Wire,
    now: Timestamp,
) -> Result<Outgoing, Unmovable> {
    let identity = DeadLetterIdentity::of(&message, replay_id(&rewriting.run, &message), HeaderTypes::Any);
    rewrite_edited(message, identity, to, purpose, rewriting, wire, now).map_err(|refusal| refusal.kind)
}

/// What a replay records of a dead letter as it was read.
pub struct DeadLetterIdentity {
    id: String,
    first: Option<Death>,
    /// In seconds since 1970. Set if the origin headers don't have that time.
    first_failure: Option<u64>,
    header_types: HeaderTypes,
}

impl DeadLetterIdentity {
    /// The message's framework can restrict the `requested` header types.
    pub fn of(message: &Message, id: String, requested: HeaderTypes) -> Self {
        let header_types = match requested {
            HeaderTypes::Any => framework::accepted_header_types(message),
            HeaderTypes::Strings => requested,
        };
        Self { id, first: first_failure(message), first_failure: None, header_types }
    }

    pub fn with_first_failure(self, first_failure: Option<u64>) -> Self {
        Self { first_failure, ..self }
    }
}

/// As [`rewrite`], for a message that was edited since it was read.
pub fn rewrite_edited(
    mut message: Message,
    DeadLetterIdentity { id, first, first_failure, header_types }: DeadLetterIdentity,
    to: PublishAddress<'_>,
    purpose: Purpose,
    rewriting: &Rewriting,
    wire: Wire,
    now: Timestamp,
) -> Result<Outgoing, MoveRefusal> {
    check(&message, rewriting, wire)?;
    let replay_headers = replay_headers(&message, purpose, rewriting, id, now);
    let mut origin_headers = origin_headers(&message, first);
    origin_headers
        .extend(first_failure.map(|time| (origin::FIRST_FAILURE.to_owned(), HeaderValue::Timestamp(time))));
    header_types.convert(&mut origin_headers, &TYPED_HEADERS);
    let counters = list_resets(&message);
    strip(&mut message, to.routing_key, purpose, &counters, rewriting);
    let Message { origin, mut properties, body, .. } = message;
    let headers = properties.headers.get_or_insert_default();
    headers.extend(replay_headers);
    header_types.convert(headers, &TYPED_HEADERS);
    let fits = |bytes: usize| wire.frame_max == 0 || bytes <= wire.frame_max as usize;
    let bytes = size::header_frame(&properties);
    if !fits(bytes) {
        return Err(Unmovable::Headers { bytes }.into());
    }
    if fits(bytes + size::fields(&origin_headers)) {
        let headers = properties.headers.get_or_insert_default();
        for (name, value) in origin_headers {
            headers.entry(name).or_insert(value);
        }
    }
    let mut outgoing = Outgoing {
        origin,
        exchange: to.exchange.to_owned(),
        routing_key: to.routing_key.to_owned(),
        properties,
        body,
    };
    if purpose == Purpose::Replay {
        broker_rules::adapt_to_target(&mut outgoing);
    }
    broker_rules::check_outgoing(&outgoing, purpose, wire)?;
    Ok(outgoing)
}

/// The headers with retry state. On RabbitMQ, a replayed message keeps its error, but not the name of its work queue.
fn list_resets(message: &Message) -> Vec<FieldLocation> {
    let keeps_failure = message.origin.is_rabbitmq();
    let is_whole_header =
        |location: &&FieldLocation| matches!(location, FieldLocation::Header(_) | FieldLocation::Address(_));
    let locations = framework::all_formats(message).flat_map(|row| {
        let queues = row.queue_locations().filter(move |location| keeps_failure && is_whole_header(location));
        row.retry_state.iter().filter(|counter| !counter.is_content()).chain(queues)
    });
    locations.copied().collect()
}

fn check(message: &Message, rewriting: &Rewriting, wire: Wire) -> Result<(), Unmovable> {
    let bytes = message.body.len();
    if wire.max_body.is_some_and(|most| bytes as u64 > most) {
        return Err(Unmovable::Body { bytes });
    }
    if message.properties.reply_to.as_deref() == Some(DIRECT_REPLY) {
        return Err(Unmovable::DirectReply);
    }
    let expiration = message.properties.expiration.as_deref().filter(|_| rewriting.keep_expiration);
    if expiration.is_some_and(|text| !is_expiration(text)) {
        return Err(Unmovable::Expiration);
    }
    Ok(())
}

fn is_expiration(text: &str) -> bool {
    let digits = text.bytes().all(|byte| byte.is_ascii_digit());
    digits && text.parse::<u64>().is_ok_and(|millis| millis <= MAX_EXPIRATION)
}

fn strip(
    message: &mut Message,
    target: &str,
    purpose: Purpose,
    counters: &[FieldLocation],
    rewriting: &Rewriting,
) {
    // On other brokers, headers with the names of RabbitMQ's belong to the application.
    if message.origin.is_rabbitmq() {
        strip_amqp_message(&mut message.properties, purpose, counters, rewriting);
    } else if purpose == Purpose::Quarantine {
        broker_rules::keep_failure_time(&message.origin, &mut message.properties);
    } else {
        broker_rules::remove_failure(message, target, rewriting.on_failure == FailureHandling::Retry);
        remove_replay_state(&mut message.properties, counters);
    }
}

fn strip_amqp_message(
    properties: &mut Properties,
    purpose: Purpose,
    counters: &[FieldLocation],
    rewriting: &Rewriting,
) {
    let kept = rewriting.idempotency.as_ref().map(|idempotency| idempotency.header.as_str());
    if let Some(headers) = &mut properties.headers {
        if purpose == Purpose::Replay {
            let is_stripped = |name: &str| STRIPPED.contains(&name) || SET_ASIDE_HEADERS.contains(&name);
            headers.retain(|name, _| !is_stripped(name) || kept == Some(name));
            counters.iter().for_each(|counter| counter.remove_from_headers(headers));
        } else {
            headers.retain(|name, _| !DELIVERY_HEADERS.contains(&name.as_str()));
        }
    }
    if !rewriting.keep_expiration {
        properties.expiration = None;
    }
    properties.user_id = None;
    properties.delivery_mode = Some(2);
}

/// Removes the retry counters, and the headers that applied only to an earlier move.
fn remove_replay_state(properties: &mut Properties, counters: &[FieldLocation]) {
    let headers = properties.headers.get_or_insert_default();
    headers.retain(|name, _| name != header::ON_FAILURE && !SET_ASIDE_HEADERS.contains(&name.as_str()));
    counters.iter().for_each(|counter| counter.remove_from_headers(headers));
}

/// The headers that every moved message must have, for consumers and the next replay.
fn replay_headers(
    message: &Message,
    purpose: Purpose,
    rewriting: &Rewriting,
    id: String,
    now: Timestamp,
) -> HeaderTable {
    let replayed = purpose == Purpose::Replay;
    let count = replays(message).saturating_add(u64::from(replayed));
    let (at, by) =
        if replayed { (header::AT, header::REQUEST) } else { (header::SET_ASIDE_AT, header::SET_ASIDE_BY) };
    let mut headers = HeaderTable::from([
        (header::COUNT.to_owned(), HeaderValue::I64(i64::try_from(count).unwrap_or(i64::MAX))),
        (at.to_owned(), HeaderValue::I64(to_epoch_millis(now).cast_signed())),
        (by.to_owned(), HeaderValue::from(rewriting.request.as_str())),
        (header::WORK_QUEUE.to_owned(), HeaderValue::from(rewriting.work_queue.as_str())),
    ]);
    if !replayed {
        let (exchange, routing_key) = arrival(message);
        headers.insert(origin::ARRIVAL_EXCHANGE.to_owned(), exchange.into());
        headers.insert(origin::ARRIVAL_KEY.to_owned(), routing_key.into());
        if message.properties.header(header::REQUEST).is_none() {
            headers.insert(header::REQUEST.to_owned(), rewriting.request.as_str().into());
        }
    }
    if replayed && rewriting.on_failure == FailureHandling::DeadLetter {
        headers.insert(header::ON_FAILURE.to_owned(), HeaderValue::from("dead-letter"));
    }
    if let Some(idempotency) = &rewriting.idempotency
        && idempotency.generate
        && message.properties.header(&idempotency.header).is_none()
    {
        // Uses the replay id. Publishers may reuse a message id, and a consumer would then drop the second message.
        headers.insert(idempotency.header.clone(), HeaderValue::from(id.as_str()));
    }
    headers.insert(header::ID.to_owned(), HeaderValue::Text(id.into_bytes()));
    headers
}

/// The headers that record the message's first origin. Those of an earlier replay are kept as a whole.
fn origin_headers(message: &Message, first: Option<Death>) -> HeaderTable {
    let mut headers = HeaderTable::new();
    let mut add = |name: &str, value: Option<HeaderValue>| {
        if let Some(value) = value.filter(|_| message.properties.header(name).is_none()) {
            headers.insert(name.to_owned(), value);
        }
    };
    let text = |text: String| HeaderValue::Text(text.into_bytes());
    add(origin::USER_ID, message.properties.user_id.clone().map(text));
    let names = [origin::QUEUE, origin::EXCHANGE, origin::KEYS, origin::REASON, origin::TIME];
    let known = names.iter().any(|name| message.properties.header(name).is_some());
    if !known && let Some(first) = first {
        let keys = HeaderValue::Array(first.routing_keys.into_iter().map(text).collect());
        add(origin::QUEUE, first.queue.map(text));
        add(origin::EXCHANGE, first.exchange.map(text));
        add(origin::KEYS, Some(keys).filter(|keys| *keys != HeaderValue::Array(Vec::new())));
        add(origin::REASON, first.reason.map(text));
        add(origin::TIME, first.time.map(HeaderValue::Timestamp));
    }
    headers
}
