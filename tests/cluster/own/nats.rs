//! The worker of a pipeline on NATS in a pod.

use redrive::controller::WorkerMode;
use redrive_testkit::nats::Answer;
use serde_json::json;

use super::replay_job::{IMAGE, make_account, make_image, until_nothing_is_left};
use crate::kafka_replays::scene::numbered;
use crate::nats_pipeline::scene::NatsScene;
use crate::sqs_pipeline::scene::without_wait;

#[tokio::test]
async fn job_replays_the_collected_messages() {
    make_image();
    let mut scene = NatsScene::new("nats-job", "limits").await;
    make_account(&scene.world).await;
    let replays = &mut scene.world.settings.replays;
    replays.worker_mode = WorkerMode::Job;
    replays.image = IMAGE.to_owned();
    replays.host_network = true;
    scene.start(json!({})).await;
    scene.fail(&numbered("order", 20), Answer::Nak).await;
    scene.until_count("/collector/collected", 20).await;

    scene.world.replay("fix", without_wait(json!({}))).await;
    scene.world.until_phase("fix", "Completed").await;
    assert_eq!(scene.take_replayed().await, numbered("order", 20));
    assert!(scene.dead_letters().await.is_empty());
    until_nothing_is_left(&scene.world).await;
    scene.world.leave().await;
}
