//! Tests the size of the largest possible status: for the largest spec that validation accepts, during a migration, and
//! with the longest messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::ByteString;
use redrive_resources::conditions::PipelineCondition::{
    CollectorHealthy, DeadLetterQueueHealthy, DeadLetterTopicHealthy,
};
use redrive_resources::conditions::{MAX_MESSAGE, PipelineCondition, ReplayReason, now};
use redrive_resources::{
    Cleanup, CleanupStage, Condition, Drift, DriftAction, DriftFinding, PendingPlan, QueueProblem,
    QueueProblemKind, ReplayRecord, RetryPipeline, RetryPipelineStatus,
};
use redrive_topology::desired::{self, Desired, Generations};
use redrive_topology::diff::client_contract;
use redrive_topology::model::ObjectKey;
use redrive_topology::observed::{BrokerFacts, Observed, Totals};
use redrive_topology::ownership::{Inventory, ObjectRecord, RecordState};
use serde_json::{Value, json};

use super::super::prepared::PreparedPipeline;
use super::super::state::PipelineState;
use super::status_after;
use crate::controller::broker_events::Detection;

/// The maximum size of a status in JSON, without replays, in bytes.
const MOST: usize = 76 << 10;

/// The maximum size with a full history of replays, in bytes.
const MOST_WITH_REPLAYS: usize = 105_000;

/// The group of names that has its maximum length. All other names share one length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Longest {
    None,
    Bindings,
    DeadLetters,
    Retries,
}

const SHAPES: [Longest; 4] = [Longest::None, Longest::Bindings, Longest::DeadLetters, Longest::Retries];

/// A name that is `start`, padded to `bytes` bytes.
fn long(start: &str, bytes: usize) -> String {
    format!("{start}{}", "n".repeat(bytes.saturating_sub(start.len())))
}

/// A spec with as many items as the schema allows, and names of about this length.
fn specification(mode: &str, ownership: &str, longest: Longest, length: usize) -> Value {
    let of = |part: Longest, most: usize| if longest == part { most } else { length.min(most) };
    let bound = of(Longest::Bindings, 255);
    let queue = if mode == "Application" { length.min(225) } else { length.min(220) };
    // A pipeline without delays has no retry queues to name.
    let delays = matches!(mode, "Broker" | "Application").then(|| {
        json!({
            "delays": (1..=32).map(|seconds| format!("{seconds}s")).collect::<Vec<_>>(),
            "jitter": {"percent": 10, "shards": 2},
            "naming": {"template": long("r{attempt}", of(Longest::Retries, 235))},
            "groupSize": 15,
        })
    });
    let mut retry = delays.unwrap_or_else(|| json!({}));
    retry["mode"] = mode.into();
    if mode == "Native" {
        retry["native"] = json!({"min": "1s", "max": "3649d", "attempts": 10_000});
    }
    let binding = |number: usize| json!({"exchange": long(&format!("{number:02}"), bound), "routingKey": long("", bound)});
    let category = |number: usize| json!({"category": long(&format!("c{number:02}"), length.min(40)), "reasons": ["expired"]});
    let mut queue = json!({"name": long("q", queue), "maxLength": i64::MAX, "messageTTL": "3649d"});
    if ownership == "Managed" {
        queue["singleActiveConsumer"] = true.into();
        queue["groupSize"] = 15.into();
    }
    let mut spec = json!({
        "broker": {"secretRef": {"name": long("s", 253)}},
        "vhost": long("v", 255),
        "source": {
            "ownership": ownership,
            "queue": queue,
            "exchange": {"name": long("e", length.min(255)), "type": "topic"},
            "bindings": (0..64).map(binding).collect::<Vec<_>>(),
            "deliveryLimit": 10_000,
        },
        "retry": retry,
        "deadLetter": {
            "name": long("d", of(Longest::DeadLetters, 203)), "parkingLot": true, "retention": "3649d",
            "maxLength": i64::MAX, "groupSize": 15, "quarantine": (0..16).map(category).collect::<Vec<_>>(),
        },
        "settings": if ownership == "Managed" { json!({"arguments": {}}) } else { json!({"policy": {"priority": 1_000_000}}) },
        "replayPolicy": {
            "requireApproval": true, "messagesWithoutApproval": 1_000_000_000, "maxRate": 100_000,
            "allowedTargets": ["WorkQueue", "Origin", "Quarantine", "ParkingLot", "Queue", "Exchange", "Discard"],
            "allowBody": true,
        },
        "deletionPolicy": "DeleteIfEmpty",
    });
    if mode == "Native" {
        spec["source"]["deliveryLimit"].take();
    }
    spec
}

fn task(mode: &str, ownership: &str, longest: Longest, length: usize) -> Option<PreparedPipeline> {
    let object: RetryPipeline = serde_json::from_value(json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
        "metadata": {
            "name": long("p", 63), "namespace": long("s", 63), "generation": i64::MAX,
            "uid": "dcb4e07b-1e86-4c1f-8d55-9ab2a4a6d3e1",
        },
        "spec": specification(mode, ownership, longest, length),
    }))
    .unwrap();
    PreparedPipeline::new(Arc::new(object), "5c7f0d8e-2f0e-4a44-9a30-3f1f6f0a5b11").ok()
}

/// The longest names that validation accepts; a check that refuses a name refuses longer ones too.
fn largest(mode: &str, ownership: &str, longest: Longest) -> Option<(usize, PreparedPipeline)> {
    let lengths: Vec<usize> = (1..=255).collect();
    let allowed = lengths.partition_point(|length| task(mode, ownership, longest, *length).is_some());
    let length = *lengths[..allowed].last()?;
    Some((length, task(mode, ownership, longest, length)?))
}

fn wanted(task: &PreparedPipeline, generation: u32) -> Desired {
    let types = ["direct", "fanout", "headers", "topic", "x-random"];
    let facts =
        BrokerFacts { version: (4, 3, 6), exchange_types: types.into_iter().map(str::to_owned).collect() };
    let tiers = task.pipeline.tiers.iter().map(|tier| (tier.number, generation)).collect();
    desired::build(
        &task.pipeline,
        &facts,
        &Generations { tiers, chain: generation, retired: BTreeSet::new(), ..Generations::default() },
    )
}

/// An inventory with every object in two generations, as during a migration.
fn inventory(parts: [&Desired; 2]) -> Inventory {
    let mut all = Inventory::new();
    let mut add = |key, state, generation| {
        all.insert(key, ObjectRecord { state, generation });
    };
    for desired in parts {
        for wanted in desired.queues.iter().filter(|wanted| wanted.declared) {
            add(ObjectKey::Queue(wanted.queue.name.clone()), RecordState::Created, wanted.generation);
        }
        for wanted in &desired.exchanges {
            add(ObjectKey::Exchange(wanted.exchange.name.clone()), RecordState::Created, wanted.generation);
        }
        for wanted in &desired.policies {
            add(ObjectKey::Policy(wanted.policy.name.clone()), RecordState::Created, 1);
        }
        for wanted in desired.bindings.iter().filter(|wanted| wanted.user) {
            add(ObjectKey::Binding((&wanted.binding).into()), RecordState::Created, 1);
        }
    }
    all
}

/// The status that the controller builds, with every externally supplied field at its maximum length.
fn status(task: &PreparedPipeline) -> RetryPipelineStatus {
    let before = wanted(task, 1);
    let desired = wanted(task, 99);
    let totals = Totals { messages: Some(i64::MAX), ready: Some(i64::MAX), unacknowledged: None };
    let depth = |wanted: &desired::DesiredQueue| (wanted.role.clone(), wanted.queue.name.clone(), totals);
    let found = PipelineState {
        is_external: false,
        shares_dlq: false,
        has_paused_retries: true,
        warnings: Vec::new(),
        unlisted: Vec::new(),
        broker_id: Some(long("b", 255)),
        broker_address_hash: Some(long("h", 64)),
        inventory: inventory([&before, &desired]),
        complete: true,
        has_markers: true,
        blocked: Vec::new(),
        queue_problems: vec![
            QueueProblem { queue: long("q", 255), problem: QueueProblemKind::Unavailable };
            100
        ],
        unsupported: Vec::new(),
        draining: Vec::new(),
        moves: Vec::new(),
        interruption: None,
        recreates: false,
        keeps_applied: false,
        pending: None,
        cluster_uid: Some(long("u", 36)),
        drift: Vec::new(),
        depths: desired.queues.iter().chain(&before.queues).map(depth).collect(),
        retired_queues: Vec::new(),
        contract: client_contract(&task.pipeline, &desired, &Observed::default()),
        at_most_once: Vec::new(),
        consumers: None,
        detection: Some(Detection::Polling(long("", MAX_MESSAGE))),
        stretched_interval: Some(std::time::Duration::from_secs(86_400)),
    };
    with_longest_messages(status_after(&task.object, &task.pipeline, &found))
}

fn with_longest_messages(mut status: RetryPipelineStatus) -> RetryPipelineStatus {
    let message = long("", MAX_MESSAGE);
    let condition = |kind: &PipelineCondition| Condition {
        type_: kind.to_string(),
        status: "Unknown".to_owned(),
        reason: "ClusterScaledToZero".to_owned(),
        message: message.clone(),
        observed_generation: Some(i64::MAX),
        last_transition_time: now(),
    };
    // Only a pipeline without a topology has these conditions, and it has no inventory.
    let absent = [DeadLetterTopicHealthy, DeadLetterQueueHealthy, CollectorHealthy];
    let kinds = PipelineCondition::ALL.iter().filter(|kind| !absent.contains(kind));
    status.conditions = kinds.map(condition).collect();
    let finding = DriftFinding {
        time: now(),
        object: message.clone(),
        what: message.clone(),
        by: Some(long("u", 255)),
        action: DriftAction::Repaired,
    };
    status.drift =
        Some(Drift { count: i64::MAX, last: Some(finding), open: Some(ByteString(vec![7; 1_024])) });
    status.unreadable = Some(message.clone());
    status.pending_plan = Some(PendingPlan { hash: long("h", 64), why: message });
    status.cleanup = Some(Cleanup { stage: CleanupStage::ProvingAgain, since: now() });
    status
}

fn with_replays(mut status: RetryPipelineStatus) -> RetryPipelineStatus {
    let replay = ReplayRecord {
        from: Some("0".repeat(8)),
        name: long("r", 63),
        spec_hash: long("h", 64),
        result: ReplayReason::CompletedWithFailures,
        finished: now(),
        operation: Some(redrive_resources::ReplayOperation::SetAside),
        moved: i64::MAX,
        approved: true,
    };
    status.replays = vec![replay; 50];
    status.earlier_replays = Some(ByteString(vec![7; 8_000]));
    status
}

fn bytes(status: &impl serde::Serialize) -> usize {
    serde_json::to_vec(status).unwrap().len()
}

/// The size of each top-level field, for assertion messages.
fn parts(status: &RetryPipelineStatus) -> String {
    let Value::Object(parts) = serde_json::to_value(status).unwrap() else { unreachable!("a map") };
    let text = parts.iter().map(|(key, value)| format!("{key} {}", bytes(value)));
    text.collect::<Vec<_>>().join(", ")
}

#[test]
fn the_largest_status_stays_below_76_kib_and_below_105_kb_with_all_replays() {
    let mut largest_of_all = 0;
    for mode in ["Broker", "Application", "Native", "None"] {
        for ownership in ["Managed", "Shared", "External"] {
            for longest in SHAPES {
                let Some((length, task)) = largest(mode, ownership, longest) else { continue };
                let status = status(&task);
                let what = format!("{mode} {ownership} {longest:?} with {length} bytes: {}", parts(&status));
                assert!(bytes(&status) < MOST, "{} bytes, {what}", bytes(&status));
                largest_of_all = largest_of_all.max(bytes(&status));
                let whole = with_replays(status);
                assert!(bytes(&whole) < MOST_WITH_REPLAYS, "{} bytes, {what}", bytes(&whole));
                println!("{} {what}", bytes(&whole));
            }
        }
    }
    // Verifies that the specs above come close to the limit; otherwise the test would prove nothing.
    assert!(largest_of_all > MOST * 4 / 5, "{largest_of_all}");
}

#[test]
fn longest_names_are_allowed_with_the_default_delays() {
    let spec = |queue: usize, retry: Value, dlq: &str| {
        let mut object = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "orders"},
            "spec": {"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": long("q", queue)}}},
        });
        object["spec"]["retry"] = retry;
        let binding =
            |n: usize| json!({"exchange": long(&format!("{n}"), 255), "routingKey": long("k", 255)});
        object["spec"]["source"]["bindings"] = (0..40).map(binding).collect();
        object["spec"]["deadLetter"] = json!({"name": dlq, "parkingLot": true});
        serde_json::from_value(object).unwrap()
    };
    // Names that are derived from the queue's name must fit into 255 bytes too.
    for object in [
        spec(225, json!({}), "{queue}.dlq"),
        spec(255, json!({"mode": "Application", "naming": {"template": "retry.{attempt}"}}), "dlq"),
    ] {
        let problems = PreparedPipeline::new(Arc::new(object), "c1").err();
        assert_eq!(problems, None);
    }
}

#[test]
fn typical_name_lengths_are_allowed_with_the_maximum_number_of_objects() {
    for (mode, length) in [("Broker", 55), ("Application", 30), ("Native", 150), ("None", 150)] {
        assert!(task(mode, "Managed", Longest::None, length).is_some(), "{mode} {length}");
    }
}
