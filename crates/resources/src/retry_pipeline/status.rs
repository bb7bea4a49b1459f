//! The status of a pipeline.
//!
//! Every field is bounded: the largest allowed pipeline has a status below 76 KiB, even during a migration, and its
//! replays add up to 30 kB; etcd accepts 1.5 MiB. The validation of the spec ensures that: see `topology::budget`.

use k8s_openapi::ByteString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::conditions::ReplayReason;
use super::super::{Condition, Duration, JsonObject, Time, is_false, schema};
use super::{
    AuditLevel, ChosenQueueType, CollectorStatus, ConsumerStatus, DeadLetterOwnership, DeadLetterSurvey,
    DeletionPolicy, Drift, DriftDetection, DriftPolicy, NativeRetry, Ownership, QueueProblem, RecentErrors,
    RecordedLedger, RecoveryStatus, RetryMode, Settings, TargetKind,
};

/// The status of a pipeline, written by the operator.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::status)]
pub struct RetryPipelineStatus {
    /// The generation of the spec that this status describes. A new resource has -1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The generation of the spec that was last applied completely. Later differences from it are drift;
    /// differences from a newer generation are an edit in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_generation: Option<i64>,

    /// The parts of that spec that concern the broker, without the bindings, which the inventory lists.
    /// Redrive repairs this topology while a later edit waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::arguments")]
    pub applied_spec: Option<JsonObject>,

    /// Ready, AtLeastOnce, ConsumersHealthy, DeadLetterTopicHealthy, DeadLetterQueueHealthy, CollectorHealthy,
    /// Drifted, Suspended, Stalled, Reconciling.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,

    /// The broker's `internal_cluster_id`, Kafka's cluster id or AWS's ACCOUNT/REGION, recorded at the first contact.
    /// If the same reference leads to a broker with another id, Redrive stops all writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub broker_id: Option<String>,

    /// The SHA-256 of the address at which the operator has reached the broker. Absent after a failed attempt.
    /// `redrive status` connects only to this address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub broker_address_hash: Option<String>,

    /// The UID of the RabbitmqCluster on which the pipeline was declared, if spec.broker refers to one. If
    /// the cluster is recreated, Redrive declares all objects again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub cluster_uid: Option<String>,

    /// On Kafka: the ledger, recorded at the first contact. If it is deleted or replaced, the pipeline is not Ready,
    /// because replays would repeat records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ledger: Option<RecordedLedger>,

    /// On NATS: the streams and counts of the collector. A count is absent while it is unknown, and can be a lower
    /// bound unless it is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collector: Option<CollectorStatus>,

    /// The settings that apply, with defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<Effective>,

    /// The objects of this pipeline on the broker, in groups. Redrive deletes only objects that are listed
    /// here and have its ownership marker.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512), extend("x-kubernetes-list-type" = "atomic"))]
    pub inventory: Vec<InventoryEntry>,

    /// The UID of the resource that the inventory belongs to. A restore from a backup may copy the inventory
    /// to a resource with another UID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub inventory_uid: Option<String>,

    /// A hash of the annotation `redrive.dev/take-over`, recorded after the takeover. The annotation then has
    /// no further effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub take_over_hash: Option<String>,

    /// The queues that an application may declare or publish to, exactly as they are declared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), extend("x-kubernetes-list-type" = "atomic"))]
    pub client_contract: Vec<ContractQueue>,

    /// Messages in each queue, at most a minute old when written.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), extend("x-kubernetes-list-type" = "atomic"))]
    pub queues: Vec<QueueDepth>,

    /// Up to 8 queues that are unavailable, or whose dead letters are stuck.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), extend("x-kubernetes-list-type" = "atomic"))]
    pub queue_problems: Vec<QueueProblem>,

    /// When the operator first saw the dead-letter queue's count in queues. An equal count is not recorded again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letters_counted: Option<Time>,

    /// The causes of the dead letters, from the last scan. Absent if the queue is empty or is not scanned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letters: Option<DeadLetterSurvey>,

    /// Why the settings of a queue keep Redrive from reading its dead letters, and what to change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub unreadable: Option<String>,

    /// With spec.consumerSelector: the releases and the rollouts of those pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consumers: Option<ConsumerStatus>,

    /// With spec.recentErrors: the causes of the messages that are retrying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recent_errors: Option<RecentErrors>,

    /// The state of automatic recovery. Absent without spec.recovery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<RecoveryStatus>,

    /// Whether rejected messages skip the retry queues, because the circuit breaker is open.
    #[serde(default, skip_serializing_if = "is_false")]
    pub retries_paused: bool,

    /// Drift: changes that others have made on the broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift: Option<Drift>,

    /// How soon Redrive detects drift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift_detection: Option<DriftDetection>,
    /// The approximate time between two polls, if it is longer than the operator's poll interval because polls would
    /// take too much of the broker's time. The counts and conditions in this status can be that old.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stretched_poll_interval: Option<Duration>,

    /// Only from earlier versions: when this resource first took over the objects of another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_over: Option<Time>,

    /// Only from earlier versions: the UID of the resource whose objects were taken over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub taken_over_from: Option<String>,

    /// When the last replay by a user has ended. The ReplayHistory with the pipeline's name lists the replays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_replay: Option<Time>,

    /// Only from earlier versions: the last 50 replays before the upgrade, the newest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50), extend("x-kubernetes-list-type" = "atomic"))]
    pub replays: Vec<ReplayRecord>,

    /// Only from earlier versions: up to 1,000 further replays, 8 bytes each, a hash of name and immutable spec, the newest
    /// last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "earlier_replays")]
    pub earlier_replays: Option<ByteString>,

    /// Only from earlier versions: the messages that those replays have moved without approval, for each hour, the newest last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 25), extend("x-kubernetes-list-type" = "atomic"))]
    pub earlier_unapproved: Option<Vec<HourlyMoves>>,

    /// An edit that waits for a user's approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending_plan: Option<PendingPlan>,

    /// Up to 16 exchanges that others have bound to the work queue or the dead-letter queue.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "atomic"))]
    pub unlisted_bindings: Vec<UnlistedBinding>,

    /// The progress of the deletion of this resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<Cleanup>,
}

impl RetryPipelineStatus {
    pub fn dead_letter_queue(&self) -> Option<&QueueDepth> {
        self.queues.iter().find(|queue| queue.role == QueueRole::DeadLetter)
    }
}

/// An exchange with bindings to a queue of the pipeline that the spec does not list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnlistedBinding {
    /// The exchange.
    #[schemars(length(max = 255))]
    pub exchange: String,
    /// The queue.
    #[schemars(length(max = 255))]
    pub queue: String,
    /// Whether the bindings were deleted with the queue, and are not restored.
    pub lost: bool,
}

/// 8,000 bytes, which are 10,668 characters of base64.
fn earlier_replays(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "byte", "maxLength": 10_668})
}

/// The settings that apply, with defaults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Effective {
    /// The broker's reference, such as `cluster messaging/rmq` or `secret rabbit-connection`.
    #[schemars(length(max = 330))]
    pub broker: String,
    /// The virtual host.
    #[schemars(length(max = 255))]
    pub vhost: String,
    /// Who owns the work queue.
    pub ownership: Ownership,
    /// The type of the work queue.
    pub source_type: ChosenQueueType,
    /// The value of source.deliveryLimit that applies; absent for classic queues and in mode Native.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery_limit: Option<i32>,
    /// How failed messages are retried.
    pub mode: RetryMode,
    /// The number of retries.
    pub steps: i32,
    /// The delay of each retry, expanded from a backoff where one is given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "atomic"))]
    pub delays: Vec<Duration>,
    /// The delays and attempts of mode Native.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native: Option<NativeRetry>,
    /// The largest deviation of a delay in percent; 0 without jitter.
    pub jitter_percent: i32,
    /// How many queues share each delay; 1 without jitter.
    pub shards: i32,
    /// The type of the retry queues.
    pub retry_type: ChosenQueueType,
    /// The dead-letter queue.
    pub dead_letter: EffectiveDeadLetter,
    /// Where Redrive stores limits and retention times.
    pub settings: Settings,
    /// Limits for replays.
    pub replay_policy: EffectiveReplayPolicy,
    /// What Redrive does if others change the pipeline's objects.
    pub drift_policy: DriftPolicy,
    /// What happens on the broker when the resource is deleted.
    pub deletion_policy: DeletionPolicy,
}

/// The dead-letter queue, with defaults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveDeadLetter {
    /// External if the application declares the queue; otherwise absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ownership: Option<DeadLetterOwnership>,
    /// Whether other queues or pipelines use this External queue. A replay then leaves messages whose work
    /// queue is unknown.
    #[serde(default, skip_serializing_if = "is_false")]
    pub shared: bool,
    /// The queue's name, with placeholders replaced.
    #[schemars(length(max = 255))]
    pub name: String,
    /// The queue's type.
    #[serde(rename = "type")]
    pub type_: ChosenQueueType,
    /// How long a dead letter is kept; absent if Redrive sets no limit, as for a topic. On SQS, the queue's setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Duration>,
    /// The maximum number of dead letters; absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_length: Option<i64>,
}

/// Limits for replays, with defaults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveReplayPolicy {
    /// Whether another user must approve a replay that would exceed messagesWithoutApproval.
    pub require_approval: bool,
    /// Messages that may move without approval within 24 hours; absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages_without_approval: Option<i64>,
    /// The maximum number of messages per second.
    pub max_rate: i32,
    /// The targets to which a replay may move messages.
    #[schemars(length(max = 7), extend("x-kubernetes-list-type" = "atomic"))]
    pub allowed_targets: Vec<TargetKind>,
    /// Whether expressions and samples may read bodies.
    pub allow_body: bool,
    /// Whether a replay needs a durable audit record of each moved message.
    pub audit: AuditLevel,
}

/// Objects of a pipeline on the broker that differ only in their names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct InventoryEntry {
    /// Queue, Exchange, Policy or Binding.
    pub kind: ObjectKind,
    /// Intended (about to be declared), Created (by Redrive) or Adopted (it existed before).
    pub state: InventoryState,
    /// Whether Redrive is about to delete them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub deleting: bool,
    /// The generation of migrated queues or exchanges; the first one has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<i64>,
    /// The names of queues, exchanges or policies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 512),
        inner(length(max = 1_024)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub names: Vec<String>,
    /// For bindings of the work queue: the exchange.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub exchange: Option<String>,
    /// For bindings of the work queue: the routing keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub routing_keys: Vec<String>,
    /// For bindings of the work queue: the arguments.
    #[serde(default, skip_serializing_if = "JsonObject::is_empty")]
    #[schemars(schema_with = "schema::arguments")]
    pub arguments: JsonObject,
}

/// The kind of an object on the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum ObjectKind {
    /// A queue.
    Queue,
    /// An exchange.
    Exchange,
    /// A policy.
    Policy,
    /// A binding.
    Binding,
}

/// The state of an object in the inventory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum InventoryState {
    /// Recorded before the declaration; it may not exist yet.
    Intended,
    /// Declared by Redrive.
    Created,
    /// It existed before and matched the spec.
    Adopted,
}

/// A queue that an application may declare or publish to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContractQueue {
    /// Its name.
    #[schemars(length(max = 255))]
    pub name: String,
    /// The queue's type.
    #[serde(rename = "type")]
    pub type_: ChosenQueueType,
    /// Its arguments, `x-queue-type` included.
    #[serde(default, skip_serializing_if = "JsonObject::is_empty")]
    #[schemars(schema_with = "schema::arguments")]
    pub arguments: JsonObject,
}

/// How many messages a queue holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QueueDepth {
    /// Source, Retry, DeadLetter, Quarantine or ParkingLot.
    pub role: QueueRole,
    /// Its name.
    #[schemars(length(max = 255))]
    pub name: String,
    /// Messages ready for delivery.
    pub ready: i64,
    /// All messages, including those that a consumer or a replay holds unacknowledged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<i64>,
}

impl QueueDepth {
    /// All messages of the queue, or the ready ones in the status of an earlier operator version.
    pub fn total(&self) -> i64 {
        self.messages.unwrap_or(self.ready)
    }
}

/// What a queue is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum QueueRole {
    /// The work queue.
    Source,
    /// A delay before the next attempt.
    Retry,
    /// The dead-letter queue.
    DeadLetter,
    /// Dead letters of one category.
    Quarantine,
    /// Messages that users set aside.
    ParkingLot,
}

/// A finished replay of the pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplayRecord {
    /// The DlqReplay's name.
    #[schemars(length(max = 63))]
    pub name: String,
    /// The hash of its immutable spec.
    #[schemars(length(max = 64))]
    pub spec_hash: String,
    /// How it ended: the reason of its condition Succeeded.
    #[schemars(with = "String", length(max = 64))]
    pub result: ReplayReason,
    /// When it ended.
    #[schemars(schema_with = "schema::moment")]
    pub finished: Time,
    /// Replay, SetAside or Discard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<crate::ReplayOperation>,
    /// How many messages it moved, including uncounted ones.
    pub moved: i64,
    /// A hash of its spec.from, unless that is the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8))]
    pub from: Option<String>,
    /// Whether another user approved it.
    #[serde(default, skip_serializing_if = "is_false")]
    pub approved: bool,
}

/// The messages that the replays of one hour have moved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HourlyMoves {
    /// When the last of these replays ended.
    #[schemars(schema_with = "schema::moment")]
    pub finished: Time,
    /// The number of messages.
    pub moved: i64,
}

/// An edit that waits for a user's approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingPlan {
    /// The hash to put into the annotation `redrive.dev/allow-recreate`.
    #[schemars(length(max = 64))]
    pub hash: String,
    /// Why it waits, and what it would change.
    #[schemars(length(max = 1_024))]
    pub why: String,
}

/// The progress of the deletion of a pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cleanup {
    /// Proving, Draining, ProvingAgain, or Waiting for a broker or Secret.
    pub stage: CleanupStage,
    /// When this stage began.
    #[schemars(schema_with = "schema::moment")]
    pub since: Time,
}

/// The stages of a deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum CleanupStage {
    /// Redrive checks that all queues are empty, with their bindings in place.
    Proving,
    /// Redrive has removed the bindings that feed the queues, and waits for the longest delay, so that
    /// delayed messages arrive.
    Draining,
    /// Redrive checks again that all queues are empty.
    ProvingAgain,
    /// The broker or its Secret can't be reached; this wait has a time limit.
    Waiting,
}
