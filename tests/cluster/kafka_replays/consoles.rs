//! The team console and the local console. `tests/console/kafka-pipeline.mjs` has what their users do.

use std::process::Command;

use redrive_testkit::kafka::TestRecord;
use serde_json::json;

use super::scene::{KafkaScene, SECRET, numbered};
use crate::support::browser::{Started, browse};

#[tokio::test]
async fn consoles_show_and_replay_only_the_records_of_the_pipeline() {
    let mut scene = KafkaScene::new("kafka-console").await;
    let replay_topic = scene.kafka.name("billing-replay");
    scene.kafka.create_topic(&replay_topic, 2, &[]).await;
    scene.kafka.create_topic(&scene.kafka.name("payroll-dlt"), 1, &[]).await;
    scene.fail("order", 4).await;
    scene.fail_in("shipping", "foreign", 2).await;
    let foreign =
        TestRecord::new("foreign-topic").failed_in_spring("payroll", &scene.group, "Error", "foreign-error");
    scene.kafka.produce(&scene.dead_letters, &[foreign]).await;
    scene.kafka.consume(&scene.group, &replay_topic, None).await;
    scene
        .start(
            json!({"broker": {"kafka": {"replayTopic": replay_topic}}, "replayPolicy": {"allowBody": true}}),
        )
        .await;
    let binary = env!("CARGO_BIN_EXE_redrive");
    let namespace = &scene.world.namespace;
    let local = Started::new(Command::new(binary).args(["console", "-n", namespace])).await;
    browse("kafkaPipeline", &[&local.word, binary, namespace, SECRET]).await;
    assert_eq!(scene.values(&replay_topic).await, numbered("order", 4));
    scene.world.leave().await;
}
