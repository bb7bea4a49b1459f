//! Why a call failed: a kind on which the adapter decides, and a message for the user.

use serde::Deserialize;

use crate::interface::{BrokerError, ReplyCode};

const MAX_REASON_LENGTH: usize = 500;

#[derive(Clone, Debug, thiserror::Error)]
#[error("{error}")]
pub struct NatsError {
    pub kind: NatsErrorKind,
    pub error: BrokerError,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NatsErrorKind {
    /// Nothing was sent.
    NotConnected,
    /// No readable answer arrived. Only after this kind, a write may have taken effect.
    Unanswered,
    /// No stream takes the subject, or its stream has no leader.
    NoResponders,
    /// JetStream asks to try again later.
    Unavailable,
    Forbidden,
    TooLarge,
    /// A name, a subject or a header can't be sent.
    Invalid,
    StreamNotFound,
    ConsumerNotFound,
    MessageNotFound,
    /// The stream or the subject has another last message than the header expects.
    WrongLastSequence,
    WrongStream,
    /// A limit of the stream, the account or the server is reached.
    Full,
    /// The size of a stream can't be reserved.
    NoStorage,
    NameInUse,
    SubjectsOverlap,
    Refused,
}

impl NatsErrorKind {
    pub(super) fn with(self, error: BrokerError) -> NatsError {
        NatsError { kind: self, error }
    }

    pub(in crate::nats) fn because(self, action: &str, reason: &str) -> NatsError {
        self.with_code(action, None, reason)
    }

    fn with_code(self, action: &str, code: Option<ReplyCode>, reason: &str) -> NatsError {
        let action = action.to_owned();
        let reason = printable(reason);
        tracing::debug!(action, kind = ?self, "a request to NATS has failed");
        self.with(match self {
            Self::NoResponders | Self::StreamNotFound | Self::ConsumerNotFound | Self::MessageNotFound => {
                BrokerError::NotFound { action, reason }
            }
            Self::Unavailable => BrokerError::ServerError { action: format!("{action} ({reason})"), code },
            Self::Full | Self::NoStorage => BrokerError::QuotaExceeded { action, reason },
            _ => BrokerError::Refused { action, code, reason },
        })
    }
}

impl From<NatsError> for BrokerError {
    fn from(error: NatsError) -> Self {
        error.error
    }
}

/// The field `error` of an answer.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct JetStreamRefusal {
    code: u16,
    err_code: u16,
    description: String,
}

impl JetStreamRefusal {
    pub(super) fn into_error(self, action: &str) -> NatsError {
        let code = (self.err_code != 0).then_some(ReplyCode::JetStream(self.err_code));
        self.kind().with_code(action, code, &self.description)
    }

    /// The codes are those of `server/errors.json` in nats-server. 10057 and 10077 wrap the errors of the store.
    fn kind(&self) -> NatsErrorKind {
        match (self.err_code, self.description.as_str()) {
            (10059, _) => NatsErrorKind::StreamNotFound,
            (10014, _) => NatsErrorKind::ConsumerNotFound,
            (10037 | 10043, _) | (10057, "no message found" | "stream store EOF") => {
                NatsErrorKind::MessageNotFound
            }
            (10071, _) => NatsErrorKind::WrongLastSequence,
            (10060, _) => NatsErrorKind::WrongStream,
            (10058 | 10148, _) => NatsErrorKind::NameInUse,
            (10065, _) => NatsErrorKind::SubjectsOverlap,
            (10054 | 10097, _) | (10077, "message too large" | "message to large") => NatsErrorKind::TooLarge,
            (10002 | 10023 | 10026 | 10027 | 10028, _) => NatsErrorKind::Full,
            (10047, _) => NatsErrorKind::NoStorage,
            (10005, text) if text.contains("insufficient storage") => NatsErrorKind::NoStorage,
            (10077, text) if text.starts_with("maximum") => NatsErrorKind::Full,
            // JetStream is not enabled.
            (10039 | 10076, _) => NatsErrorKind::Refused,
            // The stream or consumer is offline, or a conflicting write is in flight and may still fail.
            (10118 | 10119 | 10158 | 10164, _) => NatsErrorKind::Unavailable,
            _ if matches!(self.code, 429 | 503) => NatsErrorKind::Unavailable,
            _ => NatsErrorKind::Refused,
        }
    }
}

/// Bounds a text from the server.
pub(super) fn printable(text: &str) -> String {
    text.chars().filter(|character| !character.is_control()).take(MAX_REASON_LENGTH).collect()
}
