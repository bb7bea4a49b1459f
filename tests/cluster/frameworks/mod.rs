//! Applications on popular client frameworks, as their quickstarts have them, on a pipeline's work
//! queue: 20 messages, of which the handler always fails on 5.
//!
//! An application lies in `tests/frameworks/LANGUAGE/NAME`. What its quickstart has between
//! `<quickstart>` and `</quickstart>` gives way to the lines that `redrive client --for NAME` prints.

mod app;
mod table;

use std::collections::BTreeMap;
use std::time::Duration;

use rstest::rstest;
use serde_json::{Value, json};

use crate::support::eventually;
use crate::support::eventually_within;
use crate::support::world::{World, condition, describe, message};
use app::{App, Lines, Release};

const QUEUE: &str = "orders";
const DLQ: &str = "orders.dlq";

/// What the framework's consumers can read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Messages {
    /// The name of a message as its body.
    Text,
    /// The envelope of a NestJS event.
    Nest,
    /// What the framework's own publisher makes.
    Own,
}

/// A world with a vhost in which a queue that names no type becomes a quorum queue.
async fn world(name: &str) -> World {
    let world = World::for_replays(&format!("fw-{name}")).await;
    world.broker.put(&["vhosts", &world.vhost], json!({"default_queue_type": "quorum"})).await;
    world
}

/// A pipeline on the application's queue, with delays of one and two seconds.
async fn pipeline(world: &World) {
    let source = json!({
        "ownership": "Shared", "queue": {"name": QUEUE}, "exchange": null, "bindings": null,
    });
    world.create_ready("orders", json!({"source": source})).await;
}

async fn publish(world: &World, app: &App, messages: Messages) {
    if messages == Messages::Own {
        return app.publish();
    }
    for name in names() {
        let (payload, kind) = match messages {
            Messages::Nest => (json!({"pattern": "orders", "data": name}).to_string(), "application/json"),
            Messages::Text | Messages::Own => (name.clone(), "text/plain"),
        };
        let body = json!({
            "properties": {"delivery_mode": 2, "message_id": name, "content_type": kind},
            "routing_key": QUEUE, "payload": payload, "payload_encoding": "string",
        });
        let answer = world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], body).await;
        assert_eq!(answer["routed"], true);
    }
}

/// The first start of some applications downloads and builds them.
const FIRST_START: Duration = Duration::from_secs(900);

/// `ok-00`, `bad-01`, `ok-02`, …: every fourth is bad.
fn names() -> impl Iterator<Item = String> {
    (0..20).map(|number| format!("{}-{number:02}", if number % 4 == 1 { "bad" } else { "ok" }))
}

/// How often each message must have been delivered.
fn deliveries(of_bad: usize) -> BTreeMap<String, usize> {
    let times = |name: &String| if name.starts_with("bad") { of_bad } else { 1 };
    names().map(|name| (name.clone(), times(&name))).filter(|(_, times)| *times > 0).collect()
}

/// The application comes first and declares its queue; with our lines all goes well, also a replay
/// once it is repaired.
#[rstest]
#[case::aio_pika("python", "aio-pika", Messages::Text)]
#[case::celery("python", "celery", Messages::Own)]
#[case::dramatiq("python", "dramatiq", Messages::Own)]
#[case::faststream("python", "faststream", Messages::Text)]
#[case::pika("python", "pika", Messages::Text)]
#[case::amqplib("javascript", "amqplib", Messages::Text)]
#[case::golevelup("javascript", "golevelup", Messages::Nest)]
#[case::nestjs("javascript", "nestjs", Messages::Nest)]
#[ignore = "make frameworks"]
#[case::java_client("java", "java-client", Messages::Text)]
#[ignore = "make frameworks"]
#[case::quarkus("java", "quarkus", Messages::Text)]
#[ignore = "make frameworks"]
#[case::spring_boot("java", "spring-boot", Messages::Text)]
#[ignore = "make frameworks"]
#[case::spring_cloud_stream("java", "spring-cloud-stream", Messages::Text)]
#[ignore = "make frameworks"]
#[case::go_client("go", "go-client", Messages::Text)]
#[ignore = "make frameworks"]
#[case::watermill("go", "watermill", Messages::Text)]
#[ignore = "make frameworks"]
#[case::php_amqplib("php", "php-amqplib", Messages::Text)]
#[ignore = "make frameworks"]
#[case::symfony("php", "symfony", Messages::Own)]
#[ignore = "make frameworks"]
#[case::bunny("ruby", "bunny", Messages::Text)]
#[ignore = "make frameworks"]
#[case::lapin("rust", "lapin", Messages::Text)]
#[tokio::test]
async fn with_our_lines_nothing_is_lost(
    #[case] language: &str,
    #[case] name: &str,
    #[case] messages: Messages,
) {
    let mut world = world(name).await;
    let broken = App::start(&world, language, name, Lines::Ours, Release::Broken);
    eventually_within(FIRST_START, "the application has declared its queue", async || {
        let is_there = world.broker.exists("queues", &world.vhost, QUEUE).await;
        if is_there { Ok(()) } else { Err(broken.said()) }
    })
    .await;
    world.start();
    pipeline(&world).await;
    publish(&world, &broken, messages).await;
    eventually("each message that fails is tried three times", async || {
        let seen = broken.deliveries();
        if seen == deliveries(3) { Ok(()) } else { Err(format!("{seen:?}\n{}", broken.said())) }
    })
    .await;
    for pauses in broken.pauses() {
        // Its output may be read late.
        assert!(pauses[0] > Duration::from_millis(500) && pauses[1] > Duration::from_millis(1_500));
    }
    world.until_messages(&[(DLQ, 5), (QUEUE, 0)]).await;
    assert_eq!(broken.deliveries(), deliveries(3), "none comes again");
    broken.stop();

    let repaired = App::start(&world, language, name, Lines::Ours, Release::Repaired);
    world.replay("r", json!({})).await;
    eventually("the repaired application handles what died", async || {
        let seen = repaired.deliveries();
        let right =
            seen.len() == 5 && seen.iter().all(|(name, times)| name.starts_with("bad") && *times == 1);
        if right { Ok(()) } else { Err(format!("{seen:?}\n{}", repaired.said())) }
    })
    .await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (QUEUE, 0)]).await;
    repaired.stop();

    // This time the operator declares the queue, and the application finds it there.
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    eventually("the queue is there again", async || {
        let is_there = world.broker.exists("queues", &world.vhost, QUEUE).await;
        if is_there { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await;
    let repaired = App::start(&world, language, name, Lines::Ours, Release::Repaired);
    publish(&world, &repaired, messages).await;
    eventually("all messages are handled", async || {
        let seen = repaired.deliveries();
        if seen == deliveries(1) {
            return Ok(());
        }
        let queue = world.broker.totals(&world.vhost, QUEUE).await;
        Err(format!("{seen:?}\n{queue}\n{}", repaired.said()))
    })
    .await;
    repaired.stop();
    let pipeline = world.get("orders").await;
    assert_ne!(condition(&pipeline, "ConsumersHealthy")["status"], "False", "{}", describe(&pipeline));
    table::assert_says(name, table::Column::With, "retried, then dead-lettered; replayed");
    world.leave().await;
}

/// What becomes of a message that fails where the quickstart is used as it is.
#[derive(Clone, Copy)]
enum Without {
    /// The operator reports the mistake with this reason.
    Reported(&'static str),
    /// It is acknowledged all the same.
    Lost,
    /// It is retried, as it must be.
    Retried,
    /// The application runs on without a consumer.
    Stopped,
    /// The broker refuses the application's declaration.
    Refused,
    /// It is retried by the framework as well, each time as another message.
    Multiplied,
}

impl Without {
    /// As it stands in the table of `docs/guides/frameworks.md`.
    fn documented(self) -> String {
        match self {
            Self::Reported(reason) => format!("`{reason}`"),
            Self::Lost => "lost, which the broker can't show".to_owned(),
            Self::Retried => "retried".to_owned(),
            Self::Stopped => "lost, and the application consumes no more".to_owned(),
            Self::Refused => "the application can't declare the queue (406)".to_owned(),
            Self::Multiplied => "copied again and again".to_owned(),
        }
    }

    /// Whether it is so; else what is known instead.
    async fn is_seen(self, world: &World, app: &App) -> Result<(), String> {
        let pipeline = world.get("orders").await;
        let reported = condition(&pipeline, "ConsumersHealthy")["reason"].clone();
        let queues = [QUEUE, DLQ].map(|queue| world.broker.totals(&world.vhost, queue));
        let [work, dead] = futures::future::join_all(queues).await.try_into().expect("two queues");
        let count = |queue: &Value, what: &str| queue[what].as_i64().unwrap_or(-1);
        let (waiting, dead, seen) = (count(&work, "messages"), count(&dead, "messages"), app.deliveries());
        let holds = match self {
            Self::Reported(reason) => reported == reason,
            Self::Lost => seen.len() == 20 && waiting == 0 && dead == 0,
            Self::Retried => seen == deliveries(3) && dead == 5,
            Self::Stopped => !seen.is_empty() && waiting > 0 && count(&work, "consumers") == 0,
            Self::Refused => waiting == 20 && app.has_said("PRECONDITION_FAILED"),
            Self::Multiplied => dead > 5,
        };
        if holds {
            return Ok(());
        }
        let text = message(&pipeline, "ConsumersHealthy");
        Err(format!("{reported} {text}, {waiting} wait, {dead} are dead, {seen:?}\n{}", app.said()))
    }
}

/// The pipeline comes first; the quickstart is used as it is, and what is wrong with it is reported
/// where the broker can show it.
#[rstest]
#[case::aio_pika("python", "aio-pika", Messages::Text, Without::Reported("Crashing"))]
#[case::celery("python", "celery", Messages::Own, Without::Lost)]
#[case::dramatiq("python", "dramatiq", Messages::Text, Without::Refused)]
#[case::faststream("python", "faststream", Messages::Text, Without::Refused)]
#[case::pika("python", "pika", Messages::Text, Without::Reported("Crashing"))]
#[case::amqplib("javascript", "amqplib", Messages::Text, Without::Reported("Crashing"))]
#[case::golevelup("javascript", "golevelup", Messages::Nest, Without::Reported("Requeueing"))]
#[case::nestjs("javascript", "nestjs", Messages::Nest, Without::Reported("AutoAcknowledging"))]
#[ignore = "make frameworks"]
#[case::java_client("java", "java-client", Messages::Text, Without::Stopped)]
#[ignore = "make frameworks"]
#[case::quarkus("java", "quarkus", Messages::Text, Without::Retried)]
#[ignore = "make frameworks"]
#[case::spring_boot("java", "spring-boot", Messages::Text, Without::Reported("Requeueing"))]
#[ignore = "make frameworks"]
#[case::spring_cloud_stream("java", "spring-cloud-stream", Messages::Text, Without::Lost)]
#[ignore = "make frameworks"]
#[case::go_client("go", "go-client", Messages::Text, Without::Lost)]
#[ignore = "make frameworks"]
#[case::watermill("go", "watermill", Messages::Text, Without::Reported("Requeueing"))]
#[ignore = "make frameworks"]
#[case::php_amqplib("php", "php-amqplib", Messages::Text, Without::Reported("Crashing"))]
#[ignore = "make frameworks"]
#[case::symfony("php", "symfony", Messages::Own, Without::Multiplied)]
#[ignore = "make frameworks"]
#[case::bunny("ruby", "bunny", Messages::Text, Without::Reported("NotSettling"))]
#[ignore = "make frameworks"]
#[case::lapin("rust", "lapin", Messages::Text, Without::Reported("Crashing"))]
#[tokio::test]
async fn without_our_lines_the_mistake_is_reported(
    #[case] language: &str,
    #[case] name: &str,
    #[case] messages: Messages,
    #[case] expected: Without,
) {
    let mut world = world(&format!("{name}-wrong")).await;
    world.start();
    pipeline(&world).await;
    let app = App::start(&world, language, name, Lines::OfTheQuickstart, Release::Broken);
    publish(&world, &app, messages).await;
    eventually_within(FIRST_START, "what the quickstart does", async || expected.is_seen(&world, &app).await)
        .await;
    app.stop();
    table::assert_says(name, table::Column::Without, &expected.documented());
    world.leave().await;
}
