//! Settings of the engine that follow from the plan, the target and earlier workers.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;

use crate::exits::{TargetExpiry, TargetPermit};
use crate::settings::RunFence;

#[derive(Clone, Debug, Default)]
pub struct EngineOptions {
    pub extent: ReadExtent,
    /// The ready messages when the run was planned.
    pub depth_at_plan: Option<RunFence>,
    /// The messages of an exact plan, including moved ones.
    pub planned: Option<u64>,
    /// The messages that a read before the run has requeued, at most. A pass receives all of them before it ends.
    pub requeued: u64,
    pub broker: BrokerKind,
}

impl EngineOptions {
    pub fn words(&self) -> BrokerWords {
        self.broker.capabilities().words
    }

    /// Why the run waits after a refused publish.
    pub(super) fn describe_refusal(&self) -> String {
        format!("the target refuses {}; they are published again", self.words().messages)
    }
}

/// What a check of the queues has found out about the target.
#[derive(Clone, Debug)]
pub struct TargetObservation {
    pub permit: TargetPermit,
    pub expiry: Option<TargetExpiry>,
    /// The messages that have failed for good, and that no read of a queue finds. Only the growth matters.
    pub uncollected: Option<u64>,
    /// A hint for a broker whose counts are late: the target has at most so many unfinished messages now.
    pub max_unfinished: Option<u64>,
}

impl TargetObservation {
    pub fn new(permit: TargetPermit) -> Self {
        Self { permit, expiry: None, uncollected: None, max_unfinished: None }
    }
}

/// A session's report that a leased queue delivers no more messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DrainedRead {
    /// Set if an acknowledgement can uncover more messages: how many of this pass were flushed before the empty polls
    /// began. The session then reads on after each further one, and reports again.
    pub after_acks: Option<u64>,
    /// False if another reader may hide messages, or the session can hold no more.
    pub is_complete: bool,
}

/// How far a pass reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadExtent {
    /// As many messages as the queue had when the run started.
    #[default]
    AtStart,
    /// As many messages as the queue had when the run was planned.
    AtPlan,
    /// All messages. The classifier recognises each planned message, even after a crash has reordered the queue.
    WholeQueue,
    /// Until the session reports that the queue is drained, or all planned messages are read. No count is trusted.
    UntilDrained,
}
