//! The parts of a message that only its own page shows.

use redrive_replay::cause::CauseVariant;
use redrive_replay::dead_letter::trace_link::trace_id;
use redrive_replay::dead_letter::{failure, origin, rewrite};
use redrive_replay::inspection::export::{ExportRules, ExportedMessage, text_to_json};
use redrive_replay::inspection::search::{SearchableText, body_start};
use redrive_replay::kafka::record::{RecordSource, is_record};
use redrive_replay::message::body::{BodyFormat, DecodedBody};
use redrive_replay::message::{HeaderValue, Message, death};
use redrive_replay::nats::format::{AdvisoryKind, NatsTime, NatsView};
use redrive_replay::sqs::format::SqsView;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::actions::readable_queue::ReadableQueue;

/// The maximum number of body bytes that are shown.
pub(super) const SHOWN_BODY_BYTES: usize = 64 << 10;

/// One event in a message's history.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::console) struct MessageEvent {
    pub(in crate::console) time: Option<u64>,
    pub(in crate::console) text: String,
}

/// The data that only a message's own page shows.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::console) struct MessageDetails<M = Value> {
    /// An [`ExportedMessage`] with the start of the decoded body.
    pub(in crate::console) message: M,
    pub(in crate::console) body_bytes: usize,
    /// Why the shown body is incomplete or not decoded.
    pub(in crate::console) body_note: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::console) compression: Option<String>,
    /// The format of a body that is shown as JSON or UTF-8 instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::console) converted_from: Option<String>,
    pub(in crate::console) events: Vec<MessageEvent>,
    /// When it was set aside, in seconds since 1970.
    pub(in crate::console) set_aside: Option<u64>,
    /// The trace id can come from a hidden header, so it may appear only in the link to the trace.
    pub(in crate::console) trace_id: Option<String>,
}

impl MessageDetails<ExportedMessage> {
    /// A permitted body is left empty, because the index stores it for searches.
    pub(super) fn new(
        mut message: Message,
        variant: &CauseVariant,
        text: &SearchableText,
        queue: &ReadableQueue,
    ) -> Self {
        let is_withheld = text.gaps.unclaimed_bodies > 0;
        let body_note = if is_withheld {
            Some("hidden, because its work queue is unknown".to_owned())
        } else if text.gaps.undecodable_bodies > 0 || text.gaps.schema_failures > 0 {
            DecodedBody::of(&message).err().map(|error| error.to_string())
        } else {
            (text.gaps.cut_bodies > 0 || text.body.len() > SHOWN_BODY_BYTES)
                .then(|| "only the first 64 KiB are shown; an export has all".to_owned())
        };
        let rules = ExportRules { with_bodies: queue.allows_bodies && !is_withheld, ..queue.export_rules() };
        Self {
            body_note,
            compression: text.compression.map(|compression| compression.name().to_owned()),
            converted_from: text.format.and_then(BodyFormat::converted_from).map(str::to_owned),
            events: events(&message).into_iter().chain(sqs_events(&message, queue)).collect(),
            set_aside: message
                .properties
                .header(rewrite::header::SET_ASIDE_AT)
                .and_then(HeaderValue::as_time),
            trace_id: trace_id(&message).filter(|_| queue.trace_url.is_some() || queue.headers.is_none()),
            body_bytes: std::mem::take(&mut message.body).len(),
            message: ExportedMessage::of_variant(message, variant, &rules, &queue.frameworks),
        }
    }
}

impl MessageDetails {
    pub(super) fn from_records(json: &[u8], body: &[u8]) -> Option<Self> {
        let mut details: Self = serde_json::from_slice(json).ok()?;
        if let Some(shown) = details.message.get_mut("body") {
            *shown = text_to_json(body_start(body, SHOWN_BODY_BYTES));
        }
        Some(details)
    }
}

/// The history of a message. For repeated deaths with the same queue and reason, the broker records only the first
/// time.
fn events(message: &Message) -> Vec<MessageEvent> {
    let time = |name| message.properties.header(name)?.as_time();
    let published = origin::origin(message).map(|origin| {
        let exchange = if origin.exchange.is_empty() { "the default exchange" } else { &origin.exchange };
        let text = format!("Published to {exchange} with the key {}", origin.routing_key);
        MessageEvent { time: failure::publish_time(message), text }
    });
    let repeated = |count: u64| if count > 1 { format!(", {count} times") } else { String::new() };
    let replayed = time(rewrite::header::AT).filter(|_| rewrite::replays(message) > 0).map(|time| {
        MessageEvent { time: Some(time), text: format!("Replayed{}", repeated(rewrite::replays(message))) }
    });
    if let Some(view) = NatsView::of(&message.properties) {
        return replayed.into_iter().chain(stream_events(&view)).collect();
    }
    let mut deaths = death::deaths(message).entries;
    deaths.reverse();
    deaths.sort_by_key(|death| death.time);
    let deaths = deaths.into_iter().map(|death| {
        let what = match death.reason.as_deref() {
            Some("rejected") => "Rejected by a consumer of",
            Some("expired") => "Waited and expired in",
            Some("delivery_limit") => "Exceeded the delivery limit of",
            Some("maxlen") => "Exceeded the length limit of",
            _ => "Dead-lettered in",
        };
        let text = format!("{what} {}{}", death.queue.unwrap_or_default(), repeated(death.count));
        MessageEvent { time: death.time, text }
    });
    published.into_iter().chain(replayed).chain(deaths).chain(record_failure(message)).collect()
}

fn stream_events(view: &NatsView<'_>) -> [MessageEvent; 2] {
    let subject = if view.subject.is_empty() { "an unknown subject" } else { view.subject };
    let mut published = format!("Published to {subject}");
    published.extend(view.stream_sequence.map(|sequence| format!(", stream sequence {sequence}")));
    let failure = match view.kind {
        Some(AdvisoryKind::Exhausted) => "Used up its deliveries to",
        Some(AdvisoryKind::Terminated) => "Terminated by",
        None => "Reported as failed by",
    };
    [
        MessageEvent { time: view.published_at.map(NatsTime::seconds), text: published },
        MessageEvent {
            time: Some(view.failed_at.seconds()),
            text: format!("{failure} the consumer {}", view.work_queue),
        },
    ]
}

/// The source of an SQS message, and the time from which its retention counts.
fn sqs_events(message: &Message, queue: &ReadableQueue) -> Vec<MessageEvent> {
    let Some(view) = SqsView::of(&message.properties) else { return Vec::new() };
    let time = view.sent_at.map(|millis| millis / 1_000);
    let mut events = vec![MessageEvent { time, text: "Start of the retention period".to_owned() }];
    let source = failure::Failure::read(message, queue.failure_context()).queue;
    events.extend(source.map(|source| MessageEvent { time: None, text: format!("Failed in {source}") }));
    // The time of sending is then that of the dead letter.
    if queue.frameworks.failure_time(message).is_some() {
        events.reverse();
    }
    events
}

/// Where a record has failed, if its headers name the topic.
fn record_failure(message: &Message) -> Option<MessageEvent> {
    let source = is_record(&message.properties).then(|| RecordSource::of(&message.properties))?;
    let mut text = format!("Failed in {}", source.topic?);
    text.extend(source.partition.map(|partition| format!(", partition {partition}")));
    text.extend(source.group.map(|group| format!(", consumer group {group}")));
    Some(MessageEvent { time: None, text })
}
