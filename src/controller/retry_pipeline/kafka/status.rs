//! The status of a pipeline on Kafka.

use super::super::conditions::{self, ConditionUpdate, listed, update};
use super::super::obstacle::Obstacle;
use super::super::update_status::{set_conditions, set_depths};
use super::poll::{PolledTopics, TopicBlocker};
use crate::api::conditions::PipelineCondition::{
    AtLeastOnce, DeadLetterTopicHealthy, Drifted, Ready, Reconciling, Stalled, Suspended,
};
use crate::api::conditions::PipelineReason;
use crate::api::{RetryPipeline, RetryPipelineStatus};
use crate::replay::plan::preflight::{PreflightFinding, PreflightSeverity};

/// The checks that make a dead-letter topic unhealthy, the most urgent first.
const TOPIC_PROBLEMS: [(&str, PipelineReason); 6] = [
    ("DeadLetterTopicMissing", PipelineReason::TopicNotFound),
    ("DeadLetterTopicCompacted", PipelineReason::TopicCompacted),
    ("DeadLettersExpiring", PipelineReason::RecordsExpiring),
    ("ConsumerGroupMissing", PipelineReason::GroupNotFound),
    ("DeadLetterTopicTooSmall", PipelineReason::TopicTooSmall),
    ("DeadLetterTopicLimited", PipelineReason::TopicSizeLimited),
];

pub(super) fn record_poll(status: &mut RetryPipelineStatus, object: &RetryPipeline, polled: &PolledTopics) {
    let health = topic_health(&polled.findings);
    let mut updates = match &polled.blocker {
        Some(blocker) => of_blocker(blocker),
        None => of_ready(&health, object.spec.broker.consumer_group()),
    };
    updates.extend([
        health,
        update(Suspended, "False", PipelineReason::Reconciled, "the pipeline is not suspended"),
    ]);
    set_applicable(status, object, updates);
    status.observed_generation = object.metadata.generation;
    if polled.blocker.is_none() {
        status.applied_generation = object.metadata.generation;
    }
    let depths = polled.queues.iter().map(|queue| (queue.role.clone(), queue.name.clone(), queue.totals));
    set_depths(status, &Vec::from_iter(depths));
}

pub(super) fn record_obstacle(
    status: &mut RetryPipelineStatus,
    object: &RetryPipeline,
    obstacle: &Obstacle,
    is_stalled: bool,
) {
    let mut updates = conditions::of_obstacle(object, obstacle, is_stalled);
    updates.push(update(DeadLetterTopicHealthy, "Unknown", PipelineReason::Progressing, "not checked yet"));
    set_applicable(status, object, updates);
    status.broker_address_hash = None;
    if is_stalled {
        status.observed_generation = object.metadata.generation;
    }
}

/// Leaves out the conditions that describe a topology.
fn set_applicable(status: &mut RetryPipelineStatus, object: &RetryPipeline, updates: Vec<ConditionUpdate>) {
    set_conditions(status, object, updates);
    status.conditions.retain(|known| known.type_ != AtLeastOnce.as_str() && known.type_ != Drifted.as_str());
}

/// A topic that endangers its records leaves the pipeline Ready, so that they can still be replayed.
fn of_ready(health: &ConditionUpdate, group: Option<&str>) -> Vec<ConditionUpdate> {
    let mut message = "the topics exist, and the ledger is writable".to_owned();
    if health.status == "False" {
        message.extend([", but ", &health.message]);
    }
    if let Some(group) = group {
        message += &format!(
            "; counts, causes and replays leave out the dead letters of groups other than {group:?}"
        );
    }
    vec![
        update(Ready, "True", PipelineReason::Reconciled, message),
        update(Stalled, "False", PipelineReason::Reconciled, "no change by a user is needed"),
        update(Reconciling, "False", PipelineReason::Reconciled, "no changes are in progress"),
    ]
}

fn of_blocker(blocker: &TopicBlocker) -> Vec<ConditionUpdate> {
    let message = blocker.to_string();
    let reason = match blocker {
        TopicBlocker::MissingTopic(_) => PipelineReason::TopicNotFound,
        TopicBlocker::UnreadableTopic(_) => PipelineReason::Forbidden,
        TopicBlocker::UnusableLedger(_) => PipelineReason::Blocked,
        TopicBlocker::ReplacedLedger(_) => PipelineReason::LedgerReplaced,
    };
    let ready = update(Ready, "False", reason, &message);
    match blocker {
        TopicBlocker::ReplacedLedger(_) => vec![
            ready,
            update(Stalled, "True", reason, message),
            update(Reconciling, "False", reason, "a change by a user is needed"),
        ],
        // The same chart may create the topics and the ACLs, so deployment tools keep waiting.
        TopicBlocker::MissingTopic(_)
        | TopicBlocker::UnreadableTopic(_)
        | TopicBlocker::UnusableLedger(_) => vec![
            ready,
            update(Stalled, "False", PipelineReason::Progressing, "Redrive retries automatically"),
            update(Reconciling, "True", reason, message),
        ],
    }
}

fn topic_health(findings: &[PreflightFinding]) -> ConditionUpdate {
    let serious =
        Vec::from_iter(findings.iter().filter(|finding| finding.severity > PreflightSeverity::Info));
    let message = listed(serious.iter().map(|finding| finding.message.clone()).collect());
    let problem =
        TOPIC_PROBLEMS.iter().find(|(check, _)| serious.iter().any(|finding| finding.check == *check));
    match problem {
        Some((_, reason)) => update(DeadLetterTopicHealthy, "False", *reason, message),
        None if serious.is_empty() => update(
            DeadLetterTopicHealthy,
            "True",
            PipelineReason::Healthy,
            "no problem of the dead-letter topic was detected",
        ),
        None => update(DeadLetterTopicHealthy, "Unknown", PipelineReason::Inconclusive, message),
    }
}
