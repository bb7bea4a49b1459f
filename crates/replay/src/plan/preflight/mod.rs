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

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting;
use redrive_topology::read_safety::ReadRefusal;

use super::counts::SelectionCounts;
use super::facts::PreflightFacts;
use crate::settings::RunGuard;
use crate::settings::setting_names::SettingNames;

/// The warnings about unknown facts that can make a replay harmful. A command asks before it continues.
pub const UNKNOWN_FINDINGS: [FindingCode; 3] =
    [FindingCode::TargetSettingsUnknown, FindingCode::TargetGroupsUnknown, FindingCode::PartitionUnknown];

/// The findings that explain why messages have stayed. The result of a replay repeats them.
pub const STAYING_FINDINGS: [FindingCode; 4] =
    [FindingCode::OutdatedHeld, FindingCode::Superseded, FindingCode::Incompatible, FindingCode::OtherQueues];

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
    exits: Vec<Finding>,
    asked: RequestedRun,
    guard: &RunGuard,
    names: SettingNames,
) -> Vec<Finding> {
    let mut found = Vec::new();
    from::check(facts, refusals, &asked, names, &mut found);
    target::check(facts, &asked, guard, names, &mut found);
    // An exit knows the routes of the selected messages, so its finding is the more exact one.
    found.retain(|general| exits.iter().all(|exit| exit.code != general.code));
    found.extend(exits);
    found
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
    of_broker: Vec<Finding>,
    read: PlannedRead,
    asked: RequestedRun,
    summary: Option<&SelectionCounts>,
    names: SettingNames,
) -> Vec<Finding> {
    let mut findings = of_broker;
    if let Some(summary) = summary {
        messages::check(read, &asked, summary, names, &mut findings);
    }
    // The sort is stable, so findings of one severity keep their order.
    findings.sort_by_key(|finding| Reverse(finding.severity));
    findings
}

/// Formats a duration for users.
fn span(span: Duration) -> String {
    formatting::duration(i64::try_from(span.as_millis()).unwrap_or(i64::MAX))
}
