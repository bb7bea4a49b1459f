//! The management API is reachable, but the AMQP port is not.

use std::time::Duration;

use serde_json::json;

use crate::support::replays::{DLQ, SOURCE, text_of};
use crate::support::steadily;
use crate::support::world::{World, message, verdict};

#[tokio::test]
async fn the_closed_port_is_named_until_the_secret_is_corrected() {
    let mut world = World::for_replays("noamqp").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["2s"]}})).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let mut secret = world.secret();
    secret.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
    world.write_secret(&secret).await;
    let closed =
        "127.0.0.1:1 can't be reached: connection refused (address and credentials are from the Secret";

    world.edit("orders", json!({"retry": {"delays": ["3s"]}})).await;
    world.until("orders", "names the port", |pipeline| message(pipeline, "Ready").contains(closed)).await;
    world.replay("r", json!({"guard": {"waitForReturns": "0s"}})).await;
    world.until_replay("r", "names the port", |replay| text_of(replay, "Succeeded").contains(closed)).await;
    steadily("it says nothing else between two attempts", Duration::from_secs(6), async || {
        let text = text_of(&world.replays().get("r").await.unwrap(), "Succeeded");
        if text.contains(closed) { Ok(()) } else { Err(text) }
    })
    .await;

    world.write_secret(&world.secret()).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 3)]).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn a_pipeline_whose_messages_can_not_be_moved_is_not_ready() {
    let mut world = World::with_dead_letters("noamqp-move", json!({}), 3).await;
    world.stop().await;
    let mut secret = world.secret();
    secret.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
    world.write_secret(&secret).await;
    world.start();
    world.edit("orders", json!({"deadLetter": {"name": "{queue}.failed"}})).await;
    world.until("orders", "is held up", |pipeline| verdict(pipeline, "Ready") == "False Migrating").await;
    world.write_secret(&world.secret()).await;
    world.until_messages(&[("orders.queue.failed", 3)]).await;
    world.ready("orders").await;
    world.leave().await;
}
