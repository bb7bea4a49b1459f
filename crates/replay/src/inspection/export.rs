//! A message as one line of `redrive export`.

mod brokers;
mod header_types;
mod integrity;
mod read;
#[cfg(test)]
mod tests;
mod write;

use redrive_dead_letter::broker_rules::remove_earlier_values;
use redrive_dead_letter::cause::CauseVariant;
use redrive_dead_letter::framework::{FrameworkTable, is_body_copy};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::secrets::mask_header;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

pub use self::brokers::{declared_header_type, shown_broker_fields};
pub use self::integrity::LineIntegrity;
pub use self::read::{ExportLineError, ExportReader, ParsedExportLine};
use self::write::ExportedText;
pub use self::write::MessageLine;

/// What an export may contain.
#[derive(Clone, Debug)]
pub struct ExportRules {
    /// The permitted headers in addition to those of failures; `None` for all.
    pub headers: Option<Vec<String>>,
    /// Whether bodies are permitted.
    pub with_bodies: bool,
}

impl ExportRules {
    /// The headers of failures need no permission.
    pub(crate) fn permits_header(&self, name: &str) -> bool {
        self.headers.as_ref().is_none_or(|listed| listed.iter().any(|listed| listed == name))
            && (self.with_bodies || !is_body_copy(name))
    }
}

/// The key `unfinishedDiscard`, which the last line of an archive carries until its replay or discard has ended. Released
/// versions write it to each line.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UnfinishedDiscard {
    /// `run.uid` in its audit records.
    pub uid: String,
    pub audit_file: String,
}

/// The permitted parts of a message, and the names of the omitted headers.
#[derive(Clone, Debug)]
pub struct ExportedMessage {
    /// Without its body and the omitted headers.
    message: Message,
    variant: String,
    fingerprint: Option<Fingerprint>,
    /// Headers that the pipeline does not permit.
    pub omitted_headers: Vec<String>,
    body_bytes: usize,
    /// `None` if the pipeline does not permit it.
    body: Option<Vec<u8>>,
    /// The position in its export, from 1. Together with `last` it reveals missing lines.
    pub sequence: Option<u64>,
    pub last: bool,
}

impl ExportedMessage {
    /// The line of a message.
    pub fn of_variant(
        mut message: Message,
        variant: &CauseVariant,
        rules: &ExportRules,
        frameworks: &FrameworkTable,
    ) -> Self {
        let is_permitted = |name: &String| {
            rules.permits_header(name) || frameworks.is_failure_header_in(&message.origin, name)
        };
        let names = message.properties.iter_headers().map(|(name, _)| name);
        let omitted_headers: Vec<String> = names.filter(|name| !is_permitted(name)).cloned().collect();
        if rules.headers.is_some() || !omitted_headers.is_empty() {
            let is_omitted =
                |name: &str| omitted_headers.binary_search_by(|omitted| omitted.as_str().cmp(name)).is_ok();
            // A header without a name can't be listed.
            remove_earlier_values(&mut message.origin, |name| name.is_empty() || is_omitted(name));
            if let Some(headers) = &mut message.properties.headers {
                headers.retain(|name, _| !is_omitted(name));
            }
        }
        if !rules.with_bodies {
            mask_error_texts(&mut message, frameworks);
        }
        let body = std::mem::take(&mut message.body);
        Self {
            message,
            variant: variant.id.clone(),
            fingerprint: None,
            omitted_headers,
            body_bytes: body.len(),
            body: rules.with_bodies.then_some(body),
            sequence: None,
            last: false,
        }
    }

    /// Adds the fingerprint of the message as it was read. The caller of [`Self::of_variant`] may have edited the message.
    pub fn with_fingerprint(self, fingerprint: Fingerprint) -> Self {
        Self { fingerprint: Some(fingerprint), ..self }
    }
}

/// A line without a body can't be restored, so it needs no exact headers.
fn mask_error_texts(message: &mut Message, frameworks: &FrameworkTable) {
    remove_earlier_values(&mut message.origin, |name| frameworks.may_have_error_text(name));
    for (name, value) in message.properties.headers.iter_mut().flatten() {
        if frameworks.may_have_error_text(name) {
            mask_header(value);
        }
    }
}

impl Serialize for ExportedMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut line = MessageLine::whole(&self.message, &self.variant, self.fingerprint);
        line.omitted_headers = &self.omitted_headers;
        line.body_bytes = self.body_bytes;
        line.body = self.body.as_deref().map(ExportedText);
        if let Some(parts) = line.broker.as_mut().filter(|_| self.body.is_none()) {
            parts.hide_content();
        }
        line.sequence = self.sequence;
        line.last = self.last;
        line.serialize(serializer)
    }
}

pub fn text_to_json(bytes: &[u8]) -> Value {
    json!(ExportedText(bytes))
}
