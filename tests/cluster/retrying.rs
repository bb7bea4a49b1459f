//! Messages that are still retrying: their reads, their recent errors, and a consumer that requeues them.

use std::time::{Duration, Instant, UNIX_EPOCH};

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use lapin::types::{AMQPValue, FieldTable};
use rstest::rstest;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::status_command::until_status;
use crate::support::amqp::{Wire, header, id, numbered};
use crate::support::world::World;
use crate::support::{eventually, kubectl};

const QUEUE: &str = "orders.queue";
pub(crate) const ERRORS: &str = "orders.queue.redrive.errors";

/// Orders 4710 to 4719 have failed once, and wait for ten minutes.
async fn with_retrying_orders(purpose: &str, recent_errors: bool) -> (World, Wire) {
    let mut world = World::new(purpose).await;
    world.start();
    let spec = json!({
        "retry": {"delays": ["10m", "20m"]}, "recentErrors": recent_errors,
        "messageKey": {"body": "/orderId"}, "replayPolicy": {"preset": "OnCall"},
    });
    world.create_ready("orders", spec).await;
    let wire = Wire::open(&world).await;
    for order in 4_710..4_720 {
        let body = json!({"orderId": order}).to_string();
        wire.publish_with_body("orders.exchange", "created", numbered(order..order + 1), body.as_bytes())
            .await;
    }
    let failing = wire.fail(QUEUE).await;
    until_status(&world, "/pipelines/0/retrying", json!(10)).await;
    failing.stop().await;
    (world, wire)
}

#[tokio::test]
async fn inspect_and_the_search_show_the_retrying_messages_of_a_consumer_that_only_rejects() {
    let (world, _) = with_retrying_orders("retrying-read", false).await;

    let (_, out, err) = run(&["inspect", "orders", "-n", &world.namespace], &[]).await;
    let (_, found, _) =
        run(&["inspect", "orders", "--search=orderId=4711", "-n", &world.namespace], &[]).await;

    for line in [
        "10 retrying, cause not known yet",
        "orderId=4710, ",
        "and 5 more",
        "in 29 min",
        "10 with the routing key \"created\"",
    ] {
        assert!(out.split_whitespace().collect::<Vec<_>>().join(" ").contains(line), "{line}: {out}{err}");
    }
    assert!(found.contains("is retrying: it waits in orders.queue.retry.0"), "{found}");
    world.leave().await;
}

fn sample(error: &str, text: &str) -> BasicProperties {
    let mut headers = FieldTable::default();
    headers.insert("x-error-type".into(), AMQPValue::LongString(error.into()));
    headers.insert("x-error-message".into(), AMQPValue::LongString(text.into()));
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
    headers.insert("x-error-time".into(), AMQPValue::LongLongInt(now.cast_signed()));
    BasicProperties::default().with_headers(headers)
}

#[tokio::test]
async fn recent_errors_name_the_cause_until_no_message_is_retrying() {
    let (world, wire) = with_retrying_orders("retrying-errors", true).await;
    let until_reported = async |summary: Value| {
        eventually("the status has the cause", async || {
            let status =
                kubectl::get(&["rp", "orders", "-n", &world.namespace])["status"]["recentErrors"].take();
            if status["causes"][0]["summary"] == summary { Ok(status) } else { Err(status.to_string()) }
        })
        .await
    };

    wire.publish_with_body(ERRORS, "", vec![sample("KeyError", "'currency'"); 300], b"").await;

    let screen = until_status(&world, "/pipelines/0/recentErrors/0/text", json!("'currency'")).await;
    let status = until_reported(json!("KeyError")).await;
    assert_eq!(screen["pipelines"][0]["recentErrors"][0]["count"], 200);
    assert!(!status.to_string().contains("currency"), "{status}");
    let cause = status["causes"][0]["id"].as_str().unwrap();
    world.until_scraped("redrive_retry_cause_since_timestamp_seconds{").await;
    let (_, _, error) = run(&["inspect", "orders", "--cause", cause, "-n", &world.namespace], &[]).await;
    assert!(error.contains("--cause selects only dead letters"), "{error}");
    wire.publish_with_body("", "orders.queue.dlq", vec![sample("KeyError", "'currency'")], b"{}").await;
    until_status(&world, "/pipelines/0/causes/items/0/id", status["causes"][0]["id"].clone()).await;

    wire.drain("orders.queue.retry.0").await;
    until_reported(Value::Null).await;
    world.leave().await;
}

/// 600 messages fail over six seconds, and wait for eight. Prints by how much the latest retry was late.
#[rstest]
#[case::quorum_on_4_3("43", "quorum")]
#[case::quorum_on_4_0("40", "quorum")]
#[case::classic("43", "classic")]
#[tokio::test]
async fn repeated_reads_keep_all_retries_in_their_order(#[case] version: &str, #[case] kind: &str) {
    const DELAY: Duration = Duration::from_secs(8);
    let mut world = World::on(version, &format!("retrying-{kind}")).await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["8s"], "queueType": kind}})).await;
    let wire = Wire::open(&world).await;
    let mut deliveries = wire.deliveries(QUEUE).await;
    let publish = async {
        for first in (0..600).step_by(10) {
            wire.publish("orders.exchange", "created", numbered(first..first + 10)).await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let (mut rejected, mut retried) = (Vec::new(), Vec::new());
    let consume = async {
        while retried.len() < 600 {
            let delivery = deliveries.next().await.unwrap().unwrap();
            if header(&delivery, "x-first-death-queue").is_none() {
                rejected.push((id(&delivery), Instant::now()));
                delivery.acker.reject(BasicRejectOptions { requeue: false }).await.unwrap();
            } else {
                delivery.acker.ack(BasicAckOptions::default()).await.unwrap();
                retried.push((delivery, Instant::now()));
            }
        }
    };
    let mut reads = 0;
    let inspect = async {
        loop {
            let (_, out, _) = run(&["inspect", "orders", "-ojson", "-n", &world.namespace], &[]).await;
            reads += u32::from(
                serde_json::from_str::<Value>(&out).unwrap_or_default()["retries"]["read"].as_u64() > Some(0),
            );
        }
    };
    tokio::select! {
        _ = futures::future::join(publish, consume) => {}
        () = inspect => {}
    }

    assert!(reads > 0, "no read has found a retrying message");
    assert!(retried.iter().map(|(delivery, _)| id(delivery)).eq(rejected.iter().map(|(id, _)| id.clone())));
    // From 4.3 on, the work queue continues this count.
    let count = |delivery: &lapin::message::Delivery| {
        delivery.properties.headers().as_ref().unwrap().inner().get("x-delivery-count").cloned()
    };
    assert!(
        version != "43"
            || retried
                .iter()
                .all(|(delivery, _)| matches!(count(delivery), None | Some(AMQPValue::LongLongInt(0 | 1))))
    );
    world.leave().await;
    let delays = retried.iter().zip(&rejected).map(|((_, end), (_, start))| *end - *start);
    println!("the latest retry was {:?} late", delays.max().unwrap().saturating_sub(DELAY));
}

#[tokio::test]
async fn large_classic_dlq_gets_the_causes_of_a_sample() {
    let mut world = World::new("retrying-sample").await;
    world.settings.survey_interval = Duration::from_secs(1);
    world.start();
    world.create_ready("orders", json!({"deadLetter": {"queueType": "classic"}})).await;
    let letters = vec![sample("KeyError", "'currency'"); 20_001];

    Wire::open(&world).await.publish_with_body("", "orders.queue.dlq", letters, b"{}").await;

    let survey = eventually("the status has a sample", async || {
        let survey = kubectl::get(&["rp", "orders", "-n", &world.namespace])["status"]["deadLetters"].take();
        let is_sample =
            survey["incomplete"].as_str().is_some_and(|why| why.contains("a sample of the oldest"));
        if is_sample { Ok(survey) } else { Err(survey.to_string()) }
    })
    .await;
    assert_eq!(survey["topCause"], "KeyError (100% of those read)");
    world.leave().await;
}
