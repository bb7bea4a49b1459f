//! Checks the dead-letter settings of queues that another tool declares. It reads no message.

use redrive_brokers::interface::{Broker, BrokerError, LeasedQueues};
use redrive_dead_letter::sqs::format::function_name;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_replay::sqs::checks::check_source;
use redrive_resources::RetryPipeline;

use super::part::{CheckedPart, PartState};
use super::pipeline_report::PipelineCheckReport;
use crate::cli::CommandError;
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::BrokerAccess;

/// Checks one queue, or all, without a cluster.
pub(super) async fn check_broker(
    access: &BrokerAccess,
    only_queue: Option<String>,
) -> Result<Vec<CheckedPart>, CommandError> {
    if let Some(name) = only_queue {
        let (broker, _, name) = access.find_queue(None, &name).await?;
        return Ok(check(&*broker.client(), &[name]).await?);
    }
    let broker = access.connect().await?;
    // A wrong region or account must not look healthy.
    if broker.client().list_queues().await?.is_empty() {
        let why = format!("{} has none: check the region and the credentials", broker.endpoint.base_url());
        return Ok(vec![CheckedPart::new("queues", PartState::NotChecked, why)]);
    }
    Ok(check(&*broker.client(), &[]).await?)
}

pub(super) async fn check_pipeline(
    broker: &dyn LeasedQueues,
    pipeline: &RetryPipeline,
    cluster: &Cluster,
) -> Result<PipelineCheckReport, BrokerError> {
    let name = &pipeline.spec.source.queue.name;
    let source = if function_name(name).is_some() { None } else { Some(read_settings(broker, name).await?) };
    let dlq = read_settings(broker, &pipeline.spec.dead_letter_name()).await?;
    Ok(PipelineCheckReport::new(pipeline, check_pipeline_queues(source.as_ref(), &dlq), cluster))
}

async fn read_settings(broker: &dyn LeasedQueues, name: &str) -> Result<QueueSettings, BrokerError> {
    broker.queue_settings(name).await?.ok_or_else(|| BrokerError::NotFound {
        action: format!("check queue {name:?}"),
        reason: "it is not found: check its name, your account, and sqs:GetQueueUrl on it".to_owned(),
    })
}

/// `source` is `None` for a function.
fn check_pipeline_queues(source: Option<&QueueSettings>, dlq: &QueueSettings) -> Vec<CheckedPart> {
    let mut parts = Vec::new();
    if let Some(source) = source {
        let findings = check_source(source, dlq);
        parts.extend(findings.iter().map(|finding| CheckedPart::of_finding(&source.name, finding)));
    }
    if dlq.redrive_policy.is_some() {
        let why = "reads would move its messages to another queue: remove its RedrivePolicy";
        parts.push(CheckedPart::new(&dlq.name, PartState::Problem, why));
    }
    if parts.is_empty() {
        let names = Vec::from_iter(source.into_iter().chain([dlq]).map(|queue| queue.name.as_str()));
        parts.push(CheckedPart::new(&names.join(", "), PartState::Works, "no problem was found"));
    }
    parts
}

/// Without names, it checks all queues.
async fn check(broker: &dyn Broker, names: &[String]) -> Result<Vec<CheckedPart>, BrokerError> {
    let Some(queues) = broker.storage().leased_queues() else {
        return Ok(vec![CheckedPart::new("queues", PartState::NotChecked, "the broker is not SQS")]);
    };
    let findings = queues.check_queues(names).await?;
    if findings.is_empty() {
        let part = if names.is_empty() { "queues".to_owned() } else { names.join(", ") };
        return Ok(vec![CheckedPart::new(&part, PartState::Works, "no problem was found")]);
    }
    Ok(findings.iter().map(|(queue, finding)| CheckedPart::of_finding(queue, finding)).collect())
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::sqs::format::queue_settings::RedrivePolicy;

    use super::*;

    fn queue(name: &str, target: Option<&str>) -> QueueSettings {
        let redrive_policy = target.map(|name| RedrivePolicy {
            dead_letter_queue: Some(name.to_owned()),
            max_receive_count: Some(5),
        });
        QueueSettings { name: name.to_owned(), redrive_policy, ..QueueSettings::default() }
    }

    #[rstest::rstest]
    #[case(Some(queue("orders", None)), None, "set a RedrivePolicy")]
    #[case(Some(queue("orders", Some("other"))), None, "correct deadLetter.name")]
    #[case(None, Some("other"), "remove its RedrivePolicy")]
    #[case(None, None, "no problem")]
    fn queues_are_checked_in_the_roles_of_their_pipeline(
        #[case] source: Option<QueueSettings>,
        #[case] target_of_dlq: Option<&str>,
        #[case] wanted: &str,
    ) {
        let parts = check_pipeline_queues(source.as_ref(), &queue("bin", target_of_dlq));
        let text = serde_json::to_string(&parts).unwrap();
        assert!(parts.len() == 1 && text.contains(wanted), "{text}");
    }
}
