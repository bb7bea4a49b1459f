//! Restores in the local console. `tests/console/restore.mjs` has what the users do.

use lapin::BasicProperties;
use serde_json::json;

use super::{Started, browse, console, without_cluster};
use crate::support::amqp::Wire;
use crate::support::replays::DLQ;
use crate::support::world::World;

const BODIES: [&[u8]; 3] = [br#"{"orderId": 4711}"#, b"<img src=x onerror=alert(1)>", b"\xff\0"];

#[tokio::test]
async fn upload_is_restored_once_and_only_with_write_rights() {
    let mut world = World::for_replays("console-restore").await;
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"allowBody": true}})).await;
    for (queue, arguments) in [("copy", json!({})), ("small", json!({"x-max-length": 2}))] {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    let wire = Wire::open(&world).await;
    for body in BODIES {
        wire.publish_with_body("", DLQ, vec![BasicProperties::default()], body).await;
    }
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;
    let directory = tempfile::tempdir().unwrap();
    let writing = Started::new(without_cluster(&world).arg("--allow-writes").current_dir(&directory)).await;
    let reading = Started::new(&mut without_cluster(&world)).await;

    browse("restore", &[&requester.word, &viewer.word, &writing.word, &reading.word, &world.vhost]).await;
    world.until_messages(&[(DLQ, 6), ("copy", 3), ("small", 0)]).await;
    assert_eq!(Vec::from_iter(wire.drain("copy").await.into_iter().map(|message| message.data)), BODIES);
    world.leave().await;
}
