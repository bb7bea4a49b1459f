//! The printed code reports the cause of a failure, and loses no message if it can't.

use std::time::UNIX_EPOCH;

use lapin::types::AMQPValue;
use serde_json::json;

use super::app::{App, Release};
use super::source::Source;
use super::{DLQ, QUEUE, pipeline, publish, publish_with, shared_queue, until_dead_lettered, world};
use crate::retrying::ERRORS;
use crate::support::amqp::{Wire, header};
use crate::support::world::World;

/// Errors in Go and Rust have no stack trace.
const WITHOUT_STACK: [&str; 3] = ["go-client", "lapin", "watermill"];

/// Takes the five dead letters, and checks that each has its cause.
pub(super) async fn assert_causes(world: &World, name: &str) {
    let dead_letters = Wire::open(world).await.drain(DLQ).await;
    assert_eq!(dead_letters.len(), 5);
    let now = i64::try_from(UNIX_EPOCH.elapsed().unwrap().as_secs()).unwrap();
    for dead_letter in dead_letters {
        let properties = &dead_letter.properties;
        let text = |key: &str| header(&dead_letter, key).unwrap_or_default();
        assert!(text("x-error-type").ends_with("InvalidOrder"), "{properties:?}");
        assert!(text("x-error-message").starts_with("can't handle bad-"), "{properties:?}");
        // The message of the inner exception alone exceeds the limit.
        let stack = text("x-error-stack");
        let has_chain = stack.contains("can't handle bad-") && stack.contains(": no stock");
        assert_eq!(has_chain, !WITHOUT_STACK.contains(&name), "{stack}");
        assert!(stack.chars().count() <= 4_000, "{stack}");
        let time = match properties.headers().as_ref().unwrap().inner().get("x-error-time") {
            Some(AMQPValue::LongInt(time)) => i64::from(*time),
            Some(AMQPValue::LongUInt(time)) => i64::from(*time),
            Some(AMQPValue::LongLongInt(time)) => *time,
            other => panic!("x-error-time is {other:?}"),
        };
        let is_recent = |seconds: i64| (now - seconds).abs() < 600;
        assert!(is_recent(time) || is_recent(time / 1_000), "{time}");
        assert_eq!((properties.expiration(), properties.delivery_mode()), (&None, &Some(2)));
        assert!(String::from_utf8_lossy(&dead_letter.data).contains("bad-"));
    }
}

/// Five messages have failed three times each. An AMQP 1.0 client sends no samples.
pub(super) async fn assert_samples(world: &World, name: &str) {
    let expected = if name == "amqp10-python" { 0 } else { 15 };
    world.until_messages(&[(ERRORS, expected)]).await;
    let samples = Wire::open(world).await.drain(ERRORS).await;
    assert_eq!(samples.len() as u64, expected);
    for sample in samples {
        let headers = sample.properties.headers().clone().unwrap();
        assert!(headers.inner().keys().all(|key| key.as_str().starts_with("x-error-")), "{headers:?}");
        assert!(header(&sample, "x-error-type").unwrap().ends_with("InvalidOrder"), "{headers:?}");
        assert!(headers.contains_key("x-error-time") && sample.data.is_empty(), "{sample:?}");
    }
}

/// The consumer rejects the message instead, so that it reaches the DLQ after its retries.
pub(super) async fn check_missing_exchange(name: &'static str) {
    let mut world = world(&format!("{name}-no-exchange")).await;
    world.start();
    pipeline(&world).await;
    let mut source = Source::with_printed_code(name, &shared_queue());
    // An AMQP 1.0 client publishes no copy.
    if name != "amqp10-python" {
        source.replace(&format!("{QUEUE}.dlx.failed"), "missing");
    }
    let app = App::start(&world, &source, Release::Broken);
    publish(&world, &app, name).await;
    until_dead_lettered(&world, &app, 3).await;
    app.stop();
    world.leave().await;
}

/// RabbitMQ closes the channel of a publisher whose message has the `user_id` of another user. The pipeline has no
/// retries, because RabbitMQ removes `expiration` at the first rejection. It also lacks the exchange for samples,
/// which must not affect the copies.
pub(super) async fn check_foreign_properties(name: &'static str) {
    let mut world = world(&format!("{name}-user-id")).await;
    world.start();
    let source = json!({"ownership": "Shared", "exchange": null, "bindings": null});
    world.create_ready("orders", json!({"source": source, "retry": {"mode": "None", "delays": null}})).await;
    let app = App::start(&world, &Source::with_sampling_code(name, &shared_queue()), Release::Broken);
    // Only Symfony's own publisher writes its message format.
    if name == "symfony" {
        app.publish();
    } else {
        publish_with(&world, name, json!({"user_id": world.broker.user, "expiration": "3600000"})).await;
    }
    until_dead_lettered(&world, &app, 1).await;
    app.stop();
    assert_causes(&world, name).await;
    world.leave().await;
}
