//! Replays that edit their messages.

use futures::StreamExt;
use redrive_resources::DlqReplay;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::support::amqp::{Wire, header};
use crate::support::replays::{DLQ, SOURCE, finding_of, phase_of, text_of};
use crate::support::world::World;

const ORIGINAL: &str = r#"{"id": 12345678901234567890123,  "currency": "ERU"}"#;
const EDITED: &str = r#"{"id": 12345678901234567890123,  "currency": [null, 98765432109876543210.10]}"#;

async fn publish(world: &World, body: &str) {
    let message = json!({
        "properties": {"headers": {"debug": "on"}}, "routing_key": DLQ, "payload": body, "payload_encoding": "string",
    });
    world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], message).await;
}

fn edit() -> Value {
    let patch = r#"[{"op": "replace", "path": "/currency", "value": [null, 98765432109876543210.10]}]"#;
    json!({
        "guard": {"waitForReturns": "1s"},
        "to": {"edited": {"patch": patch, "setHeaders": [{"name": "tenant", "value": "acme"}], "removeHeaders": ["debug"]}},
    })
}

#[tokio::test]
async fn edit_moves_nothing_if_it_applies_to_no_message_or_uses_a_queue_of_another_pipeline() {
    let mut world = World::for_replays("re-refused").await;
    world.start();
    let policy = json!({"allowEdit": true, "allowBody": true});
    world.create_ready("orders", json!({"replayPolicy": policy, "deadLetter": {"parkingLot": true}})).await;
    world
        .create_ready(
            "bills",
            json!({"replayPolicy": {"allowEdit": true, "allowBody": true, "originalsQueue": SOURCE}}),
        )
        .await;
    publish(&world, "{}").await;
    world.replay("orders", json!({"to": edit()["to"]})).await;
    let result = text_of(&world.until_phase("orders", "PreflightFailed").await, "Succeeded");
    assert!(result.contains("lacks the path"), "{result}");

    world.broker.fill(&world.vhost, "bills.queue.dlq", 1).await;
    let to = json!({"edited": {"removeHeaders": ["debug"]}});
    world.replay("bills", json!({"pipelineRef": {"name": "bills"}, "to": to})).await;
    let is_waiting = |replay: &DlqReplay| {
        phase_of(replay) == "Scheduled" && text_of(replay, "Succeeded").contains("belongs to a pipeline")
    };
    world.until_replay("bills", "waits for another queue", is_waiting).await;
    world.leave().await;
}

#[tokio::test]
async fn edited_message_moves_only_after_its_original_is_kept() {
    let policy = json!({"allowEdit": true, "allowBody": true, "originalsQueue": "originals"});
    let mut world = World::for_replays("re-originals").await;
    world.start();
    world
        .create_ready("orders", json!({"replayPolicy": policy, "retry": {"mode": "None", "delays": null}}))
        .await;
    publish(&world, ORIGINAL).await;
    publish(&world, "{}").await;
    let (queue, amqp) = (["queues", &world.vhost, "originals"], Wire::open(&world).await);
    world.broker.put(&queue, json!({"durable": true, "arguments": {"x-max-length": 0}})).await;
    world.replay("dropping", edit()).await;
    finding_of(&world.until_phase("dropping", "Scheduled").await, "OriginalsQueue");
    world.edit_replay("dropping", json!({"cancel": true})).await;
    world.until_phase("dropping", "Cancelled").await;

    world.broker.delete(&queue).await;
    let full = json!({"x-queue-type": "classic", "x-max-length": 1, "x-overflow": "reject-publish"});
    world.broker.put(&queue, json!({"durable": true, "arguments": full})).await;
    world.broker.fill(&world.vhost, "originals", 1).await;
    world.replay("r", edit()).await;
    world
        .until_replay("r", "a pause", |replay| text_of(replay, "Succeeded").contains("takes no copies"))
        .await;
    assert_eq!(amqp.ready(SOURCE).await, 0);
    let mut consumer = amqp.deliveries(SOURCE).await;
    world.broker.purge(&world.vhost, "originals").await;

    // The consumer fails again, and keeps neither an id nor Redrive's headers.
    let edited = consumer.next().await.unwrap().unwrap();
    assert_eq!(edited.data, EDITED.as_bytes());
    assert_eq!((header(&edited, "tenant").as_deref(), header(&edited, "debug")), (Some("acme"), None));
    publish(&world, EDITED).await;
    edited.ack(Default::default()).await.unwrap();

    let ended = world.until_replay("r", "the end", |replay| replay.summary().is_some()).await;
    let summary = json!(ended.summary());
    let plan = &json!(ended.status)["plan"];
    assert_eq!(plan["matching"], 1);
    let left = finding_of(&ended, "EditNotApplicable");
    assert!(left.contains("operation 1 (1 in all)"), "{left}");
    assert_eq!((&summary["replayed"], &summary["returned"]), (&json!(1), &json!(1)), "{summary}");
    let kept = amqp.drain("originals").await;
    assert_eq!((&kept[0].data[..], header(&kept[0], "debug").as_deref()), (ORIGINAL.as_bytes(), Some("on")));
    let mut audit = std::process::Command::new(env!("CARGO_BIN_EXE_redrive"));
    let output = audit.args(["audit", "r", "-n", &world.namespace]).output().unwrap();
    let record: Value = serde_json::from_slice(&output.stdout).unwrap();
    for (field, body) in [("originalBodySha256", ORIGINAL), ("editedBodySha256", EDITED)] {
        assert_eq!(record["edit"][field], format!("{:x}", Sha256::digest(body)));
    }
    amqp.close().await;
    world.leave().await;
}
