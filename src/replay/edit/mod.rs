//! A user's changes to the headers and the JSON body of replayed messages. The plan, the worker and the preview share
//! this code.

pub(crate) mod by_example;
mod patch;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub(crate) use self::patch::JsonPatch;
use super::body;
use super::compatibility::{ConsumerPreparation, is_signature_header};
pub use super::edit_failure::EditFailure;
use super::failure::FailureContext;
use super::fingerprint::Fingerprint;
use super::framework::FRAMEWORKS;
use super::header_types::HeaderTypes;
use super::message::{HeaderValue, Message, Outgoing};
use super::nats::{is_nats_message, is_settable_header};
use super::pipeline_queues::PipelineQueues;
use super::record_view::{RESERVED_HEADER, has_reserved_header, remove_earlier_values};

/// The headers of Redrive and of the broker, as a regular expression for both Rust and CEL.
pub(crate) const PROTECTED_HEADERS: &str = "^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$";

/// Whether a header belongs to Redrive or the broker.
pub(crate) fn is_managed_header(name: &str) -> bool {
    static PROTECTED: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(PROTECTED_HEADERS).ok());
    PROTECTED.as_ref().is_none_or(|pattern| pattern.is_match(name))
}

/// Whether a header is managed, or is a built-in retry counter, which a replay removes after the edit.
pub(crate) fn is_protected_header(name: &str) -> bool {
    is_managed_header(name)
        || FRAMEWORKS.iter().flat_map(|row| row.retry_state).any(|state| state.is_in_header(name))
}

/// A checked `spec.to.edited`, with the settings for string headers and originals. A run that needs only those
/// settings has an edit without changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageEdit {
    /// `None` removes the header.
    pub(crate) headers: BTreeMap<String, Option<String>>,
    pub(crate) patch: Option<JsonPatch>,
    /// The types of Redrive's own headers, unless the framework of a message accepts fewer.
    pub(crate) header_types: HeaderTypes,
    /// `None` if the run keeps no originals, or the caller archives them.
    pub(crate) originals_queue: Option<String>,
    /// Whether that queue is the pipeline's own parking lot.
    pub(crate) uses_parking_lot: bool,
}

/// A message before and after an edit, both unwrapped from their error envelope and decompressed.
#[derive(Debug)]
pub(crate) struct EditPreview {
    pub(crate) before: Message,
    pub(crate) after: Message,
}

/// The part of an audit record that describes an edit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EditRecord {
    /// The fingerprint of the published message.
    pub(crate) fingerprint: String,
    /// Only with a patch, which needs `allowBody`: a hash lets its reader verify a guessed body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) original_body_sha256: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) edited_body_sha256: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) originals_queue: Option<String>,
}

/// The extra data that a worker needs for a message that is edited or whose original is kept.
#[derive(Debug)]
pub struct AppliedEdit {
    /// The copy for the queue of originals.
    pub(crate) original: Option<Outgoing>,
    /// `None` if the edit has no changes, and for a discard.
    pub(crate) changes: Option<AppliedChanges>,
}

/// The result of a user's changes to one message.
#[derive(Debug)]
pub(crate) struct AppliedChanges {
    /// The edited dead letter, which still has the markers of its framework. A return resembles it, not the original.
    pub(crate) edited: Message,
    pub(crate) record: EditRecord,
}

impl MessageEdit {
    pub(crate) fn has_changes(&self) -> bool {
        self.patch.is_some() || !self.headers.is_empty()
    }

    pub(crate) fn preview(
        &self,
        message: &Message,
        keep_expiration: bool,
    ) -> Result<EditPreview, EditFailure> {
        let mut before = message.clone();
        let queues = PipelineQueues::default();
        ConsumerPreparation { context: FailureContext::built_in(&queues), keep_expiration, now: 0 }
            .prepare(&mut before);
        let mut after = before.clone();
        self.apply(&mut after)?;
        for message in [&mut before, &mut after] {
            if let Ok(decoded) = body::decompressed(message) {
                message.body = decoded.into_owned();
            }
        }
        Ok(EditPreview { before, after })
    }

    /// After an error, the message may be partly edited.
    pub(super) fn apply(&self, message: &mut Message) -> Result<(), EditFailure> {
        if self.headers.contains_key(RESERVED_HEADER) && has_reserved_header(&message.properties) {
            return Err(EditFailure::HeaderType);
        }
        if let Some(patch) = &self.patch {
            let decoded = body::decompressed(message).map_err(|_| EditFailure::Undecodable)?;
            let patched = patch.apply(&decoded)?;
            if patched != *decoded {
                let mut headers = message.properties.headers.iter().flatten();
                if headers.any(|(name, _)| is_signature_header(name) && !self.headers.contains_key(name)) {
                    return Err(EditFailure::Signed);
                }
                let is_compressed = *decoded != message.body;
                message.body = match is_compressed {
                    true => body::Compression::of_compressed(&message.body)
                        .compress(&patched)
                        .map_err(|_| EditFailure::Undecodable)?,
                    false => patched,
                };
            }
        }
        remove_earlier_values(&mut message.properties, |name| self.headers.contains_key(name));
        let is_from_nats = is_nats_message(&message.properties);
        for (name, text) in &self.headers {
            if is_from_nats && text.as_ref().is_some_and(|text| !is_settable_header(name, text)) {
                return Err(EditFailure::HeaderType);
            }
            let headers = message.properties.headers.get_or_insert_default();
            // NATS has no types: its lists are repeated headers.
            let old = headers.remove(name).filter(|_| !is_from_nats);
            if let Some(text) = text {
                headers.insert(name.clone(), parse_like(old.as_ref(), text).ok_or(EditFailure::HeaderType)?);
            }
        }
        Ok(())
    }

    pub(super) fn to_record(&self, original: &Message, edited: &Message) -> EditRecord {
        let hash = |body: &[u8]| self.patch.as_ref().map(|_| format!("{:x}", Sha256::digest(body)));
        EditRecord {
            fingerprint: Fingerprint::of(edited).to_string(),
            original_body_sha256: hash(&original.body),
            edited_body_sha256: hash(&edited.body),
            originals_queue: self.originals_queue.clone(),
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
