//! `DlqReplay`: one audited, throttled run that moves dead letters.

mod accepted_loss;
mod account;
mod approval;
mod automatic;
mod cancellation;
mod cause_result;
mod checkpoint;
mod counts;
mod derived_pace;
mod edit;
mod groups;
mod max_rate;
mod outcome;
mod outdated;
mod plan;
mod policy_needs;
mod release;
mod run;
mod selected_names;
mod stage;
mod status;
mod stayed;
mod stored_facts;
mod stored_finding;
mod success;

pub use accepted_loss::AcceptedLoss;
pub use account::{MAX_ACCOUNT_FIELD, OidcAccount};
pub use cause_result::CauseResult;
pub use checkpoint::{Fence, WorkerCheckpoint};
pub use edit::{EditedHeader, EditedTarget, ReplayEdit};
use kube::CustomResource;
pub use plan::{MAX_PLAN_ITEMS, MAX_PLAN_VALUE, MAX_SUMMARY, buckets, timestamp};
pub use release::AfterRelease;
pub use run::numbers::MAX_RATE;
pub use run::{InvalidRun, RunName};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use stage::StageFields;
pub use status::*;
pub use stayed::{StayReason, StayedMessages};
pub use stored_facts::{StoredFacts, StoredOriginals, StoredRoutes, StoredSubject};
pub use stored_finding::{StoredCode, StoredFinding};

use super::conditions::{Condition, ReplayCondition, ReplayReason};
use super::selection::{Selection, deserialize_selection};
use super::{Duration, Guard, Pace, ReplayOperation, TargetKind, Time, is_false, rules, schema};

/// One run that moves dead letters. Everything but suspend, cancel, pace, guard and approval is
/// immutable.
#[derive(CustomResource, Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[kube(
    group = "redrive.dev",
    version = "v1alpha1",
    kind = "DlqReplay",
    plural = "dlqreplays",
    shortname = "dr",
    category = "redrive",
    namespaced,
    status = "DlqReplayStatus",
    derive = "PartialEq",
    doc = "One audited, throttled, loss-free replay of dead letters. It runs once.",
    validation = rules::OBJECT_NAME,
    printcolumn(name = "Phase", type_ = "string", json_path = r#".status.conditions[?(@.type=="Succeeded")].reason"#, description = "The phase of the replay"),
    printcolumn(name = "Operation", type_ = "string", json_path = ".status.plan.operation", description = "Replay, SetAside, Discard or Undo"),
    printcolumn(name = "Selected", type_ = "integer", json_path = ".status.plan.matching", description = "Messages that the plan selects, before any limit"),
    printcolumn(name = "Moved", type_ = "integer", json_path = ".status.progress.replayed", description = "Messages replayed, set aside or deleted"),
    printcolumn(name = "Waits-For", type_ = "string", json_path = ".status.waitsFor", description = "Why the replay moves no messages at present"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(name = "Edit", type_ = "boolean", json_path = ".status.plan.edit", priority = 1, description = "Whether the replay edits its messages"),
    printcolumn(name = "Pipeline", type_ = "string", json_path = ".spec.pipelineRef.name", priority = 1),
    printcolumn(name = "Stayed", type_ = "integer", json_path = ".status.summary.stayed", priority = 1, description = "Selected messages that were still in the queue at the end"),
    printcolumn(name = "Failed-Again", type_ = "integer", json_path = ".status.progress.returned", priority = 1, description = "Replayed messages that are dead letters again"),
    printcolumn(name = "ETA", type_ = "string", json_path = ".status.progress.eta", priority = 1, description = "Time left at the present rate"),
    printcolumn(name = "Requested-By", type_ = "string", json_path = ".spec.requestedBy", priority = 1),
    printcolumn(name = "Approved-By", type_ = "string", json_path = ".spec.approval.approvedBy", priority = 1),
    printcolumn(name = "Rate", type_ = "string", json_path = ".status.progress.rate", priority = 1, description = "Messages per second"),
    printcolumn(name = "Justification", type_ = "string", json_path = ".spec.justification", priority = 1),
    printcolumn(name = "Plan-Age", type_ = "date", json_path = ".status.plan.made", priority = 1),
    printcolumn(name = "Dry-Run", type_ = "boolean", json_path = ".spec.dryRun", priority = 1)
)]
#[serde(rename_all = "camelCase")]
#[schemars(
    extend("x-kubernetes-validations" = rules::dlq_replay()),
    transform = schema::spec
)]
pub struct DlqReplaySpec {
    /// The pipeline whose dead letters move, in this namespace.
    pub pipeline_ref: PipelineRef,

    /// The queue to read from. Default: the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<ReplayFrom>,

    /// Where messages move to. Default: the work queue, or with from.originals the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<ReplayTo>,

    /// Selects the messages to move: all given conditions must match. Default: all messages.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "deserialize_selection")]
    pub select: Option<Selection>,

    /// The speed. Can change while the replay runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<Pace>,

    /// Test each cause with a few messages, speed up while they succeed, and slow down when they fail again. A cause
    /// whose messages all fail stays in the queue. The pace is the upper limit. Replaces the replay guard's failure
    /// check. Default false. Not on SQS.
    #[serde(default, skip_serializing_if = "is_false")]
    pub adaptive_pace: bool,

    /// The replay guard, which pauses and stops the replay. Can change while the replay runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<Guard>,

    /// What happens to a moved message that fails again: DeadLetter (default) returns it to the dead-letter queue
    /// immediately, so that the replay guard counts it; Retry retries it first. On SQS and NATS the target's own
    /// retries always apply, and DeadLetter is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<OnFailure>,

    /// What happens to a message's own expiration, including that of its framework: Drop (default) or, on RabbitMQ,
    /// Keep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiration: Option<Expiration>,

    /// How many times a message may be replayed, 1 to 100. After that it goes to the quarantine queue
    /// replay-limit if the pipeline has quarantine queues, otherwise it stays. Setting aside and
    /// discarding have no such limit. Test messages and the replays of recovery don't count. Default 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub max_replays_per_message: Option<i32>,

    /// A header by which consumers detect duplicates. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency: Option<Idempotency>,

    /// Allow a target that routes to more than one queue, or that several consumer groups or NATS consumers read.
    /// Default false. Not on SQS.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_fanout: bool,

    /// Also move the messages of the finding Incompatible, which their consumer may refuse or lose. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_incompatible: bool,

    /// The risks of loss in the target that you accept. The replay neither waits nor is refused for them.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 5), extend("x-kubernetes-list-type" = "set"))]
    pub accept_loss: Vec<AcceptedLoss>,

    /// Write all of Redrive's headers as strings, for consumers that accept no other type. Messages of Watermill, and
    /// of a pipeline with replayPolicy.stringHeaders, always get strings. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub string_headers: bool,

    /// Only make the plan; move no messages. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub dry_run: bool,

    /// The reason for this replay, at least 5 characters.
    #[schemars(schema_with = "justification")]
    pub justification: String,

    /// The user who creates this resource. Redrive's admission policy sets it if the cluster supports that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub requested_by: Option<String>,

    /// The requester's account, which can't approve this replay under any name. Only the team console sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requester_account: Option<OidcAccount>,

    /// Another user's approval of the plan. It can't be set at creation or changed later, and is valid for
    /// 24 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,

    /// The earliest start. Default: immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub not_before: Option<Time>,

    /// The release with the fix. The replay makes its plan when every pod of the pipeline's consumerSelector has it.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_release: Option<AfterRelease>,

    /// Cancels the replay if it is still suspended this long after its plan, and has not started. A plan that
    /// needs an approval lasts at least as long as an approval. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_expires_after: Option<Duration>,

    /// The maximum duration, counted from the first message. Default: twice the expected duration of the plan, rounded
    /// up to whole hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Duration>,

    /// Pause the replay. No message stays unacknowledged. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub suspend: bool,

    /// Stop the replay permanently. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub cancel: bool,

    /// Why the replay is cancelled, or its request rejected. Set it together with cancel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub cancel_reason: Option<String>,

    /// How long this resource is kept after the replay ends. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_after_finished: Option<Duration>,

    /// Marks an automatic replay, which moves only the messages that are due. Only the operator sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<ReplayRecovery>,
}

/// The rule of an automatic replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplayRecovery {
    /// The pipeline's recovery.delays.
    #[schemars(length(min = 1, max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub delays: Vec<Duration>,
    /// Whether consumers succeeded with other messages when the replay was created. Only then does a failure
    /// suggest poison.
    pub others_succeed: bool,
    /// The pipeline's recovery.includeUnknownAge.
    #[serde(default, skip_serializing_if = "is_false")]
    pub include_unknown_age: bool,
    /// Set if messages may use their early repeat, because others have just succeeded. A last attempt is repeated only
    /// if it was at this time or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub excused_since: Option<Time>,
    /// Whether the replay continues with a cause whose test messages fail, to find the good messages among them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub searches_all: bool,
    /// The successes just before this replay. They permit its first early repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub recent_successes: Option<i64>,
    /// The limit that follows from the pipeline's traffic, in messages per second. Without a ramp, the replay starts at
    /// no more than a quarter of it, however high its pace is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub default_limit: Option<i32>,
    /// The end of a rollout. Waiting and given-up messages that were last replayed before it are due once more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub after_rollout: Option<Time>,
}

impl DlqReplay {
    /// The status, once the operator has reported. Until then, the status is the default of the CRD.
    pub fn reported_status(&self) -> Option<&DlqReplayStatus> {
        self.status.as_ref().filter(|status| !status.conditions.is_empty())
    }

    /// The condition `Succeeded`.
    pub fn succeeded(&self) -> Option<&Condition> {
        let conditions = &self.status.as_ref()?.conditions;
        conditions.iter().find(|condition| condition.type_ == ReplayCondition::Succeeded.as_str())
    }

    /// The phase with its cause, such as `Paused: 12 of the last 50 messages failed again`.
    pub fn describe_phase(&self) -> String {
        match self.succeeded() {
            Some(one) if one.message.is_empty() => one.reason.clone(),
            // Further lines show the position of an error in an expression.
            Some(one) => format!("{}: {}", one.reason, one.message.lines().next().unwrap_or_default()),
            None => "waiting for the operator".to_owned(),
        }
    }

    /// Whether the pipeline's recovery rule has created it.
    pub fn is_automatic(&self) -> bool {
        self.spec.recovery.is_some()
    }

    pub fn plan(&self) -> Option<&ReplayPlan> {
        self.status.as_ref()?.plan.as_ref()
    }

    pub fn progress(&self) -> Option<&ReplayProgress> {
        self.status.as_ref()?.progress.as_ref()
    }

    /// Why the replay may move messages, once it has started.
    pub fn admission(&self) -> Option<&Admission> {
        self.status.as_ref()?.admission.as_ref()
    }

    /// How the replay has ended, if it has.
    pub fn summary(&self) -> Option<&ReplaySummary> {
        self.status.as_ref()?.summary.as_ref()
    }

    /// The reason of the condition `Succeeded`.
    pub fn phase(&self) -> Option<ReplayReason> {
        ReplayReason::from_word(&self.succeeded()?.reason)
    }
}

impl DlqReplaySpec {
    /// The queue to read from.
    pub fn from(&self) -> ReplayFrom {
        self.from.clone().unwrap_or(ReplayFrom::DeadLetter {})
    }

    /// The hash of `spec.from` for the pipeline's records; `None` for the dead-letter queue.
    pub fn queue_hash(&self) -> Option<String> {
        use sha2::{Digest, Sha256};
        let from = self.from.as_ref().filter(|from| !matches!(from, ReplayFrom::DeadLetter {}))?;
        let digest = Sha256::digest(serde_json::to_vec(from).ok()?);
        Some(digest[..4].iter().map(|byte| format!("{byte:02x}")).collect())
    }

    /// Where messages move to, with or without an edit. Never [`ReplayTo::Edited`].
    pub fn to(&self) -> ReplayTo {
        match &self.to {
            Some(ReplayTo::Edited(edit)) => edit.target(),
            None if self.undone_replay().is_some() => ReplayTo::DeadLetter {},
            to => to.clone().unwrap_or(ReplayTo::WorkQueue {}),
        }
    }

    /// Whether the results of the moved messages set the pace.
    pub fn is_adaptive(&self) -> bool {
        self.adaptive_pace || self.recovery.is_some()
    }

    /// The operation that follows from the target.
    pub fn operation(&self) -> ReplayOperation {
        match self.to().kind() {
            Some(TargetKind::WorkQueue | TargetKind::Origin | TargetKind::Queue | TargetKind::Exchange) => {
                ReplayOperation::Replay
            }
            Some(TargetKind::Quarantine | TargetKind::ParkingLot) => ReplayOperation::SetAside,
            Some(TargetKind::Discard) => ReplayOperation::Discard,
            None => ReplayOperation::Undo,
        }
    }

    /// The name of the replay that this one undoes.
    pub fn undone_replay(&self) -> Option<&str> {
        if let Some(ReplayFrom::Originals(undone)) = &self.from { Some(&undone.of) } else { None }
    }
}

fn justification(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 1024,
        "x-kubernetes-validations": schema::rules(&[(
            "self.trim().size() >= 5",
            "give the reason for the replay in 5 characters or more, such as a ticket or the deployed fix",
        )]),
    })
}

/// A RetryPipeline in the same namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PipelineRef {
    /// Its name.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
}

/// The queue a replay reads from.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum ReplayFrom {
    /// The pipeline's dead-letter queue.
    DeadLetter {},
    /// One of its quarantine queues. Only on RabbitMQ.
    Quarantine(Category),
    /// Its parking lot. Only on RabbitMQ.
    ParkingLot {},
    /// A queue of dead letters that the pipeline's status.queues lists, including one that was removed
    /// from its spec.
    Queue(TargetQueue),
    /// The kept originals of an earlier replay or discard. They move back to the dead-letter queue, which undoes it.
    /// Leave out to.
    Originals(UndoneReplay),
}

/// A replay or discard of the same pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct UndoneReplay {
    /// The name of its DlqReplay, which need not exist any more.
    #[schemars(length(min = 1, max = 63))]
    pub of: String,
}

/// Where a replay moves messages to.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::union)]
pub enum ReplayTo {
    /// The pipeline's work queue.
    WorkQueue {},
    /// The exchange and routing key that each message was first published with. Only on RabbitMQ.
    Origin {},
    /// One of the pipeline's quarantine queues. Only on RabbitMQ.
    Quarantine(Category),
    /// The pipeline's parking lot. Only on RabbitMQ.
    ParkingLot {},
    /// A queue by name: on Kafka a topic, on SQS also function:NAME. Not on NATS.
    Queue(TargetQueue),
    /// An exchange by name. Only on RabbitMQ.
    Exchange(TargetExchange),
    /// No target: the messages are deleted, or on Kafka hidden by the ledger, and each is recorded. Always needs
    /// approval.
    Discard {},
    /// Changes the headers or the JSON body of each message, and then replays it. Needs the pipeline's
    /// replayPolicy.allowEdit. All users who can read this resource see these values.
    Edited(ReplayEdit),
    /// The pipeline's dead-letter queue. Only with from.originals, whose default it is.
    DeadLetter {},
}

impl ReplayTo {
    /// The kind of target, as a pipeline's `replayPolicy.allowedTargets` names it. Every pipeline allows an undo.
    pub const fn kind(&self) -> Option<TargetKind> {
        Some(match self {
            Self::DeadLetter {} => return None,
            Self::WorkQueue {} => TargetKind::WorkQueue,
            Self::Origin {} => TargetKind::Origin,
            Self::Quarantine(_) => TargetKind::Quarantine,
            Self::ParkingLot {} => TargetKind::ParkingLot,
            Self::Queue(_) => TargetKind::Queue,
            Self::Exchange(_) => TargetKind::Exchange,
            Self::Discard {} => TargetKind::Discard,
            Self::Edited(edit) => match edit.target {
                None | Some(EditedTarget::WorkQueue {}) => TargetKind::WorkQueue,
                Some(EditedTarget::Origin {}) => TargetKind::Origin,
                Some(EditedTarget::Queue(_)) => TargetKind::Queue,
                Some(EditedTarget::Exchange(_)) => TargetKind::Exchange,
            },
        })
    }
}

/// A quarantine queue by its category.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Category {
    /// The category, or replay-limit for messages that were replayed too often.
    #[schemars(schema_with = "schema::category")]
    pub category: String,
}

/// A queue to move messages to.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetQueue {
    /// Its name. It must exist, on RabbitMQ in the pipeline's vhost.
    #[schemars(schema_with = "schema::own_name")]
    pub name: String,
}

/// An exchange to publish messages to.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetExchange {
    /// Its name. It must exist, on RabbitMQ in the pipeline's vhost.
    #[schemars(schema_with = "schema::foreign_name")]
    pub name: String,
    /// The routing key. Default: empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(schema_with = "schema::routing_key")]
    pub routing_key: String,
}

/// What happens to a moved message that fails again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum OnFailure {
    /// It returns to the dead-letter queue immediately.
    #[default]
    DeadLetter,
    /// It is retried with all delays first.
    Retry,
}

/// What happens to a message's own expiration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Expiration {
    /// It is removed.
    #[default]
    Drop,
    /// It is kept, and starts again.
    Keep,
}

/// A header by which consumers detect duplicates.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Idempotency {
    /// The header's name.
    #[schemars(length(min = 1, max = 127))]
    pub header: String,
    /// Add the header to messages without it. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub generate: bool,
}

/// Another user's approval of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Approval {
    /// The user who approves, who must not be the requester.
    #[schemars(length(min = 1, max = 253))]
    pub approved_by: String,
    /// The approver's account, which must not be the requester's. Only the team console sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approver_account: Option<OidcAccount>,
    /// The maximum number of messages to move.
    #[schemars(range(min = 1))]
    pub max_messages: i64,
    /// The hash of the plan, from the status.
    #[schemars(length(min = 1, max = 64))]
    pub plan_hash: String,
    /// A comment by the approver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub comment: Option<String>,
}
