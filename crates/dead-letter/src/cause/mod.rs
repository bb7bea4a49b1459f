//! Causes: groups of dead letters that have failed for the same reason.

pub mod activity;
mod chain;
mod dependency;
mod earlier;
mod frame;
pub mod header_spread;
pub mod message_statistics;
mod pattern;
mod reason;
pub mod row;
mod similar;
pub mod sketch;
mod statistics;
#[cfg(test)]
mod tests;
mod variant;
mod vocabulary;

use sha2::{Digest, Sha256};

pub use self::chain::root_cause_offset;
pub use self::earlier::earlier_id;
pub(crate) use self::similar::SimilarCauses;
pub use self::similar::group_similar;
pub use self::statistics::{
    CauseExample, CauseGroup, CauseStatistics, CauseSummary, CauseValues, SharedValue, VariantSummary,
};
pub use self::variant::CauseVariant;
use crate::failure::{Failure, FailureContext};
use crate::message::{Message, truncate};
use crate::secrets::mask_secrets;
use crate::{broker_rules, envelope, framework, origin};

/// The letters of ids. They form no words, and YAML never reads them as a number or a boolean.
const ID_LETTERS: &[u8; 20] = b"bcdfghjklmnpqrstvwxz";
const ID_LENGTH: usize = 10;
/// The letters that the id of a variant adds to that of its cause. Older CRDs and operators refuse this form.
const VARIANT_LENGTH: usize = 6;
/// The maximum number of ids in `select.causes`.
pub const MAX_SELECTED_CAUSES: usize = 64;
/// A regular expression for the ids of causes and variants.
pub const ID_PATTERN: &str = "^[bcdfghjklmnpqrstvwxz]{10}(-[bcdfghjklmnpqrstvwxz]{6})?$";
/// The summary of an error that has a message but no type.
pub const UNTYPED_ERROR: &str = "error without a type";
/// The longest type, in characters.
const MAX_TYPE: usize = 255;

/// What the messages of a group have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Cause {
    /// The consumer has reported an error.
    Error {
        /// Its type.
        error_type: Option<String>,
        /// Its message without the variable parts. It can still contain personal data.
        pattern: Option<String>,
    },
    /// No error was reported.
    Unreported {
        /// The broker's reason; `None` if a client has published the message to the queue.
        reason: Option<String>,
        /// The first routing key, without its variable words. On SQS, the source queue.
        routing_key: String,
        /// The message's type, or the name of its task.
        message_type: Option<String>,
    },
}

/// In place of the routing key, which records lack.
const NO_ROUTING_KEY: &str = "(none)";

impl Cause {
    /// The cause of a dead letter.
    pub fn read(message: &Message, context: FailureContext<'_>) -> Self {
        Self::with_text(message, context, context.frameworks.error_message(message).as_deref())
    }

    fn with_text(message: &Message, context: FailureContext<'_>, text: Option<&str>) -> Self {
        let shorten = |text: String| (!text.is_empty()).then(|| truncate(&text, MAX_TYPE).to_owned());
        let error_type = context.frameworks.error_type(message).and_then(shorten);
        let pattern = text.map(pattern::pattern);
        if (error_type.is_some() || pattern.is_some()) && !context.has_outdated_error(message) {
            return Self::Error { error_type, pattern };
        }
        let message_type = framework::values(message, |row| row.message_type).find_map(|name| name.printed());
        let message_type = message_type.or_else(|| message.properties.kind.clone());
        // Otherwise the id would be the earlier id of all errors in such envelopes, and select those too.
        let message_type = message_type.or_else(|| Some(envelope::format_of(message)?.name.to_owned()));
        let message_type = message_type.or_else(|| broker_rules::describe_sender(message));
        let failure = Failure::read(message, context);
        let key = origin::origin(message)
            .map_or_else(|| origin::arrival(message).1.to_owned(), |origin| origin.routing_key);
        let routing_key = if !message.origin.is_rabbitmq() && !message.origin.is_collected() {
            // The source is all that a redrive policy records.
            let source = failure.queue.filter(|_| failure.reason.is_some());
            source.and_then(shorten).unwrap_or_else(|| NO_ROUTING_KEY.to_owned())
        } else {
            pattern::routing_key_pattern(truncate(&key, MAX_TYPE))
        };
        Self::Unreported {
            reason: failure.reason.and_then(shorten),
            routing_key,
            // .NET appends the assembly and its version.
            message_type: message_type.and_then(|name| shorten(name.split(',').next()?.to_owned())),
        }
    }

    /// Whether the cause of this message is known to be the same with other queues. They can only outdate an error.
    pub fn is_same_in(&self, context: FailureContext<'_>, message: &Message) -> bool {
        message.origin.is_record()
            || matches!(self, Self::Error { .. }) && !context.has_outdated_error(message)
    }

    /// Ten letters that depend only on the cause.
    #[must_use]
    pub fn id(&self) -> String {
        let parts = match self {
            Self::Error { error_type, pattern } => {
                [Some("error"), error_type.as_deref(), pattern.as_deref(), None]
            }
            Self::Unreported { reason, routing_key, message_type } => {
                [None, reason.as_deref(), Some(routing_key.as_str()), message_type.as_deref()]
            }
        };
        hash_to_letters(&parts.map(Option::unwrap_or_default), ID_LENGTH)
    }

    /// The error type, or else the broker's reason. It contains no error text, so that statuses and metrics may show it.
    #[must_use]
    pub fn summary(&self) -> &str {
        match self {
            Self::Error { error_type, .. } => error_type.as_deref().unwrap_or(UNTYPED_ERROR),
            Self::Unreported { reason, .. } => reason.as_deref().unwrap_or("no error recorded"),
        }
    }

    /// The pattern of the error message as users see it, without credentials.
    pub fn shown_pattern(&self) -> Option<String> {
        match self {
            Self::Error { pattern, .. } => pattern.as_deref().map(|text| mask_secrets(text).into_owned()),
            Self::Unreported { .. } => None,
        }
    }

    /// The queue whose redrive policy has moved the messages.
    pub fn source_queue(&self) -> Option<&str> {
        match self {
            Self::Unreported { reason: Some(reason), routing_key, .. }
                if broker_rules::is_keyed_by_source(reason) =>
            {
                Some(routing_key)
            }
            _ => None,
        }
    }

    /// The summary, with the routing key if no error was reported.
    pub fn summary_with_key(&self) -> String {
        if let Some(queue) = self.source_queue() {
            return format!("{}, from {queue}", self.summary());
        }
        match self {
            Self::Unreported { routing_key, .. } if routing_key != NO_ROUTING_KEY => {
                let is_subject = broker_rules::is_keyed_by_subject(self.summary());
                let noun = if is_subject { "subject" } else { "routing key" };
                format!("{}, {noun} \"{routing_key}\"", self.summary())
            }
            _ => self.summary().to_owned(),
        }
    }

    /// Adds the message type too. Only for users who may read the properties of the messages.
    pub fn summary_with_properties(&self) -> String {
        match self {
            Self::Unreported { message_type: Some(name), .. } => {
                format!("{}, type {name}", self.summary_with_key())
            }
            _ => self.summary_with_key(),
        }
    }
}

fn hash_to_letters(parts: &[&str], length: usize) -> String {
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    let letter = |byte: &u8| char::from(ID_LETTERS[usize::from(*byte) % ID_LETTERS.len()]);
    digest.finalize().iter().take(length).map(letter).collect()
}

/// The id of the cause, given the id of the cause or of one of its variants.
pub fn cause_of_id(id: &str) -> &str {
    id.split_once('-').map_or(id, |(cause, _)| cause)
}

pub fn has_id_length(text: &str) -> bool {
    cause_of_id(text).len() == ID_LENGTH
        && text.split_once('-').is_none_or(|(_, variant)| variant.len() == VARIANT_LENGTH)
}

/// Whether a string has the form of the id of a cause or a variant.
#[must_use]
pub fn is_id(text: &str) -> bool {
    let has_letters =
        |part: &str, length| part.len() == length && part.bytes().all(|byte| ID_LETTERS.contains(&byte));
    has_letters(cause_of_id(text), ID_LENGTH)
        && text.split_once('-').is_none_or(|(_, variant)| has_letters(variant, VARIANT_LENGTH))
}
