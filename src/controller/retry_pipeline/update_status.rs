//! Builds the status of a pipeline, and writes it only if it differs.

#[cfg(test)]
mod size;

use kube::{Client, ResourceExt};
use redrive_resources::conditions::{PipelineCondition, now, shortened};
use redrive_resources::{
    ChosenQueueType, ContractQueue, DeadLetterOwnership, DetectionMode, Drift, DriftDetection, DriftFinding,
    Duration, Effective, EffectiveDeadLetter, MAX_QUEUE_PROBLEMS, PendingPlan, PolicySettings, QueueDepth,
    QueueRole, RetryMode, RetryPipeline, RetryPipelineStatus, Settings,
};
use redrive_topology::change_list::PendingEdit;
use redrive_topology::desired::{DEFAULT_DELIVERY_LIMIT, QueuePurpose as TopologyRole};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{Queue, QueueType};
use redrive_topology::observed::Totals;
use redrive_topology::ownership::Inventory;
use redrive_topology::spec::SettingsSpec as TopologySettings;
use redrive_topology::validate::Pipeline;
use serde_json::json;

use super::conditions::{self, ConditionUpdate};
use super::open_drift::OpenDrift;
use super::state::{DetectedDrift, PipelineState};
use super::{applied, inventory, takeover};
use crate::controller::api_server::WriteError;
use crate::controller::broker_events::Detection;
use crate::controller::patch_status::{self, patch_status, set};

/// Keys of the status that other tasks write, and that must not be overwritten.
const OF_OTHERS: [&str; 8] = [
    "lastReplay",
    "replays",
    "earlierReplays",
    "earlierUnapproved",
    "deadLetters",
    "recentErrors",
    "consumers",
    "recovery",
];

/// The maximum number of queues that a status lists.
const MAX_QUEUES: usize = 112;

/// The maximum length of a RabbitMQ user name, or of a list of names, in bytes.
pub(super) const MAX_USER: usize = 255;

/// The status after a read of the vhost.
pub(super) fn status_after(
    object: &RetryPipeline,
    pipeline: &Pipeline,
    found: &PipelineState,
) -> RetryPipelineStatus {
    let mut status = object.status.clone().unwrap_or_default();
    set_conditions(&mut status, object, conditions::of_state(found));
    let was_reported =
        status.conditions.iter().any(|known| known.type_ == PipelineCondition::ConsumersHealthy.as_str());
    if found.consumers.is_some() || was_reported {
        set_conditions(
            &mut status,
            object,
            vec![conditions::consumers(&object.spec.source.queue.name, found.consumers)],
        );
    }
    status.observed_generation = object.metadata.generation;
    if found.is_applied() {
        status.applied_generation = object.metadata.generation;
        status.applied_spec = applied::write(&object.spec);
    }
    // Set even while an edit waits; otherwise this resource would replace the markers of the next owner again.
    if found.has_markers {
        status.inventory_uid = object.uid();
    }
    status.take_over_hash = takeover::hash_after(object, found.is_applied());
    status.broker_id = found.broker_id.clone().or(status.broker_id);
    status.broker_address_hash.clone_from(&found.broker_address_hash);
    status.cluster_uid = found.cluster_uid.clone().or(status.cluster_uid);
    // A spec that can't be applied does not become the effective one.
    if found.is_applied() || status.effective.is_none() {
        status.effective = Some(effective(object, pipeline, found.shares_dlq));
        status.client_contract = found.contract.iter().map(contract).collect();
    }
    status.inventory = inventory::write(&found.inventory);
    set_depths(&mut status, &found.depths);
    status.pending_plan = found.pending.as_ref().map(pending_plan);
    // While the detection method is not yet known, the reported one is kept.
    status.drift_detection = found.detection.as_ref().map(detection).or(status.drift_detection);
    let millis = found.stretched_interval.and_then(|interval| i64::try_from(interval.as_millis()).ok());
    status.stretched_poll_interval = millis.map(redrive_resources::Duration::from_millis);
    status.unlisted_bindings.clone_from(&found.unlisted);
    status.retries_paused = found.has_paused_retries;
    status.queue_problems = found.queue_problems.iter().take(MAX_QUEUE_PROBLEMS).cloned().collect();
    status.unreadable = unreadable(found);
    let open = OpenDrift::from_findings(&found.drift).to_stored();
    if open.is_some() || status.drift.is_some() {
        status.drift.get_or_insert_default().open = open;
    }
    status.cleanup = None;
    status
}

fn unreadable(found: &PipelineState) -> Option<String> {
    let warnings = found.warnings.iter().filter(|warning| warning.code == FindingCode::DeadLettersUnreadable);
    warnings
        .map(|warning| warning.message.clone())
        .reduce(|all, next| format!("{all}; {next}"))
        .map(shortened)
}

pub(super) fn set_depths(status: &mut RetryPipelineStatus, depths: &[(TopologyRole, String, Totals)]) {
    let depths = depths.iter().filter_map(|(role, name, totals)| depth(role, name, *totals));
    let dead_letters = status.dead_letter_queue().map(QueueDepth::total);
    status.queues = depths.take(MAX_QUEUES).collect();
    if status.dead_letter_queue().map(QueueDepth::total) != dead_letters {
        status.dead_letters_counted = Some(now());
    }
}

/// Keeps the DLQ's last depth, because messages that a survey holds don't count as ready.
pub(super) fn keep_dlq_depth(next: &mut RetryPipelineStatus, object: &RetryPipeline) {
    let before = object.status.iter().flat_map(|status| &status.queues);
    for known in before.filter(|queue| queue.role == QueueRole::DeadLetter) {
        let same = next.queues.iter_mut().filter(|queue| queue.name == known.name);
        same.for_each(|queue| queue.ready = queue.ready.max(known.ready));
    }
}

fn pending_plan(pending: &PendingEdit) -> PendingPlan {
    PendingPlan { hash: pending.hash.clone(), why: shortened(pending.why.clone()) }
}

pub(super) fn set_conditions(
    status: &mut RetryPipelineStatus,
    object: &RetryPipeline,
    condition_updates: Vec<ConditionUpdate>,
) {
    for update in condition_updates {
        conditions::set(&mut status.conditions, update, object.metadata.generation);
    }
}

fn differs(object: &RetryPipeline, next: &RetryPipelineStatus) -> bool {
    object.status.as_ref() != Some(next)
}

/// Writes a status if it differs, and returns the updated resource. The keys in `OF_OTHERS` are not changed.
pub(super) async fn write(
    client: &Client,
    object: &RetryPipeline,
    next: &RetryPipelineStatus,
) -> Result<Option<RetryPipeline>, WriteError> {
    if !differs(object, next) {
        return Ok(None);
    }
    let before = object.status.clone().unwrap_or_default();
    let steps = patch_status::steps(&before, next, &OF_OTHERS);
    // A non-empty inventory means that the status exists: its objects were recorded as intended before.
    let exists = object.status.is_some() || !next.inventory.is_empty();
    patch_status(client, object, object.status.is_some(), steps, exists).await.map(Some)
}

/// Records what is about to be declared, before the first write on the broker.
pub(super) async fn record_inventory(
    client: &Client,
    object: &RetryPipeline,
    inventory: &Inventory,
) -> Result<(), String> {
    let steps = vec![set("inventory", &json!(inventory::write(inventory)))];
    let has_status = object.status.is_some();
    patch_status(client, object, has_status, steps, has_status)
        .await
        .map(|_| ())
        .map_err(|error| format!("the inventory can't be recorded: {error}"))
}

pub(super) fn effective(object: &RetryPipeline, pipeline: &Pipeline, shares_dlq: bool) -> Effective {
    let spec = &object.spec;
    let retry = spec.retry.as_ref();
    let mode = spec.mode();
    let source_type = chosen_type(pipeline.spec.source.kind);
    let counted =
        source_type == ChosenQueueType::Quorum && mode != RetryMode::Native && spec.declares_routing();
    let jitter = retry.and_then(|retry| retry.jitter.as_ref()).filter(|_| pipeline.spec.mode.has_tiers());
    Effective {
        broker: spec.broker.describe(&object.namespace().unwrap_or_default()),
        vhost: spec.vhost().to_owned(),
        ownership: spec.source.ownership(),
        source_type,
        delivery_limit: counted.then(|| spec.source.delivery_limit.unwrap_or(default_limit())),
        mode,
        steps: i32::try_from(pipeline.tiers.len()).unwrap_or(i32::MAX),
        delays: pipeline.tiers.iter().map(|tier| Duration::from_millis(tier.delay)).collect(),
        native: retry.and_then(|retry| retry.native.clone()).filter(|_| mode == RetryMode::Native),
        jitter_percent: jitter.map_or(0, |jitter| jitter.percent),
        shards: jitter.map_or(1, |jitter| jitter.shards),
        retry_type: retry.and_then(|retry| retry.queue_type).unwrap_or_default(),
        dead_letter: EffectiveDeadLetter {
            ownership: spec.has_external_dlq().then_some(DeadLetterOwnership::External),
            shared: shares_dlq,
            name: pipeline.dlq.clone(),
            type_: spec
                .dead_letter
                .as_ref()
                .and_then(|dead_letter| dead_letter.queue_type)
                .unwrap_or_default(),
            retention: spec.dead_letter.as_ref().and_then(|dead_letter| dead_letter.retention),
            max_length: pipeline.spec.dead_letter.max_length,
        },
        settings: match pipeline.spec.settings {
            TopologySettings::Arguments => Settings::Arguments {},
            TopologySettings::Policy { priority } => {
                Settings::Policy(PolicySettings { priority: i32::try_from(priority).ok() })
            }
        },
        replay_policy: spec.replay_policy.clone().unwrap_or_default().resolved(),
        drift_policy: spec.drift_policy(),
        deletion_policy: spec.deletion_policy(),
    }
}

fn default_limit() -> i32 {
    i32::try_from(DEFAULT_DELIVERY_LIMIT).unwrap_or(i32::MAX)
}

fn chosen_type(kind: QueueType) -> ChosenQueueType {
    if kind == QueueType::Classic { ChosenQueueType::Classic } else { ChosenQueueType::Quorum }
}

fn contract(queue: &Queue) -> ContractQueue {
    ContractQueue {
        name: queue.name.clone(),
        type_: chosen_type(queue.kind),
        arguments: (&queue.arguments).into(),
    }
}

fn depth(role: &TopologyRole, name: &str, totals: Totals) -> Option<QueueDepth> {
    let role = match role {
        TopologyRole::Source => QueueRole::Source,
        TopologyRole::Retry { .. } => QueueRole::Retry,
        TopologyRole::DeadLetter => QueueRole::DeadLetter,
        TopologyRole::Quarantine(_) => QueueRole::Quarantine,
        TopologyRole::ParkingLot => QueueRole::ParkingLot,
        // Readers of the status take each listed queue for one with the application's messages.
        TopologyRole::Originals | TopologyRole::RecentErrors => return None,
    };
    // A count that the broker leaves out is unknown, and not zero.
    Some(QueueDepth { role, name: name.to_owned(), ready: totals.ready?, messages: totals.messages })
}

fn detection(detection: &Detection) -> DriftDetection {
    match detection {
        Detection::Events => DriftDetection { mode: DetectionMode::Events, why: None },
        Detection::Polling(why) => {
            DriftDetection { mode: DetectionMode::Polling, why: Some(shortened(why.clone())) }
        }
    }
}

/// Adds new findings to the drift count, and records the last one.
pub(super) fn drift(before: Option<Drift>, new_drift: &[DetectedDrift]) -> Option<Drift> {
    let Some(last) = new_drift.last() else { return before };
    let before = before.unwrap_or_default();
    let count = before.count + i64::try_from(new_drift.len()).unwrap_or(0);
    let finding = DriftFinding {
        time: now(),
        object: shortened(last.object.clone()),
        what: shortened(last.what.clone()),
        by: last.by.clone().filter(|by| by.len() <= MAX_USER),
        action: last.action,
    };
    Some(Drift { count, last: Some(finding), open: before.open })
}
