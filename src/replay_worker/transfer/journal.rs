//! What a run reports to its worker: audit records, checkpoints and progress.

use std::error::Error;
use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_replay::edit::EditRecord;
use redrive_replay::engine::outcome::{Activity, Checkpoint, Counts};
use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::settings::RunFence;

/// One moved message as the audit trail keeps it: never the body.
#[derive(Clone, Debug, PartialEq)]
pub struct MovedMessage {
    /// The message as it was read, without its body.
    pub message: Arc<Message>,
    /// The exchange and routing key that it was published to; `None` for a discard.
    pub target: Option<(String, String)>,
    /// Its fingerprint in the replayed queue.
    pub fingerprint: Option<Fingerprint>,
    /// Its replay id.
    pub replay_id: Option<String>,
    /// The hashes of an edited message.
    pub edit: Option<EditRecord>,
    /// Milliseconds since 1970.
    pub time: u64,
}

/// Stores audit records and checkpoints.
pub(crate) trait TransferJournal: Send + Sync {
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
pub(crate) type JournalError = Box<dyn Error + Send + Sync>;

/// The current state of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunReport {
    /// Whether messages move, or why they don't.
    pub activity: Activity,
    /// Whether the run is paused without the lock on its queue.
    pub has_released_queue: bool,
    /// The end marker, once it is set.
    pub fence: Option<RunFence>,
    /// The message counts.
    pub counts: Counts,
    /// The current rate, in messages per second.
    pub rate: f64,
    /// Whether the worker has not opened the queue yet.
    pub is_connecting: bool,
    /// When the next test begins, if the replay guard has paused the run.
    pub next_test: Option<jiff::Timestamp>,
    /// The moved messages that the replay guard has found among the dead letters.
    pub returned: u64,
}
