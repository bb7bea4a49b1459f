//! Applications that declare their own queues and handle failures as their framework does: fail, import, inspect,
//! replay, fail again, replay, succeed.

use redrive_resources::DlqReplay;
use rstest::rstest;
use serde_json::{Value, json};

use super::app::{App, Release};
use super::source::Source;
use super::{deliveries, until_declared, world};
use crate::import::{apply, run_import};
use crate::inspect::run;
use crate::support::eventually;
use crate::support::replays::{moved, text_of};
use crate::support::world::World;

#[derive(Clone, Copy)]
struct Setup {
    application: &'static str,
    /// A replacement in its source that selects a variant.
    edit: Option<(&'static str, &'static str)>,
    work_queue: &'static str,
    dlq: &'static str,
    /// Whether only the application knows its DLQ, so that `import` needs `--dlq`.
    needs_dlq_flag: bool,
    /// Whether it polls. A replay then needs `requireConsumers: false`, and does not count returned messages.
    polls: bool,
    /// Deliveries to the handler until a message is a dead letter.
    attempts: usize,
    /// Strings that `inspect` shows for the cause.
    cause: &'static [&'static str],
}

const fn setup(
    application: &'static str,
    work_queue: &'static str,
    dlq: &'static str,
    attempts: usize,
) -> Setup {
    let cause = &["InvalidOrder", "can't handle"];
    Setup { application, edit: None, work_queue, dlq, needs_dlq_flag: false, polls: false, attempts, cause }
}

/// By default, Spring AMQP 4.2 records neither the error type nor a stack trace.
const SPRING: Setup = Setup { cause: &["can't handle"], ..setup("spring-boot", "orders", "failed", 4) };
const SYMFONY: Setup = Setup { needs_dlq_flag: true, polls: true, ..setup("symfony", "orders", "failed", 4) };
/// Rascal records no error type.
const RASCAL: Setup = Setup { cause: &["can't handle"], ..setup("rascal", "orders", "dead_letters", 3) };
/// Moleculer Channels 0.1 records no error.
const MOLECULER: Setup = Setup {
    needs_dlq_flag: true,
    cause: &["x-original-group"],
    ..setup("moleculer", "billing.orders", "FAILED_MESSAGES", 3)
};
/// Watermill records no error type.
const WATERMILL: Setup =
    Setup { needs_dlq_flag: true, cause: &["can't handle"], ..setup("watermill", "orders", "poison", 3) };
/// Each topic is a fanout exchange, and the names of the queues have a suffix.
const WATERMILL_PUB_SUB: Setup = Setup {
    edit: Some((
        "NewDurableQueueConfig(url)",
        r#"NewDurablePubSubConfig(url, amqp.GenerateQueueNameTopicNameWithSuffix("billing"))"#,
    )),
    work_queue: "orders_billing",
    dlq: "poison_billing",
    ..WATERMILL
};

#[rstest]
#[case::celery(Setup { cause: &["rejected"], ..setup("celery", "celery", "celery.dead", 4) })]
#[case::dramatiq(setup("dramatiq", "default", "default.XQ", 3))]
#[case::moleculer(MOLECULER)]
#[case::rabbitkit(setup("rabbitkit", "orders", "orders.dlq", 3))]
#[case::rascal_republish(RASCAL)]
#[case::rascal_forward(Setup { edit: Some(("strategies.republish", "strategies.forward")), ..RASCAL })]
#[case::spring_reject(Setup { cause: &["rejected"], ..SPRING })]
#[case::spring_republish(Setup { edit: Some(("=reject", "=republish")), needs_dlq_flag: true, ..SPRING })]
#[case::spring_cloud_stream(setup("spring-cloud-stream", "orders.billing", "orders.billing.dlq", 3))]
#[case::symfony_php(SYMFONY)]
#[case::symfony_json(Setup { edit: Some(("native_php_serializer", "symfony_serializer")), ..SYMFONY })]
#[case::watermill_queue(WATERMILL)]
#[case::watermill_pub_sub(WATERMILL_PUB_SUB)]
#[tokio::test]
#[ignore = "make frameworks"]
async fn replayed_messages_get_fresh_retries_and_are_kept_until_they_succeed(#[case] setup: Setup) {
    let mut world = world(&format!("{}-trip", setup.application)).await;
    let mut source = Source::standalone(setup.application);
    if let Some((old, new)) = setup.edit {
        source.replace(old, new);
    }
    let broken = App::start(&world, &source, Release::Broken);
    until_started(&world, &broken, setup).await;
    broken.publish();
    until_failed(&world, &broken, setup, 1).await;

    world.start();
    let pipeline = import(&world, setup).await;
    let cause = inspect(&world, &pipeline, setup).await;

    let result = replay(&world, "too-early", &pipeline, &cause, setup).await;
    until_failed(&world, &broken, setup, 2).await;
    assert_returns(&result, "5 of 5 moved messages failed again", setup);
    assert_eq!(inspect(&world, &pipeline, setup).await, cause, "the same failure has the same cause");
    broken.stop();

    // The application declares its queues again, now alongside the pipeline.
    let repaired = App::start(&world, &source, Release::Repaired);
    let result = replay(&world, "repaired", &pipeline, &cause, setup).await;
    let mut once = deliveries(1);
    once.retain(|name, _| name.starts_with("bad"));
    world.until_messages(&[(setup.work_queue, 0), (setup.dlq, 0)]).await;
    eventually("each dead letter is handled once", async || {
        if repaired.deliveries() == once { Ok(()) } else { Err(repaired.said()) }
    })
    .await;
    assert_returns(&result, "none failed again", setup);
    repaired.stop();
    world.leave().await;
}

/// Waits until the application has declared its bindings, which it does before it consumes.
async fn until_started(world: &World, app: &App, setup: Setup) {
    until_declared(world, app, setup.work_queue).await;
    eventually("the application consumes", async || {
        let queue = world.broker.totals(&world.vhost, setup.work_queue).await;
        let counts = [&queue["consumers"], &queue["message_stats"]["get_empty"]];
        if counts.iter().any(|count| count.as_u64() > Some(0)) { Ok(()) } else { Err(app.said()) }
    })
    .await;
}

/// Waits until the five bad messages are in the DLQ, after all their attempts in each round.
async fn until_failed(world: &World, app: &App, setup: Setup, rounds: usize) {
    let wanted = deliveries(setup.attempts * rounds);
    eventually(&format!("round {rounds} has {} attempts", setup.attempts), async || {
        let seen = app.deliveries();
        if seen == wanted { Ok(()) } else { Err(format!("{seen:?}\n{}", app.said())) }
    })
    .await;
    // Symfony declares its DLQ at the first use.
    until_declared(world, app, setup.dlq).await;
    world.until_messages(&[(setup.dlq, 5), (setup.work_queue, 0)]).await;
    assert_eq!(app.deliveries(), wanted);
}

/// Applies the pipeline that `redrive import` prints, and returns its name.
async fn import(world: &World, setup: Setup) -> String {
    let flag = format!("--dlq={}={}", setup.work_queue, setup.dlq);
    let flags: &[&str] = if setup.needs_dlq_flag { &["--external", &flag] } else { &["--external"] };
    let (manifests, report, code) = run_import(world, flags).await;
    assert_eq!((code, manifests.len()), (Some(0), 1), "{manifests:#?}\n{report}");
    let pipeline = apply(world, &manifests[0]).await;
    assert_eq!(pipeline.spec.source.queue.name, setup.work_queue);
    pipeline.metadata.name.unwrap()
}

/// The id of the one cause that the five dead letters have.
async fn inspect(world: &World, pipeline: &str, setup: Setup) -> String {
    let (code, output, error) = run(&["inspect", pipeline, "-n", &world.namespace, "-o", "json"], &[]).await;
    assert_eq!(code, 0, "{error}");
    let report: Value = serde_json::from_str(&output).unwrap();
    let cause = &report["causes"][0];
    assert_eq!((&report["queue"], &cause["count"]), (&json!(setup.dlq), &json!(5)), "{output}");
    assert!(setup.cause.iter().all(|part| cause.to_string().contains(part)), "{output}");
    cause["id"].as_str().unwrap().to_owned()
}

/// Replays a cause, and returns the message of the result.
async fn replay(world: &World, name: &str, pipeline: &str, cause: &str, setup: Setup) -> String {
    let spec = json!({
        "pipelineRef": {"name": pipeline}, "select": {"causes": [cause]},
        // Longer than the retries of each application.
        "guard": {"requireConsumers": !setup.polls, "waitForReturns": "30s"},
    });
    world.replay(name, spec).await;
    let has_ended =
        |replay: &DlqReplay| replay.status.as_ref().is_some_and(|status| status.summary.is_some());
    let replay = world.until_replay(name, "has ended", has_ended).await;
    assert_eq!(moved(&replay), 5, "{:#}", json!(replay.status));
    text_of(&replay, "Succeeded")
}

fn assert_returns(result: &str, wanted: &str, setup: Setup) {
    let wanted = match wanted {
        _ if setup.polls => "whether some failed again is unknown: the target has no consumer",
        // A consumer without a dead-letter exchange publishes its failed messages itself.
        "none failed again" if result.contains("has no dead-letter exchange") => "no failure was seen",
        wanted => wanted,
    };
    assert!(result.contains(wanted), "{result}");
}
