//! The data that 3b39ebf has stored on each broker is read without a loss.

use std::collections::BTreeSet;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::ConfigMap;
use redrive_replay::inspection::export::{ExportReader, LineIntegrity};
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::plan::messages::PlannedMessages;
use rstest::rstest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::api::{DlqReplay, RetryPipeline};
use crate::replay_worker::audit::AuditRecord;
use crate::replay_worker::plan::settings_hash;

fn read(folder: &str, file: &str) -> String {
    let release = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/3b39ebf");
    let text = std::fs::read_to_string(format!("{release}/{folder}/{file}")).unwrap();
    assert!(!text.is_empty(), "{folder}/{file}");
    text
}

/// Parses YAML or JSON, and checks that the result has every stored value.
fn parse_whole<T: Serialize + DeserializeOwned>(text: &str) -> T {
    let stored: Value = serde_yaml::from_str(text).unwrap();
    let parsed: T = serde_json::from_value(stored.clone()).unwrap();
    let mut completed = json!(parsed);
    json_patch::merge(&mut completed, &stored);
    assert_eq!(json!(parsed), completed);
    parsed
}

fn read_fingerprints(export: &str) -> BTreeSet<Fingerprint> {
    let mut reader = ExportReader::new(1, false);
    let lines = Vec::from_iter(export.lines().map(|line| reader.read_line(line.as_bytes()).unwrap()));
    reader.check_end().unwrap();
    assert!(lines.iter().all(|line| line.integrity == LineIntegrity::Unchanged));
    lines.iter().map(|line| Fingerprint::of(&line.message)).collect()
}

#[rstest]
#[case::rabbitmq(".", "pipeline-with-replays.yaml")]
#[case::kafka("kafka", "pipeline.yaml")]
#[case::sqs("sqs", "pipeline.yaml")]
#[case::nats("nats", "pipeline.yaml")]
fn suspended_plan_keeps_its_settings_and_names_the_exported_messages(
    #[case] folder: &str,
    #[case] pipeline: &str,
) {
    let pipeline: RetryPipeline = parse_whole(&read(folder, pipeline));
    let replay: DlqReplay = parse_whole(&read(folder, "planned-replay.yaml"));
    let stored: ConfigMap = parse_whole(&read(folder, "planned-replay-fingerprints.yaml"));
    let messages = PlannedMessages::from_bytes(&stored.binary_data.unwrap()["fingerprints"].0);

    let plan = replay.plan().unwrap();
    assert_eq!(plan.settings_hash, Some(settings_hash(&replay.to_settings(&pipeline).unwrap())));
    assert_eq!(plan.exact.as_ref().unwrap().digest, messages.digest());
    assert_eq!(BTreeSet::from_iter(messages.within(None)), read_fingerprints(&read(folder, "export.jsonl")));
}

#[rstest]
fn finished_replay_keeps_its_status(#[values("kafka", "sqs", "nats")] folder: &str) {
    parse_whole::<DlqReplay>(&read(folder, "finished-replay.yaml"));
}

#[rstest]
#[case::rabbitmq(".", "discard")]
#[case::kafka("kafka", "replay")]
#[case::sqs("sqs", "replay")]
#[case::nats("nats", "replay")]
fn archive_and_audit_file_are_read_whole(#[case] folder: &str, #[case] name: &str) {
    let archived = read_fingerprints(&read(folder, &format!("{name}.archive.jsonl")));
    let audit = read(folder, &format!("{name}.audit.jsonl"));
    assert_eq!(Vec::from_iter(audit.lines().map(parse_whole::<AuditRecord>)).len(), archived.len());
}

#[test]
fn audit_topic_is_read_whole() {
    for line in read("kafka", "audit-topic.jsonl").lines() {
        let record: Value = serde_json::from_str(line).unwrap();
        let value = BASE64_STANDARD.decode(record["value"].as_str().unwrap()).unwrap();
        parse_whole::<AuditRecord>(str::from_utf8(&value).unwrap());
    }
}
