//! Bindings of other applications to a queue that another user deletes.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::eventually;
use crate::support::proxy::Action;
use crate::support::world::{World, message};

/// A pipeline whose work queue is bound to two exchanges of other applications, which Redrive has seen.
async fn bound(purpose: &str) -> World {
    let mut world = World::new(purpose).await;
    world.start();
    world.create_ready("orders", json!({})).await;
    for exchange in ["billing", "audit"] {
        world.broker.put(&["exchanges", &world.vhost, exchange], json!({"type": "topic"})).await;
        let path = ["bindings", &world.vhost, "e", exchange, "q", "orders.queue"];
        world.broker.call(Method::POST, &path, json!({"routing_key": "#"})).await;
    }
    world
        .until("orders", "records both", |one| one.status.as_ref().unwrap().unlisted_bindings.len() == 2)
        .await;
    world
}

async fn until_bound(world: &World, exchange: &str, queue: &str) {
    let path = ["bindings", &world.vhost, "e", exchange, "q", queue];
    eventually(&format!("{exchange} is bound"), async || {
        let found = world.broker.get(&path).await;
        if found.as_array().is_some_and(|bindings| !bindings.is_empty()) {
            Ok(())
        } else {
            Err(found.to_string())
        }
    })
    .await;
}

/// One of the exchanges is deleted too, so the broker refuses its binding.
#[tokio::test]
async fn unrestorable_binding_is_reported_and_blocks_nothing() {
    let world = bound("unlisted").await;
    // The queue is deleted first: a poll that finds only the exchange missing drops the binding from the status.
    world.proxy.hold_writes();
    world.broker.delete(&["queues", &world.vhost, "orders.queue"]).await;
    world.broker.delete(&["exchanges", &world.vhost, "audit"]).await;
    world.proxy.release();
    let event = world.until_event("orders", "binding audit -> queue orders.queue").await;
    assert!(event.contains("can't be restored") && event.contains("Bind it again"), "{event}");
    until_bound(&world, "billing", "orders.queue").await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn redeclared_queue_gets_its_unlisted_bindings_back() {
    let world = bound("unlisted-again").await;
    let found = world.broker.get(&["queues", &world.vhost, "orders.queue"]).await;
    let body: Value = json!({"durable": true, "arguments": found["arguments"]});
    // The queue is redeclared before Redrive notices the deletion.
    world.broker.delete(&["queues", &world.vhost, "orders.queue"]).await;
    world.broker.put(&["queues", &world.vhost, "orders.queue"], body).await;
    for exchange in ["billing", "audit"] {
        until_bound(&world, exchange, "orders.queue").await;
    }
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn unlisted_bindings_stay_recorded_while_a_mismatched_queue_blocks_the_repair() {
    let world = bound("unlisted-blocked").await;
    let queue = ["queues", &world.vhost, "orders.queue"];
    // Redrive must not see that the queue is missing.
    world.proxy.rule(|_| Action::Cut);
    world.broker.delete(&queue).await;
    world.broker.put(&queue, json!({"durable": true, "arguments": {"x-queue-type": "classic"}})).await;
    world.proxy.heal();
    world.until_event("orders", "classic").await;
    let status = world.get("orders").await.status.unwrap();
    assert_eq!(status.unlisted_bindings.len(), 2, "{:?}", status.conditions);
    world.broker.delete(&queue).await;
    world.ready("orders").await;
    until_bound(&world, "billing", "orders.queue").await;
    world.leave().await;
}

/// The broker removes the bindings of a deleted queue one by one, so a list can still have the ownership marker.
#[tokio::test]
async fn incomplete_binding_list_keeps_recorded_bindings() {
    let world = bound("unlisted-torn").await;
    let answer_with = |bindings: &[Value], times: usize| {
        let answer =
            Action::Answer(200, "Content-Type: application/json", json!(bindings).to_string().leak());
        let mut answers = std::iter::repeat_n(answer, times);
        world.proxy.rule(move |request| {
            match request.path.starts_with("/api/bindings/") && !request.is_write() {
                true => answers.next().unwrap_or(Action::Pass),
                false => Action::Pass,
            }
        });
    };
    let mut bindings = world.broker.get(&["bindings", &world.vhost]).await.as_array().unwrap().clone();
    answer_with(&bindings, usize::MAX);
    let to_queue = bindings.iter().filter(|one| one["destination"] == "orders.queue" && one["source"] != "");
    for binding in to_queue {
        let [exchange, key] = ["source", "properties_key"].map(|field| binding[field].as_str().unwrap());
        world.broker.delete(&["bindings", &world.vhost, "e", exchange, "q", "orders.queue", key]).await;
    }
    bindings.retain(|binding| binding["source"] != "billing");
    answer_with(&bindings, 1);
    until_bound(&world, "audit", "orders.queue").await;
    world.ready("orders").await;
    let billing = world.broker.get(&["bindings", &world.vhost, "e", "billing", "q", "orders.queue"]).await;
    assert_eq!(billing[0]["routing_key"], "#");
    world.leave().await;
}

#[tokio::test]
async fn recreated_error_queue_gets_its_clients_binding_back() {
    let mut world = World::new("unlisted-dlq").await;
    for queue in ["jobs", "jobs_error"] {
        world.broker.put(&["queues", &world.vhost, queue], json!({"durable": true})).await;
    }
    world.broker.put(&["exchanges", &world.vhost, "jobs_error"], json!({"type": "fanout"})).await;
    world.broker.bind(&world.vhost, "jobs_error", "q", "jobs_error", "").await;
    world.start();
    let queue = json!({"name": "jobs", "type": "classic"});
    let spec = json!({
        "source": {"ownership": "External", "queue": queue, "exchange": null, "bindings": null},
        "retry": {"mode": "Application", "delays": []},
        "deadLetter": {"name": "{queue}_error", "queueType": "classic"},
        "adopt": true,
    });
    world.create_ready("orders", spec).await;
    world.broker.delete(&["queues", &world.vhost, "jobs_error"]).await;
    world.until_event("orders", "queue jobs_error is missing").await;
    until_bound(&world, "jobs_error", "jobs_error").await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn bindings_lost_while_the_operator_is_down_are_reported_until_restored() {
    let mut world = bound("unlisted-restart").await;
    world.stop().await;
    world.broker.delete(&["queues", &world.vhost, "orders.queue"]).await;
    world.start();
    let text = message(&world.until_reason("orders", "DriftFound").await, "Ready");
    assert!(text.contains("exchange billing has lost its bindings to queue orders.queue"), "{text}");
    world.broker.bind(&world.vhost, "billing", "q", "orders.queue", "#").await;
    let only_audit = |text: String| text.contains("exchange audit") && !text.contains("billing");
    world.until("orders", "names the other", |one| only_audit(message(one, "Ready"))).await;
    world.broker.delete(&["exchanges", &world.vhost, "audit"]).await;
    world.ready("orders").await;
    world.leave().await;
}
