//! Variants: the different faults within one cause.
//!
//! Users store the ids of variants in manifests. A change of the rules changes ids: `tests.rs` pins them.

use super::chain::ExceptionChain;
use super::dependency::FailedDependency;
use super::frame::application_frame;
use super::reason::ReasonParts;
use super::{Cause, VARIANT_LENGTH, hash_to_letters};
use crate::framework::FrameworkTable;
use crate::message::{HeaderValue, Message, truncate};
use crate::secrets::mask_secrets;

/// The longest part of a label, in characters.
const MAX_LABEL_PART: usize = 100;
/// How much of each message is searched for a dependency, in characters.
const MAX_SEARCHED: usize = 300;

/// What distinguishes a fault from the other faults of its cause. It is computed from a single message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CauseVariant {
    /// The id of the cause, a hyphen and six letters.
    pub id: String,
    /// The type of the innermost exception, if the cause is that of a wrapper.
    inner_type: String,
    reason: String,
    dependency: String,
    frame: String,
}

impl CauseVariant {
    /// The variant of a dead letter with this cause.
    pub fn read(message: &Message, cause: &Cause, frameworks: &FrameworkTable) -> Self {
        Self::with_text(message, cause, &cause.id(), frameworks.error_message(message).as_deref(), frameworks)
    }

    /// As [`Self::read`], for a caller that has the cause's id and the error message.
    pub(super) fn with_text(
        message: &Message,
        cause: &Cause,
        cause_id: &str,
        text: Option<&str>,
        frameworks: &FrameworkTable,
    ) -> Self {
        let Cause::Error { error_type, .. } = cause else { return Self::from_error(cause_id, ("", ""), "") };
        let trace = frameworks.stack_trace(message);
        let trace = trace.as_ref().and_then(HeaderValue::as_lossy_text).unwrap_or_default();
        Self::from_error(
            cause_id,
            (error_type.as_deref().unwrap_or_default(), text.unwrap_or_default()),
            &trace,
        )
    }

    fn from_error(cause_id: &str, (error_type, text): (&str, &str), trace: &str) -> Self {
        let chain = ExceptionChain::parse(trace);
        let exceptions: Vec<_> =
            if chain.sections.len() > 1 { chain.exceptions().collect() } else { Vec::new() };
        // Some frameworks report the innermost exception themselves.
        let inner = exceptions.first().filter(|(name, message)| {
            class_name(name) != class_name(error_type)
                || truncate(message.trim(), MAX_SEARCHED) != truncate(text, MAX_SEARCHED)
        });
        let (inner_type, inner_text) = inner.map_or(("", ""), |(name, message)| (class_name(name), message));
        let outer_reason = ReasonParts::of(text, false);
        let inner_reason = ReasonParts::of(inner_text, true);

        let messages = exceptions.iter().map(|(_, message)| *message).chain([text, inner_type]);
        let mut searched = String::with_capacity(MAX_SEARCHED);
        for line in messages.filter_map(|message| message.lines().next()) {
            searched.extend([truncate(line, MAX_SEARCHED), " "]);
        }
        searched.make_ascii_lowercase();
        let dependency = FailedDependency::of(&searched);
        let frame = if dependency.is_outage { None } else { application_frame(&chain) }.unwrap_or_default();

        let parts = [
            inner_type,
            &dependency.name,
            &frame,
            &outer_reason.parts.join(" "),
            &inner_reason.parts.join(" "),
        ];
        let id = [cause_id, "-", &hash_to_letters(&parts, VARIANT_LENGTH)].concat();
        let is_repeated = outer_reason.parts.iter().all(|part| inner_reason.parts.contains(part));
        let outer_reason = if is_repeated { String::new() } else { outer_reason.to_text() };
        let reason = join(&[&inner_reason.to_text(), &outer_reason], "; ");
        Self { id, inner_type: shorten(inner_type), reason, dependency: dependency.name, frame }
    }

    /// One line for users. It is error text, which can contain personal data.
    #[must_use]
    pub fn label(&self) -> String {
        let with = |word: &str, part: &str| {
            if part.is_empty() { String::new() } else { format!("{word} {}", shorten(part)) }
        };
        let error = join(&[&self.inner_type, &shorten(&mask_secrets(&self.reason))], ": ");
        let dependency = match self.dependency.strip_prefix(':') {
            Some(port) => with("port", port),
            None => with("calling", &self.dependency),
        };
        let label = join(&[&error, &dependency, &with("at", &self.frame)], ", ");
        if label.is_empty() { "no further details".to_owned() } else { label }
    }

    /// The type of the innermost exception. Statuses show it, so a word of the error text must never be mistaken for a
    /// type.
    pub(super) fn inner_type(&self) -> Option<&str> {
        Some(&*self.inner_type).filter(|name| name.ends_with("Exception") || name.ends_with("Error"))
    }
}

/// The type without its package. Ruby's modules are kept, because many have a class `Error`.
fn class_name(name: &str) -> &str {
    name.rsplit(['.', '\\']).next().unwrap_or(name)
}

fn join(parts: &[&str], separator: &str) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

fn shorten(part: &str) -> String {
    let kept = truncate(part, MAX_LABEL_PART);
    kept.replace(['\n', '\r'], " ") + if kept.len() < part.len() { "…" } else { "" }
}
