//! A pipeline on NATS: its streams, its collector, its status and its replays.

mod commands;
mod leaders;
mod ownership;
mod receivers;
mod released;
pub(crate) mod scene;

use redrive_testkit::nats::Answer;
use serde_json::json;

use self::scene::{CONSUMER, DLQ_STREAM, NatsScene, STREAM};
use crate::inspect::run;
use crate::kafka_replays::scene::numbered;
use crate::sqs_pipeline::scene::without_wait;
use crate::support::replays::moved;
use crate::support::worker::Run;
use crate::support::world::{is_ready, message, verdict};

const LOSSES: &str = "DeadLetterQueueHealthy";
const COLLECTOR: &str = "CollectorHealthy";

#[tokio::test]
async fn tour_collects_across_a_restart_replays_with_approval_and_deletes_only_empty_streams() {
    let mut scene = NatsScene::new("nats-tour", "limits").await;
    let stream_config = scene.nats.stream_info(STREAM).await["config"].take();
    scene
        .start(json!({"deletionPolicy": "DeleteIfEmpty", "replayPolicy": {"messagesWithoutApproval": 0}}))
        .await;
    let orders = numbered("order", 6);
    scene.fail(&orders[..2], Answer::Nak).await;
    scene.world.stop().await;
    scene.fail(&orders[2..], Answer::term("CardDeclined: card of Ann")).await;
    scene.nats.update_stream(DLQ_STREAM, json!({"discard": "old"})).await;
    scene.world.start();
    let NatsScene { world, nats } = &scene;
    world.until_event("orders", "differs in discard; repaired").await;
    assert_eq!(nats.stream_info(DLQ_STREAM).await["config"]["discard"], "new");
    let status = json!(scene.until_count("/deadLetters/messages", 6).await.status);
    assert_eq!(status["deadLetters"]["causes"][0]["count"], 4);
    assert!(!status.to_string().contains("of Ann"), "{status}");
    assert_eq!(verdict(&scene.until_verdict(COLLECTOR, "True Healthy").await, LOSSES), "True Healthy");

    world.replay("fix", without_wait(json!({}))).await;
    world.until_phase("fix", "AwaitingApproval").await;
    scene.fail(&numbered("late", 1), Answer::Nak).await;
    nats.wait_for_count(DLQ_STREAM, 7).await;
    world.approve("fix", 7).await;
    assert_eq!(moved(&world.until_phase("fix", "Completed").await), 6);
    assert_eq!(scene.take_replayed().await, orders);

    world.delete("orders").await;
    scene.until_verdict("Ready", "False QueueNotEmpty").await;
    assert_eq!(scene.dead_letters().await, numbered("late", 1));
    nats.api(&format!("STREAM.PURGE.{DLQ_STREAM}"), json!({})).await;
    nats.api("STREAM.PURGE.REDRIVE_ORIGINALS_ORDERS_billing", json!({})).await;
    world.until_gone("orders").await;
    assert_eq!(nats.stream_names().await, [STREAM]);
    assert_eq!(nats.stream_info(STREAM).await["config"], stream_config);
    scene.world.leave().await;
}

#[tokio::test]
async fn lost_and_missed_messages_are_counted_and_the_remedy_of_the_condition_works() {
    let mut scene = NatsScene::new("nats-losses", "interest").await;
    scene.fail(&numbered("early", 3), Answer::Nak).await;
    scene.world.start();
    scene.create("orders", json!({"broker": {"nats": {"keepTerminated": null}}})).await;
    scene.until_verdict("Ready", "False TerminatedMessagesLost").await;
    let world = &scene.world;
    assert!(
        message(&scene.until_verdict(LOSSES, "False TerminatedMessagesLost").await, LOSSES)
            .contains("keepTerminated")
    );
    scene.until_verdict(COLLECTOR, "False MessagesMissed").await;

    world.edit("orders", json!({"suspend": true})).await;
    scene.until_verdict(COLLECTOR, "False Suspended").await;
    scene.fail(&numbered("lost", 2), Answer::term("invalid")).await;
    scene.nats.wait_for_count(STREAM, 3).await;
    world.edit("orders", json!({"suspend": false})).await;
    let labels = format!(r#"resource_namespace="{}",pipeline="orders",owner="""#, world.namespace);
    for (reason, count) in [("gone", 2), ("missed", 3)] {
        let line = format!(r#"redrive_collector_uncollected_messages{{{labels},reason="{reason}"}} {count}"#);
        world.until_scraped(&line).await;
    }

    let republish = json!({"src": ">", "dest": format!("redrive.recent.{STREAM}.>")});
    scene.nats.update_stream(STREAM, json!({"republish": republish})).await;
    world.edit("orders", json!({"broker": {"nats": {"keepTerminated": true}}})).await;
    assert_eq!(scene.until_verdict(LOSSES, "True Healthy").await.status.unwrap().drift, None);
    world.ready("orders").await;
    scene.fail(&numbered("kept", 2), Answer::term("invalid")).await;
    scene.until_count("/collector/collected", 2).await;
    assert_eq!(scene.dead_letters().await, numbered("kept", 2));
    world.until_scraped("redrive_collector_collected_messages_total{").await;
    world.until_scraped("redrive_collector_waiting_advisories{").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn full_queue_stops_the_collector_until_a_worker_has_made_room() {
    let mut scene = NatsScene::new("nats-full", "workqueue").await;
    Run::without_pods(&mut scene.world);
    scene.start(json!({})).await;
    let NatsScene { world, nats } = &scene;
    nats.update_stream(DLQ_STREAM, json!({"max_msgs": 3})).await;
    scene.fail(&numbered("order", 5), Answer::Nak).await;
    let stuck = scene.until_verdict(COLLECTOR, "False CollectorStuck").await;
    assert!(is_ready(&stuck) && message(&stuck, COLLECTOR).contains("full"));
    for command in [&["status"][..], &["check", "orders"], &["inspect", "orders"]] {
        let (_, out, err) = run(&[command, &["-n", &world.namespace]].concat(), &[]).await;
        println!("$ redrive {}\n{out}{err}", command.join(" "));
        assert!(out.to_lowercase().contains("orders"));
    }

    let replay = world.replay("fix", without_wait(json!({"acceptLoss": ["Rejection"]}))).await;
    let mut worker = Run::of(world, &replay).await;
    worker.start().succeeds().await;
    scene.until_count("/collector/collected", 5).await;
    scene.until_verdict(COLLECTOR, "True Healthy").await;
    let mut bodies = [scene.take_replayed().await, scene.dead_letters().await].concat();
    bodies.sort();
    assert_eq!(bodies, numbered("order", 5));
    scene.world.leave().await;
}

#[tokio::test]
async fn collector_continues_after_the_loss_of_its_server_consumer_or_queue() {
    let mut scene = NatsScene::new("nats-outage", "limits").await;
    scene.start(json!({})).await;
    let NatsScene { world, nats } = &scene;
    nats.server().kill();
    assert_eq!(
        verdict(&scene.until_verdict("Ready", "False BrokerUnreachable").await, COLLECTOR),
        "Unknown Progressing"
    );
    nats.server().restart().await;
    world.ready("orders").await;
    nats.delete_consumer(STREAM, CONSUMER).await;
    scene.until_verdict("Reconciling", "True ConsumerNotFound").await;
    nats.create_consumer(STREAM, CONSUMER, json!({})).await;
    nats.delete_stream(DLQ_STREAM).await;
    world.until_event("orders", "any messages in it are lost; repaired").await;
    scene.fail(&numbered("order", 2), Answer::Nak).await;
    let status = json!(scene.until_count("/queues/1/messages", 2).await.status);
    assert_eq!(status["drift"]["count"], 1);
    scene.world.leave().await;
}
