//! NATS JetStream as pure data: names, settings, advisories, and the messages of Redrive's dead-letter stream.
//!
//! Guarantees: a copy keeps the subject, the body and each header, with the order of its values. A header with which a
//! producer instructs the server acts neither on the copy nor on its replay.

mod advisory;
mod dead_letter;
mod dead_letter_subject;
pub(crate) mod desired;
mod headers;
pub(crate) mod ledger;
mod names;
mod replayed;
pub(crate) mod rewinds;
mod settings;
mod stored;
mod subject;
#[cfg(test)]
mod tests;
mod time;
mod version;
mod view;

pub(crate) use self::advisory::{Advisory, AdvisoryKind};
pub(crate) use self::dead_letter::TERM_REASON;
pub(super) use self::dead_letter::to_message;
pub(crate) use self::dead_letter_subject::DeadLetterAuthor;
pub(crate) use self::headers::{NatsHeaders, PublishRefusal};
pub(crate) use self::names::{ConsumerName, check_name};
pub(crate) use self::replayed::replayed_size;
pub(super) use self::replayed::{check_replay, is_settable_header, prepare_replay};
pub(crate) use self::settings::*;
pub(crate) use self::stored::{NewStreamMessage, StoredMessage};
pub(crate) use self::subject::{is_literal_subject, subject_matches, subjects_overlap};
pub(crate) use self::time::NatsTime;
pub(crate) use self::version::NatsVersion;
pub(super) use self::view::is_collected;
pub(crate) use self::view::{NatsView, is_nats_message};
