//! Whatever happens to a pipeline while its queues change, no message is stranded in a queue that is neither drained
//! nor listed in the status.

use std::collections::BTreeSet;
use std::time::Duration;

use redrive_resources::RetryPipeline;
use serde_json::{Value, json};

use crate::support::amqp::{Wire, id, numbered};
use crate::support::eventually;
use crate::support::replays::moved;
use crate::support::world::{SHORT_PROOF, World, describe, is_ready, message, verdict};

/// Enough messages that a move takes longer than deleting and recreating the pipeline.
const MESSAGES: usize = 3_000;

async fn pipeline_with_messages(purpose: &str, spec: Value, queue: &str) -> (World, Wire) {
    let mut world = World::new(purpose).await;
    world.start();
    world.create_ready("orders", spec).await;
    let amqp = Wire::open(&world).await;
    amqp.publish("", queue, numbered(0..MESSAGES)).await;
    (world, amqp)
}

async fn until_exists(world: &World, queue: &str) {
    eventually("the queue exists", async || {
        if world.broker.exists("queues", &world.vhost, queue).await { Ok(()) } else { Err(queue.to_owned()) }
    })
    .await;
}

async fn until_reconciled(world: &World) {
    eventually("no queue of before is left", async || {
        let pipeline = world.get("orders").await;
        if is_ready(&pipeline) && verdict(&pipeline, "Ready") == "True Reconciled" {
            return Ok(());
        }
        // The conditions don't change while messages move, but the depths do.
        let mut depths = Vec::new();
        for queue in world.broker.names("queues", &world.vhost).await {
            depths.push((world.broker.totals(&world.vhost, &queue).await["messages"].as_u64(), queue));
        }
        Err(format!("{depths:?}\n{}", describe(&pipeline)))
    })
    .await;
}

/// All messages are in one queue, each once, and no temporary queue is left.
async fn assert_complete(world: &World, amqp: &Wire, queue: &str) {
    let found = amqp.drain(queue).await;
    let ids: BTreeSet<String> = found.iter().map(id).collect();
    assert_eq!((found.len(), ids.len()), (MESSAGES, MESSAGES), "{queue}");
    let queues = world.broker.names("queues", &world.vhost).await;
    assert!(!queues.iter().any(|name| name.contains(".moving")), "{queues:?}");
}

/// Starts recreating the work queue, and returns once its temporary queue exists.
async fn recreate_work_queue(world: &World) {
    world.edit("orders", json!({"settings": {"arguments": {}}})).await;
    let pipeline = world.until_reason("orders", "Blocked").await;
    let pending = pipeline.status.unwrap().pending_plan.expect("a pending plan");
    let annotation = json!({"metadata": {"annotations": {"redrive.dev/allow-recreate": pending.hash}}});
    world.patch("orders", annotation).await;
    until_exists(world, "orders.queue.moving").await;
}

#[tokio::test]
async fn a_pipeline_that_is_deleted_and_created_again_during_a_move_gets_all_messages_back() {
    let spec = json!({"retry": {"delays": ["1s"]}});
    let (world, amqp) = pipeline_with_messages("again", spec.clone(), "orders.queue").await;
    recreate_work_queue(&world).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.until_event("orders", "messages wait in temporary queues").await;
    world.create(world.manifest("orders", spec)).await;
    until_reconciled(&world).await;
    assert_complete(&world, &amqp, "orders.queue").await;
    world.leave().await;
}

#[tokio::test]
async fn damage_during_a_move_is_repaired_and_the_move_ends() {
    let spec = json!({"retry": {"delays": ["1s"]}, "deadLetter": {"quarantine": [
        {"category": "poison", "reasons": ["delivery_limit"]},
    ]}});
    let (world, amqp) = pipeline_with_messages("damage", spec, "orders.queue").await;
    recreate_work_queue(&world).await;
    for exchange in ["orders.queue.dlx.category.poison", "orders.queue.return.0"] {
        world.broker.delete(&["exchanges", &world.vhost, exchange]).await;
    }
    until_reconciled(&world).await;
    assert_complete(&world, &amqp, "orders.queue").await;
    world.leave().await;
}

#[tokio::test]
async fn the_queue_of_a_removed_category_is_listed_until_it_is_empty() {
    let spec = json!({"retry": {"delays": ["1s"]}, "deadLetter": {"quarantine": [
        {"category": "poison", "reasons": ["delivery_limit"]},
    ]}});
    let queue = "orders.queue.dlq.quarantine.poison";
    let (world, amqp) = pipeline_with_messages("category", spec, queue).await;
    world.edit("orders", json!({"deadLetter": {"quarantine": null}})).await;
    let messages = i64::try_from(MESSAGES).unwrap();
    // The broker's statistics lag behind its queues.
    let is_listed = |pipeline: &RetryPipeline| {
        let queues = pipeline.status.iter().flat_map(|status| &status.queues);
        verdict(pipeline, "Ready") == "False QueueNotEmpty"
            && queues.clone().any(|listed| listed.name == queue && listed.ready == messages)
    };
    let check = async |when: &str| {
        let pipeline = world.until("orders", when, is_listed).await;
        assert!(message(&pipeline, "Ready").contains(queue), "{}", describe(&pipeline));
    };
    check("lists the queue").await;
    // The queue stays listed even without its ownership marker.
    world.broker.delete(&["exchanges", &world.vhost, "redrive.owner"]).await;
    world.until_event("orders", "exchange redrive.owner is missing").await;
    check("still lists the queue").await;
    assert_eq!(amqp.drain(queue).await.len(), MESSAGES);
    until_reconciled(&world).await;
    assert!(!world.broker.exists("queues", &world.vhost, queue).await);
    world.leave().await;
}

#[tokio::test]
async fn removed_parking_lot_and_dlq_can_be_replayed_while_the_pipeline_is_not_ready() {
    let mut world = World::for_replays("leftover").await;
    (world.settings.proof_interval, world.settings.poll_interval) = (SHORT_PROOF, Duration::from_secs(1));
    world.start();
    world.create_ready("orders", json!({"deadLetter": {"parkingLot": true}})).await;
    let parking_lot = "orders.queue.dlq.parking";
    world.broker.fill(&world.vhost, parking_lot, 3).await;
    world.broker.fill(&world.vhost, "orders.queue.dlq", 2).await;
    world.until_messages(&[(parking_lot, 3)]).await;
    world.edit("orders", json!({"deadLetter": null})).await;
    world.until_reason("orders", "QueueNotEmpty").await;
    // The second replay lasts longer than the proof that its queue is empty.
    let leftover = json!({"from": {"queue": {"name": parking_lot}}, "guard": {"waitForReturns": "12s"}});
    for (name, spec, count) in [("dlq", json!({}), 2), ("leftover", leftover, 3)] {
        world.replay(name, spec).await;
        assert_eq!(moved(&world.until_phase(name, "Completed").await), count);
    }
    until_reconciled(&world).await;
    world.until_messages(&[("orders.queue", 5)]).await;
    assert!(!world.broker.exists("queues", &world.vhost, parking_lot).await);
    world.leave().await;
}

#[tokio::test]
async fn messages_of_an_adopted_dlq_move_when_the_dlq_is_renamed() {
    let mut world = World::new("adopted").await;
    let arguments = json!({"x-queue-type": "quorum", "x-overflow": "reject-publish", "x-delivery-limit": -1});
    let body = json!({"durable": true, "arguments": arguments});
    world.broker.put(&["queues", &world.vhost, "orders.queue.dlq"], body).await;
    let amqp = Wire::open(&world).await;
    amqp.publish("", "orders.queue.dlq", numbered(0..MESSAGES)).await;
    world.start();
    world.create_ready("orders", json!({"adopt": true, "retry": {"delays": ["1s"]}})).await;
    world.edit("orders", json!({"deadLetter": {"name": "{queue}.failed"}})).await;
    until_reconciled(&world).await;
    assert_complete(&world, &amqp, "orders.queue.failed").await;
    assert!(
        world.broker.exists("queues", &world.vhost, "orders.queue.dlq").await,
        "it is not ours to delete"
    );
    world.leave().await;
}
