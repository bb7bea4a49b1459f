//! The worker of a pipeline on SQS in a pod.

use redrive::controller::WorkerMode;
use serde_json::json;

use super::replay_job::{IMAGE, make_account, make_image, until_nothing_is_left};
use crate::kafka_replays::scene::numbered;
use crate::sqs_pipeline::scene::{QUEUE, ROLE, SqsScene, without_wait};

#[tokio::test]
async fn job_assumes_the_role_of_its_pipeline_and_renews_the_session() {
    make_image();
    let mut scene = SqsScene::new("sqs-job").await;
    make_account(&scene.world).await;
    // On EKS, the pod gets its identity from its service account.
    let worker = scene.sqs.create_user("worker", &[("sts:AssumeRole", "*")]).await;
    let environment = [
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("AWS_ENDPOINT_URL", scene.sqs.endpoint()),
        ("AWS_ACCESS_KEY_ID", &worker.access_key),
        ("AWS_SECRET_ACCESS_KEY", &worker.secret_key),
    ];
    let replays = &mut scene.world.settings.replays;
    replays.worker_mode = WorkerMode::Job;
    replays.image = IMAGE.to_owned();
    replays.host_network = true;
    replays.worker_environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    scene.fail(QUEUE, &numbered("order", 60)).await;
    scene.start(json!({})).await;
    scene.sqs.set_session_seconds(ROLE, 8).await;

    scene.world.replay("fix", without_wait(json!({"pace": {"messagesPerSecond": 5, "batch": 5}}))).await;
    scene.world.until_phase("fix", "Completed").await;
    assert_eq!(scene.take(QUEUE).await, numbered("order", 60));
    let mut sessions = scene.sqs.requests().await;
    sessions.retain(|request| request.caller == "worker" && request.error.is_none());
    assert!(sessions.len() > 1 && sessions.iter().all(|request| request.resource == ROLE), "{sessions:?}");
    until_nothing_is_left(&scene.world).await;
    scene.world.leave().await;
}
