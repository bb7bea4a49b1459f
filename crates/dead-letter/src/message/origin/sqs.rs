//! The parts of an SQS message for which [`Message`] has no field.

use std::collections::BTreeMap;

use crate::message::Message;

pub const FIFO_SUFFIX: &str = ".fifo";

/// What has put a message into its dead-letter queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeadLetterWriter {
    /// A consumer's own copy, or any other sender that is not recognised.
    #[default]
    Consumer,
    /// SQS itself, after `maxReceiveCount` receives.
    RedrivePolicy,
    /// The body is an invocation record, with the payload and the error.
    LambdaDestination,
    /// The body is the payload, and nothing names the function.
    LambdaDeadLetterQueue,
    EventBridge,
    /// The body is the request to the target's API, and can be truncated.
    Scheduler,
    Sns,
    /// The body has only the positions of records in a stream.
    StreamPointer,
}

impl DeadLetterWriter {
    /// [`Self::Consumer`] for a message that is not from SQS.
    pub fn of(message: &Message) -> Self {
        message.origin.sqs().map(|sqs| sqs.writer).unwrap_or_default()
    }
}

/// It has nothing that differs between two reads. `MessageId` is in the property `message_id`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SqsMetadata {
    /// The queue that it was read from.
    pub queue_arn: String,
    /// `SentTimestamp`, in milliseconds since 1970.
    pub sent_at: Option<u64>,
    pub group: Option<String>,
    pub sequence_number: Option<String>,
    /// It can be a hash of the body, so it is hidden wherever the body is.
    pub deduplication_id: Option<String>,
    /// `DeadLetterQueueSourceArn`, which only SQS can set. A restored message lacks it.
    pub source_arn: Option<String>,
    /// `AWSTraceHeader`.
    pub trace: Option<String>,
    /// The data types of attributes. Plain `String` and `Binary` are listed only for names that resemble Redrive's.
    pub types: BTreeMap<String, String>,
    /// Derived when the message is read, as `failed_resource` is, so that no edit changes them.
    pub writer: DeadLetterWriter,
    /// The ARN or the name of what has failed, as the writer has recorded it.
    pub failed_resource: Option<String>,
}

impl SqsMetadata {
    pub fn listed_type(&self, attribute: &str) -> Option<&str> {
        self.types.get(attribute).map(String::as_str)
    }
}

pub fn is_fifo(queue: &str) -> bool {
    queue.ends_with(FIFO_SUFFIX)
}
