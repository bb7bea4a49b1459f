//! The parts of a message that only its own page shows.

use redrive_dead_letter::cause::CauseVariant;
use redrive_dead_letter::message::body::BodyFormat;
use redrive_dead_letter::message::event::MessageEvent;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::payload::Payload;
use redrive_dead_letter::trace_link::trace_id;
use redrive_dead_letter::{rewrite, timeline};
use redrive_replay::inspection::export::{ExportRules, ExportedMessage, text_to_json};
use redrive_replay::inspection::search::{SearchableText, body_start};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::actions::access::readable_queue::ReadableQueue;

/// The maximum number of body bytes that are shown.
pub(super) const SHOWN_BODY_BYTES: usize = 64 << 10;

/// The data that only a message's own page shows.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::console) struct MessageDetails<M = Value> {
    /// An [`ExportedMessage`] with the start of the payload.
    pub(in crate::console) message: M,
    pub(in crate::console) body_bytes: usize,
    /// Why the shown body is incomplete or not decoded.
    pub(in crate::console) body_note: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::console) compression: Option<String>,
    /// The format of a body that is shown as JSON or UTF-8 instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::console) converted_from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::console) wrapped: Option<WrappedBody>,
    pub(in crate::console) events: Vec<MessageEvent>,
    /// When it was set aside, in seconds since 1970.
    pub(in crate::console) set_aside: Option<u64>,
    /// The trace id can come from a hidden header, so it may appear only in the link to the trace.
    pub(in crate::console) trace_id: Option<String>,
}

/// The envelopes around a payload.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::console) struct WrappedBody {
    pub(in crate::console) names: String,
    /// The start of the whole body.
    pub(in crate::console) text: String,
    pub(in crate::console) is_cut: bool,
}

impl WrappedBody {
    fn of(payload: &Payload<'_>) -> Self {
        let body = payload.wrapped_body().unwrap_or_default();
        Self {
            names: Vec::from_iter(payload.envelope_names()).join(" in "),
            text: String::from_utf8_lossy(body_start(body, SHOWN_BODY_BYTES)).into_owned(),
            is_cut: body.len() > SHOWN_BODY_BYTES,
        }
    }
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
            Payload::open(&message, &queue.frameworks).content().err().map(|error| error.to_string())
        } else {
            (text.gaps.cut_bodies > 0 || text.body.len() > SHOWN_BODY_BYTES)
                .then(|| "only the first 64 KiB are shown; an export has all".to_owned())
        };
        let rules = ExportRules { with_bodies: queue.allows_bodies && !is_withheld, ..queue.export_rules() };
        Self {
            wrapped: text.is_wrapped.then(|| WrappedBody::of(&Payload::open(&message, &queue.frameworks))),
            body_note,
            compression: text.compression.map(|compression| compression.name().to_owned()),
            converted_from: text.format.and_then(BodyFormat::converted_from).map(str::to_owned),
            events: timeline::events(&message, &queue.frameworks),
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
