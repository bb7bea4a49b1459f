//! Pipelines that keep the originals of all replays.

use crate::replay_undo::undo;
use serde_json::json;

use crate::inspect::run;
use crate::support::amqp::{Wire, header};
use crate::support::replays::{DLQ, SOURCE, finding_of, moved, text_of};
use crate::support::world::World;

const ORIGINALS: &str = "originals";

/// The pipeline `orders` with three dead letters, and a queue of originals with this length limit.
async fn world_with_originals(purpose: &str, max_length: u32) -> World {
    let policy = json!({
        "keepOriginals": true, "originalsQueue": ORIGINALS, "allowedTargets": ["WorkQueue", "Discard"],
    });
    let world = World::with_dead_letters(purpose, policy, 3).await;
    let arguments =
        json!({"x-queue-type": "classic", "x-max-length": max_length, "x-overflow": "reject-publish"});
    let queue = json!({"durable": true, "arguments": arguments});
    world.broker.put(&["queues", &world.vhost, ORIGINALS], queue).await;
    world
}

#[tokio::test]
async fn replay_is_undone_from_a_named_queue_of_originals() {
    let world = world_with_originals("ro-undo", 100).await;
    let guard = json!({"waitForReturns": "0s"});
    world.replay("r", json!({"guard": guard, "stringHeaders": true})).await;
    let ended = world.until_phase("r", "Completed").await;
    let kept = finding_of(&ended, "OriginalsKept");
    assert!(kept.contains(&format!("{ORIGINALS:?}")), "{kept}");

    let amqp = Wire::open(&world).await;
    let replayed = amqp.drain(SOURCE).await;
    assert_eq!(header(&replayed[0], "x-redrive-replay-count").as_deref(), Some("1"));
    assert_eq!(undo(&world, "r", "back", &[]).await, 3);

    world.replay("again", json!({"guard": guard})).await;
    assert_eq!(moved(&world.until_phase("again", "Completed").await), 3);
    let again = amqp.drain(SOURCE).await;
    assert!(again.iter().map(|one| &one.data).eq(replayed.iter().map(|one| &one.data)));
    amqp.close().await;
    world.leave().await;
}

#[tokio::test]
async fn discard_deletes_a_message_only_after_its_original_is_confirmed() {
    let world = world_with_originals("ro-discard", 3).await;
    world.broker.fill(&world.vhost, ORIGINALS, 3).await;
    world.replay("r", json!({"to": {"discard": {}}})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.approve("r", 3).await;
    let paused = world
        .until_replay("r", "a pause", |replay| text_of(replay, "Succeeded").contains("takes no copies"))
        .await;
    assert_eq!(moved(&paused), 0);

    world.broker.purge(&world.vhost, ORIGINALS).await;
    assert_eq!(moved(&world.until_phase("r", "Completed").await), 3);
    let amqp = Wire::open(&world).await;
    assert_eq!((amqp.ready(DLQ).await, amqp.ready(ORIGINALS).await), (0, 3));
    let (_, audit, _) = run(&["audit", "r", "-n", &world.namespace], &[]).await;
    assert_eq!(audit.to_lowercase().matches(r#""outcome":"discarded""#).count(), 3, "{audit}");
    amqp.close().await;
    world.leave().await;
}

#[tokio::test]
async fn discard_fails_if_the_pipeline_no_longer_keeps_the_originals_of_its_plan() {
    let world = world_with_originals("ro-changed", 100).await;
    world.replay("r", json!({"to": {"discard": {}}})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.edit("orders", json!({"replayPolicy": {"keepOriginals": false}})).await;
    world.approve("r", 3).await;
    let ended = world.until_phase("r", "Failed").await;
    assert!(text_of(&ended, "Succeeded").contains("keepOriginals has changed"));
    assert_eq!(moved(&ended), 0);
    world.leave().await;
}

#[tokio::test]
async fn own_queue_keeps_originals_for_their_retention_even_under_a_dead_letter_policy() {
    let policy = json!({"keepOriginals": true, "originalsRetention": "2s"});
    let world = World::with_dead_letters("ro-own", policy, 3).await;
    let definition = json!({"dead-letter-exchange": "", "dead-letter-routing-key": DLQ});
    let to_dlq = json!({"pattern": "originals$", "apply-to": "queues", "definition": definition});
    world.broker.put(&["policies", &world.vhost, "catch-all"], to_dlq).await;
    world.replay("dry", json!({"dryRun": true})).await;
    let findings = json!(world.until_phase("dry", "Completed").await.status)["plan"]["findings"].to_string();
    assert!(!findings.contains(r#""severity":"Error""#), "{findings}");
    assert!(!world.broker.get(&["queues", &world.vhost]).await.to_string().contains(".originals"));
    world.replay("short", json!({"select": {"limit": 1}, "guard": {"waitForReturns": "0s"}})).await;
    world.until_phase("short", "Completed").await;
    world
        .edit(
            "orders",
            json!({"replayPolicy": {"originalsRetention": null}, "deletionPolicy": "DeleteIfEmpty"}),
        )
        .await;
    world.replay("long", json!({"guard": {"waitForReturns": "0s"}})).await;
    let kept = finding_of(&world.until_phase("long", "Completed").await, "OriginalsKept");
    assert!(kept.contains(" 7d"), "{kept}");
    let originals = format!("{SOURCE}.redrive.originals");
    world.until_messages(&[(&originals, 2), (DLQ, 0), (SOURCE, 3)]).await;

    world.broker.purge(&world.vhost, SOURCE).await;
    world.delete("orders").await;
    world.until_event("orders", "holds 2 kept originals").await;
    world.edit("orders", json!({"deletionPolicy": "Delete"})).await;
    world.until_gone("orders").await;
    assert!(!world.broker.get(&["queues", &world.vhost]).await.to_string().contains("originals"));
    world.leave().await;
}

#[tokio::test]
async fn record_of_a_discard_without_a_copy_outlasts_the_replay_and_its_pipeline() {
    let world = World::with_dead_letters("ro-history", json!({"keepOriginals": false}), 3).await;
    world.replay("typo", json!({"select": {"causes": ["bcdfghjklm"]}})).await;
    let warning = world.until_event("typo", "the causes are").await;
    assert!(warning.contains("PreflightFailed") && warning.contains("no error recorded, 3"), "{warning}");

    world
        .replay("r", json!({"to": {"discard": {}}, "requestedBy": "requester", "ttlAfterFinished": "1s"}))
        .await;
    let findings =
        json!(world.until_phase("r", "AwaitingApproval").await.status)["plan"]["findings"].to_string();
    assert!(findings.contains("NoCopyKept"), "{findings}");
    world.approve("r", 3).await;
    world.until_replay_is_gone("r").await;
    world.delete("orders").await;
    world.until_gone("orders").await;

    let (code, summaries, error) = run(&["audit", "-n", &world.namespace], &[]).await;
    assert_eq!(code, 0, "{error}");
    let summary: serde_json::Value = serde_json::from_str(summaries.lines().last().unwrap()).unwrap();
    let fields = ["requestedBy", "approvedBy", "justification", "moved", "result"].map(|name| &summary[name]);
    assert_eq!(
        json!(fields),
        json!(["requester", "approver@example.com", "the fix is deployed", 3, "Completed"])
    );
    assert_eq!(run(&["audit", "r", "-n", &world.namespace], &[]).await.1.matches("Discarded").count(), 3);
    world.leave().await;
}

#[tokio::test]
async fn request_is_recorded_before_it_moves_anything() {
    let world = world_with_originals("ro-forced", 3).await;
    world.broker.fill(&world.vhost, ORIGINALS, 3).await;
    world.replay("r", json!({"to": {"discard": {}}, "requestedBy": "requester"})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.approve("r", 3).await;
    world.until_phase("r", "Paused").await;

    let (code, summary, error) = run(&["audit", "-n", &world.namespace], &[]).await;
    assert_eq!(code, 0, "{error}");
    let summary: serde_json::Value = serde_json::from_str(&summary).unwrap();
    let fields = ["requestedBy", "approvedBy", "selected", "moved", "result"].map(|name| &summary[name]);
    assert_eq!(json!(fields), json!(["requester", "approver@example.com", 3, null, null]));
    world.leave().await;
}
