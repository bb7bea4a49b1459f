//! The causes of the messages that are still retrying. They contain no error text.

use std::time::Duration;

use redrive_topology::names::recent_errors_queue;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Time, schema};
use super::RetryPipeline;

/// What the queue of recent errors shows while messages are retrying.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecentErrors {
    /// The five most frequent causes, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 5), extend("x-kubernetes-list-type" = "atomic"))]
    pub causes: Vec<RecentCause>,
    /// Why the queue can't be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub not_read: Option<String>,
}

/// A cause of retrying messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecentCause {
    /// The id that its dead letters will have.
    #[schemars(length(max = 10))]
    pub id: String,
    /// The error type.
    #[schemars(length(max = 128))]
    pub summary: String,
    /// The time of its earliest error that the operator has seen.
    #[schemars(schema_with = "schema::moment")]
    pub since: Time,
}

impl RetryPipeline {
    /// The name of the queue of recent errors, if the pipeline has one.
    pub fn recent_errors_queue(&self) -> Option<String> {
        self.spec.recent_errors.then(|| recent_errors_queue(&self.spec.source.queue.name))
    }

    /// The causes that the status reports for the retrying messages.
    pub fn recent_causes(&self) -> &[RecentCause] {
        let reported = self.status.as_ref().and_then(|status| status.recent_errors.as_ref());
        reported.map_or(&[], |errors| &errors.causes)
    }

    /// The longest time for which a message waits after a failure.
    pub fn longest_delay(&self) -> Option<Duration> {
        let tiers = self.to_pipeline().ok()?.tiers;
        let longest = tiers.iter().flat_map(|tier| &tier.shards).map(|shard| shard.ttl).max()?;
        Some(Duration::from_millis(longest.unsigned_abs()))
    }
}
