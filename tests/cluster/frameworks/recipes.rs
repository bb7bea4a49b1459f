//! The recipes "Why it failed" of the guide, which send a message to the DLQ with its error type.

use rstest::rstest;
use serde_json::json;

use super::app::{App, Release};
use super::source::Source;
use super::{DLQ, QUEUE, pipeline, publish_with, shared_queue, until_dead_lettered, world};
use crate::support::amqp::{Wire, header};

/// Defines a test that calls a function for each framework that has a recipe.
macro_rules! for_each_recipe {
    ($test:ident, $check:ident) => {
        #[rstest]
        #[case::aio_pika("aio-pika")]
        #[case::celery("celery")]
        #[case::dramatiq("dramatiq")]
        #[case::faststream("faststream")]
        #[case::kombu("kombu")]
        #[case::pika("pika")]
        #[case::amqplib("amqplib")]
        #[case::golevelup("golevelup")]
        #[case::nestjs("nestjs")]
        #[case::rascal("rascal")]
        #[ignore = "make frameworks"]
        #[case::java_client("java-client")]
        #[ignore = "make frameworks"]
        #[case::spring_boot("spring-boot")]
        #[ignore = "make frameworks"]
        #[case::spring_cloud_stream("spring-cloud-stream")]
        #[ignore = "make frameworks"]
        #[case::go_client("go-client")]
        #[ignore = "make frameworks"]
        #[case::php_amqplib("php-amqplib")]
        #[ignore = "make frameworks"]
        #[case::bunny("bunny")]
        #[ignore = "make frameworks"]
        #[case::lapin("lapin")]
        #[tokio::test]
        async fn $test(#[case] name: &'static str) {
            $check(name).await;
        }
    };
}

for_each_recipe!(a_copy_that_finds_no_queue_loses_nothing, check_missing_dlq);
for_each_recipe!(a_message_of_another_user_is_copied, check_error_type);

#[ignore = "make frameworks"]
#[tokio::test]
async fn an_annotation_reports_the_error_type_in_amqp10_python() {
    check_error_type("amqp10-python").await;
}

/// The consumer rejects the message instead, so that it reaches the real DLQ after its retries.
async fn check_missing_dlq(name: &'static str) {
    let mut world = world(&format!("{name}-no-dlq")).await;
    world.start();
    pipeline(&world).await;
    publish_with(&world, name, json!({})).await;
    let source = Source::with_printed_code(name, &shared_queue()).with_recipe("missing.dlq");
    let app = App::start(&world, &source, Release::Broken);
    until_dead_lettered(&world, &app, 3).await;
    app.stop();
    world.leave().await;
}

/// RabbitMQ closes the channel of a publisher whose message has the `user_id` of another user.
async fn check_error_type(name: &'static str) {
    let mut world = world(&format!("{name}-user-id")).await;
    world.start();
    pipeline(&world).await;
    publish_with(&world, name, json!({"user_id": world.broker.user, "expiration": "3600000"})).await;
    // Half of the messages arrive from a retry queue: with RabbitMQ's dead-letter headers, without `expiration`.
    let reject = json!({"count": 10, "ackmode": "reject_requeue_false", "encoding": "auto"});
    let rejected = world.broker.post(&["queues", &world.vhost, QUEUE, "get"], reject).await;
    assert_eq!(rejected.as_array().unwrap().len(), 10);
    let source = Source::with_printed_code(name, &shared_queue()).with_recipe(DLQ);
    let app = App::start(&world, &source, Release::Broken);
    until_dead_lettered(&world, &app, 1).await;
    app.stop();
    let dead_letters = Wire::open(&world).await.drain(DLQ).await;
    assert_eq!(dead_letters.len(), 5);
    for dead_letter in dead_letters {
        let properties = &dead_letter.properties;
        assert_eq!(header(&dead_letter, "x-error-type").as_deref(), Some("InvalidOrder"), "{properties:?}");
        assert_eq!((properties.expiration(), properties.delivery_mode()), (&None, &Some(2)));
        assert!(String::from_utf8_lossy(&dead_letter.data).contains("bad-"));
    }
    world.leave().await;
}
