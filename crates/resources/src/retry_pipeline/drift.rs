//! The drift that the operator reports in the status.

use k8s_openapi::ByteString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Time, schema};

/// Drift: changes that others have made on the broker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Drift {
    /// How many times drift was detected since the pipeline was created.
    pub count: i64,
    /// The most recent drift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<DriftFinding>,
    /// Up to 256 differences that still exist: 4 bytes each, a hash. A restarted operator does not report them again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "open_drift")]
    pub open: Option<ByteString>,
}

/// 1,024 bytes, which are 1,368 characters of base64.
fn open_drift(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "byte", "maxLength": 1_368})
}

/// How soon Redrive detects drift.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DriftDetection {
    /// Events (the broker reports changes, and Redrive polls as well) or Polling (Redrive only
    /// polls).
    pub mode: DetectionMode,
    /// Why Redrive reads no events, and what would enable them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub why: Option<String>,
}

/// How Redrive detects changes on the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum DetectionMode {
    /// By broker events, within about a second.
    Events,
    /// By the next poll.
    Polling,
}

/// One difference between the broker and a pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DriftFinding {
    /// When it was found.
    #[schemars(schema_with = "schema::moment")]
    pub time: Time,
    /// The object, such as `queue orders.queue.dlq`.
    #[schemars(length(max = 1_024))]
    pub object: String,
    /// The difference.
    #[schemars(length(max = 1_024))]
    pub what: String,
    /// The broker user who made the change, if the broker reports it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub by: Option<String>,
    /// What Redrive did: Repaired, Reported or Blocked.
    pub action: DriftAction,
}

/// What Redrive did about a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum DriftAction {
    /// Redrive has repaired it.
    Repaired,
    /// Redrive has only reported it.
    Reported,
    /// Redrive can't repair it without loss.
    Blocked,
}
