//! What has become of the messages of one cause.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CauseCount;

/// The moved messages of one cause. The result of those that no other field counts is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CauseResult {
    /// The id of a cause in the plan. Absent for all causes that the plan does not list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 10))]
    pub id: Option<String>,
    /// Messages moved.
    pub replayed: i64,
    /// Messages that consumers have certainly finished without a failure.
    pub succeeded: i64,
    /// Messages that a consumer group has committed, and that were not found among the dead letters. A client that
    /// commits automatically can still fail them.
    pub committed: i64,
    /// Messages that are dead letters again.
    pub failed_again: i64,
    /// The 3 largest causes with which they have failed again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3), extend("x-kubernetes-list-type" = "atomic"))]
    pub errors: Vec<CauseCount>,
}
