//! Appending messages to one queue, as a restore does.

use futures::future::BoxFuture;
use redrive_dead_letter::message::{Message, MessageOrigin, Properties};
use redrive_replay::exits::{ExitQuery, OutgoingMessages, RunDepth, TargetExit, TargetExits, TargetPermit};

use super::error::BrokerError;

/// A connection that publishes to one queue, and to no other.
pub trait QueueWriter: Send + Sync {
    /// The user who publishes.
    fn user(&self) -> &str;

    /// Fails if the user may not publish. A restore that only reopens records needs no such permission.
    fn require_permission(&self) -> Result<(), BrokerError> {
        Ok(())
    }

    /// Refuses properties that would make the broker close the connection.
    fn check(&self, _properties: &Properties) -> Result<(), UnpublishableMessage> {
        Ok(())
    }

    /// Refuses a message that the queue would refuse. Returns a warning if the queue can't keep a part of it.
    fn check_content(&self, _message: &AppendedMessage) -> Result<Option<&'static str>, ContentRefusal> {
        Ok(None)
    }

    /// Why this queue is the wrong place for an exported message, with the remedy.
    fn refusal(&self, _exported: &Message) -> Option<String> {
        None
    }

    /// What the user should know before an exported message is added to this queue.
    fn warning(&self, _exported: &Message) -> Option<&'static str> {
        None
    }

    /// Whether the message that was exported is known to be a dead letter of this queue still.
    fn has_waiting_original(&self, _exported: &Message) -> bool {
        false
    }

    /// Publishes in order, and waits for all confirms.
    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt>;

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }
}

/// The lock of a queue's readers, in the hands of a writer.
pub trait QueueLock: Send + Sync {
    /// False if the user may not take the lock, and the policy permits that.
    fn is_taken(&self) -> bool;

    /// Whether the lock has ended with its connection.
    fn is_lost(&self) -> bool;

    /// Reads the exits of the queue, with counts that cover its present messages. `None` if the queue does not exist.
    fn watch_room<'a>(
        &'a self,
        query: ExitQuery,
        messages: OutgoingMessages,
    ) -> BoxFuture<'a, Result<Option<Box<dyn QueueRoom + 'a>>, BrokerError>>;

    fn release(self: Box<Self>) -> BoxFuture<'static, ()>;
}

/// How many messages a queue can take without losing any.
pub trait QueueRoom: Send + Sync {
    /// The exits by the last read.
    fn exits(&self) -> TargetExits;

    /// What limits the room, with the remedy.
    fn describe_limit(&self) -> String {
        self.exits().limiting().map(TargetExit::refusal).unwrap_or_default()
    }

    /// Counts the queue, for messages of this size.
    fn permit(
        &self,
        messages: OutgoingMessages,
        run: RunDepth,
    ) -> BoxFuture<'_, Result<TargetPermit, BrokerError>>;
}

/// A message whose properties have passed [`QueueWriter::check`].
#[derive(Debug)]
pub struct AppendedMessage {
    pub origin: MessageOrigin,
    pub properties: Properties,
    pub body: Vec<u8>,
}

/// Why the broker would close the channel for a message.
#[derive(Debug, thiserror::Error)]
pub enum UnpublishableMessage {
    #[error("the headers exceed the broker's frame_max of {0} bytes: shorten them")]
    LargeHeaders(usize),
    #[error("a property or the name of a header is longer than 255 bytes: shorten it")]
    LongString,
    #[error("the expiration is invalid: write milliseconds as a string, such as \"60000\"")]
    InvalidExpiration,
}

/// Why a queue can't store the content of a message.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ContentRefusal(pub Box<dyn std::error::Error + Send + Sync>);

/// Why a batch is not completely in the queue.
#[derive(Debug, thiserror::Error)]
pub enum QueueWriteError {
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error(
        "the queue refuses messages: if it is full, make room or choose another queue; otherwise check its nodes"
    )]
    Refused,
    #[error("the body exceeds the broker's max_message_size")]
    LargeBody,
    #[cfg(feature = "kafka")]
    #[error("the topic refuses a record: {0}")]
    Rejected(String),
    #[error(transparent)]
    Unsendable(#[from] ContentRefusal),
    #[error("the queue was deleted")]
    Deleted,
    #[error("the broker does not confirm messages: check whether it has a memory or disk alarm")]
    Stalled,
}

/// Whether a message of a batch is in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    Confirmed,
    /// It was refused, or never published.
    Absent,
    InDoubt,
}

/// The result of a batch.
pub struct BatchReceipt {
    /// One for each message, in order.
    pub outcomes: Vec<WriteOutcome>,
    /// The first error; `None` if all messages are confirmed.
    pub error: Option<QueueWriteError>,
}

#[cfg(any(feature = "kafka", feature = "nats", feature = "sqs"))]
impl BatchReceipt {
    /// `results` are those of the first messages. The others were never published.
    pub(crate) fn from_results(
        batch: &[AppendedMessage],
        results: impl IntoIterator<Item = Result<(), (WriteOutcome, QueueWriteError)>>,
    ) -> Self {
        let mut receipt = Self { outcomes: vec![WriteOutcome::Absent; batch.len()], error: None };
        for (outcome, result) in receipt.outcomes.iter_mut().zip(results) {
            *outcome = match result {
                Ok(()) => WriteOutcome::Confirmed,
                Err((outcome, error)) => {
                    receipt.error.get_or_insert(error);
                    outcome
                }
            };
        }
        receipt
    }
}
