//! Checks a pipeline on a broker with topics: its dead-letter topic, its ledger and the consumers of replayed records.

use kube::ResourceExt as _;
use serde::Serialize;

use super::consumers::{condition, not_ready};
use super::on_call::OnCallReport;
use super::part::{self, CheckedPart, PartState};
use crate::api::conditions::PipelineCondition;
use crate::api::{RetryPipeline, RetryPipelineSpec};
use crate::brokers::interface::{Broker, BrokerError, LedgerState, TopicCheck};
use crate::cli::CommandOutcome;
use crate::cli::cluster::Cluster;
use crate::replay::plan::preflight::{PreflightFinding, PreflightSeverity};

const DEAD_LETTER_TOPIC: &str = "dead-letter topic";

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TopicsReport {
    parts: Vec<CheckedPart>,
    on_call: OnCallReport,
}

impl TopicsReport {
    pub(super) fn outcome(&self) -> CommandOutcome {
        part::outcome(&self.parts)
    }

    pub(super) fn text(&self) -> String {
        let mut out = part::text(&self.parts);
        self.on_call.write(&mut out);
        out
    }
}

pub(super) async fn check(
    broker: &dyn Broker,
    topic_check: &dyn TopicCheck,
    pipeline: &RetryPipeline,
    cluster: &Cluster,
) -> Result<TopicsReport, BrokerError> {
    let spec = &pipeline.spec;
    let topic = spec.dead_letter_name();
    let readiness = not_ready(pipeline).map_or_else(|| Ok("it is Ready".to_owned()), Err);
    let mut parts = vec![CheckedPart::of("pipeline", readiness)];
    let findings = topic_check.check_dead_letters(&topic, &spec.source.queue.name).await?;
    if findings.iter().all(|finding| finding.severity == PreflightSeverity::Info) {
        parts.push(CheckedPart::new(
            DEAD_LETTER_TOPIC,
            PartState::Works,
            format!("no problem of {topic} was found"),
        ));
    }
    parts.extend(findings.iter().map(describe_finding));
    parts.extend(broker.ledger(&topic).await.transpose().map(describe_ledger));
    parts.push(check_consumers(topic_check, spec).await);
    Ok(TopicsReport { parts, on_call: OnCallReport::new(pipeline, cluster) })
}

/// The problem that the status of a Ready pipeline reports about its dead-letter topic.
pub(super) fn reported_problem(pipeline: &RetryPipeline) -> Option<CheckedPart> {
    let health = condition(pipeline, PipelineCondition::DeadLetterTopicHealthy)?;
    let part = format!("{DEAD_LETTER_TOPIC} of {}", pipeline.name_any());
    (pipeline.is_ready() && health.status == "False")
        .then(|| CheckedPart::new(&part, PartState::Problem, &health.message))
}

fn describe_finding(finding: &PreflightFinding) -> CheckedPart {
    let state = match finding.severity {
        _ if finding.check.ends_with("Unknown") => PartState::NotChecked,
        PreflightSeverity::Info => PartState::Note,
        PreflightSeverity::Warning | PreflightSeverity::Error => PartState::Problem,
    };
    CheckedPart::new(DEAD_LETTER_TOPIC, state, &finding.message)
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

async fn check_consumers(topic_check: &dyn TopicCheck, spec: &RetryPipelineSpec) -> CheckedPart {
    let replay_topic = spec.broker.kafka().and_then(|kafka| kafka.replay_topic.as_ref());
    let topic = replay_topic.unwrap_or(&spec.source.queue.name);
    let part = format!("consumers of {topic}");
    match topic_check.count_consumers(topic).await {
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
