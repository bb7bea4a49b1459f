//! The durable audit trail: a record for each message, before it leaves its queue.

use std::process::Command;

use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::PostParams;
use redrive::controller::AuditStream;
use redrive_topology::finding_code::FindingCode;
use serde_json::{Value, json};

use crate::support::replays::{DLQ, SOURCE, text_of, verdict_of};
use crate::support::world::{SECRET, World};

/// A world with an audit stream in the same vhost, and `messages` dead letters.
async fn audited(purpose: &str, messages: usize) -> World {
    let mut world = World::for_replays(purpose).await;
    let stream = AuditStream { vhost: world.vhost.clone(), secret: SECRET.to_owned() };
    world.settings.replays.audit = Some(stream);
    world.start();
    let policy = json!({"audit": "Required", "auditHeaders": ["x-tenant-id"]});
    world.create_ready("orders", json!({"replayPolicy": policy})).await;
    for number in 0..messages {
        let body = json!({
            "properties": {
                "delivery_mode": 2, "message_id": format!("m-{number}"),
                "headers": {"x-tenant-id": "42", "x-card": "card 4111"},
            },
            "routing_key": DLQ, "payload": "a secret body", "payload_encoding": "string",
        });
        world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], body).await;
    }
    world
}

/// Runs `redrive audit` for a replay. Returns whether it succeeded, the records, and standard error.
pub(crate) fn records(world: &World, name: &str) -> (bool, Vec<Value>, String) {
    let broker = &world.broker;
    let output = Command::new(env!("CARGO_BIN_EXE_redrive"))
        .args(["audit", name, "-n", &world.namespace])
        .args(["--broker", &format!("http://{}@{}", broker.user, broker.address), "--amqp", &broker.amqp])
        .args(["--audit-vhost", &world.vhost])
        .env("REDRIVE_BROKER_PASSWORD", &broker.password)
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    (output.status.success(), lines, String::from_utf8(output.stderr).unwrap())
}

#[tokio::test]
async fn each_moved_message_has_a_record_without_body_and_foreign_headers() {
    let world = audited("ra-records", 3).await;
    world.replay("r", json!({"requestedBy": "requester@example.com", "select": {"limit": 2}})).await;
    world.until_phase("r", "Completed").await;
    world.replay("other", json!({})).await;
    world.until_phase("other", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 3)]).await;
    let (success, mut found, errors) = records(&world, "r");
    assert!(success, "{errors}");
    // Records follow the confirms, and lapin resolves those of one frame in any order.
    found.sort_by_key(|record| record["messageId"].to_string());
    assert_eq!(found.len(), 2, "{found:#?}");
    for (number, record) in found.iter().enumerate() {
        assert_eq!(record["version"], 1);
        assert_eq!(record["messageId"], format!("m-{number}"));
        assert_eq!(record["run"]["name"], "r");
        assert_eq!(record["pipeline"]["name"], "orders");
        assert_eq!(record["requestedBy"], "requester@example.com");
        assert_eq!(record["justification"], "the fix is deployed");
        assert_eq!((&record["queue"], &record["outcome"]), (&json!(DLQ), &json!("Replayed")));
        assert_eq!(record["target"], json!({"exchange": "", "routingKey": SOURCE}));
        assert_eq!(record["headers"], json!({"x-tenant-id": "42"}));
        assert!(record["replayId"].as_str().is_some_and(|id| !id.is_empty()), "{record}");
        let text = record.to_string();
        assert!(!text.contains("a secret body") && !text.contains("card 4111"), "{text}");
    }
    let (success, _, errors) = records(&world, "never");
    assert!(!success && errors.contains("no records of the replay \"never\""), "{errors}");
    world.leave().await;
}

#[tokio::test]
async fn audit_command_prints_the_status_records_without_a_stream() {
    let world = World::with_dead_letters("ra-status", json!({}), 3).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "Completed").await;
    let audit = || {
        let output =
            Command::new(env!("CARGO_BIN_EXE_redrive")).args(["audit", "r", "-n", &world.namespace]).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    let (records, warnings) = audit();
    assert_eq!((records.matches(r#""outcome":"Replayed""#).count(), warnings.as_str()), (3, ""), "{records}");
    // As after a replay whose records exceed the limit.
    let more = kube::api::Patch::Merge(json!({"status": {"progress": {"replayed": 10}}}));
    world.replays().patch_status("r", &Default::default(), &more).await.unwrap();
    assert!(audit().1.contains("the records of at least 7 messages are missing"));
    world.leave().await;
}

/// A world whose Secret for the audit stream names a closed port.
async fn with_broken_stream(purpose: &str, messages: usize) -> World {
    let mut world = audited(purpose, messages).await;
    world.stop().await;
    let mut values = world.secret();
    values.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
    let secret = json!({"metadata": {"name": "audit"}, "stringData": values});
    let secret: Secret = serde_json::from_value(secret).unwrap();
    let api: Api<Secret> = Api::namespaced(world.client.clone(), &world.namespace);
    api.create(&PostParams::default(), &secret).await.unwrap();
    world.settings.replays.audit =
        Some(AuditStream { vhost: world.vhost.clone(), secret: "audit".to_owned() });
    world.start();
    world
}

#[tokio::test]
async fn replay_moves_nothing_while_a_required_audit_stream_is_unavailable() {
    let world = with_broken_stream("ra-away", 2).await;
    world.replay("r", json!({})).await;
    let held = world.until_phase("r", "Paused").await;
    assert!(text_of(&held, "Succeeded").contains("the audit stream accepts no records"), "{held:?}");
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    world.until_phase("r", "Cancelled").await;
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn messages_without_a_durable_record_are_counted_and_reported() {
    let world = with_broken_stream("ra-none", 2).await;
    world.edit("orders", json!({"replayPolicy": {"audit": "BestEffort"}})).await;
    world.replay("r", json!({})).await;
    let replay = world.until_phase("r", "Completed").await;
    assert_eq!(verdict_of(&replay, "Audited"), "False AuditStreamUnavailable");
    assert!(text_of(&replay, "Audited").contains("2 messages have moved without a record"), "{replay:?}");
    let status = replay.status.unwrap();
    let summary = status.summary.unwrap();
    assert_eq!((summary.audited, summary.unaudited), (None, Some(2)));
    let findings = status.plan.unwrap().findings;
    assert!(findings.iter().any(|found| found.code == FindingCode::AuditStreamUnavailable), "{findings:?}");
    world.until_event("r", "messages have moved without a record in the audit stream").await;
    world.leave().await;
}

/// Commands in concurrent tests would find this Deployment too.
mod alone {
    use k8s_openapi::api::apps::v1::Deployment;

    use super::*;

    #[tokio::test]
    async fn audit_command_finds_the_stream_of_the_installed_operator() {
        let world = audited("ra-installed", 1).await;
        world.replay("r", json!({})).await;
        world.until_phase("r", "Completed").await;
        let labels = json!({"app.kubernetes.io/name": "redrive"});
        let env = json!([{"name": "REDRIVE_AUDIT_VHOST", "value": world.vhost}, {"name": "REDRIVE_AUDIT_SECRET", "value": SECRET}]);
        let pod = json!({"containers": [{"name": "operator", "image": "unused", "env": env}]});
        let template = json!({"metadata": {"labels": labels}, "spec": pod});
        let operator = json!({
            "metadata": {"name": "redrive", "labels": labels},
            "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": template},
        });
        let api: Api<Deployment> = Api::namespaced(world.client.clone(), &world.namespace);
        api.create(&PostParams::default(), &serde_json::from_value(operator).unwrap()).await.unwrap();
        let output = Command::new(env!("CARGO_BIN_EXE_redrive"))
            .args(["audit", "r", "-n", &world.namespace])
            .output()
            .unwrap();
        api.delete("redrive", &Default::default()).await.unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("m-0"), "{output:?}");
        world.leave().await;
    }
}
