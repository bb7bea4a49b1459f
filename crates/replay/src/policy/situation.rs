//! What a policy decides from.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;

use crate::engine::PassState;
use crate::evidence::Evidence;
use crate::keys::KeySequence;
use crate::recovery::adaptive::AdaptiveSettings;
use crate::results::progress::FailureTime;
use crate::settings::setting_names::SettingNames;
use crate::settings::{ReplayControls, RunFence};

/// What the plan and the broker's checks have found out about a part. None of it changes during a run.
#[derive(Clone, Debug, Default)]
pub struct PartFacts {
    /// The number of messages to move.
    pub total: u64,
    /// The messages of an exact plan, including those above the limit.
    pub planned: Option<u64>,
    /// Whether the queue was too long for the plan to read it all.
    pub exceeds_scan_limit: bool,
    /// The ready messages when it was planned.
    pub depth_at_plan: Option<RunFence>,
    /// False if the target only stores the messages, or they are discarded.
    pub reaches_consumers: bool,
    /// Whether the driver can read the consumers' progress, and the queues after the last pass.
    pub is_observed: bool,
    /// Whether messages move only with the permit of a check of the target.
    pub needs_permit: bool,
    /// Whether recovery has created it. A target without consumers then gets a few messages, to wake them.
    pub is_automatic: bool,
    /// Whether a target without consumers gets test messages, so that an autoscaler starts one.
    pub wakes_consumers: bool,
    /// Whether moved messages can be dead letters in a queue that the run reads.
    pub has_failure_queues: bool,
    pub failure_time: FailureTime,
    pub adaptive: Option<AdaptiveMode>,
    pub leased: Option<LeasedRun>,
    /// The records that share a key, and so must keep their order.
    pub key_sequences: Arc<Vec<KeySequence>>,
    pub broker: BrokerKind,
    /// How a sentence names a setting.
    pub names: SettingNames,
}

impl PartFacts {
    pub(crate) fn words(&self) -> BrokerWords {
        self.broker.capabilities().words
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct AdaptiveMode {
    pub settings: AdaptiveSettings,
    /// Whether an earlier replay has overloaded the dependency.
    pub follows_overload: bool,
    /// Limits the first round, because an overload from the start would look like the usual share of failures.
    pub first_rate_limit: Option<u32>,
}

/// A run from a queue that has no order, no lock and only approximate counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeasedRun {
    /// How long a moved message takes to be a dead letter again, if that is known.
    pub failure_time: Option<Duration>,
    /// Whether test messages precede all others.
    pub tests_first: bool,
}

/// What the policies of a part have found. It outlasts their worker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PolicyFindings {
    /// When the next test begins, if failures have paused the run.
    pub next_test: Option<Timestamp>,
    /// The moved messages that were found among the dead letters.
    pub returned: u64,
    /// The moved messages whose result is not known.
    pub unfinished: u64,
    /// The lowest rate that has made messages fail.
    pub harmful_rate: Option<u32>,
    /// Whether a message has returned without Redrive's headers.
    pub has_dropped_headers: bool,
    /// The messages that have moved before earlier ones were finished, to meet the deadline.
    pub moved_for_deadline: u64,
}

/// One part of a run at one time.
pub(crate) struct Situation<'a> {
    pub(crate) now: Timestamp,
    /// What the user has requested.
    pub(crate) controls: &'a ReplayControls,
    pub(crate) facts: &'a PartFacts,
    pub(crate) evidence: &'a Evidence,
    pub(crate) pass: PassState,
    /// `None` before the first pass.
    pub(crate) fence: Option<RunFence>,
    /// The messages that have left the replayed queue for the target.
    pub(crate) replayed: u64,
    /// Those that have left it for the queue of the replay limit.
    pub(crate) quarantined: u64,
    /// The published messages that have not left it yet.
    pub(crate) unsettled: u64,
    pub(crate) deadline: Timestamp,
    /// The time from the first move to the deadline.
    pub(crate) time_limit: Duration,
    /// Whether the new dead letters can be those of other parts.
    pub(crate) shares_queue: bool,
}

impl Situation<'_> {
    /// How many more messages may be published before `limit` have moved.
    pub(crate) fn room_up_to(&self, limit: u64) -> u64 {
        match limit {
            u64::MAX => limit,
            _ => limit.saturating_sub(self.replayed + self.unsettled),
        }
    }
}
