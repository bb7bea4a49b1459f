//! Checks consumers whose dead letters Redrive collects.

use std::collections::BTreeSet;

use redrive_brokers::interface::Broker;
use redrive_dead_letter::nats::format::ConsumerName;

use super::part::{self, CheckedPart, PartState};
use crate::actions::read::collection::CollectionReport;
use crate::actions::read::missing_dlq::ConsumerWithoutDlq;
use crate::cli::CommandError;
use crate::cli::flags::broker_access::BrokerAccess;

/// Checks one consumer, or all, without a cluster. Also returns the text, with the next step.
pub(super) async fn check_broker(
    access: &BrokerAccess,
    only_queue: Option<String>,
) -> Result<(Vec<CheckedPart>, String), CommandError> {
    let broker = access.connect().await?.client();
    let queues = match only_queue {
        Some(queue) => BTreeSet::from([queue]),
        None => broker.list_queues().await?.into_iter().map(|listed| to_dlq_name(listed.name)).collect(),
    };
    let mut parts = Vec::new();
    let mut next_step = None;
    let own_stream = queues.iter().find(|queue| !queue.contains('/'));
    for queue in &queues {
        match ConsumerWithoutDlq::find(&*broker, queue).await? {
            Some(_) if let Some(stream) = own_stream => {
                let why = format!(
                    "the consumer has no pipeline, and whether it publishes its failures to {stream:?} is unknown"
                );
                parts.push(CheckedPart::new(queue, PartState::NotChecked, why));
            }
            None if !queue.contains('/') => parts.push(CheckedPart::new(
                queue,
                PartState::NotChecked,
                "the plan of a replay checks an application's own stream",
            )),
            Some(consumer) => {
                parts.push(CheckedPart::new(
                    queue,
                    PartState::Problem,
                    "the consumer has no dead-letter queue",
                ));
                parts.extend(check_settings(&*broker, queue).await);
                next_step.get_or_insert_with(|| format!("\n{}\n", access.describe_dlq_creation(&consumer)));
            }
            None => parts.extend(check_queue(&*broker, queue).await),
        }
    }
    if queues.is_empty() {
        let why = "the user sees no durable consumer: check its account and its permissions";
        parts.push(CheckedPart::new("consumers", PartState::NotChecked, why));
    }
    let text = part::text(&parts) + &next_step.unwrap_or_default();
    Ok((parts, text))
}

fn to_dlq_name(listed: String) -> String {
    ConsumerName::from_work_queue(&listed).map_or(listed, |name| name.queue())
}

async fn check_settings(broker: &dyn Broker, queue: &str) -> Vec<CheckedPart> {
    let Some(collector) = broker.storage().collector() else { return Vec::new() };
    match collector.findings(queue).await {
        Ok(findings) => findings.iter().map(|finding| CheckedPart::of_finding(queue, finding)).collect(),
        Err(error) => vec![CheckedPart::new(queue, PartState::NotChecked, error)],
    }
}

pub(super) async fn check_queue(broker: &dyn Broker, queue: &str) -> Vec<CheckedPart> {
    let notes = CollectionReport::read(broker, queue).await.unwrap_or_default().notes;
    let mut parts = Vec::new();
    if !notes.iter().any(|note| note.is_problem() || note.code.is_inconclusive()) {
        parts.push(CheckedPart::new(queue, PartState::Works, "no problem was found"));
    }
    parts.extend(notes.iter().map(|note| CheckedPart::of_finding(queue, note)));
    parts
}
