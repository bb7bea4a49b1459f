//! The AWS account of a pipeline on Amazon SQS.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SecretRef;

/// The queues of one AWS account in one region.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SqsBroker {
    /// The region of the queues, such as eu-west-1. Immutable.
    #[schemars(length(max = 32))]
    pub region: String,

    /// An IAM role in the account of the queues. Its trust policy must require the external id CLUSTER/NAMESPACE, which
    /// the condition Ready shows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 640))]
    pub role_arn: Option<String>,

    /// Instead of a role: a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and
    /// optionally AWS_SESSION_TOKEN.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<SecretRef>,

    /// The queues, and Lambda functions as function:NAME, that a replay may name in to.queue, at most 16. Needs Queue in
    /// replayPolicy.allowedTargets. Default: replays reach only the work queue.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 255)), extend("x-kubernetes-list-type" = "set"))]
    pub replay_targets: Vec<String>,
}
