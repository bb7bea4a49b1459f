//! A dead-letter topic that also has the records of another topic.

use redrive_testkit::kafka::TestRecord;
use serde_json::json;

use super::scene::KafkaScene;

const REPLAY: [&str; 6] = ["replay", "orders", "-j", "fixed", "--without-consumers", "--wait"];

#[tokio::test]
async fn record_returns_to_its_own_topic_and_one_without_an_origin_stays() {
    let mut scene = KafkaScene::new("kafka-shared").await;
    let refunds = scene.kafka.name("refunds");
    scene.kafka.create_topic(&refunds, 1, &[]).await;
    let refund =
        TestRecord::new("refund").failed_in_spring(&refunds, &scene.group, "IOException", "no answer");
    scene.kafka.produce(&scene.dead_letters, &[refund, TestRecord::new("unknown")]).await;
    scene.start(json!({"replayPolicy": {"allowedTargets": ["WorkQueue", "Queue"]}})).await;

    assert!(scene.command(&REPLAY, 6).await.contains("other topics share"));
    scene.command(&[&REPLAY[..], &["--first-death-queue", &refunds]].concat(), 3).await;

    assert_eq!(scene.values(&refunds).await, ["refund"]);
    assert!(scene.values(&scene.work).await.is_empty());
}
