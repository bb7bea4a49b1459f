//! `ReplayHistory`: who has requested and approved the finished replays of one pipeline, and why.
//!
//! It is a kind of its own because requesters may delete replays, and often pipelines. Only the operator's role writes it,
//! and it has no owner. It is not in the category `redrive`, which the roles of earlier versions could then no longer list.

mod recorded_selection;
mod runs;
#[cfg(test)]
mod tests;

use crate::HourlyMoves;
use k8s_openapi::ByteString;
use k8s_openapi::jiff::Timestamp;
use kube::{CustomResource, ResourceExt};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::conditions::{ReplayReason, now};
use super::{DlqReplay, ReplayOperation, RetryPipeline, Time, is_false, schema};

pub use self::runs::RunHash;

/// How many of the last replays are kept, and in addition, how many of those in which users have moved messages.
const KEPT_REPLAYS: usize = 100;
/// The maximum size of `replays` as JSON. The last [`KEPT_REPLAYS`] always fit, and etcd accepts 1.5 MiB.
const MAX_BYTES: usize = 1 << 20;

/// The maximum sizes of a record's strings as JSON. A justification without control characters is never cut.
const MAX_JUSTIFICATION_BYTES: usize = 4_096;
const MAX_MESSAGE_BYTES: usize = 1_024;
const MAX_USER_BYTES: usize = 320;
const MAX_NAMES_BYTES: usize = 512;

/// The finished replays of the pipeline that has the same name.
#[derive(CustomResource, Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[kube(
    group = "redrive.dev",
    version = "v1alpha1",
    kind = "ReplayHistory",
    plural = "replayhistories",
    namespaced,
    doc = "The finished replays of one pipeline. The operator writes it, and it outlasts the replays and the pipeline."
)]
#[schemars(transform = schema::spec)]
pub struct ReplayHistorySpec {
    /// The last 100 replays, the oldest first. Within 1 MiB, also the last 100 in which users have moved messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), extend("x-kubernetes-list-type" = "atomic"))]
    pub replays: Vec<FinishedReplay>,

    /// The last 10,000 replays that must not run again: 8 bytes each, a hash of name and spec, the newest last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "runs::schema")]
    pub runs: Option<ByteString>,

    /// The messages that have moved without approval, for each hour, the newest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 25), extend("x-kubernetes-list-type" = "atomic"))]
    pub unapproved: Vec<HourlyMoves>,
}

/// One replay. That of a user is also recorded when it starts, because its finalizer can be removed before it ends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FinishedReplay {
    /// The name of the DlqReplay.
    #[schemars(length(max = 63))]
    pub name: String,
    /// Its UID, which tells replays of the same name apart.
    #[schemars(length(max = 64))]
    pub uid: String,
    /// When it was created.
    #[schemars(schema_with = "schema::moment")]
    pub created: Time,
    /// When it ended. Absent while it runs, or if it was deleted by force.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub finished: Option<Time>,
    /// Replay, SetAside, Discard or Undo.
    pub operation: ReplayOperation,
    /// Whether it edited its messages. The values of the edit are not recorded.
    #[serde(default, rename = "edit", skip_serializing_if = "is_false")]
    pub is_edit: bool,
    /// Whether the pipeline's recovery rule created it.
    #[serde(default, rename = "automatic", skip_serializing_if = "is_false")]
    pub is_automatic: bool,
    /// The requester.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_USER_BYTES))]
    pub requested_by: Option<String>,
    /// The approver, if the operator accepted an approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_USER_BYTES))]
    pub approved_by: Option<String>,
    /// The user who cancelled or rejected it, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = MAX_USER_BYTES))]
    pub cancelled_by: Option<String>,
    /// The requester's reason.
    #[schemars(length(max = MAX_JUSTIFICATION_BYTES))]
    pub justification: String,
    /// The queue that it read, as in spec.from.
    #[schemars(schema_with = "schema::arguments")]
    pub from: Value,
    /// Its target, as in spec.to.
    #[schemars(schema_with = "schema::arguments")]
    pub to: Value,
    /// Its spec.select. Values that may be personal data are hidden, and long lists are replaced by their length.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::arguments")]
    pub select: Option<Value>,
    /// The reason of its condition Succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", length(max = 64))]
    pub result: Option<ReplayReason>,
    /// What happened, in one sentence.
    #[schemars(length(max = MAX_MESSAGE_BYTES))]
    pub message: String,
    /// The messages that its plan selected. Absent if it had no plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selected: Option<i64>,
    /// The messages that it replayed, set aside, quarantined or deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved: Option<i64>,
    /// The first causes, ids and fingerprints of those messages. A later replay can name them without an error.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = MAX_NAMES_BYTES / 4), inner(length(max = MAX_NAMES_BYTES)))]
    #[schemars(extend("x-kubernetes-list-type" = "atomic"))]
    pub moved_names: Vec<String>,
    /// Further messages that left the queue while a worker was killed or had lost its connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncounted: Option<i64>,
    /// The selected messages that stayed in the queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stayed: Option<i64>,
    /// The moved messages that failed again before it ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_again: Option<i64>,
    /// The audit records that the audit stream has confirmed; absent without a stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audited: Option<i64>,

    /// When its last original expires. Absent if it has kept none, or Redrive does not decide their retention.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub kept_until: Option<Time>,

    /// The moved messages whose originals could not be kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_original: Option<i64>,
}

impl FinishedReplay {
    /// `None` for a dry run, and for a replay that has not ended.
    pub fn of(replay: &DlqReplay, pipeline: Option<&RetryPipeline>) -> Option<Self> {
        let summary = replay.summary().filter(|_| !replay.spec.dry_run)?;
        Some(Self {
            finished: Some(summary.finished.clone()),
            result: Some(summary.result),
            // Further lines quote an invalid expression.
            message: fit(summary.message.lines().next().unwrap_or_default(), MAX_MESSAGE_BYTES),
            moved: Some(summary.replayed + summary.quarantined.unwrap_or_default()),
            moved_names: fit_names(replay.moved_names()),
            uncounted: summary.uncounted,
            stayed: summary.stayed,
            failed_again: summary.returned,
            audited: summary.audited,
            kept_until: replay.originals_kept_until(),
            without_original: replay.progress().and_then(|progress| progress.without_original),
            ..Self::at_start(replay, pipeline)
        })
    }

    /// The request alone, without a result.
    pub fn at_start(replay: &DlqReplay, pipeline: Option<&RetryPipeline>) -> Self {
        let spec = &replay.spec;
        let user = |name: &str| fit(name, MAX_USER_BYTES);
        let policy = pipeline.and_then(|pipeline| pipeline.spec.replay_policy.as_ref());
        let audit_headers = policy.map(|policy| policy.audit_headers.as_slice()).unwrap_or_default();
        Self {
            name: replay.name_any(),
            uid: replay.uid().unwrap_or_default(),
            created: replay.creation_timestamp().unwrap_or_else(now),
            finished: None,
            operation: spec.operation(),
            is_edit: spec.edit().is_some(),
            is_automatic: replay.is_automatic(),
            requested_by: spec.requested_by.as_deref().map(user),
            approved_by: replay.approved_by().map(|name| user(name)),
            cancelled_by: replay.cancelled_by().map(user),
            justification: fit(&spec.justification, MAX_JUSTIFICATION_BYTES),
            from: json!(spec.from()),
            to: json!(spec.to()),
            select: spec.select.as_ref().map(|select| recorded_selection::of(select, audit_headers)),
            result: None,
            message: "the replay has started, and its end is not recorded".to_owned(),
            selected: replay.plan().map(|plan| plan.matching),
            moved: None,
            moved_names: Vec::new(),
            uncounted: None,
            stayed: None,
            failed_again: None,
            audited: None,
            kept_until: None,
            without_original: None,
        }
    }

    /// The messages that have left their queue, or may have.
    pub fn removed(&self) -> i64 {
        self.moved.or(self.selected).unwrap_or_default() + self.uncounted.unwrap_or_default()
    }

    /// Whether it has taken messages out of their queue in a way that an undo can reverse.
    pub fn is_undoable(&self) -> bool {
        let has_expired = self.kept_until.as_ref().is_some_and(|time| *time < now());
        matches!(self.operation, ReplayOperation::Replay | ReplayOperation::Discard)
            && self.finished.is_some()
            && self.removed() > self.without_original.unwrap_or_default()
            && !has_expired
    }

    /// The name of the replay that it has undone.
    pub fn undone_replay(&self) -> Option<&str> {
        self.from["originals"]["of"].as_str()
    }

    /// The last time that is recorded.
    pub fn time(&self) -> Timestamp {
        self.finished.as_ref().unwrap_or(&self.created).0
    }

    /// Recovery, and requests that move nothing, must not displace these.
    fn is_move_by_user(&self) -> bool {
        !self.is_automatic && self.removed() > 0
    }
}

impl ReplayHistorySpec {
    /// When the originals of `replay` expire, if they are behind originals that are kept longer. RabbitMQ then keeps them
    /// until a read reaches them.
    pub fn blocked_expiry(&self, replay: &FinishedReplay, now: Timestamp) -> Option<Timestamp> {
        let expiry = replay.kept_until.as_ref()?.0;
        let earlier = self.replays.iter().take_while(|other| other.uid != replay.uid);
        let last = earlier.filter_map(|other| other.kept_until.as_ref()).max()?.0;
        (last > expiry.max(now)).then_some(expiry)
    }

    /// Whether it may have dropped replays.
    pub fn is_full(&self) -> bool {
        self.replays.len() >= KEPT_REPLAYS
    }

    /// Adds a replay or its end, and drops the oldest replays. Returns whether the history has changed.
    pub fn add(&mut self, replay: FinishedReplay) -> bool {
        let is_same = |known: &FinishedReplay| known.uid == replay.uid;
        if self.replays.iter().any(|known| is_same(known) && (known.finished.is_some() || *known == replay)) {
            return false;
        }
        self.replays.retain(|known| !is_same(known));
        let uid = replay.uid.clone();
        // A rejected request is offered again for as long as it exists, even after it was dropped.
        let is_later = |known: &FinishedReplay| replay.finished.is_some() && known.time() > replay.time();
        let place = self.replays.iter().position(is_later).unwrap_or(self.replays.len());
        self.replays.insert(place, replay);
        self.drop_oldest();
        self.replays.iter().any(|known| known.uid == uid)
    }

    fn drop_oldest(&mut self) {
        let mut newer = 0;
        let mut moves = 0;
        let mut bytes = 0;
        self.replays.reverse();
        self.replays.retain(|replay| {
            let is_kept = newer < KEPT_REPLAYS || replay.is_move_by_user() && moves < KEPT_REPLAYS;
            newer += 1;
            moves += usize::from(replay.is_move_by_user());
            bytes += if is_kept { stored_size(&json!(replay)) } else { 0 };
            is_kept && bytes <= MAX_BYTES
        });
        self.replays.reverse();
    }
}

/// The size in etcd. The API server escapes three characters more than JSON requires.
fn stored_size(value: &Value) -> usize {
    let text = value.to_string();
    text.len() + 5 * text.matches(['<', '>', '&']).count()
}

fn fit_names(names: Vec<String>) -> Vec<String> {
    let mut bytes = 0;
    let fits = |name: &String| {
        bytes += stored_size(&json!(name)) + 1;
        bytes <= MAX_NAMES_BYTES
    };
    names.into_iter().filter(|name| !name.is_empty()).take_while(fits).collect()
}

/// The longest start of a text that takes at most this many bytes in etcd.
fn fit(text: &str, max_bytes: usize) -> String {
    let mut bytes = 0;
    let fits = |letter: &char| {
        bytes += stored_size(&json!(letter)) - 2;
        bytes <= max_bytes
    };
    text.chars().take_while(fits).collect()
}
