//! Makes a topic behave like a queue. Kafka can't delete a single record, so a ledger lists the *settled* ones: those
//! that were replayed or discarded. Reads and counts leave them out.
//!
//! `offset_set`, `settled`, `entry` and `state` are pure. `shared` and `file` store the entries, `claim` lets one replay
//! at a time write them, and `dead_letters` combines them with the topic. `reopen` undoes a replay or a discard.

mod cache;
mod claim;
mod dead_letters;
mod entry;
mod error;
mod file;
#[cfg(any(test, fuzzing, feature = "test-util"))]
pub mod fuzz;
mod index;
mod log_end;
mod moves;
mod names;
mod offset_set;
mod reader;
mod reopen;
mod settled;
mod shared;
mod snapshot;
mod state;
mod status;

pub(super) use redrive_replay::kafka::topic::LEDGER_SUFFIX;

pub(super) use self::claim::LedgerClaim;
pub(crate) use self::dead_letters::DeadLetterTopic;
pub use self::dead_letters::DeadLetterTopics;
pub(super) use self::entry::LedgerMove;
pub(super) use self::error::LedgerError;
pub(super) use self::log_end::LogEnd;
pub(super) use self::offset_set::OffsetSet;
pub(super) use self::reader::{DeadLetter, MergedReader};
pub(super) use self::settled::RecordIdentity;
pub(super) use self::snapshot::TopicSnapshot;
pub(crate) use self::status::{LedgerAccess, LedgerStatus};
pub use crate::kafka_options::LEDGER_CONFIGS;
