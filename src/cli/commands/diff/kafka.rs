//! The topics that a pipeline on Kafka needs in addition to its work topic, as manifests for Strimzi.

use std::collections::BTreeMap;

use redrive_brokers::kafka_options::LEDGER_CONFIGS;
use redrive_replay::kafka::topic::FAILURE_HEADERS_ROOM;
use serde::Serialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::cli::manifest::Manifest;

/// Kafka's default of `max.message.bytes`.
const DEFAULT_MAX_MESSAGE_BYTES: u64 = 1_048_588;
const RETENTION_MILLIS: u64 = 30 * 24 * 60 * 60 * 1_000;

const NOTES: [&str; 6] = [
    "Not compared with a broker: `redrive check PIPELINE` checks the existing topics.",
    "Set the label strimzi.io/cluster, and apply these manifests in the namespace of your Kafka.",
    "A manifest replaces the settings of an existing topic: keep a longer retention.ms.",
    "The sizes assume that the work topic has Kafka's default of max.message.bytes.",
    "Give the ledger at least the replicas and min.insync.replicas of the dead-letter topic.",
    "The operator creates the ledger itself if its user may.",
];

#[derive(Debug, Serialize)]
pub(super) struct TopicsDiff {
    file: String,
    document: usize,
    namespace: String,
    name: String,
    manifests: Vec<Value>,
    notes: &'static [&'static str],
}

impl TopicsDiff {
    pub(super) fn new(manifest: Manifest) -> Self {
        let Manifest { file, document, namespace, name, spec, .. } = manifest;
        let retained = |max_bytes: u64| {
            json!({"config": {
                "cleanup.policy": "delete", "max.message.bytes": max_bytes, "retention.bytes": -1,
                "retention.ms": RETENTION_MILLIS,
            }})
        };
        let with_headers = DEFAULT_MAX_MESSAGE_BYTES + FAILURE_HEADERS_ROOM;
        let replay_topic = spec.broker.kafka().and_then(|kafka| kafka.replay_topic.clone());
        let originals = spec.replay_policy.as_ref().and_then(|policy| policy.originals_queue.clone());
        let topics = [
            (Some(spec.dead_letter_name()), retained(with_headers)),
            (replay_topic, retained(DEFAULT_MAX_MESSAGE_BYTES)),
            (originals, retained(with_headers)),
            (spec.ledger_topic(), json!({"partitions": 1, "config": BTreeMap::from(LEDGER_CONFIGS)})),
        ];
        let manifests =
            topics.into_iter().filter_map(|(topic, spec)| Some(to_manifest(&topic?, spec))).collect();
        Self { file, document, namespace, name, manifests, notes: &NOTES }
    }

    /// Appends YAML documents, with the notes as comments.
    pub(super) fn write(&self, out: &mut String) {
        if !out.is_empty() {
            out.push('\n');
        }
        out.extend(["# The topics of ", &self.namespace, "/", &self.name, ". Nothing was written.\n"]);
        for note in self.notes {
            out.extend(["# ", note, "\n"]);
        }
        for manifest in &self.manifests {
            out.extend(["---\n", &serde_yaml::to_string(manifest).unwrap_or_default()]);
        }
    }
}

fn to_manifest(topic: &str, mut spec: Value) -> Value {
    spec["topicName"] = json!(topic);
    json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaTopic",
        "metadata": {"name": resource_name(topic), "labels": {"strimzi.io/cluster": "my-cluster"}},
        "spec": spec,
    })
}

/// The topic's name if Kubernetes accepts it. Otherwise a hash keeps similar names apart.
fn resource_name(topic: &str) -> String {
    let is_label = |part: &str| {
        let is_plain = part.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        is_plain && !part.is_empty() && part.trim_matches('-') == part
    };
    if topic.split('.').all(is_label) {
        return topic.to_owned();
    }
    let plain: String = topic.to_ascii_lowercase().replace(['.', '_'], "-").chars().take(240).collect();
    let hash = Sha256::digest(topic);
    let suffix = u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]);
    format!("{plain}-{suffix:08x}").trim_start_matches('-').to_owned()
}
