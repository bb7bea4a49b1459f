//! Replayed messages arrive with the routing key that they were published with.

use redrive_topology::finding_code::FindingCode;
use rstest::rstest;
use serde_json::json;

use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::World;

const RETURN: &str = "orders.queue.return.replay";

const KEYS: [&str; 3] = ["orders.cancelled", "orders.created", "orders.eu.created"];

/// Gets `expected` messages with this `ackmode`, and returns their routing keys, sorted.
async fn take_keys(world: &World, queue: &str, expected: usize, ackmode: &str) -> Vec<String> {
    let mut keys = Vec::new();
    let get = json!({"count": 10, "ackmode": ackmode, "encoding": "auto"});
    while keys.len() < expected {
        let got = world.broker.post(&["queues", &world.vhost, queue, "get"], get.clone()).await;
        let got = got.as_array().unwrap().clone();
        keys.extend(got.iter().map(|message| message["routing_key"].as_str().unwrap().to_owned()));
    }
    keys.sort();
    keys
}

/// Publishes a message with each key, and fails all of them.
async fn fail_orders(world: &World) {
    for key in KEYS {
        let message = json!({
            "properties": {}, "routing_key": key, "payload": key, "payload_encoding": "string",
        });
        let published = world.broker.post(&["exchanges", &world.vhost, "shop", "publish"], message).await;
        assert_eq!(published["routed"], true);
    }
    take_keys(world, SOURCE, KEYS.len(), "reject_requeue_false").await;
    eventually("all are dead", async || {
        let dead = world.broker.totals(&world.vhost, DLQ).await["messages"].clone();
        if dead == KEYS.len() { Ok(()) } else { Err(dead.to_string()) }
    })
    .await;
}

/// The operator only reports the drift here, so the replay must fall back to the default exchange.
#[rstest]
#[case::deleted("deleted")]
#[case::unbound("unbound")]
#[tokio::test]
async fn replay_continues_if_its_exchange_is_deleted_or_unbound(#[case] how: &str) {
    let world = World::with_dead_letters(&format!("rp-{how}"), json!({}), 30).await;
    world.edit("orders", json!({"driftPolicy": "Report"})).await;
    // Replaces the dead letters with messages that have an original routing key.
    world.broker.purge(&world.vhost, DLQ).await;
    let exchange = world.broker.names("exchanges", &world.vhost).await;
    assert!(exchange.contains(&RETURN.to_owned()), "{exchange:?}");
    for _ in 0..30 {
        let message = json!({
            "properties": {"headers": {"x-original-exchange": "shop", "x-original-routingKey": "orders.created"}},
            "routing_key": DLQ, "payload": "x", "payload_encoding": "string",
        });
        world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], message).await;
    }
    let pace = json!({"messagesPerSecond": 2, "batch": 2});
    world.replay("r", json!({"pace": pace, "guard": {"waitForReturns": "0s"}})).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 2).await;
    match how {
        "deleted" => world.broker.delete(&["exchanges", &world.vhost, RETURN]).await,
        _ => world.broker.unbind(&world.vhost, RETURN, "q", SOURCE).await,
    }
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 50}})).await;
    world.until_phase("r", "Completed").await;
    let keys = take_keys(&world, SOURCE, 30, "ack_requeue_false").await;
    let count = |key: &str| keys.iter().filter(|found| *found == key).count();
    assert!(count("orders.created") > 2 && count(SOURCE) > 0, "{keys:?}");
    assert_eq!(count("orders.created") + count(SOURCE), 30, "{keys:?}");
    world.leave().await;
}

#[tokio::test]
async fn a_replayed_message_keeps_its_routing_key_however_often_it_fails() {
    let mut world = World::for_replays("rp-keys").await;
    world.start();
    let source = json!({
        "exchange": {"name": "shop", "type": "topic"},
        "bindings": [{"exchange": "shop", "routingKey": "orders.#"}],
    });
    world.create_ready("orders", json!({"source": source, "retry": {"mode": "None", "delays": null}})).await;
    fail_orders(&world).await;
    for replay in ["first", "second"] {
        world.replay(replay, json!({"guard": {"waitForReturns": "0s"}})).await;
        let ended = world.until_phase(replay, "Completed").await;
        let findings = ended.status.unwrap().plan.unwrap().findings;
        assert!(
            !findings.iter().any(|finding| finding.code == FindingCode::RoutingKeyReplaced),
            "{findings:?}"
        );
        assert_eq!(take_keys(&world, SOURCE, KEYS.len(), "reject_requeue_false").await, KEYS);
        world.until_messages(&[(DLQ, 3)]).await;
    }
    world.leave().await;
}

#[tokio::test]
async fn dead_letters_of_another_queue_stay_and_are_counted() {
    let world = World::with_dead_letters("rk-shared", json!({}), 2).await;
    let arguments =
        json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ, "x-message-ttl": 0});
    world
        .broker
        .put(&["queues", &world.vhost, "shipping"], json!({"durable": true, "arguments": arguments}))
        .await;
    Wire::open(&world).await.publish("", "shipping", numbered(0..3)).await;
    world.until_messages(&[(DLQ, 5)]).await;
    world.replay("r", json!({})).await;
    let text = text_of(&world.until_phase("r", "Completed").await, "Succeeded");
    assert!(text.contains("have failed in a queue other than") && text.contains("(3 in all)"), "{text}");
    world.until_messages(&[(DLQ, 3), (SOURCE, 2)]).await;
    world.leave().await;
}
