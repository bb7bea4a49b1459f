//! What a run reports to its worker: audit records and checkpoints.

use std::error::Error;
use std::sync::Arc;

use futures::future::BoxFuture;
use jiff::Timestamp;
use redrive_dead_letter::edit::EditRecord;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::engine::outcome::Checkpoint;

use super::audited::AuditedPast;

/// One moved message as the audit trail keeps it: never the body.
#[derive(Clone, Debug, PartialEq)]
pub struct MovedMessage {
    /// The message as it was read, without its body.
    pub message: Arc<Message>,
    /// Its last replay, its key and its failure.
    pub past: AuditedPast,
    /// The exchange and routing key that it was published to; `None` for a discard.
    pub target: Option<(String, String)>,
    /// Its fingerprint in the replayed queue.
    pub fingerprint: Option<Fingerprint>,
    /// Its replay id.
    pub replay_id: Option<String>,
    /// The hashes of an edited message.
    pub edit: Option<EditRecord>,
    /// When the message was recorded.
    pub time: Timestamp,
}

/// Stores audit records and checkpoints.
pub trait TransferJournal: Send + Sync {
    /// Records moved messages, before they are acknowledged on the replayed queue. An error leaves them unacknowledged.
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>>;

    /// Whether it needs whole messages with their bodies, for an archive.
    fn keeps_messages(&self) -> bool {
        false
    }

    /// Saves a checkpoint. The run waits for it once the previous checkpoint permits no more messages.
    fn checkpoint(&self, checkpoint: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>>;
}

/// The run shows it as the reason of its pause, and tries again.
pub type JournalError = Box<dyn Error + Send + Sync>;
