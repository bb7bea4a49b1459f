//! Checks the dead-letter settings of queues that another tool declares. It reads no message.

use super::part::{CheckedPart, PartState};
use super::pipeline_report::PipelineCheckReport;
use crate::api::RetryPipeline;
use crate::brokers::interface::{Broker, BrokerError};
use crate::cli::CommandError;
use crate::cli::broker_access::BrokerAccess;
use crate::cli::cluster::Cluster;
use crate::replay::sqs::function_name;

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
    broker: &dyn Broker,
    pipeline: &RetryPipeline,
    cluster: &Cluster,
) -> Result<PipelineCheckReport, BrokerError> {
    let mut names = vec![pipeline.spec.source.queue.name.clone(), pipeline.spec.dead_letter_name()];
    names.retain(|name| function_name(name).is_none());
    Ok(PipelineCheckReport::new(pipeline, check(broker, &names).await?, cluster))
}

/// Without names, it checks all queues.
async fn check(broker: &dyn Broker, names: &[String]) -> Result<Vec<CheckedPart>, BrokerError> {
    let findings = broker.check_queues(names).await?;
    if findings.is_empty() {
        let part = if names.is_empty() { "queues".to_owned() } else { names.join(", ") };
        return Ok(vec![CheckedPart::new(&part, PartState::Works, "no problem was found")]);
    }
    Ok(findings.iter().map(|(queue, finding)| CheckedPart::of_finding(queue, finding)).collect())
}
