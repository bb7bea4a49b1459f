//! Checks dead-letter topics, their ledgers, and the consumers of replayed records.

use redrive_brokers::interface::{BrokerError, BrokerStorage, DeadLetterTopics, LedgerState};
use redrive_resources::{MessageMeaning, RetryPipeline, RetryPipelineSpec};
use redrive_topology::finding::Severity;

use super::part::{CheckedPart, PartState};
use super::pipeline_report::PipelineCheckReport;
use crate::cli::CommandError;
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::BrokerAccess;

const DEAD_LETTER_TOPIC: &str = "dead-letter topic";

pub(super) async fn check(
    topics: &dyn DeadLetterTopics,
    pipeline: &RetryPipeline,
    cluster: &Cluster,
) -> Result<PipelineCheckReport, BrokerError> {
    let spec = &pipeline.spec;
    let topic = spec.dead_letter_name();
    let mut parts = check_topic(topics, &topic, Some(&spec.source.queue.name)).await?;
    parts.extend(check_ledger(topics, &topic, topics.ledger(&topic).await).await);
    parts.push(check_consumers(topics, spec).await);
    parts.push(check_outdated_choice(spec));
    Ok(PipelineCheckReport::new(pipeline, parts, cluster))
}

/// Checks one dead-letter topic, or all, without a cluster.
pub(super) async fn check_broker(
    access: &BrokerAccess,
    only_topic: Option<String>,
) -> Result<Vec<CheckedPart>, CommandError> {
    let broker = access.connect().await?.client();
    let BrokerStorage::Topics(topics) = broker.storage() else { return Ok(Vec::new()) };
    let mut parts = Vec::new();
    for topic in broker.discover("").await? {
        if only_topic.as_ref().map_or(topic.is_dead_letter_queue, |only| *only == topic.name) {
            parts.extend(
                check_topic(topics, &topic.name, topic.routes.work_queues.first().map(String::as_str))
                    .await?,
            );
            match topics.ledger(&topic.name).await {
                Ok(LedgerState { is_missing: true, refusal: None, name, .. }) => {
                    parts.push(CheckedPart::new(
                        "ledger",
                        PartState::Works,
                        format!("the first replay can create {name}"),
                    ))
                }
                ledger => parts.extend(check_ledger(topics, &topic.name, ledger).await),
            }
        }
    }
    match only_topic {
        _ if !parts.is_empty() => Ok(parts),
        Some(unlisted) => Ok(check_topic(topics, &unlisted, None).await?),
        None => Ok(vec![CheckedPart::new(
            DEAD_LETTER_TOPIC,
            PartState::NotChecked,
            "none was found: name it with --queue",
        )]),
    }
}

async fn check_topic(
    topics: &dyn DeadLetterTopics,
    topic: &str,
    work_topic: Option<&str>,
) -> Result<Vec<CheckedPart>, BrokerError> {
    let mut parts = Vec::new();
    let findings = topics.check_dead_letters(topic, work_topic).await?;
    if findings.iter().all(|finding| finding.severity == Severity::Info) {
        parts.push(CheckedPart::new(
            DEAD_LETTER_TOPIC,
            PartState::Works,
            format!("no problem of {topic} was found"),
        ));
    }
    parts.extend(findings.iter().map(|finding| CheckedPart::of_finding(DEAD_LETTER_TOPIC, finding)));
    Ok(parts)
}

async fn check_ledger(
    topics: &dyn DeadLetterTopics,
    topic: &str,
    ledger: Result<LedgerState, BrokerError>,
) -> Vec<CheckedPart> {
    let durability = match &ledger {
        Ok(ledger) if !ledger.is_missing && !ledger.is_hidden => {
            topics.compare_durability(&ledger.name, topic).await
        }
        _ => Ok(None),
    };
    let mut parts = vec![describe_ledger(ledger)];
    match durability {
        Ok(Some(finding)) if finding.severity == Severity::Error => {
            return vec![CheckedPart::of_finding("ledger", &finding)];
        }
        Ok(finding) => parts.extend(finding.map(|finding| CheckedPart::of_finding("ledger", &finding))),
        Err(error) => parts.push(CheckedPart::new("ledger", PartState::NotChecked, error)),
    }
    parts
}

fn describe_ledger(ledger: Result<LedgerState, BrokerError>) -> CheckedPart {
    let result = match ledger {
        Err(error) => Err(error.to_string()),
        Ok(LedgerState { refusal: Some(why), .. }) => Err(why),
        Ok(ledger) if ledger.is_missing => Err(format!("{} does not exist", ledger.name)),
        Ok(ledger) => Ok(format!("{} is writable", ledger.name)),
    };
    CheckedPart::of("ledger", result)
}

/// Only the team knows whether a later record replaces an earlier one.
fn check_outdated_choice(spec: &RetryPipelineSpec) -> CheckedPart {
    let (state, message) = match spec.replay_policy.as_ref().and_then(|policy| policy.messages_are) {
        None => (
            PartState::Note,
            "they stay by default, as do the records that Redrive can't check. Set replayPolicy.messagesAre to States if \
             only the last record of a key counts, or to Events if every record counts",
        ),
        Some(MessageMeaning::States) => (PartState::Works, "replays leave them out"),
        Some(MessageMeaning::Events) => {
            (PartState::Works, "replays move them, unless the target is compacted")
        }
    };
    CheckedPart::new("outdated records", state, message)
}

async fn check_consumers(topics: &dyn DeadLetterTopics, spec: &RetryPipelineSpec) -> CheckedPart {
    let replay_topic = spec.broker.kafka().and_then(|kafka| kafka.replay_topic.as_ref());
    let topic = replay_topic.unwrap_or(&spec.source.queue.name);
    let part = format!("consumers of {topic}");
    match topics.count_consumers(topic).await {
        Ok(Some(0)) => CheckedPart::new(&part, PartState::Note, "none, so replays wait for a consumer"),
        Ok(Some(count)) => CheckedPart::new(&part, PartState::Works, count),
        Ok(None) => CheckedPart::new(
            &part,
            PartState::NotChecked,
            "unknown without the ACL Describe on the consumer groups",
        ),
        Err(error) => CheckedPart::new(&part, PartState::NotChecked, error),
    }
}
