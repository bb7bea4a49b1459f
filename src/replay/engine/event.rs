//! The events that the engine receives, and the commands that it gives to its driver.

use std::time::Duration;

use super::super::outcome::{Checkpoint, RunEnd};
use super::super::run::{KeptReason, Limits, ReplayControls, RunFence};

/// A message that was read, until it is settled or returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tag {
    /// Which opening of the origin queue it belongs to; events of earlier ones are ignored.
    pub pass: u32,
    /// The channel that it was read on.
    pub channel: u16,
    /// Its delivery tag there; each is one more than the one before.
    pub number: u64,
}

/// The number of an order, by which its answer is known. Answers to orders that do not
/// matter any more are ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CommandNumber(pub u64);

/// A decision without the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PublishOutcome {
    /// Publish it; the flag selects the queue for messages replayed too often.
    Publish {
        /// Whether it goes to the queue for those replayed too often.
        over_limit: bool,
    },
    /// Record it and delete it.
    Discard,
    /// Leave it where it is.
    Leave {
        /// Why.
        why: KeptReason,
        /// The message id for the status, where the message is named there.
        name: Option<String>,
    },
}

/// What the engine works with from the start.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The limits of the run.
    pub limits: Limits,
    /// Pace, guard and holds at the start.
    pub orders: ReplayControls,
    /// The checkpoint of an earlier worker.
    pub checkpoint: Option<Checkpoint>,
    /// The ready messages when the run was planned: together with the fence this gives the usual arrival rate.
    pub planned: Option<RunFence>,
}

/// What the driver reports.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineEvent {
    /// The origin queue can be read, and so many are ready; this run holds no unacknowledged messages.
    Opened {
        /// Messages ready.
        ready: u64,
    },
    /// A message was read and classified.
    Read {
        /// Which.
        tag: Tag,
        /// How much it takes on the wire, about.
        bytes: u64,
        /// What is to become of it.
        decision: PublishOutcome,
    },
    /// The consumer is cancelled, and whatever it still brought was reported.
    Cancelled,
    /// The target's broker has it for sure.
    Confirmed(Tag),
    /// It was routed nowhere.
    Returned(Tag),
    /// The target's broker refused it.
    Refused(Tag),
    /// The records of this order are written.
    Recorded(CommandNumber),
    /// They are not, with the reason in words.
    RecordFailed(CommandNumber, String),
    /// The broker has every acknowledgement and return ordered before this flush.
    Flushed(CommandNumber),
    /// The checkpoint of this order is kept.
    Checkpointed(CommandNumber),
    /// It is not, with the reason in words.
    CheckpointFailed(CommandNumber, String),
    /// What a check showed.
    QueuesChecked {
        /// Which check.
        order: CommandNumber,
        /// Messages ready in the origin queue.
        ready: u64,
        /// The target, where it is one queue.
        target: Option<TargetQueueState>,
    },
    /// The messages of this run that are in the origin queue again are counted.
    ReturnsCounted(CommandNumber, Counted),
    /// The broker takes no publishes for now.
    Blocked,
    /// It takes them again.
    Unblocked,
    /// A connection, a channel or the consumer is gone; the driver has closed the rest, so
    /// that everything unacknowledged is back in the origin queue.
    Lost,
    /// As [`EngineEvent::Lost`], because the broker takes no publishes to the target, now or later,
    /// with the reason in words.
    Failed(String),
    /// Pace, guard or holds changed.
    Ordered(ReplayControls),
    /// The worker is to stop: settle, and leave the rest to another.
    Stop,
    /// Time has passed.
    Tick,
}

/// The result of a count of returned messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// So many of this run are in the origin queue again.
    Returned(u64),
    /// The queue holds more messages than the run may read. Every new dead letter counts as returned.
    TooMany,
    /// The connection was lost meanwhile.
    Lost,
}

/// What a passive declaration shows of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetQueueState {
    /// Messages ready there.
    pub ready: u64,
    /// Its consumers.
    pub consumers: u64,
}

/// What the driver is to do, in this order.
#[derive(Clone, Debug, PartialEq)]
pub enum EngineCommand {
    /// Connect, take the lock, and count the ready messages.
    Open {
        /// So many should be ready, once the broker has taken back what was held before.
        expected: u64,
    },
    /// Consume on this new channel, after cancelling the previous consumer, whose deliveries remain unacknowledged.
    Consume {
        /// The pass that messages read from now on belong to.
        pass: u32,
        /// The channel.
        channel: u16,
        /// How many unacknowledged messages this consumer may have.
        prefetch: u16,
    },
    /// Cancel the consumer.
    Cancel,
    /// Publish it, mandatory and with a confirm.
    Publish(Tag),
    /// Write the records of these.
    Record(CommandNumber, Vec<Tag>),
    /// Its content is not needed any more.
    Forget(Tag),
    /// Acknowledge on the origin queue.
    Ack {
        /// The channel.
        channel: u16,
        /// The delivery tag.
        number: u64,
        /// Whether all below are meant too.
        multiple: bool,
    },
    /// Return to the origin queue everything unacknowledged of this channel, before what is
    /// returned next.
    Return {
        /// The channel.
        channel: u16,
        /// How many messages that are.
        messages: u64,
    },
    /// Make sure that the broker has what was acknowledged and returned.
    Flush(CommandNumber),
    /// Keep this, after those ordered before.
    Checkpoint(CommandNumber, Checkpoint),
    /// Count the origin queue and the target.
    CheckQueues(CommandNumber),
    /// Count the messages of this run that are in the origin queue again.
    CountReturns(CommandNumber),
    /// Close both connections at once, whatever is under way.
    Close,
    /// It is over; nothing is unacknowledged.
    End(RunEnd),
}

/// Milliseconds of a moment that counts from 1970.
pub(super) fn millis(moment: Duration) -> u64 {
    u64::try_from(moment.as_millis()).unwrap_or(u64::MAX)
}
