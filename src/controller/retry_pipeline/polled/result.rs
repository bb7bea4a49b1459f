//! The result of one poll, for any broker.

use std::time::Duration;

use redrive_resources::Broker;
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_topology::desired::QueuePurpose;
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::observed::Totals;
use redrive_topology::rights::UsedName;

use super::super::conditions::{ConditionUpdate, listed, update};
use crate::controller::queue_metrics::QueueNumbers;

#[derive(Debug)]
pub(super) struct PollResult {
    pub(super) blocker: Option<PollBlocker>,
    /// What the poll has verified, if there is no blocker.
    pub(super) verified: &'static str,
    /// The condition of the dead-letter queue.
    pub(super) health: ConditionUpdate,
    pub(super) collector_health: Option<ConditionUpdate>,
    pub(super) queues: Vec<QueueNumbers>,
    /// Whether the count of dead letters is unfinished.
    pub(super) is_counting: bool,
    /// Whether the broker dead-letters other queues to the pipeline's DLQ.
    pub(super) has_other_sources: bool,
    pub(super) retention: Option<Duration>,
}

impl PollResult {
    pub(super) fn new(verified: &'static str, health: ConditionUpdate, blocker: Option<PollBlocker>) -> Self {
        Self {
            blocker,
            verified,
            health,
            collector_health: None,
            queues: Vec::new(),
            is_counting: false,
            has_other_sources: false,
            retention: None,
        }
    }
}

/// Why the pipeline is not Ready, although the broker answers.
#[derive(Debug, thiserror::Error)]
pub(super) enum PollBlocker {
    #[error("the {0} does not exist: create it, or correct the name")]
    MissingQueue(UsedName),
    #[error("{0}")]
    UnreadableTopic(String),
    #[error("{0}")]
    UnusableLedger(String),
    #[error(
        "the ledger {0:?} was deleted or recreated, so replays would repeat records: to continue with a new ledger, delete this pipeline and apply it again"
    )]
    ReplacedLedger(String),
    #[error(
        "the dead-letter queue {0:?} has a redrive policy, so reads would move its messages: remove the policy, or correct deadLetter.name"
    )]
    UnsafeQueue(String),
    /// A collector's streams can't match the spec, or would miss terminated messages.
    #[error("{message}")]
    Undeclared { reason: PipelineReason, message: String },
}

impl PollBlocker {
    pub(super) fn reason(&self, broker: &Broker) -> PipelineReason {
        match self {
            Self::MissingQueue(_) => broker.missing_queue_reason(),
            Self::UnreadableTopic(_) => PipelineReason::Forbidden,
            Self::UnusableLedger(_) => PipelineReason::Blocked,
            Self::ReplacedLedger(_) => PipelineReason::LedgerReplaced,
            Self::UnsafeQueue(_) => PipelineReason::QueueUnsafeToRead,
            Self::Undeclared { reason, .. } => *reason,
        }
    }
}

/// `problems` are the checks that make the condition False, the most urgent first. Any other warning makes it Unknown.
pub(super) fn to_health(
    broker: &Broker,
    problems: &[(FindingCode, PipelineReason)],
    findings: &[Finding],
) -> ConditionUpdate {
    let condition = broker.health_condition();
    let serious = Vec::from_iter(findings.iter().filter(|finding| finding.severity > Severity::Info));
    let message = listed(serious.iter().map(|finding| finding.message.clone()).collect());
    match problems.iter().find(|(code, _)| serious.iter().any(|finding| finding.code == *code)) {
        Some((_, reason)) => update(condition, "False", *reason, message),
        None if serious.is_empty() => {
            let noun = broker.capabilities().words.queue;
            update(
                condition,
                "True",
                PipelineReason::Healthy,
                format!("no problem of the dead-letter {noun} was detected"),
            )
        }
        None => update(condition, "Unknown", PipelineReason::Inconclusive, message),
    }
}

pub(super) fn to_numbers(role: QueuePurpose, name: &str, count: Option<u64>) -> QueueNumbers {
    let count = count.and_then(|count| i64::try_from(count).ok());
    QueueNumbers {
        name: name.to_owned(),
        role,
        delay: None,
        max_length: None,
        totals: Totals { messages: count, ready: count, unacknowledged: None },
        dead_lettering: 0,
        consumers: None,
        deliveries: None,
        filled: None,
    }
}

pub(super) fn unchecked(condition: PipelineCondition) -> ConditionUpdate {
    update(condition, "Unknown", PipelineReason::Progressing, "not checked yet")
}
