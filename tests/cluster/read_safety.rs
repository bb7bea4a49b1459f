//! The operator reads only queues that keep their messages, and reports the others.

use std::time::Duration;

use futures::StreamExt;
use lapin::options::BasicRejectOptions;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::amqp::Wire;
use crate::support::proxy::Action;
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::{POLL, World, message};

/// An External pipeline with surveys, whose DLQ has this declaration and one message. The operator is not started yet.
async fn external(purpose: &str, dlq: Value) -> World {
    let mut world = World::for_replays(purpose).await;
    (world.settings.survey_interval, world.settings.poll_interval) = (Duration::from_secs(1), POLL);
    world.broker.put(&["queues", &world.vhost, SOURCE], json!({"durable": true})).await;
    world.broker.put(&["queues", &world.vhost, DLQ], dlq).await;
    world.broker.fill(&world.vhost, DLQ, 1).await;
    let mut manifest =
        world.manifest("orders", json!({"deadLetter": {"ownership": "External", "survey": true}}));
    manifest["spec"]["source"] =
        json!({"ownership": "External", "queue": {"name": SOURCE, "type": "classic"}});
    manifest["spec"].as_object_mut().unwrap().remove("retry");
    world.create(manifest).await;
    world
}

async fn until_survey_is_refused(world: &World, why: &str) {
    world
        .until("orders", "refuses the survey", |one| {
            json!(one.status)["deadLetters"]["notSurveyed"].to_string().contains(why)
        })
        .await;
}

#[tokio::test]
async fn auto_delete_dlq_is_reported_and_never_read() {
    let mut world = external("auto-delete", json!({"durable": true, "auto_delete": true})).await;
    world.start();
    let pipeline = world.ready("orders").await;
    let ready = message(&pipeline, "Ready");
    let unreadable = pipeline.status.unwrap().unreadable.unwrap();
    let (code, checked, _) = run(&["check", "orders", "-n", &world.namespace], &[]).await;
    assert_eq!(code, 2);
    until_survey_is_refused(&world, "is auto-delete").await;
    world.replay("r", json!({})).await;
    let replayed = text_of(&world.until_phase("r", "PreflightFailed").await, "Succeeded");
    for text in [ready, unreadable, checked, replayed] {
        assert!(text.contains("is auto-delete"), "{text}");
    }
    world.until_messages(&[(DLQ, 1)]).await;
    world.leave().await;
}

#[tokio::test]
async fn unknown_product_is_read_only_with_the_flag_or_the_field() {
    const OVERVIEW: &str = r#"{"product_name": "OtherMQ", "rabbitmq_version": "4.3.6",
        "exchange_types": [{"name": "fanout"}, {"name": "direct"}, {"name": "topic"}, {"name": "headers"}]}"#;
    let mut world = external("other-product", json!({"durable": true})).await;
    world.proxy.rule(|request| match request.path.starts_with("/api/overview") {
        true => Action::Answer(200, "Content-Type: application/json", OVERVIEW),
        false => Action::Pass,
    });
    world.start();
    until_survey_is_refused(&world, "OtherMQ").await;
    world.create(world.manifest("managed", json!({}))).await;
    assert!(message(&world.until_reason("managed", "UnsupportedBroker").await, "Ready").contains("OtherMQ"));
    let inspect = ["inspect", "orders", "-n", &world.namespace, "--allow-unknown-settings"];
    assert!(run(&inspect[..4], &[]).await.2.contains("the product \"OtherMQ\""));
    assert_eq!(run(&inspect, &[]).await.0, 0);
    world.edit("orders", json!({"deadLetter": {"allowUnknownSettings": true}})).await;
    world.ready("orders").await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 1)]).await;
    world.leave().await;
}

#[tokio::test]
async fn surveys_use_no_more_deliveries_once_half_of_the_limit_is_used() {
    let arguments = json!({"x-queue-type": "quorum", "x-delivery-limit": 1_000});
    let mut world = external("half-used", json!({"durable": true, "arguments": arguments})).await;
    let wire = Wire::open(&world).await;
    let mut deliveries = wire.deliveries(DLQ).await;
    for _ in 0..600 {
        deliveries.next().await.unwrap().unwrap().reject(BasicRejectOptions { requeue: true }).await.unwrap();
    }
    deliveries.next().await.unwrap().unwrap();
    wire.close().await;
    world.start();
    until_survey_is_refused(&world, "at most 500 left").await;
    let checks =
        || world.proxy.seen().iter().filter(|request| request.path.contains("delivery_limit")).count();
    let before = checks();
    crate::support::eventually("further surveys have begun", async || {
        if checks() > before + 2 { Ok(()) } else { Err(checks().to_string()) }
    })
    .await;
    let wire = Wire::open(&world).await;
    let message = redrive_brokers::rabbitmq::convert::message(
        wire.deliveries(DLQ).await.next().await.unwrap().unwrap(),
    );
    // The test's connection has used one delivery when it closed, and the first survey another.
    assert_eq!(message.properties.header("x-delivery-count").unwrap().as_count(), Some(602));
    world.leave().await;
}

#[tokio::test]
async fn resumed_replay_waits_while_a_new_policy_forbids_reading() {
    let world = World::with_dead_letters("resumed-unsafe", json!({}), 30).await;
    world
        .replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"}}))
        .await;
    world.until_replay("r", "has moved a message", |replay| moved(replay) > 0).await;
    world.edit_replay("r", json!({"suspend": true})).await;
    world
        .until_replay("r", "holds nothing", |replay| {
            json!(replay.status)["progress"]["queueReleased"] == true
        })
        .await;
    let path = ["policies", &world.vhost, "backoff"];
    let definition = json!({"delayed-retry-type": "all", "delayed-retry-min": 3_600_000});
    world.broker.put(&path, json!({"pattern": "dlq$", "definition": definition})).await;
    let pace = json!({"messagesPerSecond": 100, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"suspend": false, "pace": pace})).await;
    world
        .until_replay("r", "names the policy", |replay| json!(replay.status).to_string().contains("backoff"))
        .await;
    world.broker.delete(&path).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 30)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_waits_before_its_target_drops_messages() {
    let world = World::with_dead_letters("drop-head", json!({"allowedTargets": ["Queue"]}), 10).await;
    let queue = json!({"durable": true, "arguments": {"x-max-length": 10}});
    world.broker.put(&["queues", &world.vhost, "small"], queue).await;
    world.broker.fill(&world.vhost, "small", 5).await;
    world.replay("r", json!({"to": {"queue": {"name": "small"}}, "pace": {"messagesPerSecond": 100}})).await;
    world
        .until_replay("r", "waits", |replay| {
            json!(replay.status)["progress"].to_string().contains("nearly full")
        })
        .await;
    assert_eq!(Wire::open(&world).await.ready("small").await, 8);
    world.broker.purge(&world.vhost, "small").await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), ("small", 7)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_to_the_origin_waits_before_the_work_queue_drops_messages() {
    let world = World::with_dead_letters("drop-origin", json!({"allowedTargets": ["Origin"]}), 0).await;
    let wire = Wire::open(&world).await;
    let origin = [("x-original-exchange", "orders.exchange"), ("x-original-routingKey", "created")];
    let headers = std::collections::BTreeMap::from(
        origin.map(|(name, value)| (name.into(), lapin::types::AMQPValue::LongString(value.into()))),
    );
    wire.publish("", DLQ, vec![lapin::BasicProperties::default().with_headers(headers.into()); 12]).await;
    let limit = json!({"max-length": 10, "overflow": "drop-head"});
    let policy = json!({"pattern": format!("^{SOURCE}$"), "apply-to": "queues", "definition": limit});
    world.replay("r", json!({"to": {"origin": {}}, "suspend": true})).await;
    world.until_phase("r", "Paused").await;
    world.broker.put(&["operator-policies", &world.vhost, "small"], policy).await;
    world.edit_replay("r", json!({"suspend": false})).await;
    world.until_replay("r", "waits", |replay| replay.describe_phase().contains("nearly full")).await;
    assert_eq!(wire.ready(SOURCE).await, 8);
    world.edit_replay("r", json!({"cancel": true})).await;
    world.until_phase("r", "Cancelled").await;
    world.leave().await;
}
