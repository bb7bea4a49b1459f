//! The Kafka cluster of a pipeline, and the topics that the pipeline uses.

pub(super) use redrive_replay::kafka::topic::LEDGER_SUFFIX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::schema;
use super::{RetryPipelineSpec, SecretRef};

/// A Kafka cluster, and how the application uses it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaBroker {
    /// A Secret in the same namespace with the addresses of the brokers and of any schema registry. Its keys
    /// credentialsSecret and caSecret can name the Secrets of a KafkaUser and of the cluster's CA.
    pub secret_ref: SecretRef,

    /// The application's consumer group. Its lag is the depth of the work topic, and replays leave the dead letters of
    /// other groups. Default: all groups that read the work topic. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::foreign_name")]
    pub consumer_group: Option<String>,

    /// An existing topic that only this application reads, and to which replays publish instead of the work topic.
    /// Default: the work topic, where every consumer group receives them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::own_name")]
    pub replay_topic: Option<String>,

    /// The topic that records which dead letters were replayed or discarded. Redrive creates it if it is missing, and
    /// never deletes it. Default: the name of the dead-letter topic, with the suffix ".redrive". Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::own_name")]
    pub ledger_topic: Option<String>,
}

/// The ledger that a pipeline has used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecordedLedger {
    /// The topic's name.
    #[schemars(length(max = 255))]
    pub topic: String,
    /// The topic's id, if the broker reports one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub topic_id: Option<String>,
}

impl RetryPipelineSpec {
    /// The name of the ledger, if the broker needs one.
    pub fn ledger_topic(&self) -> Option<String> {
        let named = self.broker.kafka()?.ledger_topic.clone();
        Some(named.unwrap_or_else(|| self.dead_letter_name() + LEDGER_SUFFIX))
    }
}
