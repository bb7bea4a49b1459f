//! `kill -9` while messages are being moved.

use redrive_brokers::rabbitmq::moving::WINDOW;
use redrive_testkit::full::size;
use serde_json::json;

use crate::kill::{Process, Stage};
use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::world::verdict;

/// The kill points, in thousandths of the messages.
const KILLS: [usize; 3] = [25, 250, 600];

/// Kills and restarts the operator once `queue` has this many messages, and returns the actual number. The moment can't
/// be missed: the messages stay there until their original queue is proven empty.
async fn kill_at(stage: &mut Stage, wire: &Wire, queue: &str, messages: usize) -> usize {
    let arrived = eventually(&format!("{messages} messages are in {queue}"), async || {
        let exists = stage.world.broker.exists("queues", &stage.world.vhost, queue).await;
        let arrived = if exists { wire.ready(queue).await } else { 0 };
        if arrived >= messages { Ok(arrived) } else { Err(format!("{arrived} are")) }
    })
    .await;
    stage.process.kill();
    stage.process = Process::start(&stage.world, &stage.kubeconfig);
    arrived
}

#[tokio::test]
async fn kill_during_a_move_loses_nothing_and_duplicates_at_most_one_window() {
    let count = size("messages that move while the operator is killed", 8_000, 20_000);
    let mut stage = Stage::new("kill-moves").await;
    stage.world.create_ready("orders", json!({"retry": {"delays": ["1s"]}})).await;
    let wire = Wire::open(&stage.world).await;
    wire.publish("", "orders.queue.dlq", numbered(0..count)).await;
    stage.world.edit("orders", json!({"deadLetter": {"queueType": "classic"}})).await;
    let mut moved = Vec::new();
    for share in KILLS {
        moved.push(kill_at(&mut stage, &wire, "orders.queue.dlq.moving", count * share / 1_000).await);
    }
    assert!(moved[0] < count, "no kill came during the move: {moved:?}");
    eventually("nothing stands in any more", async || {
        let pipeline = stage.world.get("orders").await;
        let names = stage.world.broker.names("queues", &stage.world.vhost).await;
        let rests = verdict(&pipeline, "Ready") == "True Reconciled";
        if rests && !names.iter().any(|name| name.ends_with(".moving")) {
            return Ok(());
        }
        let back = stage.world.broker.totals(&stage.world.vhost, "orders.queue.dlq").await;
        Err(format!("{names:?}, {} messages in orders.queue.dlq", back["messages"]))
    })
    .await;
    let queue = stage.world.broker.queue(&stage.world.vhost, "orders.queue.dlq").await;
    assert_eq!(queue["type"], "classic");
    let copies = wire.copies("orders.queue.dlq").await;
    assert_eq!(copies.lost(count), Vec::<usize>::new(), "some are lost");
    let doubled = copies.doubled();
    println!("{} kills doubled {doubled} messages", KILLS.len());
    assert!(doubled <= KILLS.len() * usize::from(WINDOW), "{doubled} are doubled");
    stage.leave().await;
}
