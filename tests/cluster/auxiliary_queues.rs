//! The queue of originals and the queue of recent errors, as parts of a pipeline's topology.

use serde_json::{Value, json};

use crate::retrying::ERRORS;
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::{World, inventory, is_ready, verdict};

const ORIGINALS: &str = "orders.queue.redrive.originals";

fn without_wait() -> Value {
    json!({"guard": {"waitForReturns": "0s"}})
}

/// Waits until the inventory has this many created objects with the name.
async fn until_recorded(world: &World, name: &str, count: usize) {
    let what = format!("lists {count} objects {name}");
    world
        .until("orders", &what, |pipeline| {
            inventory(pipeline, "Created").iter().filter(|entry| entry.ends_with(name)).count() == count
        })
        .await;
}

#[tokio::test]
async fn ready_pipeline_accepts_samples_which_delay_neither_an_edit_nor_its_deletion() {
    let mut world = World::new("aux-samples").await;
    world.start();
    let wire = Wire::open(&world).await;
    let publish_samples = async || {
        wire.publish(ERRORS, "", numbered(0..3)).await;
        world.until_messages(&[(ERRORS, 3)]).await;
    };

    let spec = json!({"recentErrors": true, "deletionPolicy": "DeleteIfEmpty"});
    let ready = world.create_ready("orders", spec).await;
    publish_samples().await;
    assert!(verdict(&ready, "AtLeastOnce").starts_with("True"));

    world.edit("orders", json!({"recentErrors": null})).await;
    world.ready("orders").await;
    assert!(!world.broker.contents(&world.vhost).await.iter().any(|line| line.contains(ERRORS)));

    world.edit("orders", json!({"recentErrors": true})).await;
    world.ready("orders").await;
    publish_samples().await;

    world.delete("orders").await;
    world.until_gone("orders").await;
    assert!(!world.broker.contents(&world.vhost).await.iter().any(|line| line.contains("orders.")));
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn deleted_auxiliary_objects_are_reported_and_repaired() {
    let mut world = World::for_replays("aux-drift").await;
    world.settings.poll_interval = std::time::Duration::from_secs(2);
    world.start();
    world
        .create_ready("orders", json!({"recentErrors": true, "replayPolicy": {"keepOriginals": true}}))
        .await;
    world.broker.fill(&world.vhost, DLQ, 1).await;
    world.replay("r", without_wait()).await;
    world.until_phase("r", "Completed").await;
    until_recorded(&world, ORIGINALS, 1).await;
    world.until_replay("r", "is let go", |replay| replay.metadata.finalizers.is_none()).await;
    let mut before = world.broker.contents(&world.vhost).await;
    // That exchange ends with its queue, and the next replay declares it.
    before.retain(|line| !line.contains(".redrive.keep"));
    world.assert_no_event("orders", "Drift").await;

    for (kind, name) in [("exchange", ERRORS), ("queue", ORIGINALS)] {
        world.broker.delete(&[&format!("{kind}s"), &world.vhost, name]).await;
        world.until_event("orders", &format!("{kind} {name}")).await;
    }

    world.ready("orders").await;
    assert_eq!(world.broker.contents(&world.vhost).await, before);
    world.leave().await;
}

#[tokio::test]
async fn originals_outlast_edits_and_their_queue_is_deleted_only_when_empty() {
    let mut world = World::for_replays("aux-edits").await;
    world.settings.poll_interval = std::time::Duration::from_secs(2);
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"keepOriginals": true}})).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", without_wait()).await;
    world.until_phase("r", "Completed").await;

    for policy in [json!({"originalsRetention": "1s"}), json!({"keepOriginals": false})] {
        world.edit("orders", json!({"replayPolicy": policy})).await;
        world.ready("orders").await;
        world.looked_at(2).await;
        world.until_messages(&[(ORIGINALS, 3)]).await;
    }

    world.broker.purge(&world.vhost, ORIGINALS).await;
    until_recorded(&world, ORIGINALS, 0).await;
    assert!(!world.broker.exists("queues", &world.vhost, ORIGINALS).await);
    world.assert_no_event("orders", "Drift").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_gets_its_queue_of_originals_while_other_drift_is_only_reported() {
    let mut world = World::for_replays("aux-report").await;
    world.settings.poll_interval = std::time::Duration::from_secs(2);
    world.start();
    let spec = json!({"driftPolicy": "Report", "replayPolicy": {"keepOriginals": true}});
    world.create_ready("orders", spec).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.broker.unbind(&world.vhost, "orders.exchange", "q", SOURCE).await;
    world.until_reason("orders", "DriftFound").await;

    world.replay("r", without_wait()).await;

    world.until_phase("r", "Completed").await;
    world.until_messages(&[(ORIGINALS, 3)]).await;
    world.looked_at(2).await;
    world.until_reason("orders", "DriftFound").await;
    world.leave().await;
}

#[tokio::test]
async fn queue_limit_delays_the_replay_and_leaves_the_pipeline_ready() {
    let world = World::with_dead_letters("aux-limit", json!({"keepOriginals": true}), 3).await;
    world.broker.put(&["vhost-limits", &world.vhost, "max-queues"], json!({"value": 4})).await;

    world.replay("r", without_wait()).await;

    world.until_replay("r", "the limit", |replay| text_of(replay, "Succeeded").contains("queue limit")).await;
    assert!(is_ready(&world.get("orders").await));
    world.broker.delete(&["vhost-limits", &world.vhost, "max-queues"]).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(ORIGINALS, 3)]).await;
    world.leave().await;
}

#[tokio::test]
async fn pipeline_with_an_external_dlq_owns_its_queue_of_originals() {
    let mut world = World::for_replays("aux-external").await;
    let queue = |arguments| json!({"durable": true, "arguments": arguments});
    let to_dlq = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ});
    world.broker.put(&["queues", &world.vhost, SOURCE], queue(to_dlq)).await;
    world.broker.put(&["queues", &world.vhost, DLQ], queue(json!({}))).await;
    world.start();
    let spec = json!({
        "source": {"ownership": "External", "queue": {"type": "classic"}, "exchange": null, "bindings": null},
        "retry": null,
        "deadLetter": {"ownership": "External", "name": DLQ, "queueType": "classic"},
        "replayPolicy": {"keepOriginals": true},
        "deletionPolicy": "DeleteIfEmpty",
    });
    world.create_ready("orders", spec).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;

    world.replay("r", without_wait()).await;

    assert_eq!(moved(&world.until_phase("r", "Completed").await), 3);
    until_recorded(&world, ORIGINALS, 1).await;
    world.ready("orders").await;
    world.assert_no_event("orders", "Drift").await;
    world.delete("orders").await;
    world.until_reason_of_deletion("QueueNotEmpty").await;
    world.until_messages(&[(ORIGINALS, 3)]).await;
    world.edit("orders", json!({"deletionPolicy": "Delete"})).await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.names("queues", &world.vhost).await, [SOURCE, DLQ]);
    assert!(!world.broker.exists("exchanges", &world.vhost, "orders.queue.return.replay").await);
    world.leave().await;
}
