//! The bookkeeping of a replay worker in the status.

use k8s_openapi::ByteString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ReplayProgress;
use crate::{Time, schema};

/// What a worker needs in order to continue a replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkerCheckpoint {
    /// The random name of the worker that has written the progress. A worker that finds another name has been replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub worker: Option<String>,

    /// When the worker last reported. It does so at least every 20 seconds, unless the replay is suspended. The operator
    /// replaces a worker that is silent for a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub heartbeat: Option<Time>,

    /// When the counts were last saved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub last_checkpoint: Option<Time>,

    /// The end marker of the replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fence: Option<Fence>,

    /// Messages in the target and its retry queues before the first message moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_depth_before: Option<i64>,

    /// A compressed bit for each message of an exact plan, set if it has moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "moved_positions")]
    pub moved_positions: Option<ByteString>,

    /// The maximum number of messages that may have moved since the last checkpoint without being counted.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub under_way: i64,

    /// The maximum number of messages that may have been published without being settled.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub in_flight: i64,
}

/// The fence: the end marker of a replay. Messages that arrive later are not part of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Fence {
    /// Messages ready at the start.
    pub count: i64,

    /// The time of the start.
    #[schemars(schema_with = "schema::moment")]
    pub time: Time,
}

/// The schema of the checkpoint's fields in the place where earlier versions have stored them. Without it, the API server
/// would drop them from a replay that runs during an upgrade.
pub(super) struct ReleasedCheckpoint;

impl JsonSchema for ReleasedCheckpoint {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ReleasedCheckpoint".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = WorkerCheckpoint::json_schema(generator);
        schema.remove("description");
        if let Some(fields) = schema.get_mut("properties").and_then(serde_json::Value::as_object_mut) {
            fields.remove("worker");
            for (name, field) in fields {
                field["description"] = format!("Only from earlier versions: see checkpoint.{name}.").into();
            }
        }
        schema
    }
}

impl ReplayProgress {
    pub fn checkpoint(&self) -> &WorkerCheckpoint {
        self.checkpoint.as_ref().unwrap_or(&self.released_checkpoint)
    }

    pub fn checkpoint_mut(&mut self) -> &mut WorkerCheckpoint {
        self.checkpoint.get_or_insert_with(|| std::mem::take(&mut self.released_checkpoint))
    }
}

fn is_zero(count: &i64) -> bool {
    *count == 0
}

fn moved_positions(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "byte", "maxLength": 20_000})
}
