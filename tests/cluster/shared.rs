//! A work queue that the application and the operator both declare.

use lapin::options::QueueDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ConnectionProperties};
use serde_json::{Value, json};

use crate::support::amqp::Wire;
use crate::support::eventually;
use crate::support::scene::Scene;
use crate::support::world::{World, describe, inventory, message};

const QUEUE: &str = "orders.queue";

fn shared(rest: Value) -> Value {
    let mut spec = json!({"source": {"ownership": "Shared"}, "retry": {"delays": ["500ms", "700ms"]}});
    spec.as_object_mut().unwrap().extend(rest.as_object().unwrap().clone());
    spec
}

/// Declares the queue as an application does when it starts, with no argument but its type.
async fn declare(world: &World) {
    let broker = &world.broker;
    let address = broker.amqp.strip_prefix("amqp://").unwrap();
    let uri = format!("amqp://{}:{}@{address}/{}", broker.user, broker.password, world.vhost);
    let connection = Connection::connect(&uri, ConnectionProperties::default()).await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    channel.queue_declare(QUEUE.into(), durable, arguments).await.unwrap();
    connection.close(200, "done".into()).await.unwrap();
}

/// Asserts that a message that fails three times is retried twice and then reaches the DLQ.
async fn assert_retries(world: &World) {
    world.broker.fill(&world.vhost, QUEUE, 1).await;
    // The management API can lose a rejection if a classic queue is on another node.
    let consumer = Wire::open(world).await.fail(QUEUE).await;
    world.until_messages(&[("orders.queue.dlq", 1), (QUEUE, 0)]).await;
    assert_eq!(consumer.rejected(), 3);
    consumer.stop().await;
}

async fn both_declare(version: &str) {
    // The application declares first: its queue is adopted unchanged, and outlives the pipeline.
    let mut world = World::on(version, &format!("shared{version}")).await;
    declare(&world).await;
    world.start();
    let pipeline = world.create_ready("orders", shared(json!({"deletionPolicy": "Delete"}))).await;
    assert_eq!(inventory(&pipeline, "Adopted"), ["Queue orders.queue"]);
    declare(&world).await;
    assert_retries(&world).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.names("queues", &world.vhost).await, [QUEUE]);
    assert_eq!(world.broker.names("policies", &world.vhost).await, [""; 0]);

    // The operator declares first: the application's declaration matches the existing queue.
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    world.create_ready("orders", shared(json!({"deletionPolicy": "Delete"}))).await;
    declare(&world).await;
    assert_retries(&world).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.names("queues", &world.vhost).await, [""; 0]);
    world.leave().await;
}

#[tokio::test]
async fn application_and_operator_declare_the_queue_in_any_order() {
    both_declare("43").await;
}

#[tokio::test]
async fn application_and_operator_declare_the_queue_in_any_order_on_4_0() {
    both_declare("40").await;
}

#[tokio::test]
async fn existing_classic_queue_needs_no_type_and_keeps_it_after_a_deletion() {
    let mut world = World::new("shared-classic").await;
    // A vhost's default queue type is classic unless it was changed.
    world.broker.put(&["queues", &world.vhost, QUEUE], json!({"durable": true})).await;
    world.start();

    let pipeline = world.create_ready("orders", shared(json!({}))).await;

    assert_eq!(json!(pipeline.status)["effective"]["sourceType"], "classic");
    assert_retries(&world).await;
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    world.until_messages(&[(QUEUE, 0)]).await;
    assert_eq!(world.broker.get(&["queues", &world.vhost, QUEUE]).await["type"], "classic");
    world.edit("orders", json!({"source": {"queue": {"type": "classic"}}})).await;
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn pipeline_without_a_type_follows_a_classic_queue_that_becomes_a_quorum_queue() {
    let mut world = World::new("shared-to-quorum").await;
    world.broker.put(&["queues", &world.vhost, QUEUE], json!({"durable": true})).await;
    world.start();
    world.create_ready("orders", shared(json!({"source": {"ownership": "External"}}))).await;

    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    declare(&world).await;

    let is_quorum = |pipeline: &_| json!(pipeline)["status"]["effective"]["sourceType"] == "quorum";
    world.until("orders", "follows the type", is_quorum).await;
    world.ready("orders").await;
    assert_retries(&world).await;
    world.leave().await;
}

#[tokio::test]
async fn advice_for_an_existing_classic_queue_leads_to_ready_and_keeps_its_messages() {
    let mut world = World::for_replays("shared-advice").await;
    world.broker.put(&["queues", &world.vhost, QUEUE], json!({"durable": true})).await;
    world.start();
    world.broker.fill(&world.vhost, QUEUE, 3).await;
    let source = json!({"ownership": "Shared", "queue": {"type": "quorum"}});
    let spec = json!({"source": source, "deletionPolicy": "Retain"});
    world.create(world.manifest("orders", shared(spec))).await;
    let refused = world.until_reason("orders", "ArgumentMismatch").await;
    let text = message(&refused, "Ready");
    assert!(text.contains("leave out source.queue.type"), "{}", describe(&refused));
    world.edit("orders", json!({"source": {"queue": {"type": null}}})).await;
    world.ready("orders").await;
    world.until_messages(&[(QUEUE, 3)]).await;
    world.leave().await;
}

/// The scene never polls, so only broker events reveal the new policy.
#[tokio::test]
async fn shadowing_policy_is_merged_and_outranked_without_a_poll() {
    let scene = Scene::settled("43", "shared-policy", shared(json!({}))).await;
    let world = &scene.world;
    let hiding = json!({
        "pattern": "^orders", "priority": 2_000_000, "apply-to": "queues",
        "definition": {"max-length": 5, "consumer-timeout": 3_600_000},
    });
    scene.alice.put(&["policies", &world.vhost, "team"], hiding).await;
    let effective = eventually("our policy applies again", async || {
        let policies = world.broker.get(&["policies", &world.vhost]).await;
        let ours = |policy: &&Value| policy["name"].as_str().unwrap().ends_with(":source");
        let ours = policies.as_array().unwrap().iter().find(ours).expect("our policy").clone();
        if ours["priority"] == 2_000_001 { Ok(ours["definition"].clone()) } else { Err(ours.to_string()) }
    })
    .await;
    assert_eq!(effective["dead-letter-exchange"], "orders.queue.dlx");
    assert_eq!(effective["consumer-timeout"], 3_600_000, "what does no harm still holds");
    assert_eq!(effective["max-length"], 5);
    world.until_event("orders", "rejected messages are lost").await;
    assert_retries(world).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn shared_queue_is_adopted_and_recreated_with_the_applications_arguments() {
    let mut world = World::new("shared-first").await;
    let queue = json!({"durable": true, "arguments": {"x-max-priority": 10, "x-queue-type": "classic"}});
    world.broker.put(&["queues", &world.vhost, QUEUE], queue.clone()).await;
    world
        .broker
        .put(&["exchanges", &world.vhost, "orders.exchange"], json!({"durable": true, "type": "headers"}))
        .await;
    world.start();
    let source = json!({
        "ownership": "Shared", "queue": {"type": "classic"}, "exchange": {"type": "headers"},
        "bindings": [{"exchange": "orders.exchange", "arguments": {"format": "pdf", "pages": 2, "draft": false}}],
    });
    let pipeline = world.create_ready("orders", json!({"source": source})).await;
    assert_eq!(message(&pipeline, "Ready"), "all queues, exchanges, bindings and policies match the spec");
    world.stop().await;
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    world.start();
    world.until_event("orders", "queue orders.queue is missing").await;
    // The application's declaration is accepted, and the binding is back with its arguments.
    world.broker.put(&["queues", &world.vhost, QUEUE], queue).await;
    for (pages, is_routed) in [(json!(2), true), (json!("2"), false)] {
        let properties = json!({"headers": {"format": "pdf", "pages": pages, "draft": false}});
        let body =
            json!({"properties": properties, "routing_key": "", "payload": "", "payload_encoding": "string"});
        let answer =
            world.broker.post(&["exchanges", &world.vhost, "orders.exchange", "publish"], body).await;
        assert_eq!(answer["routed"], is_routed);
    }
    world
        .edit(
            "orders",
            json!({"source": {"bindings": [{"exchange": "orders.exchange", "routingKey": "pdf"}]}}),
        )
        .await;
    let pipeline = world.ready("orders").await;
    assert!(
        message(&pipeline, "Ready").contains("but source.bindings[0] to the headers exchange"),
        "{}",
        describe(&pipeline)
    );
    let bindings = world.broker.get(&["bindings", &world.vhost, "e", "orders.exchange", "q", QUEUE]).await;
    assert_eq!((bindings.as_array().unwrap().len(), &bindings[0]["arguments"]), (1, &json!({})));
    world.leave().await;
}
