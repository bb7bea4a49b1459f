//! The events that the engine receives, and the commands that it gives to its driver.

use std::time::Duration;

use crate::engine::outcome::{Checkpoint, RunEnd};
use crate::settings::{KeptReason, Limits, ReplayControls, RunFence};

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

/// The initial state of the engine.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The limits of the run.
    pub limits: Limits,
    /// Pace, guard and pause at the start.
    pub controls: ReplayControls,
    /// The checkpoint of an earlier worker.
    pub checkpoint: Option<Checkpoint>,
    /// The ready messages when the run was planned. With the fence this gives the usual arrival rate.
    pub planned: Option<RunFence>,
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
    /// A message was read and classified.
    Read {
        /// The message.
        tag: Tag,
        /// Its approximate size.
        bytes: u64,
        /// What to do with it.
        decision: MessageAction,
    },
    /// The consumer is cancelled, and all its deliveries were reported.
    Cancelled,
    /// The broker has confirmed the publish.
    Confirmed(Tag),
    /// The broker has routed the publish to no queue.
    Unroutable(Tag),
    /// The broker has refused the publish with a nack.
    Refused(Tag),
    /// The audit records are written.
    Recorded(CommandNumber),
    /// The audit records are not written, for this reason.
    RecordFailed(CommandNumber, String),
    /// The broker has processed every acknowledgement and requeue before this flush.
    Flushed(CommandNumber),
    /// The checkpoint is saved.
    Checkpointed(CommandNumber),
    /// The checkpoint is not saved, for this reason.
    CheckpointFailed(CommandNumber, String),
    /// The answer to [`EngineCommand::CheckQueues`].
    QueuesChecked {
        /// The command.
        number: CommandNumber,
        /// Ready messages in the replayed queue.
        ready: u64,
        /// The target, if it is one known queue.
        target: Option<TargetQueueState>,
    },
    /// The answer to [`EngineCommand::CountReturns`].
    ReturnsCounted(CommandNumber, ReturnCount),
    /// The broker has blocked the publishing connection.
    Blocked,
    /// The broker accepts publishes again.
    Unblocked,
    /// A connection, a channel or the consumer has ended. The driver has closed the rest, so that the broker has
    /// requeued all unacknowledged messages.
    Lost,
    /// As [`EngineEvent::Lost`], for a reason that another connection can't remove.
    Failed(String),
    /// Pace, guard or pause have changed.
    ControlsChanged(ReplayControls),
    /// The worker must settle its messages and stop. Another worker continues the run.
    Stop,
    /// Time has passed.
    Tick,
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
    #[doc(hidden)]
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
    /// Scan the replayed queue for messages of this run that have failed again.
    CountReturns {
        /// The number of the answer.
        number: CommandNumber,
        /// Only messages that have moved from this time on count.
        since: Duration,
    },
    /// Release the lock, so that others can read the queue. The connections stay open.
    Unlock,
    /// Close both connections immediately.
    Close,
    /// The worker's part is over, and no message is unacknowledged.
    End(RunEnd),
}

/// Milliseconds of a time that counts from 1970.
pub(super) fn millis(moment: Duration) -> u64 {
    u64::try_from(moment.as_millis()).unwrap_or(u64::MAX)
}
