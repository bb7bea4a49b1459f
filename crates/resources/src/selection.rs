//! Which messages a replay moves.

use std::collections::BTreeMap;

use redrive_replay::keys::OutdatedSelector;
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::death_reason::DeathReason;
use super::{Duration, Time, rules, schema};

/// The maximum number of fingerprints in a selection.
pub const MAX_SELECTED_FINGERPRINTS: usize = 10_000;

/// Selects the messages to move: all given conditions must match. A condition without a value ends the replay as
/// InvalidSpec.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = rules::select()), transform = schema::keep_nulls)]
pub struct Selection {
    /// The id of the message's cause or variant, as `redrive inspect` shows it: any of these, at most 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(max = 64)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub causes: Vec<String>,
    /// Headers and the exact value that each must have, at most 16.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "schema::headers")]
    pub headers: BTreeMap<String, String>,

    /// Why the message was last dead-lettered: any of rejected, expired, maxlen, delivery_limit. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4), extend("x-kubernetes-list-type" = "atomic"))]
    pub reasons: Vec<DeathReason>,

    /// The queue that first dead-lettered the message: any of these, at most 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 255)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub first_death_queues: Vec<String>,

    /// The routing key: any of these topic patterns, at most 64. On SQS: any of these message group ids, exactly. On
    /// NATS: subjects, with * and >. Not on Kafka.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(max = 255)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub routing_keys: Vec<String>,

    /// The message id, on Kafka PARTITION:OFFSET: any of these, at most 500.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 500),
        inner(length(min = 1, max = 255)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub message_ids: Vec<String>,

    /// Fingerprints from `redrive inspect` or `redrive export`, at most 10000. Each entry selects one message,
    /// so list a fingerprint twice for two equal messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = MAX_SELECTED_FINGERPRINTS),
        inner(length(max = 32)),
        extend("x-kubernetes-list-type" = "atomic")
    )]
    pub fingerprints: Vec<String>,

    /// Dead-lettered at this time or later, such as 2026-11-29T22:00:00Z. On a standard queue of SQS, a message of
    /// a redrive policy matches a time only if its time of sending proves it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub failed_after: Option<Time>,

    /// Dead-lettered before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub failed_before: Option<Time>,

    /// Dead-lettered longer ago than this when the plan is made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub older_than: Option<Duration>,

    /// Dead-lettered more recently than this when the plan is made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer_than: Option<Duration>,

    /// A CEL expression over headers, properties and, where the pipeline allows it, body; at most
    /// 1024 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 1_024))]
    pub expression: Option<String>,

    /// On Kafka: records whose key has a newer record in the work topic that has not failed. Include selects them like
    /// all others, Exclude leaves them out, and Only selects no others. Exclude and Only also leave out the records for
    /// which that is unknown. Default: a replay follows replayPolicy.messagesAre, and a discard includes them. On
    /// SQS, Include moves the groups of a FIFO queue, which otherwise stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated: Option<OutdatedRecords>,
    /// The maximum number of messages to move, in queue order. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub limit: Option<i64>,

    /// The maximum number of messages to read, in queue order. Default 1000000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub scan_limit: Option<i64>,

    /// The filters that the manifest names without a value, as a template does whose variable is empty. They are not
    /// serialized, so that the hash of a finished replay stays the same.
    #[serde(skip)]
    pub empty_fields: Vec<String>,
}

/// What a selection does with outdated records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum OutdatedRecords {
    Include,
    Exclude,
    Only,
}

impl OutdatedRecords {
    /// As one of the filters of a selection.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Include => "including outdated records",
            Self::Exclude => "without outdated records",
            Self::Only => "only outdated records",
        }
    }
}

impl Selection {
    /// For anything but a replay to consumers.
    pub fn outdated_selector(&self) -> OutdatedSelector {
        match self.outdated {
            None | Some(OutdatedRecords::Include) => OutdatedSelector::Include,
            Some(OutdatedRecords::Exclude) => OutdatedSelector::Exclude,
            Some(OutdatedRecords::Only) => OutdatedSelector::Only,
        }
    }
}

/// Deserializes a selection, and records its empty filters.
pub(super) fn deserialize_selection<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Selection>, D::Error> {
    let Some(mut fields) = Option::<Map<String, Value>>::deserialize(deserializer)? else { return Ok(None) };
    let is_empty = |value: &Value| {
        value.is_null()
            || value.as_array().is_some_and(Vec::is_empty)
            || value.as_object().is_some_and(Map::is_empty)
    };
    let empty = fields.iter().filter(|(name, value)| is_empty(value) && *name != "scanLimit");
    let mut empty_fields: Vec<String> = empty.map(|(name, _)| name.clone()).collect();
    fields.retain(|_, value| !is_empty(value));
    if let Some(Value::Object(headers)) = fields.get_mut("headers") {
        let empty = headers.iter().filter(|(_, value)| value.is_null());
        empty_fields.extend(empty.map(|(name, _)| format!("headers[{name}]")));
        headers.retain(|_, value| !value.is_null());
    }
    let selection = Selection::deserialize(Value::Object(fields)).map_err(D::Error::custom)?;
    Ok(Some(Selection { empty_fields, ..selection }))
}
