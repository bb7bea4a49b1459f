//! The result of a survey of the dead-letter queue. It contains no error text.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Bucket, CauseCount, Duration, Time, schema};
use super::{InventoryState, ObjectKind, RetryPipeline};

/// The causes of the dead letters, from the operator's last read of the queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeadLetterSurvey {
    /// When the operator read the queue, or decided not to.
    #[schemars(schema_with = "schema::moment")]
    pub surveyed: Time,
    /// The depth of the queue that triggered the scan. The next scan follows when it changes.
    pub depth: i64,
    /// A hash of the frameworkHeaders with which the queue was read. The next scan also follows when they change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub framework_hash: Option<String>,
    /// Why the queue was not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub not_surveyed: Option<String>,
    /// Why the read has missed messages, or may have. The counts are then lower bounds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub incomplete: Option<String>,
    /// The dead letters, except those of other work queues that share the queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<i64>,
    /// How many of those messages have an unknown work queue, and may belong to another pipeline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work_queue_unknown: Option<i64>,
    /// When the oldest dead letter failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub oldest: Option<Time>,
    /// The queue's message TTL, from its arguments and policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Duration>,
    /// The summary and the share of the largest cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 160))]
    pub top_cause: Option<String>,
    /// The 10 largest causes, the largest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub causes: Vec<CauseCount>,
    /// The 10 most frequent error types, and the rest as "other".
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 11), extend("x-kubernetes-list-type" = "atomic"))]
    pub error_types: Vec<Bucket>,
}

impl RetryPipeline {
    /// Whether its DLQ may be read without a user's request. By default only a queue that Redrive has created is,
    /// unless reads are free.
    pub fn is_surveyed(&self) -> bool {
        let is_declared = || {
            let dlq = self.spec.dead_letter_name();
            let mut entries = self.status.iter().flat_map(|status| &status.inventory);
            entries.any(|entry| {
                entry.kind == ObjectKind::Queue
                    && entry.state == InventoryState::Created
                    && entry.names.contains(&dlq)
            })
        };
        let requested = self.spec.dead_letter.as_ref().and_then(|dlq| dlq.survey);
        let broker = self.spec.broker.capabilities();
        !broker.has_leased_reads && requested.unwrap_or_else(|| broker.has_free_reads || is_declared())
    }

    /// The time of the last replay, by a user or by recovery.
    pub fn last_replay_time(&self) -> Option<&Time> {
        let last_replay = self.status.as_ref().and_then(|status| status.last_replay.as_ref());
        let last_attempt = self.recovery_status().and_then(|status| status.last_attempt.as_ref());
        last_replay.max(last_attempt)
    }
}
