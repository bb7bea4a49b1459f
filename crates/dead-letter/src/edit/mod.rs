//! A user's changes to the headers and the JSON body of replayed messages. The plan, the worker and the preview share
//! this code.

pub mod by_example;
pub mod edit_failure;
pub mod json_difference;
mod patch;
mod payload_patch;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jiff::Timestamp;
use regex::Regex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use self::patch::JsonPatch;
use crate::broker_rules::remove_earlier_values;
use crate::compatibility::{ConsumerPreparation, is_signature_header};
pub use crate::edit::edit_failure::EditFailure;
use crate::failure::FailureContext;
use crate::framework::{FrameworkTable, is_retry_state_header};
use crate::message::fingerprint::Fingerprint;
use crate::message::header_types::HeaderTypes;
use crate::message::{HeaderValue, Message, Outgoing};
use crate::payload::{EnvelopeFields, Payload};
use crate::pipeline_queues::PipelineQueues;

/// The headers of Redrive and of the broker, as a regular expression for both Rust and CEL.
pub const PROTECTED_HEADERS: &str = "^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$";

const BREAKS_SIGNATURE: &str =
    "the patch invalidates the signature of SNS: check that the consumer does not verify it";

const NAMES_ENVELOPE: &str = "the patch names a field of the envelope that the payload has too: for the payload's, \
                              write the path through the envelope, such as /Message/Type";

/// Whether a header belongs to Redrive or the broker.
pub fn is_managed_header(name: &str) -> bool {
    static PROTECTED: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(PROTECTED_HEADERS).ok());
    PROTECTED.as_ref().is_none_or(|pattern| pattern.is_match(name))
}

/// Whether a header is managed, or is a built-in retry counter, which a replay removes after the edit.
pub fn is_protected_header(name: &str) -> bool {
    is_managed_header(name) || is_retry_state_header(name)
}

/// A checked `spec.to.edited`, with the setting for string headers. A run that needs only that setting
/// has an edit without changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageEdit {
    /// `None` removes the header.
    pub headers: BTreeMap<String, Option<String>>,
    pub patch: Option<JsonPatch>,
    /// The types of Redrive's own headers, unless the framework of a message accepts fewer.
    pub header_types: HeaderTypes,
}

/// A message before and after an edit, each with its payload as the body, or with the envelope that the patch changes.
#[derive(Debug)]
pub struct EditPreview {
    pub before: Message,
    pub after: Message,
    pub envelope_fields: EnvelopeFields,
}

/// The part of an audit record that describes an edit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EditRecord {
    /// The fingerprint of the published message.
    pub fingerprint: String,
    /// Only with a patch, which needs `allowBody`: a hash lets its reader verify a guessed body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original_body_sha256: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_body_sha256: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub originals_queue: Option<String>,
}

/// The extra data that a worker needs for a message that is edited or whose original is kept.
#[derive(Debug)]
pub struct AppliedEdit {
    /// The copy for the queue of originals.
    pub original: Option<Outgoing>,
    /// `None` if the edit has no changes, and for a discard.
    pub changes: Option<AppliedChanges>,
}

/// The result of a user's changes to one message.
#[derive(Debug)]
pub struct AppliedChanges {
    /// The edited dead letter, which still has the markers of its framework. A return resembles it, not the original.
    pub edited: Message,
    pub record: EditRecord,
}

impl MessageEdit {
    pub fn has_changes(&self) -> bool {
        self.patch.is_some() || !self.headers.is_empty()
    }

    pub fn preview(
        &self,
        message: &Message,
        frameworks: &FrameworkTable,
        keep_expiration: bool,
    ) -> Result<EditPreview, EditFailure> {
        let mut before = message.clone();
        let context = FailureContext { queues: &PipelineQueues::default(), frameworks };
        ConsumerPreparation { context, keep_expiration, now: Timestamp::UNIX_EPOCH }.prepare(&mut before);
        let mut after = before.clone();
        self.apply(&mut after)?;
        let payload = Payload::open(&before, FrameworkTable::BUILT_IN);
        let layer =
            self.patch.as_ref().map_or(payload.innermost_layer(), |patch| patch.outermost_layer(&payload));
        let envelope_fields = payload.envelope_fields();
        for message in [&mut before, &mut after] {
            if let Ok(decoded) =
                Payload::open(message, FrameworkTable::BUILT_IN).layer(layer).map(|body| body.bytes.to_vec())
            {
                message.body = decoded;
            }
        }
        Ok(EditPreview { before, after, envelope_fields })
    }

    /// What a user may not expect of the patch, for a message to which it is about to be applied.
    pub fn warnings(&self, message: &Message) -> Vec<&'static str> {
        let Some(patch) = &self.patch else { return Vec::new() };
        let payload = Payload::open(message, FrameworkTable::BUILT_IN);
        let is_shadowed = patch.0.iter().any(|(path, operation)| {
            !path.is_empty()
                && operation.locate(path, &payload).layer < payload.innermost_layer()
                && payload.has_in_content(path)
        });
        [payload.has_signed_envelope().then_some(BREAKS_SIGNATURE), is_shadowed.then_some(NAMES_ENVELOPE)]
            .into_iter()
            .flatten()
            .collect()
    }

    /// After an error, the message may be partly edited.
    pub fn apply(&self, message: &mut Message) -> Result<(), EditFailure> {
        if let Some(patch) = &self.patch {
            let is_signed = message
                .properties
                .iter_headers()
                .any(|(name, _)| is_signature_header(name) && !self.headers.contains_key(name));
            let signed_body = is_signed.then(|| message.body.clone());
            patch.apply_to_message(message)?;
            if signed_body.is_some_and(|body| body != message.body) {
                return Err(EditFailure::Signed);
            }
        }
        remove_earlier_values(&mut message.origin, |name| self.headers.contains_key(name));
        let broker = message.origin.broker();
        let has_types = !message.origin.has_text_headers();
        for (name, text) in &self.headers {
            if text.as_ref().is_some_and(|text| !broker.can_set_header(name, text)) {
                return Err(EditFailure::HeaderType);
            }
            let headers = message.properties.headers.get_or_insert_default();
            let old = headers.remove(name).filter(|_| has_types);
            if let Some(text) = text {
                headers.insert(name.clone(), parse_like(old.as_ref(), text).ok_or(EditFailure::HeaderType)?);
            }
        }
        Ok(())
    }

    pub fn to_record(
        &self,
        original: &Message,
        edited: &Message,
        originals_queue: Option<&str>,
    ) -> EditRecord {
        let hash = |body: &[u8]| self.patch.as_ref().map(|_| format!("{:x}", Sha256::digest(body)));
        EditRecord {
            fingerprint: Fingerprint::of(edited).to_string(),
            original_body_sha256: hash(&original.body),
            edited_body_sha256: hash(&edited.body),
            originals_queue: originals_queue.map(str::to_owned),
        }
    }
}

/// A header keeps its type, because consumers cast it.
fn parse_like(old: Option<&HeaderValue>, text: &str) -> Option<HeaderValue> {
    match old.unwrap_or(&HeaderValue::Void) {
        HeaderValue::Void | HeaderValue::Short(_) | HeaderValue::Text(_) => Some(text.into()),
        HeaderValue::Bytes(_) => Some(HeaderValue::Bytes(text.into())),
        HeaderValue::Bool(_) => text.parse().ok().map(HeaderValue::Bool),
        HeaderValue::I8(_) => text.parse().ok().map(HeaderValue::I8),
        HeaderValue::U8(_) => text.parse().ok().map(HeaderValue::U8),
        HeaderValue::I16(_) => text.parse().ok().map(HeaderValue::I16),
        HeaderValue::U16(_) => text.parse().ok().map(HeaderValue::U16),
        HeaderValue::I32(_) => text.parse().ok().map(HeaderValue::I32),
        HeaderValue::U32(_) => text.parse().ok().map(HeaderValue::U32),
        HeaderValue::I64(_) => text.parse().ok().map(HeaderValue::I64),
        HeaderValue::F32(_) => text.parse().ok().filter(|new: &f32| new.is_finite()).map(HeaderValue::F32),
        HeaderValue::F64(_) => text.parse().ok().filter(|new: &f64| new.is_finite()).map(HeaderValue::F64),
        HeaderValue::Timestamp(_) => text.parse().ok().map(HeaderValue::Timestamp),
        HeaderValue::Decimal { .. } | HeaderValue::Array(_) | HeaderValue::Table(_) => None,
    }
}
