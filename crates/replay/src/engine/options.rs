//! Settings of the engine that follow from the plan, the target and earlier workers.

use std::time::Duration;

use jiff::Timestamp;

use crate::exits::{TargetExpiry, TargetPermit};
use crate::message::broker::BrokerKind;
use crate::settings::setting_names::{NamedSetting, SettingNames};
use crate::words::BrokerWords;

#[derive(Clone, Debug, Default)]
pub struct EngineOptions {
    /// Whether messages move only with the permit of a [`TargetObservation`].
    pub needs_permit: bool,
    /// Whether a target without consumers gets a few messages, for consumers that poll or are scaled to zero.
    pub wakes_consumers: bool,
    /// Whether the run is one round of an adaptive replay, and takes turns with other readers.
    pub is_round: bool,
    pub extent: ReadExtent,
    /// Set for the drivers of released versions, which pass each acknowledgement to the queue on its own.
    pub has_unbatched_acks: bool,
    /// The messages of an exact plan, including moved ones. A pass ends when it has found them.
    pub planned: Option<u64>,
    /// The messages that a read before the run has requeued, at most. A pass receives all of them before it ends.
    pub requeued: u64,
    pub pending_test: Option<PendingTest>,
    /// The queue that must confirm a copy of each message before it is published.
    pub originals_queue: Option<String>,
    pub broker: BrokerKind,
    /// How the reason for a pause names a setting.
    pub names: SettingNames,
}

impl EngineOptions {
    pub fn words(&self) -> BrokerWords {
        self.broker.capabilities().words
    }

    pub(super) fn describe_wait_for_consumers(&self) -> String {
        format!(
            "the results of the moved {messages} are not known yet: wait for the consumers, or set {} to 0s to move without their results",
            self.names.name(NamedSetting::WAIT_FOR_RETURNS),
            messages = self.words().messages
        )
    }

    /// Why the run waits after a refused publish.
    pub(super) fn describe_refusal(&self) -> String {
        let by_target = format!("the target refuses {}; they are published again", self.words().messages);
        match &self.originals_queue {
            Some(queue) => format!("{queue:?} is missing or refuses the originals, or {by_target}"),
            None => by_target,
        }
    }
}

/// What a check of the queues has found out about the target.
#[derive(Clone, Debug)]
pub struct TargetObservation {
    pub permit: TargetPermit,
    pub expiry: Option<TargetExpiry>,
    /// The messages that have failed for good, and that no read of a queue finds. Only the growth matters.
    pub uncollected: Option<u64>,
    /// `None` if the run waits for no evidence.
    pub consumers: Option<ConsumerEvidence>,
}

impl TargetObservation {
    pub fn new(permit: TargetPermit) -> Self {
        Self { permit, expiry: None, uncollected: None, consumers: None }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct ConsumerEvidence {
    /// The replayed messages that need no further wait.
    pub finished: u64,
    /// The new dead letters outside the replayed queue.
    pub arrived_elsewhere: u64,
    /// Whether the deadline leaves no time to wait for more evidence.
    pub is_out_of_time: bool,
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
    UntilDrained(LeasedRun),
}

impl ReadExtent {
    pub fn leased(self) -> Option<LeasedRun> {
        if let Self::UntilDrained(run) = self { Some(run) } else { None }
    }
}

/// A run from a queue that has no order, no lock and only approximate counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeasedRun {
    /// How long a moved message takes to be a dead letter again, if that is known.
    pub failure_time: Option<Duration>,
    /// Whether test messages precede all others.
    pub tests_first: bool,
}

/// A pause of the replay guard that an earlier worker has left unfinished.
#[derive(Clone, Copy, Debug)]
pub struct PendingTest {
    pub at: Timestamp,
    /// The messages that had come back by then.
    pub returned: u64,
}
