//! The data that released versions have stored on each broker is read without a loss.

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

use crate::replay_worker::audit::{AuditRecord, stored_records};
use crate::replay_worker::plan::settings_hash;
use crate::resources::{DlqReplay, RetryPipeline};

fn read(commit: &str, folder: &str, file: &str) -> String {
    let path = format!("{}/tests/released/{commit}/{folder}/{file}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(!text.is_empty(), "{path}");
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
    #[values("3b39ebf", "d0c58ec")] commit: &str,
) {
    let pipeline: RetryPipeline = parse_whole(&read(commit, folder, pipeline));
    let replay: DlqReplay = parse_whole(&read(commit, folder, "planned-replay.yaml"));
    let stored: ConfigMap = parse_whole(&read(commit, folder, "planned-replay-fingerprints.yaml"));
    let messages = PlannedMessages::from_bytes(&stored.binary_data.unwrap()["fingerprints"].0);

    let plan = replay.plan().unwrap();
    assert_eq!(plan.settings_hash, Some(settings_hash(&replay.to_settings(&pipeline).unwrap())));
    assert_eq!(plan.exact.as_ref().unwrap().digest, messages.digest());
    assert_eq!(
        BTreeSet::from_iter(messages.within(None)),
        read_fingerprints(&read(commit, folder, "export.jsonl"))
    );
}

#[rstest]
fn finished_replay_keeps_its_status(
    #[values("kafka", "sqs", "nats")] folder: &str,
    #[values("3b39ebf", "d0c58ec")] commit: &str,
) {
    parse_whole::<DlqReplay>(&read(commit, folder, "finished-replay.yaml"));
}

#[rstest]
#[case::rabbitmq(".", "discard")]
#[case::kafka("kafka", "replay")]
#[case::sqs("sqs", "replay")]
#[case::nats("nats", "replay")]
fn archive_and_audit_file_are_read_whole(
    #[case] folder: &str,
    #[case] name: &str,
    #[values("3b39ebf", "d0c58ec")] commit: &str,
) {
    let archived = read_fingerprints(&read(commit, folder, &format!("{name}.archive.jsonl")));
    let audit = read(commit, folder, &format!("{name}.audit.jsonl"));
    assert_eq!(Vec::from_iter(audit.lines().map(parse_whole::<AuditRecord>)).len(), archived.len());
}

#[rstest]
#[case::without_key("3b39ebf", None)]
#[case::with_key("d0c58ec", Some("order=1"))]
fn audit_topic_is_read_whole(#[case] commit: &str, #[case] key: Option<&str>) {
    for line in read(commit, "kafka", "audit-topic.jsonl").lines() {
        let record: Value = serde_json::from_str(line).unwrap();
        let value = BASE64_STANDARD.decode(record["value"].as_str().unwrap()).unwrap();
        assert_eq!(parse_whole::<AuditRecord>(str::from_utf8(&value).unwrap()).key.as_deref(), key);
    }
}

#[rstest]
fn audit_record_in_a_status_keeps_its_key(#[values("sqs", "nats")] folder: &str) {
    let replay: DlqReplay = parse_whole(&read("d0c58ec", folder, "finished-replay.yaml"));
    let stored = replay.status.unwrap().progress.unwrap().audit_records.unwrap();
    let keys = Vec::from_iter(stored_records(&stored.0).map(|record| record.key));
    assert!(matches!(&keys[..], [Some(key)] if key.starts_with("order=")), "{keys:?}");
}
