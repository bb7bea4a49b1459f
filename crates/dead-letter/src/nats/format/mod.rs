//! NATS JetStream as pure data: names, settings, advisories, and the messages of Redrive's dead-letter stream.
//!
//! Guarantees: a copy keeps the subject, the body and each header, with the order of its values. A header with which a
//! producer instructs the server acts neither on the copy nor on its replay.

mod account;
mod advisory;
mod application_stream;
mod dead_letter;
mod dead_letter_subject;
pub mod desired;
mod headers;
mod names;
mod replayed;
mod settings;
pub mod sizes;
mod stored;
mod subject;
mod transform;
mod version;

pub use self::account::AccountInfo;
pub use self::advisory::Advisory;
pub use self::application_stream::may_name_failures;
pub use self::dead_letter::{TERM_REASON, to_message};
pub use self::dead_letter_subject::DeadLetterAuthor;
pub use self::headers::{NatsHeaders, PublishRefusal};
pub use self::names::{ConsumerName, ORIGINALS_QUEUE_SUFFIX, check_name};
pub use self::replayed::prepare_replay;
pub(crate) use self::replayed::{check_replay, is_settable_header, replayed_size};
pub use self::settings::*;
pub use self::stored::{NewStreamMessage, StoredMessage};
pub use self::subject::{is_literal_subject, subject_matches, subjects_overlap};
pub use self::version::NatsVersion;
pub use crate::message::origin::{AdvisoryKind, NatsTime};
