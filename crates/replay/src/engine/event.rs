//! The events that the engine receives, and the commands that it gives to its driver.

use std::time::Duration;

use redrive_dead_letter::message::fingerprint::Fingerprint;

use super::options::DrainedRead;
use super::outcome::Checkpoint;
use crate::selection::message_groups::GroupKey;
use crate::settings::KeptReason;

/// Identifies a message from its delivery until it is acknowledged or requeued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tag {
    /// The pass that has read it. Events of earlier passes are ignored.
    pub pass: u32,
    /// The channel that it was read on.
    pub channel: u16,
    /// Its delivery tag on that channel.
    pub number: u64,
}

/// Matches an answer with its command. Answers to outdated commands are ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CommandNumber(pub u64);

/// The classifier's decision, without the content of the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageAction {
    /// Publish it.
    Publish {
        /// Whether it goes to the queue for messages that were replayed too often.
        over_limit: bool,
    },
    /// Record it and delete it.
    Discard,
    /// Leave it in the queue.
    Leave {
        /// The reason.
        why: KeptReason,
        /// The message id, if the status lists the message.
        name: Option<String>,
    },
}

/// What the run counts a selected message as.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageLabel {
    /// The index of its part in the run.
    pub part: u8,
    /// The index of its cause in the part's plan. `None` if the plan does not list it, or the run does not ask.
    pub cause: Option<u8>,
    /// Whether it is settled without a publish, because the target gets another copy of it.
    pub is_further_copy: bool,
}

/// A message that was read and classified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveredMessage {
    pub tag: Tag,
    /// Its approximate size.
    pub bytes: u64,
    pub action: MessageAction,
    pub label: MessageLabel,
    /// Set if it is selected.
    pub fingerprint: Option<Fingerprint>,
    /// Set if it is to move as a part of its whole group.
    pub group: Option<GroupKey>,
}

impl DeliveredMessage {
    pub fn new(tag: Tag, bytes: u64, action: MessageAction) -> Self {
        Self { tag, bytes, action, label: MessageLabel::default(), fingerprint: None, group: None }
    }
}

/// What the driver reports.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineEvent {
    /// The run has the lock on the replayed queue, and holds no messages.
    Opened {
        /// Ready messages.
        ready: u64,
    },
    /// An attempt to open the queue has failed for this reason.
    OpenFailed(String),
    Read(DeliveredMessage),
    /// A leased queue delivers no more messages.
    Drained(DrainedRead),
    /// The consumer is cancelled, and all its deliveries were reported.
    Cancelled,
    /// The broker has confirmed the publish.
    Confirmed(Tag),
    /// The broker has routed the publish to no queue.
    Unroutable(Tag),
    /// The broker has refused the publish with a nack.
    Refused(Tag),
    /// The publish was never sent, because the run or its session ends.
    Withdrawn(Tag),
    /// A publish is repeated, although it may have arrived.
    PossibleDuplicate,
    /// The audit records are written.
    Recorded(CommandNumber),
    /// The audit records are not written, for this reason.
    RecordFailed(CommandNumber, String),
    /// The broker has processed every acknowledgement and requeue before this flush.
    Flushed(CommandNumber),
    /// The messages of the pending flush are still in the queue. [`EngineEvent::Failed`] must follow.
    FlushRefused,
    /// The number of flushed acknowledgements that the queue may not have applied yet.
    UnprovenAcks(u64),
    /// The checkpoint is saved.
    Checkpointed(CommandNumber),
    /// The checkpoint is not saved, for this reason.
    CheckpointFailed(CommandNumber, String),
    /// The broker has blocked the publishing connection.
    Blocked,
    /// The broker accepts publishes again.
    Unblocked,
    /// The session is still trying to publish, so that no confirm is overdue.
    StillWaiting,
    /// The broker has applied this timeout, which was not visible at the start.
    ConsumerTimeout(Duration),
    /// A connection, a channel or the consumer has ended. The driver has closed the rest, so that the broker has
    /// requeued all unacknowledged messages.
    Lost,
    /// As [`EngineEvent::Lost`], for a reason that another connection can't remove.
    Failed(String),
}

/// How many messages of the run have failed again and are in the replayed queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReturnCount {
    /// The exact number.
    Returned(u64),
    /// The queue can't be read to its end. Every new dead letter counts as returned.
    TooMany,
    /// The connection was lost during the count.
    Lost,
}

/// The result of a passive declaration of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetQueueState {
    /// Its ready messages.
    pub ready: u64,
    /// Its consumers.
    pub consumers: u64,
}

impl TargetQueueState {
    /// A queue that does not exist has no room and no consumers.
    pub const MISSING: Self = Self { ready: u64::MAX, consumers: 0 };
}

/// What the driver must do. It carries out commands in their order.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineCommand {
    /// Connect if necessary, take the lock, and count the ready messages.
    Open {
        /// The ready messages to wait for, while the broker requeues held ones.
        expected: u64,
    },
    /// Cancel the previous consumer, whose deliveries stay unacknowledged, and consume on a new channel.
    Consume {
        /// The pass that the deliveries belong to.
        pass: u32,
        /// The new channel.
        channel: u16,
        /// The consumer's prefetch.
        prefetch: u16,
    },
    /// Cancel the consumer.
    Cancel,
    /// Publish the message, mandatory and with a confirm.
    Publish(Tag),
    /// Write the audit records of these messages.
    Record(CommandNumber, Vec<Tag>),
    /// Drop the content of the message from memory.
    Forget(Tag),
    /// Acknowledge on the replayed queue.
    Ack {
        /// The channel.
        channel: u16,
        /// The delivery tag.
        number: u64,
        /// Whether lower delivery tags are acknowledged too.
        multiple: bool,
    },
    /// Requeue all unacknowledged messages of a channel, in front of those that are requeued next.
    Requeue {
        /// The channel.
        channel: u16,
        /// The number of its messages.
        messages: u64,
    },
    /// Wait until the broker has processed all earlier acknowledgements and requeues.
    Flush(CommandNumber),
    /// Save this checkpoint, after the earlier ones.
    Checkpoint(CommandNumber, Checkpoint),
    /// Count the ready messages of the replayed queue and of the target.
    CheckQueues(CommandNumber),
    /// Release the lock, so that others can read the queue. The connections stay open.
    Unlock,
    /// Close both connections immediately.
    Close,
}
