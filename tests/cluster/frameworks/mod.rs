//! The quickstart applications of popular client frameworks, on a pipeline's work queue. Each gets 20 messages, and its
//! handler always fails on 5 of them.
//!
//! The vhosts keep RabbitMQ's default queue type, classic.

mod app;
mod causes;
mod chains;
mod custom;
mod round_trip;
mod source;
mod table;
mod taskiq;

use std::collections::BTreeMap;
use std::time::Duration;

use app::{App, Release};
use causes::{assert_causes, assert_samples, check_foreign_properties, check_missing_exchange};
use rstest::rstest;
use serde_json::{Value, json};
use source::Source;

use crate::support::world::{World, condition, describe, merge, message};
use crate::support::{eventually, eventually_within};

const QUEUE: &str = "orders.queue";
const DLQ: &str = "orders.queue.dlq";

async fn world(name: &str) -> World {
    World::for_replays(&format!("fw-{name}")).await
}

/// Runs a command on a queue of the world's broker, without a pipeline. Returns the exit code and all output.
async fn run_on_queue(world: &World, queue: &str, words: &[&str]) -> (i32, String) {
    let secret = world.secret();
    let broker =
        ["--broker", &secret["uri"], "--amqp", &secret["amqpUri"], "--username", &secret["username"]];
    let arguments = [words, &broker, &["--vhost", &world.vhost, "--queue", queue]].concat();
    let password = [("REDRIVE_BROKER_PASSWORD", secret["password"].as_str())];
    let (code, output, error) = crate::inspect::run(&arguments, &password).await;
    (code, output + &error)
}

fn shared_queue() -> Value {
    json!({"ownership": "Shared", "queue": {"name": QUEUE}})
}

/// A pipeline on the application's queue, with delays of one and two seconds.
async fn pipeline(world: &World) {
    let source = json!({"ownership": "Shared", "exchange": null, "bindings": null});
    world.create_ready("orders", json!({"source": source})).await;
}

/// Uses the framework's own publisher if the framework has a message format of its own.
async fn publish(world: &World, app: &App, framework: &str) {
    if ["celery", "dramatiq", "symfony"].contains(&framework) {
        app.publish();
    } else {
        publish_with(world, framework, json!({})).await;
    }
}

/// Publishes the messages as the broker's administrator, in the framework's format and with these properties.
async fn publish_with(world: &World, framework: &str, properties: Value) {
    for name in names() {
        let envelope = match framework {
            "celery" => Some(json!([[name], {}, {}])),
            "dramatiq" => Some(json!({
                "queue_name": QUEUE, "actor_name": "handle", "args": [name], "kwargs": {}, "options": {},
                "message_id": name, "message_timestamp": 0,
            })),
            "golevelup" | "nestjs" => Some(json!({"pattern": "orders", "data": name})),
            _ => None,
        };
        let mut body = json!({
            "properties": {
                "delivery_mode": 2, "message_id": name,
                "content_type": if envelope.is_some() { "application/json" } else { "text/plain" },
            },
            "routing_key": QUEUE, "payload_encoding": "string",
            "payload": envelope.map_or_else(|| name.clone(), |envelope| envelope.to_string()),
        });
        if framework == "celery" {
            body["properties"]["headers"] = json!({"task": "app.handle", "id": name});
        }
        merge(&mut body["properties"], properties.clone());
        let answer = world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], body).await;
        assert_eq!(answer["routed"], true);
    }
}

async fn until_declared(world: &World, app: &App, queue: &str) {
    eventually_within(FIRST_START, "the application has declared its queue", async || {
        if world.broker.exists("queues", &world.vhost, queue).await { Ok(()) } else { Err(app.said()) }
    })
    .await;
}

/// Waits until each failing message was delivered `attempts` times and is in the DLQ, and the work queue is empty.
async fn until_dead_lettered(world: &World, app: &App, attempts: usize) {
    eventually_within(FIRST_START, "the application consumes", async || {
        if app.deliveries().is_empty() { Err(app.said()) } else { Ok(()) }
    })
    .await;
    eventually(&format!("each message that fails is delivered {attempts} times"), async || {
        let seen = app.deliveries();
        let is_too_often = seen.values().any(|times| *times > attempts);
        assert!(!is_too_often, "{seen:?}\n{}", app.said());
        if seen == deliveries(attempts) { Ok(()) } else { Err(format!("{seen:?}\n{}", app.said())) }
    })
    .await;
    world.until_messages(&[(DLQ, 5), (QUEUE, 0)]).await;
    assert_eq!(app.deliveries(), deliveries(attempts), "none comes again");
}

/// Leaves the dead letters in the DLQ.
async fn assert_dead_letters_have_a_type(world: &World) {
    let request = json!({"count": 5, "ackmode": "ack_requeue_true", "encoding": "auto"});
    let dead_letters = world.broker.post(&["queues", &world.vhost, DLQ, "get"], request).await;
    let dead_letters = dead_letters.as_array().unwrap();
    assert_eq!(dead_letters.len(), 5);
    for dead_letter in dead_letters {
        let error_type = dead_letter["properties"]["headers"]["x-error-type"].as_str();
        assert!(error_type.is_some_and(|name| name.ends_with("InvalidOrder")), "{dead_letter}");
    }
}

/// The first start of some applications downloads and builds them.
const FIRST_START: Duration = Duration::from_secs(900);

/// `ok-00`, `bad-01`, `ok-02`, …: every fourth is bad.
fn names() -> impl Iterator<Item = String> {
    (0..20).map(|number| format!("{}-{number:02}", if number % 4 == 1 { "bad" } else { "ok" }))
}

/// The expected number of deliveries of each message.
fn deliveries(of_bad: usize) -> BTreeMap<String, usize> {
    let times = |name: &String| if name.starts_with("bad") { of_bad } else { 1 };
    names().map(|name| (name.clone(), times(&name))).filter(|(_, times)| *times > 0).collect()
}

/// Defines a test that calls a function for each framework.
macro_rules! for_each_framework {
    ($test:ident, $check:ident) => {
        #[rstest]
        #[case::aio_pika("aio-pika")]
        #[ignore = "make frameworks"]
        #[case::amqp10_python("amqp10-python")]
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
        #[case::quarkus("quarkus")]
        #[ignore = "make frameworks"]
        #[case::spring_boot("spring-boot")]
        #[ignore = "make frameworks"]
        #[case::spring_cloud_stream("spring-cloud-stream")]
        #[ignore = "make frameworks"]
        #[case::go_client("go-client")]
        #[ignore = "make frameworks"]
        #[case::watermill("watermill")]
        #[ignore = "make frameworks"]
        #[case::php_amqplib("php-amqplib")]
        #[ignore = "make frameworks"]
        #[case::symfony("symfony")]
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

for_each_framework!(printed_code_retries_dead_letters_and_replays_without_loss, check_shared_queue);
for_each_framework!(a_managed_queue_is_consumed_without_a_declaration, check_managed_queue);
for_each_framework!(a_classic_queue_with_special_characters_is_declared, check_classic_queue);
for_each_framework!(missing_report_exchange_loses_no_message, check_missing_exchange);
for_each_framework!(message_with_a_foreign_user_id_is_copied, check_foreign_properties);
for_each_framework!(code_without_the_cause_keeps_the_retries, check_rejecting_code);

/// The application starts first and declares its queue. With the printed code, messages are retried, dead-lettered, and
/// replayed after the fix.
async fn check_shared_queue(name: &'static str) {
    let mut world = world(name).await;
    let source = Source::with_printed_code(name, &shared_queue());
    let broken = App::start(&world, &source, Release::Broken);
    until_declared(&world, &broken, QUEUE).await;
    assert_eq!(world.broker.queue(&world.vhost, QUEUE).await["type"], "quorum");
    world.start();
    pipeline(&world).await;
    publish(&world, &broken, name).await;
    until_dead_lettered(&world, &broken, 3).await;
    for pauses in broken.pauses() {
        // The bounds are loose because the application's output may be read late.
        assert!(pauses[0] > Duration::from_millis(500) && pauses[1] > Duration::from_millis(1_500));
    }
    broken.stop();
    assert_dead_letters_have_a_type(&world).await;

    let repaired = App::start(&world, &source, Release::Repaired);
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

    // This time the operator declares the queue before the application starts.
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    eventually("the queue is there again", async || {
        let is_there = world.broker.exists("queues", &world.vhost, QUEUE).await;
        if is_there { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await;
    let repaired = App::start(&world, &source, Release::Repaired);
    publish(&world, &repaired, name).await;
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
    table::assert_says(name, table::Column::With, "retried, dead-lettered with the cause, replayed");
    world.leave().await;
}

/// Any declaration without the dead-letter arguments of a Managed queue would fail with 406.
async fn check_managed_queue(name: &'static str) {
    let mut world = world(&format!("{name}-managed")).await;
    world.start();
    // Symfony publishes to this exchange, and declares nothing.
    let source = json!({
        "queue": {"name": QUEUE}, "exchange": {"name": "orders", "type": "topic"},
        "bindings": [{"exchange": "orders", "routingKey": "#"}],
    });
    world.create_ready("orders", json!({"source": source, "recentErrors": true})).await;
    let app = App::start(&world, &Source::with_sampling_code(name, &source), Release::Broken);
    publish(&world, &app, name).await;
    until_dead_lettered(&world, &app, 3).await;
    app.stop();
    // The operator holds the samples while it reads them.
    world.stop().await;
    assert_causes(&world, name).await;
    assert_samples(&world, name).await;
    world.leave().await;
}

async fn check_rejecting_code(name: &'static str) {
    let mut world = world(&format!("{name}-plain")).await;
    world.start();
    pipeline(&world).await;
    let app = App::start(&world, &Source::with_rejecting_code(name, &shared_queue()), Release::Broken);
    publish(&world, &app, name).await;
    until_dead_lettered(&world, &app, 3).await;
    app.stop();
    world.leave().await;
}

async fn check_classic_queue(name: &'static str) {
    // These libraries restrict the characters of a name.
    let is_restricted = ["aio-pika", "amqp10-python", "dramatiq", "faststream"].contains(&name);
    let queue = if is_restricted { "other" } else { r#"a"b\c'$d #{e}${f}%g%é{dlq}"# };
    let world = world(&format!("{name}-classic")).await;
    let source =
        json!({"ownership": "External", "queue": {"name": queue, "type": "classic", "maxPriority": 5}});
    let app = App::start(&world, &Source::with_printed_code(name, &source), Release::Broken);
    until_declared(&world, &app, queue).await;
    let declared = world.broker.queue(&world.vhost, queue).await;
    assert_eq!((&declared["type"], &declared["durable"]), (&json!("classic"), &json!(true)));
    assert_eq!(declared["arguments"]["x-max-priority"], 5);
    drop(app);
    world.leave().await;
}

/// What happens to a failing message if the quickstart uses only the printed declaration.
#[derive(Clone, Copy)]
enum Without {
    /// The operator reports the mistake with this reason.
    Reported(&'static str),
    /// The message is acknowledged despite the failure.
    Lost,
    /// The message is retried correctly.
    Retried,
    /// The application keeps running without a consumer.
    Stopped,
    /// The message crashes the process at each delivery and blocks the messages behind it.
    Blocking,
    /// The message waits in the framework's own delay queue.
    RetriedByFramework,
    /// The framework also retries the message, each time as a new copy.
    Multiplied,
}

impl Without {
    /// The wording in the table of `docs/reference/frameworks.md`.
    fn documented(self) -> String {
        match self {
            Self::Reported(reason) => format!("`{reason}`"),
            Self::Lost => "lost, which the broker can't show".to_owned(),
            Self::Retried => "retried".to_owned(),
            Self::Stopped => "lost, and the application consumes no more".to_owned(),
            Self::Blocking => "ends the process again and again".to_owned(),
            Self::RetriedByFramework => "retried by the framework, not by the pipeline".to_owned(),
            Self::Multiplied => "copied again and again".to_owned(),
        }
    }

    /// Checks for this outcome. The error describes the observed state.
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
            Self::Blocking => seen.get("bad-01").is_some_and(|times| *times > 3) && dead == 0,
            Self::RetriedByFramework => {
                let delayed = world.broker.totals(&world.vhost, &format!("{QUEUE}.DQ")).await;
                count(&delayed, "messages") == 5 && waiting == 0 && dead == 0
            }
            Self::Multiplied => dead > 5,
        };
        if holds {
            return Ok(());
        }
        let text = message(&pipeline, "ConsumersHealthy");
        Err(format!("{reported} {text}, {waiting} wait, {dead} are dead, {seen:?}\n{}", app.said()))
    }
}

/// The delivery limit can end a requeue loop within a second. The operator notices the loop only if it has read
/// the queue's statistics before.
async fn until_statistics_are_read(world: &World) {
    let reads =
        || world.proxy.seen().iter().filter(|seen| seen.path.contains("message_stats.redeliver")).count();
    // The first read may belong to a poll that began without the pipeline.
    let wanted = reads() + 2;
    eventually("the operator has read the statistics", async || {
        if reads() >= wanted { Ok(()) } else { Err(format!("{} of {wanted} reads", reads())) }
    })
    .await;
}

/// The pipeline exists first. The quickstart has the printed declaration but its own error handling, and the operator
/// reports the mistakes that are visible on the broker.
#[rstest]
#[case::aio_pika("aio-pika", Without::Reported("Crashing"))]
#[ignore = "make frameworks"]
#[case::amqp10_python("amqp10-python", Without::Blocking)]
#[case::celery("celery", Without::Lost)]
#[case::dramatiq("dramatiq", Without::RetriedByFramework)]
#[case::faststream("faststream", Without::Retried)]
#[case::kombu("kombu", Without::Reported("Crashing"))]
#[case::pika("pika", Without::Reported("Crashing"))]
#[case::amqplib("amqplib", Without::Reported("Crashing"))]
#[case::golevelup("golevelup", Without::Reported("Requeueing"))]
#[case::nestjs("nestjs", Without::Reported("AutoAcknowledging"))]
#[case::rascal("rascal", Without::Reported("Crashing"))]
#[ignore = "make frameworks"]
#[case::java_client("java-client", Without::Stopped)]
#[ignore = "make frameworks"]
#[case::quarkus("quarkus", Without::Retried)]
#[ignore = "make frameworks"]
#[case::spring_boot("spring-boot", Without::Reported("Requeueing"))]
#[ignore = "make frameworks"]
#[case::spring_cloud_stream("spring-cloud-stream", Without::Lost)]
#[ignore = "make frameworks"]
#[case::go_client("go-client", Without::Lost)]
#[ignore = "make frameworks"]
#[case::watermill("watermill", Without::Reported("Requeueing"))]
#[ignore = "make frameworks"]
#[case::php_amqplib("php-amqplib", Without::Reported("Crashing"))]
#[ignore = "make frameworks"]
#[case::symfony("symfony", Without::Multiplied)]
#[ignore = "make frameworks"]
#[case::bunny("bunny", Without::Reported("NotSettling"))]
#[ignore = "make frameworks"]
#[case::lapin("lapin", Without::Reported("Crashing"))]
#[tokio::test]
async fn quickstart_with_its_own_error_handling_behaves_as_documented(
    #[case] name: &'static str,
    #[case] expected: Without,
) {
    let mut world = world(&format!("{name}-wrong")).await;
    world.start();
    pipeline(&world).await;
    if matches!(expected, Without::Reported("Requeueing")) {
        until_statistics_are_read(&world).await;
    }
    let app =
        App::start(&world, &Source::with_printed_declaration(name, &shared_queue()), Release::Restarting);
    publish(&world, &app, name).await;
    eventually_within(FIRST_START, "what the quickstart does", async || {
        // A consumer that rejects before it crashes empties the queue, and then stops crashing.
        let needs_traffic = matches!(expected, Without::Reported("Crashing"));
        if needs_traffic && world.broker.totals(&world.vhost, QUEUE).await["messages"] == 0 {
            publish(&world, &app, name).await;
        }
        expected.is_seen(&world, &app).await
    })
    .await;
    app.stop();
    table::assert_says(name, table::Column::Without, &expected.documented());
    world.leave().await;
}
