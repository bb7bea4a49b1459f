//! Managed brokers, and large ones.

use std::time::Duration;

use lapin::BasicProperties;
use redrive::ops::metrics::MetricsFormat;
use rstest::rstest;
use serde_json::{Value, json};

use super::ROOT;
use crate::manifests::documents;
use crate::support::amqp::Wire;
use crate::support::proxy::Action;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::{SECRET, World, message};

async fn limit(world: &World, pattern: &str, max_length: u64) {
    let definition = json!({"max-length": max_length, "overflow": "reject-publish"});
    let policy =
        json!({"pattern": pattern, "definition": definition, "priority": 1, "apply-to": "quorum_queues"});
    world.broker.put(&["policies", &world.vhost, "aws"], policy).await;
}

#[rstest]
#[tokio::test]
async fn the_example_works_under_the_default_policy_of_amazon_mq(#[values("43", "40")] version: &str) {
    let mut world = World::for_replays_on(version, "amazon").await;
    limit(&world, ".*", 8_000_000).await;
    world.start();
    let mut example = documents::<Value>(&format!("{ROOT}/examples/orders.yaml").into()).remove(0);
    example["spec"]["vhost"] = json!(world.vhost);
    example["spec"]["broker"]["secretRef"]["name"] = json!(SECRET);
    world.create(example).await;
    let ready = message(&world.ready("orders").await, "Ready");
    assert!(ready.contains("the policy \"aws\" sets max-length: 8000000"), "{ready}");
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 3)]).await;
    world.leave().await;
}

#[tokio::test]
async fn a_retry_queue_that_a_foreign_limit_has_filled_loses_no_message() {
    let mut world = World::for_replays("amazon-full").await;
    limit(&world, "retry", 2).await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["1h"]}})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", SOURCE, vec![BasicProperties::default(); 20]).await;
    let failing = wire.fail(SOURCE).await;
    crate::support::eventually("the work queue keeps what the retry queue refuses", async || {
        let count =
            async |queue| world.broker.totals(&world.vhost, queue).await["messages"].as_u64().unwrap_or(0);
        let (kept, retried) = (count(SOURCE).await, count("orders.queue.retry.0").await);
        let is_settled = failing.rejected() == 20 && retried > 0 && kept + retried == 20;
        if is_settled { Ok(()) } else { Err(format!("{kept} and {retried}")) }
    })
    .await;
    failing.stop().await;
    world.leave().await;
}

#[tokio::test]
async fn slow_broker_is_polled_less_often_which_status_and_metric_report() {
    let mut world = World::new("budget").await;
    world.settings.broker_time_percent = 20;
    world.start();
    world.create_ready("orders", json!({})).await;
    let is_list = |path: &str| path.starts_with("/api/bindings/");
    world.proxy.rule(move |request| {
        if is_list(&request.path) { Action::Delay(Duration::from_secs(3)) } else { Action::Pass }
    });
    let stretched = |pipeline: &redrive_resources::RetryPipeline| {
        pipeline.status.as_ref().unwrap().stretched_poll_interval
    };
    let slow = world.until("orders", "reports a longer interval", |one| stretched(one).is_some()).await;
    assert!(stretched(&slow).unwrap().to_std() >= 2 * world.settings.poll_interval);
    let metrics = world.metrics.written(MetricsFormat::asked(None)).unwrap();
    let line =
        metrics.lines().find(|line| line.starts_with("redrive_broker_poll_interval_seconds{")).unwrap();
    let seconds: f64 = line.rsplit(' ').next().unwrap().parse().unwrap();
    assert!(seconds > 2.0 * world.settings.poll_interval.as_secs_f64(), "{line}");

    // An edit does not wait for a poll.
    world.proxy.heal();
    world.edit("orders", json!({"deadLetter": {"maxLength": 100}})).await;
    world.ready("orders").await;
    world.leave().await;
}
