//! A pipeline on SQS: its status, its identity on AWS, its replays and the team console.

mod identity;
mod replays;
pub(crate) mod scene;

use redrive::ops::metrics::MetricsFormat;
use redrive_resources::RetryPipeline;
use serde_json::json;

use self::scene::{DLQ, QUEUE, SqsScene};
use crate::kafka_replays::scene::numbered;
use crate::support::browser::browse;
use crate::support::world::{is_ready, verdict};

const HEALTH: &str = "DeadLetterQueueHealthy";

#[tokio::test]
async fn polls_report_depth_and_mistakes_without_receiving_a_message() {
    let mut scene = SqsScene::new("sqs-poll").await;
    scene.fail(QUEUE, &numbered("order", 5)).await;
    scene.sqs.hold(DLQ, 2).await;
    scene.start(json!({})).await;
    let SqsScene { world, sqs, .. } = &scene;
    let pipeline = world.get("orders").await;
    let depth = json!({"role": "DeadLetter", "name": DLQ, "ready": 3, "messages": 5});
    assert_eq!(json!(pipeline.status)["queues"][1], depth);
    assert_eq!(verdict(&pipeline, HEALTH), "True Healthy");
    scene.until_polled().await;
    assert_eq!(world.get("orders").await.metadata.resource_version, pipeline.metadata.resource_version);
    let metrics = world.metrics.written(MetricsFormat::asked(None)).unwrap();
    let is_depth =
        |line: &str| line.starts_with("redrive_queue_messages{") && line.ends_with("role=\"dlq\"} 5.0");
    assert!(metrics.lines().any(is_depth) && !metrics.contains("redrive_queue_consumers{"), "{metrics}");

    let until_health = async |expected: &str| {
        world
            .until("orders", expected, |pipeline: &RetryPipeline| verdict(pipeline, HEALTH) == expected)
            .await
    };
    sqs.set_attributes(QUEUE, &[("RedrivePolicy", &sqs.redrive_policy(DLQ, 1))]).await;
    assert!(is_ready(&until_health("False NoRetries").await));
    world.until_event("orders", "Warning NoRetries").await;
    sqs.create_queue("last-resort", &[]).await;
    sqs.set_attributes(DLQ, &[("RedrivePolicy", &sqs.redrive_policy("last-resort", 3))]).await;
    assert_eq!(verdict(&until_health("False QueueUnsafeToRead").await, "Stalled"), "True QueueUnsafeToRead");
    sqs.delete_queue(DLQ).await;
    let missing = until_health("False QueueNotFound").await;
    assert_eq!(verdict(&missing, "Ready"), "False QueueNotFound");
    assert!(missing.status.unwrap().queues.is_empty());

    world.delete("orders").await;
    world.until_gone("orders").await;
    let used = sqs.used_permissions().await;
    let changes_nothing =
        |action: &String| ["sts:", "sqs:Get", "sqs:List"].iter().any(|start| action.starts_with(start));
    assert!(used.iter().all(changes_nothing), "{used:?}");
    assert!(sqs.count_requests("AssumeRole").await <= 5, "polls share one session");
    scene.world.leave().await;
}

/// `tests/console/sqs-pipeline.mjs` has what the users do.
#[tokio::test]
async fn team_console_reads_on_request_and_only_with_a_listed_role() {
    let mut scene = SqsScene::new("sqs-console").await;
    scene.sqs.create_source("payroll", DLQ).await;
    scene.fail("payroll", &numbered("foreign", 2)).await;
    let ids = scene.fail(QUEUE, &numbered("order", 4)).await;
    scene.start(json!({"replayPolicy": {"allowBody": true}})).await;
    let _application = scene.sqs.consume(QUEUE, |_| true);
    let requests = format!("{}/test/{}/GetRequests", scene.sqs.endpoint(), scene.sqs.account());
    let binary = env!("CARGO_BIN_EXE_redrive");
    browse("sqsPipeline", &[binary, &scene.world.namespace, &scene.role_arn, &requests, &ids[0]]).await;
    assert_eq!(scene.take(DLQ).await, numbered("foreign", 2));
    scene.world.leave().await;
}
