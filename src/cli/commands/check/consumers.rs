//! Whether a pipeline is Ready, the consumers of its work queue, and how an application may declare it.

use std::fmt::Write as _;

use redrive_brokers::interface::BrokerError;
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_resources::{Condition, Ownership, RetryPipeline};
use redrive_topology::consumers::{BlindSpot, Consumer, ConsumerMistake, QueueCounts};
use redrive_topology::diff::default_type_advice;
use redrive_topology::model::QueueType;
use serde::Serialize;
use serde_json::json;

use super::on_call::OnCallReport;
use super::write_finding;
use crate::actions::access::port_forward::ReachedBroker;
use crate::cli::CommandOutcome;
use crate::cli::cluster::Cluster;
use crate::cli::commands::replay::text::clean;

/// The failure mode that broker statistics can't reveal.
const ACKNOWLEDGED_FAILURES: &str = "Redrive can't see what a consumer does when its handler fails. One that \
    acknowledges the message then loses it: let a message fail, and check that it arrives in the dead-letter queue";

/// The result of checking the consumers of a work queue.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConsumersReport {
    queue: String,
    /// Why the pipeline is not Ready; missing if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    not_ready: Option<String>,
    /// Why queues with dead letters can't be read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unreadable: Vec<String>,
    /// What the routes of the vhost show about External queues with dead letters.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    routes: Vec<String>,
    /// Missing if the queue does not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    consumers: Option<Vec<CheckedConsumer>>,
    /// The probable reason why the queue has no consumer, from the broker's statistics.
    #[serde(skip_serializing_if = "Option::is_none")]
    why_no_consumer: Option<String>,
    /// How an application may declare the queue and the exchange. Set only if a refused declaration could explain the
    /// missing consumer.
    #[serde(skip_serializing_if = "Option::is_none")]
    declaration: Option<String>,
    /// What the operator reports in the pipeline's status.
    #[serde(skip_serializing_if = "Option::is_none")]
    reported: Option<Condition>,
    pub(super) on_call: OnCallReport,
    /// What this check can't see.
    not_checked: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CheckedConsumer {
    id: String,
    user: String,
    is_mistaken: bool,
    description: String,
}

/// Reads the consumers from the broker.
pub(super) async fn check(
    broker: &ReachedBroker,
    pipeline: &RetryPipeline,
    cluster: &Cluster,
) -> Result<ConsumersReport, BrokerError> {
    let vhost = pipeline.spec.vhost();
    let queue = pipeline.spec.source.queue.name.as_str();
    let management = broker.management()?;
    let default_type = management.default_queue_type(vhost).await?;
    let has_statistics = !management.overview().await?.statistics_disabled;
    let counts = management.counts_of(vhost, queue).await?.unwrap_or_default();
    let consumers = management.consumers_of(vhost, queue).await?;
    let nothing_consumes = consumers.as_ref().is_none_or(Vec::is_empty);
    let has_consumed = counts.delivered > 0 || counts.given_back > 0;
    let why_no_consumer =
        (has_statistics && nothing_consumes && consumers.is_some()).then(|| why_no_consumer(&counts));
    let blind_spot = match has_statistics {
        true => consumers.iter().flatten().any(|consumer| consumer.is_amqp10).then_some(BlindSpot::Amqp10),
        false => Some(BlindSpot::NoStatistics),
    };
    let consumer_health = condition(pipeline, PipelineCondition::ConsumersHealthy);
    let unknown =
        consumer_health.filter(|found| found.status == "Unknown").map(|found| found.message.clone());
    let unknown = blind_spot.map(|why| why.describe(queue)).or(unknown).map(|text| clean(&text));
    Ok(ConsumersReport {
        queue: clean(queue),
        not_ready: not_ready(pipeline),
        unreadable: unreadable_queues(broker, pipeline).await?,
        routes: route_notes(broker, pipeline).await,
        consumers: consumers.map(|all| all.iter().map(|one| CheckedConsumer::new(one, queue)).collect()),
        why_no_consumer,
        declaration: declaration(pipeline, default_type).filter(|_| nothing_consumes && !has_consumed),
        reported: consumer_health.filter(|found| found.status == "False").cloned(),
        on_call: OnCallReport::new(pipeline, cluster),
        not_checked: unknown.into_iter().chain([ACKNOWLEDGED_FAILURES.to_owned()]).collect(),
    })
}

async fn unreadable_queues(
    broker: &ReachedBroker,
    pipeline: &RetryPipeline,
) -> Result<Vec<String>, BrokerError> {
    let management = broker.management()?;
    let mut refusals = Vec::new();
    for queue in pipeline.dead_letter_queues() {
        let facts = management.current_read_facts(pipeline.spec.vhost(), queue).await?;
        refusals.extend(
            facts.and_then(|facts| facts.refusal(pipeline.spec.reader_options())).map(|why| clean(&why)),
        );
    }
    Ok(refusals)
}

async fn route_notes(broker: &ReachedBroker, pipeline: &RetryPipeline) -> Vec<String> {
    if !pipeline.spec.has_external_dlq() {
        return Vec::new();
    }
    let queues = match broker.client().discover(pipeline.spec.vhost()).await {
        Ok(queues) => queues,
        Err(error) => return vec![clean(&format!("the routes of the vhost can't be read: {error}"))],
    };
    let names = pipeline.dead_letter_queues();
    let own = queues.iter().filter(|queue| names.contains(&queue.name.as_str()));
    own.flat_map(|queue| queue.routes.notes(&queue.name)).map(|note| clean(&note.message)).collect()
}

impl ConsumersReport {
    pub(super) fn outcome(&self) -> CommandOutcome {
        let is_mistaken = |consumers: &Vec<CheckedConsumer>| consumers.iter().any(|one| one.is_mistaken);
        match self.not_ready.is_some()
            || !self.unreadable.is_empty()
            || self.reported.is_some()
            || self.consumers.as_ref().is_none_or(is_mistaken)
        {
            true => CommandOutcome::Changes,
            false => self.on_call.outcome(),
        }
    }

    pub(super) fn text(&self) -> String {
        let Self {
            queue,
            not_ready,
            unreadable,
            routes,
            consumers,
            why_no_consumer,
            declaration,
            reported,
            on_call,
            not_checked,
        } = self;
        let mut out = String::new();
        if let Some(why) = not_ready {
            write_finding(&mut out, "", &format!("The pipeline is not Ready: {why}"));
        }
        for why in unreadable {
            write_finding(&mut out, "", &format!("Dead letters can't be inspected or replayed: {why}"));
        }
        for note in routes {
            write_finding(&mut out, "Routes: ", &format!("{note}."));
        }
        let _ = match consumers.as_ref().map(Vec::len) {
            None => writeln!(out, "{queue} does not exist."),
            Some(1) => writeln!(out, "{queue}: 1 consumer"),
            Some(count) => writeln!(out, "{queue}: {count} consumers"),
        };
        for CheckedConsumer { id, user, description, .. } in consumers.iter().flatten() {
            let user = if user.is_empty() { String::new() } else { format!(" ({user})") };
            write_finding(&mut out, "  ", &format!("{id}{user}: {description}"));
        }
        for advice in why_no_consumer.iter().chain(declaration) {
            write_finding(&mut out, "  ", advice);
        }
        if let Some(condition) = reported {
            write_finding(&mut out, "", &format!("{}: {}", condition.reason, clean(&condition.message)));
        }
        on_call.write(&mut out);
        for text in not_checked {
            write_finding(&mut out, "Not checked: ", &format!("{text}."));
        }
        out
    }
}

/// Why the pipeline is not Ready for its current spec. `None` if it is Ready.
pub(super) fn not_ready(pipeline: &RetryPipeline) -> Option<String> {
    let ready = condition(pipeline, PipelineCondition::Ready);
    match ready.filter(|ready| ready.observed_generation == pipeline.metadata.generation) {
        Some(ready) if ready.status == "True" => None,
        Some(ready) => Some(clean(&format!("{}: {}", ready.reason, ready.message))),
        None if pipeline.spec.suspend => Some("it is suspended, and its current spec was not applied".to_owned()),
        None => Some("the operator has not applied its current spec yet: check that it runs and watches this namespace".to_owned()),
    }
}

/// Explains a missing consumer from the queue's delivery counts.
fn why_no_consumer(counts: &QueueCounts) -> String {
    if counts.given_back > 0 {
        return format!(
            "The last consumer crashed or disconnected while it held messages, and the queue has {} of them for the next one. \
             The application's log has the error.",
            counts.given_back
        );
    }
    if counts.delivered > 0 {
        return "Consumers have received messages before, so they have since stopped, crashed or scaled to zero."
            .to_owned();
    }
    "The broker has counted no delivery. Either the application does not run or uses another vhost, or RabbitMQ \
     refuses its declarations: then its log has 406 PRECONDITION_FAILED, with the setting that differs."
        .to_owned()
}

impl CheckedConsumer {
    fn new(consumer: &Consumer, queue: &str) -> Self {
        let description = match (consumer.acknowledges, consumer.prefetch) {
            (false, _) => clean(&ConsumerMistake::AutoAcknowledging.describe(queue)),
            _ if consumer.is_amqp10 => "uses AMQP 1.0, for which the broker reports no user and no prefetch".to_owned(),
            (true, 0) => {
                "uses manual acknowledgement, but has no prefetch limit: set one, since a crash counts against \
                          every message that it holds"
                    .to_owned()
            }
            (true, prefetch) => format!("uses manual acknowledgement and a prefetch of {prefetch}"),
        };
        Self {
            id: clean(consumer.id.trim()),
            user: clean(&consumer.user),
            is_mistaken: !consumer.acknowledges,
            description,
        }
    }
}

/// How an application may declare the queue and the exchange. `None` while an existing object differs from the spec,
/// because the broker would refuse a declaration that follows the spec.
fn declaration(pipeline: &RetryPipeline, default_type: Option<QueueType>) -> Option<String> {
    let reason = condition(pipeline, PipelineCondition::Ready)
        .and_then(|ready| PipelineReason::from_word(&ready.reason));
    if pipeline.spec.has_external_dlq()
        || matches!(reason, Some(PipelineReason::ArgumentMismatch | PipelineReason::Conflict))
    {
        return None;
    }
    let source = &pipeline.spec.source;
    let kind = QueueType::from(pipeline.resolved_spec().source.queue.queue_type());
    let mut contracts = pipeline.status.iter().flat_map(|status| &status.client_contract);
    let arguments = match contracts.find(|queue| queue.name == source.queue.name) {
        Some(queue) => format!("exactly the arguments {}", json!(queue.arguments)),
        None => format!("x-queue-type: {kind} and no x-dead-letter-* argument"),
    };
    let mut text = format!("An application may declare the queue as durable, with {arguments}.");
    if let Some(exchange) = &source.exchange {
        let _ = write!(
            text,
            " It may declare the exchange {} as durable, of type {}.",
            exchange.name,
            exchange.type_.as_str()
        );
    }
    if let Some(default) =
        default_type.filter(|default| *default != kind && source.ownership() != Ownership::Managed)
    {
        let advice = default_type_advice(kind, pipeline.spec.vhost());
        let _ = write!(text, " Without x-queue-type it asks for a {default} queue: {advice}");
    }
    Some(clean(&text))
}

pub(super) fn condition(pipeline: &RetryPipeline, kind: PipelineCondition) -> Option<&Condition> {
    pipeline.status.iter().flat_map(|status| &status.conditions).find(|found| found.type_ == kind.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declaration_is_not_advised_while_the_existing_queue_differs() {
        let advice = |reason| {
            let pipeline = json!({
                "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {},
                "spec": {"broker": {"secretRef": {"name": "s"}}, "source": {"ownership": "Shared", "queue": {"name": "q"}}},
                "status": {"conditions": [{
                    "type": "Ready", "status": "False", "reason": reason, "message": "",
                    "lastTransitionTime": "2026-11-29T22:00:00Z",
                }]},
            });
            declaration(&serde_json::from_value(pipeline).unwrap(), Some(QueueType::Classic))
        };
        assert!(advice("Progressing").unwrap().contains("--default-queue-type quorum"));
        assert_eq!(advice("ArgumentMismatch"), None);
    }
}
