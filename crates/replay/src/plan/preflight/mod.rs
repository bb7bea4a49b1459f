//! Preflight checks: errors, warnings and notes about a run, before any message moves.
//!
//! Guarantees: no I/O; one finding for each problem, in a fixed order; the name of a check never changes, and its
//! message names the next step. Left out: problems that show only when the run begins, such as another client's
//! exclusive consumer.

mod from;
mod messages;
mod target;

use std::cmp::Reverse;
use std::time::Duration;

use redrive_topology::names;
use redrive_topology::read_safety::ReadRefusal;

use super::counts::SelectionCounts;
use super::facts::PreflightFacts;
pub use super::finding::{PreflightFinding, PreflightSeverity};
use super::groups::BLOCKED_CHECK;
use crate::message::broker::BrokerKind;
use crate::settings::RunGuard;
use crate::settings::setting_names::SettingNames;
use crate::words::BrokerWords;

/// The finding of a plan that has read only a part of the queue.
pub const SCAN_LIMIT_CHECK: &str = "ScanLimit";

/// The finding of a plan that leaves the dead letters of other queues.
pub const OTHER_QUEUES_CHECK: &str = "OtherQueues";

pub const NO_CONSUMER_CHECK: &str = "TargetNoConsumers";

/// The finding that names the subject of replayed messages. A run compares its text with the plan's.
pub const TARGET_SUBJECT_CHECK: &str = "TargetSubject";
pub const FANOUT_CHECK: &str = "TargetFanout";
const INCOMPATIBLE_CHECK: &str = "Incompatible";
const UNKNOWN_QUEUE_CHECK: &str = "UnknownQueue";
pub const NO_SUCH_CAUSE_CHECK: &str = "NoSuchCause";
pub const NO_SUCH_MESSAGE_CHECK: &str = "NoSuchMessage";

pub const SETTINGS_UNKNOWN_CHECK: &str = "TargetSettingsUnknown";
pub const GROUPS_UNKNOWN_CHECK: &str = "TargetGroupsUnknown";
pub const PARTITION_UNKNOWN_CHECK: &str = "PartitionUnknown";

/// The warnings about unknown facts that can make a replay harmful. A command asks before it continues.
pub const UNKNOWN_CHECKS: [&str; 3] = [SETTINGS_UNKNOWN_CHECK, GROUPS_UNKNOWN_CHECK, PARTITION_UNKNOWN_CHECK];

/// The finding for identical messages.
pub const COLLIDING_IDS_CHECK: &str = "CollidingIds";

/// The findings that explain why messages have stayed. The result of a replay repeats them.
pub const STAYING_CHECKS: [&str; 8] = [
    BLOCKED_CHECK,
    EDIT_CHECK,
    SUPERSEDED_CHECK,
    INCOMPATIBLE_CHECK,
    OTHER_QUEUES_CHECK,
    UNKNOWN_QUEUE_CHECK,
    NO_SUCH_CAUSE_CHECK,
    NO_SUCH_MESSAGE_CHECK,
];

pub const EDIT_CHECK: &str = "EditNotApplicable";
const SUPERSEDED_CHECK: &str = "Superseded";

/// Follows the words "some messages".
pub fn describe_superseded(words: BrokerWords) -> String {
    format!(
        "are the originals of edited or replayed {}, and stay: to replay them, select them with --header x-redrive-superseded=true",
        words.messages
    )
}

/// The settings of a run that affect the findings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestedRun {
    /// The target may reach more than one queue.
    pub allow_fanout: bool,
    /// Messages keep their own time to live.
    pub keep_expiration: bool,
    /// The run's time limit, counted from the first moved message.
    pub deadline: Duration,
    /// The maximum number of messages to read.
    pub scan_limit: u64,
}

/// The findings about RabbitMQ's objects. `refusals` concern the replayed queue, and `exits` the target.
pub fn object_findings(
    facts: &PreflightFacts,
    refusals: &[ReadRefusal],
    exits: Vec<PreflightFinding>,
    asked: RequestedRun,
    guard: &RunGuard,
    names: SettingNames,
) -> Vec<PreflightFinding> {
    let mut found = PreflightFindings::default();
    from::check(facts, refusals, &asked, names, &mut found);
    target::check(facts, &asked, guard, names, &mut found);
    // An exit knows the routes of the selected messages, so its finding is the more exact one.
    found.0.retain(|general| exits.iter().all(|exit| exit.check != general.check));
    found.0.extend(exits);
    found.0
}

/// What the findings about messages must know of their read, on any broker.
#[derive(Clone, Copy, Debug)]
pub struct PlannedRead {
    /// The ready messages of the replayed queue, if it was counted.
    pub ready: Option<u64>,
    /// In bytes; 0 for no limit.
    pub max_header_size: u32,
    pub is_discard: bool,
    pub broker: BrokerKind,
}

/// A broker's findings and those about the selected messages, the most severe first.
pub fn with_message_findings(
    of_broker: Vec<PreflightFinding>,
    read: PlannedRead,
    asked: RequestedRun,
    summary: Option<&SelectionCounts>,
    names: SettingNames,
) -> Vec<PreflightFinding> {
    let mut found = PreflightFindings(of_broker);
    if let Some(summary) = summary {
        messages::check(read, &asked, summary, names, &mut found);
    }
    let mut findings = found.0;
    // The sort is stable, so findings of one severity keep their order.
    findings.sort_by_key(|finding| Reverse(finding.severity));
    findings
}

/// The findings so far.
#[derive(Default)]
struct PreflightFindings(Vec<PreflightFinding>);

impl PreflightFindings {
    fn add(&mut self, severity: PreflightSeverity, check: &'static str, message: impl Into<String>) {
        self.0.push(PreflightFinding { severity, check, message: message.into() });
    }

    fn error(&mut self, check: &'static str, message: impl Into<String>) {
        self.add(PreflightSeverity::Error, check, message);
    }

    fn warning(&mut self, check: &'static str, message: impl Into<String>) {
        self.add(PreflightSeverity::Warning, check, message);
    }

    fn info(&mut self, check: &'static str, message: impl Into<String>) {
        self.add(PreflightSeverity::Info, check, message);
    }
}

/// Formats a duration for users.
fn span(span: Duration) -> String {
    names::duration(i64::try_from(span.as_millis()).unwrap_or(i64::MAX))
}
