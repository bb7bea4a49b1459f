//! The status of a pipeline without a topology.

use redrive_resources::conditions::PipelineCondition::{
    AtLeastOnce, CollectorHealthy, Drifted, Ready, Reconciling, Stalled, Suspended,
};
use redrive_resources::conditions::{PipelineReason, shortened};
use redrive_resources::{Broker, RetryPipeline, RetryPipelineStatus};

use super::super::conditions::{self, ConditionUpdate, update};
use super::super::obstacle::Obstacle;
use super::super::update_status::{set_conditions, set_depths};
use super::result::{PollBlocker, PollResult, unchecked};

pub(super) fn record_poll(status: &mut RetryPipelineStatus, object: &RetryPipeline, polled: &PollResult) {
    let mut updates = match &polled.blocker {
        Some(blocker) => of_blocker(blocker, &object.spec.broker),
        None => of_ready(polled, object.spec.broker.consumer_group()),
    };
    updates.extend([
        polled.health.clone(),
        update(Suspended, "False", PipelineReason::Reconciled, "the pipeline is not suspended"),
    ]);
    updates.extend(polled.collector_health.clone());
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
    updates.push(unchecked(object.spec.broker.health_condition()));
    updates.extend(object.spec.broker.capabilities().has_collector.then(|| unchecked(CollectorHealthy)));
    set_applicable(status, object, updates);
    status.broker_address_hash = None;
    if is_stalled {
        status.observed_generation = object.metadata.generation;
    }
}

/// Tells the owner of a role what its trust policy must require. It comes first, because long messages are cut.
pub(super) fn show_external_id(status: &mut RetryPipelineStatus, external_id: &str) {
    if let Some(ready) = status.conditions.iter_mut().find(|known| known.type_ == Ready.as_str()) {
        ready.message = shortened(format!("with the external id {external_id}, {}", ready.message));
    }
}

/// Leaves out the conditions that describe a topology.
fn set_applicable(status: &mut RetryPipelineStatus, object: &RetryPipeline, updates: Vec<ConditionUpdate>) {
    set_conditions(status, object, updates);
    status.conditions.retain(|known| known.type_ != AtLeastOnce.as_str() && known.type_ != Drifted.as_str());
}

/// A queue that endangers its messages leaves the pipeline Ready, so that they can still be replayed.
fn of_ready(polled: &PollResult, group: Option<&str>) -> Vec<ConditionUpdate> {
    let mut message = polled.verified.to_owned();
    let mut healths = polled.collector_health.iter().chain([&polled.health]);
    if let Some(unhealthy) = healths.find(|health| health.status == "False") {
        message.extend([", but ", &unhealthy.message]);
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

fn of_blocker(blocker: &PollBlocker, broker: &Broker) -> Vec<ConditionUpdate> {
    let message = blocker.to_string();
    let reason = blocker.reason(broker);
    let ready = update(Ready, "False", reason, &message);
    // The same chart may create the queues and the permissions, so deployment tools keep waiting for them.
    let is_stalled = match blocker {
        PollBlocker::ReplacedLedger(_) | PollBlocker::UnsafeQueue(_) => true,
        PollBlocker::MissingQueue(_) | PollBlocker::UnreadableTopic(_) | PollBlocker::UnusableLedger(_) => {
            false
        }
        PollBlocker::Undeclared { .. } => reason != PipelineReason::ConsumerNotFound,
    };
    match is_stalled {
        true => vec![
            ready,
            update(Stalled, "True", reason, message),
            update(Reconciling, "False", reason, "a change by a user is needed"),
        ],
        false => {
            vec![
                ready,
                update(Stalled, "False", PipelineReason::Progressing, "Redrive retries automatically"),
                update(Reconciling, "True", reason, message),
            ]
        }
    }
}
