//! The consumer of a pipeline on NATS JetStream, and the counts of its collector.
//!
//! The manifest has no `source.queue`. Deserialization derives it from the consumer, so every reader finds a work queue.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{RetryPipelineSpec, SecretRef, SourceQueue};

/// An existing consumer of a JetStream stream.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NatsBroker {
    /// A Secret in the same namespace with the key url. Optional keys: creds, nkey, token, or username and password;
    /// ca.crt, tls.crt and tls.key.
    pub secret_ref: SecretRef,

    /// The application's stream. Immutable.
    #[schemars(length(max = 100))]
    pub stream: String,

    /// The application's consumer, which must acknowledge explicitly. Immutable.
    #[schemars(length(max = 100))]
    pub consumer: String,

    /// Keep a copy of the last hour of the stream's messages, because interest and work queue streams delete a terminated
    /// message immediately. The stream must republish its messages for this. On such a stream, the pipeline is not Ready
    /// without this field: write false if the consumer never terminates a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_terminated: Option<bool>,

    /// A subject of the stream that only this consumer receives, and to which replays publish. Default: the original
    /// subject of each message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub replay_subject: Option<String>,
}

impl NatsBroker {
    pub fn dead_letter_queue(&self) -> String {
        format!("{}/{}", self.stream, self.consumer)
    }
}

/// The collector's streams and counts. A count is absent while it is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CollectorStatus {
    /// The streams that Redrive has declared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 255)), extend("x-kubernetes-list-type" = "atomic"))]
    pub streams: Vec<String>,
    /// The total of the messages that were copied to the dead-letter queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collected: Option<i64>,
    /// The messages in the application's stream that have used up their deliveries, and whose advisory never arrived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<i64>,
    /// The total of the failed messages that had left their stream before they could be copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gone: Option<i64>,
    /// The total of the failed messages that were left in their stream, because of their size or their headers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncopyable: Option<i64>,
    /// The stream sequences of the last 10 uncopyable messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub uncopyable_sequences: Vec<i64>,
    /// The advisories that the collector has not handled yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_advisories: Option<i64>,
}

impl<'de> Deserialize<'de> for RetryPipelineSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let fields = serde_json::Value::Object(serde_json::Map::deserialize(deserializer)?);
        // `remote = "Self"` derives an inherent function of this name.
        let mut spec = Self::deserialize(fields).map_err(de::Error::custom)?;
        if let Some(nats) = spec.broker.nats() {
            spec.source.queue.name = format!("{}.{}", nats.stream, nats.consumer);
        }
        match spec.source.queue.is_omitted() {
            true => Err(de::Error::missing_field("source.queue.name")),
            false => Ok(spec),
        }
    }
}

impl Serialize for RetryPipelineSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.broker.nats().is_none() {
            return Self::serialize(self, serializer);
        }
        let mut written = self.clone();
        written.source.queue = SourceQueue::default();
        Self::serialize(&written, serializer)
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::nats::format::ConsumerName;
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;
    use crate::{DlqReplay, RetryPipeline};

    fn example() -> Value {
        serde_yaml::from_str(include_str!("../../../../examples/nats.yaml")).unwrap()
    }

    fn parse(manifest: &Value) -> RetryPipeline {
        serde_json::from_value(manifest.clone()).unwrap()
    }

    #[test]
    fn queues_are_derived_from_the_consumer_and_not_written_back() {
        let pipeline = parse(&example());
        let checked = pipeline.to_pipeline().unwrap();
        let consumer = ConsumerName::new("ORDERS", "billing").unwrap();
        assert_eq!((checked.spec.source.queue, checked.dlq), (consumer.work_queue(), consumer.queue()));
        assert_eq!(json!(pipeline), example());
    }

    #[test]
    fn spec_of_another_broker_needs_a_work_queue() {
        let spec = json!({"broker": {"secretRef": {"name": "rabbit"}}, "source": {}});
        let error = serde_json::from_value::<RetryPipelineSpec>(spec).unwrap_err();
        assert!(error.to_string().contains("source.queue"), "{error}");
    }

    #[rstest]
    #[case(json!({}))]
    #[case(json!({"deadLetter": {"survey": false}}))]
    #[case(json!({"replayPolicy": {"maxRate": 5}}))]
    fn on_call_patch_is_valid_and_complete(#[case] fields: Value) {
        let mut manifest = example();
        json_patch::merge(&mut manifest["spec"], &fields);
        let missing = parse(&manifest).missing_on_call_settings().unwrap();
        json_patch::merge(&mut manifest, &missing.patch);
        assert_eq!(parse(&manifest).spec.broker_violations(&manifest["spec"]), []);
        assert!(parse(&manifest).missing_on_call_settings().is_none());
    }

    #[rstest]
    #[case(json!({"select": {"routingKeys": ["orders.created"]}, "allowFanout": true}), None)]
    #[case(json!({"to": {"queue": {"name": "ORDERS.shipping"}}}), Some("write workQueue or discard"))]
    fn replay_is_refused_without_a_patch_if_it_does_not_apply(
        #[case] mut spec: Value,
        #[case] refusal: Option<&str>,
    ) {
        json_patch::merge(&mut spec, &json!({"pipelineRef": {"name": "orders"}, "justification": "a test"}));
        let result =
            DlqReplay::new("fix", serde_json::from_value(spec).unwrap()).to_settings(&parse(&example()));
        match (result.err().map(|error| error.to_string()), refusal) {
            (Some(error), Some(end)) => assert!(error.ends_with(end), "{error}"),
            (error, _) => assert_eq!(error.as_deref(), refusal),
        }
    }
}
