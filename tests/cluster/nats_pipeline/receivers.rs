//! A replay reaches only the receivers that are granted and approved.

use redrive_testkit::nats::Answer;
use serde_json::json;

use super::scene::{DLQ_STREAM, NatsScene, SECRET};
use crate::kafka_replays::scene::numbered;
use crate::sqs_pipeline::scene::without_wait;
use crate::support::kubectl;
use crate::support::replays::text_of;
use crate::support::worker::Run;

#[tokio::test]
async fn fanout_needs_a_grant_for_the_whole_stream() {
    for (prefix, phase) in [("ORDERS/billing", "PreflightFailed"), ("ORDERS/", "AwaitingApproval")] {
        let mut scene = NatsScene::new("nats-fanout", "limits").await;
        let namespace = &scene.world.namespace;
        let annotation = format!("redrive.dev/grants={namespace}=queues:{prefix}");
        kubectl::say(&["annotate", "secret", SECRET, "-n", namespace, &annotation]);
        scene.start(json!({"replayPolicy": {"messagesWithoutApproval": 0}})).await;
        scene.fail(&numbered("order", 1), Answer::Nak).await;
        scene.nats.wait_for_count(DLQ_STREAM, 1).await;
        scene.world.replay("fix", without_wait(json!({"allowFanout": true}))).await;
        let text = text_of(&scene.world.until_phase("fix", phase).await, "Succeeded");
        assert_eq!(text.contains("=queues:ORDERS/\""), phase == "PreflightFailed", "{text}");
        scene.world.leave().await;
    }
}

#[tokio::test]
async fn approved_replay_does_not_follow_a_new_replay_subject() {
    let mut scene = NatsScene::new("nats-redirect", "limits").await;
    Run::without_pods(&mut scene.world);
    scene.start(json!({"replayPolicy": {"messagesWithoutApproval": 0}})).await;
    let NatsScene { world, nats } = &scene;
    scene.fail(&numbered("order", 2), Answer::Nak).await;
    nats.wait_for_count(DLQ_STREAM, 2).await;
    world.replay("fix", without_wait(json!({}))).await;
    world.until_phase("fix", "AwaitingApproval").await;
    let mut run = Run::of(world, &world.approve("fix", 2).await).await;

    world.edit("orders", json!({"broker": {"nats": {"replaySubject": "orders.other"}}})).await;
    world.ready("orders").await;
    run.start().succeeds().await;

    assert_eq!(scene.dead_letters().await, numbered("order", 2));
    let text = text_of(&world.until_phase("fix", "PreflightFailed").await, "Succeeded");
    assert!(text.contains("replaySubject has changed"), "{text}");
    scene.world.leave().await;
}
