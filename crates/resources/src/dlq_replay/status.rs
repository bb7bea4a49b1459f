//! The status of a replay. The replay worker owns `progress`, and the controller owns all other fields.

use super::WorkerCheckpoint;
use k8s_openapi::ByteString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::conditions::ReplayReason;
use super::super::{Condition, Duration, ReplayOperation, Time, is_false, schema};
use super::cause_result::CauseResult;
use super::stage::StageFields;
use super::stayed::StayedMessages;
use super::stored_facts::StoredFacts;
use super::stored_finding::StoredFinding;

/// The status of a replay, written by the operator and the replay worker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(transform = schema::status)]
pub struct DlqReplayStatus {
    /// The generation of the spec that this status describes. A new resource has -1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Succeeded, Approved, Running, Suspended, Stalled, Reconciling, Audited.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,
    /// Why the replay moves no messages at present, in a few words. The condition Succeeded has the details.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub waits_for: Option<String>,

    /// When the pipeline first accepted the replay. From then on the replay waits if the pipeline is not Ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub accepted: Option<Time>,
    /// When the operator found the request still unapproved, after the admission policies were installed again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub reverified: Option<Time>,
    /// The plan: what the replay would do. It is made before an approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<ReplayPlan>,
    /// Why the replay may move messages, and how many. Set when it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admission: Option<Admission>,
    /// The progress, written by the replay worker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<ReplayProgress>,
    /// The generation of the spec whose worker was killed twice for the same reason. The replay is paused until the
    /// spec changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub killed_generation: Option<i64>,
    /// How often the operator was killed while a worker inside it moved messages. The second time pauses the replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operator_kills: Option<i64>,
    /// How it ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<ReplaySummary>,
    /// The users who set suspend, cancel, pace and guard: at creation, and in the last 19 changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), extend("x-kubernetes-list-type" = "atomic"))]
    pub changes: Vec<ReplayChange>,
}

/// A change of suspend, cancel, pace or guard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplayChange {
    /// The generation of the spec.
    pub generation: i64,
    /// When the operator saw it.
    #[schemars(schema_with = "schema::moment")]
    pub time: Time,
    /// The user who made the change, if known: the command `redrive` and the admission policies of Kubernetes
    /// 1.36 record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub by: Option<String>,
    /// suspend, cancel, pace and guard as JSON, without default values.
    #[schemars(length(max = 1_024))]
    pub settings: String,
}

/// Why a replay may move messages, and how many.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Admission {
    /// Approval, Budget, NotRequired or Recovery.
    pub by: AdmittedBy,
    /// The maximum number of messages to move; absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub max_messages: Option<i64>,
    /// When the replay was permitted.
    #[schemars(schema_with = "schema::moment")]
    pub time: Time,
}

impl Admission {
    /// Whether the replay counts towards the messages that may move without approval.
    #[must_use]
    pub fn uses_budget(&self) -> bool {
        matches!(self.by, AdmittedBy::Budget | AdmittedBy::NotRequired)
    }
}

/// Why a replay is permitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum AdmittedBy {
    /// Another user has approved it.
    Approval,
    /// It fits into the messages that may move without approval within 24 hours.
    Budget,
    /// The pipeline requires no approval.
    NotRequired,
    /// The pipeline's recovery rule has created it.
    Recovery,
}

/// What a replay would do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplayPlan {
    /// The hash that an approval names. It covers the planned messages, the immutable spec, pace, guard, routes
    /// and findings.
    #[schemars(length(max = 64))]
    pub hash: String,
    /// A hash over the pace and guard of the plan. If they change before the approval, the operator makes
    /// a new plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub settings_hash: Option<String>,
    /// A hash of the pipeline's frameworkHeaders. No worker starts if they have changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub framework_hash: Option<String>,
    /// Replay, SetAside, Discard or Undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<ReplayOperation>,
    /// Whether the replay edits its messages.
    #[serde(default, rename = "edit", skip_serializing_if = "is_false")]
    pub is_edit: bool,
    /// Present if the plan names each of its messages. The replay touches no other message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exact: Option<ExactPlan>,
    /// Present if the plan is not exact. The replay selects among the messages that have failed up to this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub cut_off: Option<Time>,
    /// Present for a topic. The replay touches no record that has arrived later, regardless of its timestamp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_offsets: Option<PlannedOffsets>,
    /// Whether the replay was suspended when it was planned. Such a plan is not made again when the replay starts.
    #[serde(default, skip_serializing_if = "is_false")]
    pub for_review: bool,
    /// When the read of the queue began. Ages count from this time.
    #[schemars(schema_with = "schema::moment")]
    pub made: Time,
    /// Messages in the queue it reads from.
    #[serde(rename = "inSource")]
    pub in_queue: i64,
    /// Messages that match the selection.
    pub matching: i64,
    /// How many of them stay in the queue, such as after too many replays. The findings have the reasons.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staying: Option<i64>,
    /// The size of the matching messages in bytes, with headers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matching_bytes: Option<i64>,
    /// The 20 largest causes of the matching messages, the largest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), extend("x-kubernetes-list-type" = "atomic"))]
    pub causes: Vec<CauseCount>,
    /// The 5 largest variants of each of these causes that has several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), extend("x-kubernetes-list-type" = "atomic"))]
    pub variants: Vec<VariantCount>,
    /// Statistics of the matching messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub histogram: Option<Histogram>,
    /// The queues that the target reaches, at most 64 of them named.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(max = 255)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub routes: Vec<String>,
    /// How many queues the target reaches.
    pub route_count: i64,
    /// Messages that can't be told apart by their replay id.
    pub colliding_ids: i64,
    /// On Kafka: what the work topic shows about the keys of the matching records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<PlannedKeys>,
    /// What the checks found.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "atomic"))]
    pub findings: Vec<StoredFinding>,
    /// What the worker compares with the broker and the pipeline. The hash does not cover it.
    // Read it with `facts()`, because not every stored plan has it.
    #[serde(default, rename = "facts", skip_serializing_if = "Option::is_none")]
    pub stored_facts: Option<StoredFacts>,
    /// The expected duration at the configured pace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_duration: Option<Duration>,
}

/// Numbers of matching records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedKeys {
    /// Records whose key has a newer record that has not failed.
    pub outdated: i64,
    /// Records for which that is unknown. The findings have the reasons.
    pub unknown: i64,
    /// Records that move after another matching record with their key.
    pub following: i64,
    /// Records whose first position was read from the work topic, because their writer has dropped a replay's headers.
    pub traced: i64,
    /// Records with a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<i64>,
    /// Further dead letters of a matching record. Consumers get that record once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copies: Option<i64>,
    /// Dead letters that differ from the record that has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differing: Option<i64>,
}

/// Where the partitions of a topic ended when the plan was made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedOffsets {
    /// The id of the topic. The replay fails if it changes.
    #[schemars(length(max = 64))]
    pub topic_id: String,
    /// The id of the ledger topic. The replay fails if it changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub ledger_id: Option<String>,
    /// The last stable offset of each partition, beginning with partition 0.
    #[schemars(length(max = 10_000), extend("x-kubernetes-list-type" = "atomic"))]
    pub offsets: Vec<i64>,
}

/// The list of a plan's fingerprints, which is stored outside the status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExactPlan {
    /// The number of fingerprints.
    pub messages: i64,
    /// The SHA-256 of the list.
    #[schemars(length(max = 64))]
    pub digest: String,
    /// The first 10 fingerprints, with which commands and the console list the messages of a small plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), inner(length(max = 16)), extend("x-kubernetes-list-type" = "atomic"))]
    pub first: Vec<String>,
}

/// Statistics of the matching messages: the 20 most frequent values each, and the rest as "other".
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Histogram {
    /// By the reason of the last dead-lettering.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub reasons: Vec<Bucket>,
    /// By error type, where clients add one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub error_types: Vec<Bucket>,
    /// By original exchange and routing key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub origins: Vec<Bucket>,
    /// By the time since the last dead-lettering.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub ages: Vec<Bucket>,
    /// By the headers that the pipeline allows to be shown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "atomic"))]
    pub headers: Vec<HeaderBuckets>,
}

/// A group of dead letters that have failed for the same reason. `redrive inspect` shows its error message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CauseCount {
    /// The id for select.causes.
    #[schemars(length(max = 10))]
    pub id: String,
    /// The error type, or else why the broker dead-lettered the messages.
    #[schemars(length(max = 128))]
    pub summary: String,
    /// The number of messages.
    pub count: i64,
    /// In a plan: the first failure with this cause, before any retries. In status.deadLetters: when its first dead
    /// letter failed for good, or without a timestamp, when the operator first found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub since: Option<Time>,
}

/// One of the different faults within a cause. `redrive inspect` describes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VariantCount {
    /// The id for select.causes. It begins with the id of the cause.
    #[schemars(length(max = 17))]
    pub id: String,
    /// The type of the innermost exception, if the error wraps another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub inner_type: Option<String>,
    /// The number of messages.
    pub count: i64,
    /// Error text, which only a plan without a cluster has.
    #[serde(skip)]
    pub label: Option<String>,
}

/// How often a value occurs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Bucket {
    /// The value, shortened to 255 characters.
    #[schemars(length(max = 255))]
    pub value: String,
    /// The number of messages with this value.
    pub count: i64,
}

impl Bucket {
    /// In a plan, the value that stands for all less frequent ones.
    pub const OTHER: &str = "other";
    /// In an inspection, the value that stands for all less frequent ones.
    pub const ALL_OTHERS: &str = "all others";
    /// In an inspection, the value of messages that have none.
    pub const NONE: &str = "(none)";
}

/// The values of one header, with their frequency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeaderBuckets {
    /// The header's name.
    #[schemars(length(max = 127))]
    pub name: String,
    /// Its values.
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub values: Vec<Bucket>,
}

/// The progress of a replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplayProgress {
    /// The fields that [`Self::stage`] reads.
    #[serde(flatten)]
    pub stage_fields: StageFields,
    /// What it waits for, or why it is paused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub message: Option<String>,
    /// When the next test messages move, if the replay guard has paused the replay. `redrive resume` sends
    /// them immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub next_test: Option<Time>,
    /// When the worker began to read; the deadline counts from then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub started: Option<Time>,
    /// The result that the replay worker reports. The replay never starts again after that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<ProgressOutcome>,
    /// Messages read.
    pub examined: i64,
    /// Messages selected.
    pub matched: i64,
    /// Messages moved: confirmed by the broker and settled.
    pub replayed: i64,
    /// Selected messages that stayed: unroutable, refused or unmovable.
    pub failed: i64,
    /// Messages that the target routed to no queue; they stayed.
    pub unroutable: i64,
    /// Publishes that the broker refused; the messages stayed.
    pub nacked: i64,
    /// Messages that went to the quarantine replay-limit.
    pub quarantined: i64,
    /// Messages that can't be published any more; they stayed.
    pub unmovable: i64,
    /// The first 10 unmovable messages, by message id or position.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 10),
        inner(length(max = 255)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub unmovable_messages: Vec<String>,
    /// Messages that were skipped on purpose: an unknown origin, or too many replays.
    pub skipped: i64,
    /// On Kafka: records that became outdated between the last check and their move. Not counted if the replay includes
    /// outdated records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replayed_outdated: Option<i64>,
    /// Messages that may have been published twice.
    pub duplicates_possible: i64,
    /// Messages that arrived after the end marker and may have moved with an unfinished batch at a crash.
    pub beyond_fence: i64,
    /// Why planned messages have stayed. Only an exact plan has this list, once the replay has ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "atomic"))]
    pub stayed_because: Vec<StayedMessages>,
    /// Planned messages that are no longer in the queue: taken by another replay or client, purged, or expired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disappeared: Option<i64>,
    /// Messages that left the queue while a worker was killed or had lost its connection. The worker moved
    /// them, unless the queue was purged or consumed at that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncounted: Option<i64>,
    /// Moved messages that were dead-lettered again, counted at each pause of the replay guard, after each round
    /// of an adaptive pace, and at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned: Option<i64>,
    /// Moved messages whose result is not known, because they may still fail. An upper bound.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<i64>,
    /// The moved messages by their cause in the plan, and at the end their results. Absent if the replay does not wait
    /// for results.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), extend("x-kubernetes-list-type" = "atomic"))]
    pub causes: Vec<CauseResult>,
    /// The rate at which an adaptive replay has made messages fail, in messages per second. It stays at half of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub harmful_rate: Option<i32>,
    /// Whether an adaptive replay has seen a message return without Redrive's headers, which count its replays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub headers_dropped: bool,
    /// The ways in which the target may have lost moved messages unseen.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4), inner(length(max = 1_024)), extend("x-kubernetes-list-type" = "atomic"))]
    pub unverified_exits: Vec<String>,
    /// Why the target began to drop messages after the first one had moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub dropping_exit: Option<String>,
    /// Audit records that the audit stream has confirmed; absent without a stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audited: Option<i64>,
    /// Messages that moved although the audit stream accepted no record of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unaudited: Option<i64>,
    /// Why the audit stream or the API server accepted no records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub audit_error: Option<String>,
    /// The records in AuditRecordSets, which keep those that no audit stream has accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded: Option<i64>,

    /// Only from earlier versions: audit records, compressed. `redrive audit` prints them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "audit_records")]
    pub audit_records: Option<ByteString>,

    /// Messages that have moved although their originals could not be kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_original: Option<i64>,

    /// Why their originals could not be kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub originals_error: Option<String>,
    /// Messages per second at present, with one decimal, such as "19.8".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub rate: Option<String>,
    /// The remaining time at the current rate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eta: Option<Duration>,
    /// What a worker needs in order to continue the replay. Its fields can change in any version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<WorkerCheckpoint>,

    /// The checkpoint as earlier versions have stored it. Read both with [`Self::checkpoint`].
    #[serde(flatten)]
    #[schemars(with = "super::checkpoint::ReleasedCheckpoint")]
    pub released_checkpoint: WorkerCheckpoint,
}

/// The maximum size of `status.progress.auditRecords`, in bytes.
pub const MAX_AUDIT_BYTES: usize = 256 << 10;

fn audit_records(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "byte", "maxLength": MAX_AUDIT_BYTES.div_ceil(3) * 4})
}

/// How a worker's run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProgressOutcome {
    /// The reason that the condition Succeeded gets.
    #[schemars(with = "String", length(max = 64))]
    pub result: ReplayReason,
    /// What happened, in one sentence.
    #[schemars(length(max = 1_024))]
    pub message: String,
    /// When it ended.
    #[schemars(schema_with = "schema::moment")]
    pub finished: Time,
}

/// How a replay ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplaySummary {
    /// The reason of the condition Succeeded.
    #[schemars(with = "String", length(max = 64))]
    pub result: ReplayReason,
    /// What happened, in one sentence.
    #[schemars(length(max = 1_024))]
    pub message: String,
    /// When the first message moved; absent if none did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub started: Option<Time>,
    /// When it ended.
    #[schemars(schema_with = "schema::moment")]
    pub finished: Time,
    /// Messages that the replay selected: the sum of replayed, quarantined, stayed, disappeared and
    /// uncounted. Absent if it never began to read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selected: Option<i64>,
    /// Messages that the replay has read and found to match.
    pub matched: i64,
    /// Messages replayed, set aside or deleted.
    pub replayed: i64,
    /// Messages that went to the quarantine replay-limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quarantined: Option<i64>,
    /// Selected messages that are still in the queue: failed, skipped, above a limit, or not reached.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stayed: Option<i64>,
    /// Why planned messages have stayed. Only an exact plan has this list, once the replay has ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "atomic"))]
    pub stayed_because: Vec<StayedMessages>,
    /// Selected messages that stayed because they can't be moved.
    pub failed: i64,
    /// Messages that were skipped on purpose.
    pub skipped: i64,
    /// Messages that may have been published twice.
    pub duplicates_possible: i64,
    /// Planned messages that are no longer in the queue: taken by another replay or client, purged, or expired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disappeared: Option<i64>,
    /// Messages that left the queue while a worker was killed or had lost its connection. The worker moved
    /// them, unless the queue was purged or consumed at that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncounted: Option<i64>,
    /// Moved messages that were dead-lettered again before the replay ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned: Option<i64>,
    /// Audit records that the audit stream has confirmed; absent without a stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audited: Option<i64>,
    /// Messages that moved although the audit stream accepted no record of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unaudited: Option<i64>,
}
