//! The data that released versions have stored on each broker is read without a loss.

mod identity;

use std::collections::BTreeSet;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::ConfigMap;
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::{ExportReader, LineIntegrity};
use redrive_replay::plan::hash;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_resources::replay_history::ReplayHistory;
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_worker::audit::{AuditRecord, stored_records};
use redrive_worker::plan::settings_hash;
use rstest::rstest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

fn read(commit: &str, folder: &str, file: &str) -> String {
    let path = format!("{}/tests/released/{commit}/{folder}/{file}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(!text.is_empty(), "{path}");
    text
}

/// Parses YAML or JSON, and checks that the result has every stored value.
fn parse_whole<T: Serialize + DeserializeOwned>(text: &str) -> T {
    let mut stored: Value = serde_yaml::from_str(text).unwrap();
    let parsed: T = serde_json::from_value(stored.clone()).unwrap();
    // A checkpoint leaves out these counts if they are zero.
    if let Some(progress) = stored.pointer_mut("/status/progress").and_then(Value::as_object_mut) {
        progress.retain(|name, count| !["inFlight", "underWay"].contains(&name.as_str()) || *count != 0);
    }
    let mut completed = json!(parsed);
    json_patch::merge(&mut completed, &stored);
    assert_eq!(json!(parsed), completed);
    parsed
}

/// The resources of a `List`.
fn parse_items<T: Serialize + DeserializeOwned>(text: &str) -> Vec<T> {
    let list: Value = serde_yaml::from_str(text).unwrap();
    list["items"].as_array().unwrap().iter().map(|item| parse_whole(&item.to_string())).collect()
}

fn read_messages(export: &str) -> Vec<Message> {
    let mut reader = ExportReader::new(1, false);
    let lines = Vec::from_iter(export.lines().map(|line| reader.read_line(line.as_bytes()).unwrap()));
    reader.check_end().unwrap();
    assert!(lines.iter().all(|line| line.integrity == LineIntegrity::Unchanged));
    lines.into_iter().map(|line| line.message).collect()
}

fn read_fingerprints(export: &str) -> BTreeSet<Fingerprint> {
    read_messages(export).iter().map(Fingerprint::of).collect()
}

#[rstest]
#[case::rabbitmq(".", "pipeline-with-replays.yaml")]
#[case::kafka("kafka", "pipeline.yaml")]
#[case::sqs("sqs", "pipeline.yaml")]
#[case::nats("nats", "pipeline.yaml")]
fn suspended_plan_keeps_its_settings_and_names_the_exported_messages(
    #[case] folder: &str,
    #[case] pipeline: &str,
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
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

/// `findings` are those that the hash covers. A plan shows others too, and hides `KeyOrder`.
#[rstest]
#[case::rabbitmq(".", "pipeline-with-replays.yaml", vec![info(FindingCode::NoErrorTypes)])]
#[case::kafka("kafka", "pipeline.yaml", vec![warning(FindingCode::TargetUnread), warning(FindingCode::KeyOrder)])]
#[case::sqs("sqs", "pipeline.yaml", vec![info(FindingCode::ConsumersUncounted), info(FindingCode::NoErrorTypes)])]
#[case::nats("nats", "pipeline.yaml", vec![info(FindingCode::TargetSubject), info(FindingCode::NoErrorTypes)])]
fn same_spec_findings_and_messages_give_the_released_plan_hash(
    #[case] folder: &str,
    #[case] pipeline: &str,
    #[case] findings: Vec<Finding>,
) {
    let pipeline: RetryPipeline = parse_whole(&read("7f8b5ca", folder, pipeline));
    let replay: DlqReplay = parse_whole(&read("7f8b5ca", folder, "planned-replay.yaml"));
    let (run, plan) = (replay.to_settings(&pipeline).unwrap(), replay.plan().unwrap());

    let checked = hash::hash(&run.immutable, &run.pace, &run.guard, &plan.routes, &findings);

    assert_eq!(hash::with_messages(&checked, &plan.exact.as_ref().unwrap().digest), plan.hash);
}

fn info(code: FindingCode) -> Finding {
    Finding::info(code, String::new())
}

fn warning(code: FindingCode) -> Finding {
    Finding::warning(code, String::new())
}

#[rstest]
fn pipelines_keep_their_status(#[values("rabbitmq-40", "rabbitmq-43")] folder: &str) {
    assert!(!parse_items::<RetryPipeline>(&read("7f8b5ca", folder, "pipelines.yaml")).is_empty());
}

#[test]
fn histories_keep_their_finished_and_unfinished_replays() {
    let histories: Vec<ReplayHistory> = parse_items(&read("7f8b5ca", ".", "replay-histories.yaml"));
    assert_eq!(Vec::from_iter(histories.iter().map(|history| history.spec.replays.len())), [1, 2]);
}

#[test]
fn status_keeps_its_rollouts_and_recent_errors() {
    let pipeline: RetryPipeline = parse_whole(&read("7f8b5ca", "rabbitmq", "pipeline.yaml"));
    let sample: Value = serde_json::from_str(&read("7f8b5ca", "rabbitmq", "recent-errors.jsonl")).unwrap();
    assert_eq!(pipeline.consumer_status().unwrap().rollouts.len(), 2);
    assert!(pipeline.last_rollout_end().is_some());
    assert_eq!(
        json!(Vec::from_iter(pipeline.recent_causes().iter().map(|cause| &cause.id))),
        json!([sample["cause"]])
    );
}

#[test]
fn kept_originals_name_their_replay() {
    for message in read_messages(&read("7f8b5ca", ".", "originals.jsonl")) {
        let kept = KeptFor::read(&message.properties).unwrap();
        assert_eq!((kept.operation, kept.requested_by.as_deref()), (KeptOperation::Replay, Some("admin")));
    }
}

#[test]
fn edit_keeps_its_status_and_its_original_in_the_parking_lot() {
    parse_whole::<DlqReplay>(&read("7f8b5ca", "rabbitmq", "finished-replay.yaml"));
    let [original] = read_messages(&read("7f8b5ca", "rabbitmq", "parking-lot.jsonl")).try_into().unwrap();
    assert_eq!(KeptFor::read(&original.properties).unwrap().operation, KeptOperation::Edit);
    assert_eq!(original.body, r#"{"order": 0, "note": "Größe"}"#.as_bytes());
}

#[test]
fn audit_file_of_an_edit_is_read_whole() {
    let audit = read("8379fc7", ".", "edit.audit.jsonl");
    assert!(!Vec::from_iter(audit.lines().map(parse_whole::<AuditRecord>)).is_empty());
}

#[rstest]
fn finished_replay_keeps_its_status(
    #[values("kafka", "sqs", "nats")] folder: &str,
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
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
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
) {
    let archived = read_fingerprints(&read(commit, folder, &format!("{name}.archive.jsonl")));
    let audit = read(commit, folder, &format!("{name}.audit.jsonl"));
    assert_eq!(Vec::from_iter(audit.lines().map(parse_whole::<AuditRecord>)).len(), archived.len());
}

#[rstest]
#[case::without_key("3b39ebf", None)]
#[case::with_key("d0c58ec", Some("order=1"))]
#[case::last("7f8b5ca", Some("order=1"))]
fn audit_topic_is_read_whole(#[case] commit: &str, #[case] key: Option<&str>) {
    for line in read(commit, "kafka", "audit-topic.jsonl").lines() {
        let record: Value = serde_json::from_str(line).unwrap();
        let value = BASE64_STANDARD.decode(record["value"].as_str().unwrap()).unwrap();
        assert_eq!(parse_whole::<AuditRecord>(str::from_utf8(&value).unwrap()).key.as_deref(), key);
    }
}

#[rstest]
fn audit_record_in_a_status_keeps_its_key(
    #[values("sqs", "nats")] folder: &str,
    #[values("d0c58ec", "7f8b5ca")] commit: &str,
) {
    let replay: DlqReplay = parse_whole(&read(commit, folder, "finished-replay.yaml"));
    let stored = replay.status.unwrap().progress.unwrap().audit_records.unwrap();
    let keys = Vec::from_iter(stored_records(&stored.0).map(|record| record.key));
    assert!(matches!(&keys[..], [Some(key)] if key.starts_with("order=")), "{keys:?}");
}
