//! Follows the advice of `redrive import` step by step, while messages are published and rejected. No message may be
//! lost.

mod repairs;

use std::sync::atomic::{AtomicBool, Ordering};

use rstest::rstest;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::amqp::{Wire, numbered};
use crate::support::world::{World, is_ready, message};

const QUEUE: &str = "orders.queue";
const DLQ: &str = "orders.queue.dlq";
/// The application's existing dead-letter queue.
const FAILED: &str = "failed";

/// The output of `redrive import`, manifest comments and report, joined into one line.
async fn advice(world: &World) -> String {
    let broker = format!("http://{}@{}", world.broker.user, world.proxy.address);
    let arguments = ["import", "--vhost", &world.vhost, "--broker", &broker];
    let (_, manifests, report) =
        run(&arguments, &[("REDRIVE_BROKER_PASSWORD", &world.broker.password)]).await;
    format!("{manifests} {report}").replace("\n#", "").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Declares a work queue, a dead-letter exchange, and a queue bound to that exchange.
async fn application(world: &World, queue: &str, arguments: Value) {
    let (broker, vhost) = (&world.broker, world.vhost.as_str());
    for (exchange, kind) in [("shop", "topic"), ("failures", "fanout")] {
        broker.put(&["exchanges", vhost, exchange], json!({"type": kind, "durable": true})).await;
    }
    declare(world, FAILED, json!({})).await;
    declare(world, queue, arguments).await;
    broker.bind(vhost, "failures", "q", FAILED, "").await;
    broker.bind(vhost, "shop", "q", queue, "created").await;
}

async fn declare(world: &World, queue: &str, arguments: Value) {
    world
        .broker
        .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
        .await;
}

/// An External pipeline for the work queue.
async fn create_external(world: &World) {
    let source = json!({"ownership": "External", "exchange": null, "bindings": null});
    world.create(world.manifest("orders", json!({"source": source, "retry": {"delays": ["500ms"]}}))).await;
}

/// Publishes messages until `work` completes, and returns their number.
async fn publishing_during(world: &World, work: impl Future<Output = ()>) -> usize {
    let (wire, is_done) = (Wire::open(world).await, AtomicBool::new(false));
    let publisher = async {
        let mut published = 0;
        while !is_done.load(Ordering::Relaxed) {
            wire.publish("shop", "created", numbered(published..published + 10)).await;
            published += 10;
        }
        published
    };
    let work = async {
        work.await;
        is_done.store(true, Ordering::Relaxed);
    };
    futures::join!(publisher, work).0
}

#[rstest]
#[case::through_an_exchange(json!({"x-queue-type": "quorum", "x-dead-letter-exchange": "failures"}))]
#[case::to_a_shared_queue(json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": FAILED}))]
#[tokio::test]
async fn new_work_queue_replaces_one_with_dead_letter_arguments_without_loss(#[case] arguments: Value) {
    let mut world = World::new("advice-anew").await;
    declare(&world, "another", arguments.clone()).await;
    application(&world, "old", arguments).await;
    world.broker.bind(&world.vhost, "shop", "q", "another", "paid").await;
    let advice = advice(&world).await;
    assert!(
        advice.contains("once that is Ready, bind the new queue before you unbind the old one"),
        "{advice}"
    );
    world.start();
    let wire = Wire::open(&world).await;
    let old = wire.fail("old").await;
    let mut new = None;
    let published = publishing_during(&world, async {
        let (broker, vhost) = (&world.broker, world.vhost.as_str());
        let plain = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
        broker.put(&["queues", vhost, QUEUE], plain).await;
        create_external(&world).await;
        world.ready("orders").await;
        broker.bind(vhost, "shop", "q", QUEUE, "created").await;
        new = Some(wire.fail(QUEUE).await);
        broker.unbind(vhost, "shop", "q", "old").await;
    })
    .await;
    wire.collect(&[FAILED, DLQ], published).await;
    assert!(old.rejected() > 0 && new.unwrap().rejected() > 0, "both have worked");
    world.leave().await;
}

#[tokio::test]
async fn new_work_queue_replaces_a_retry_loop_without_loss() {
    let mut world = World::new("advice-loop").await;
    let to = |queue: &str| json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue});
    application(&world, "old", to("old.wait")).await;
    let mut back = to("old");
    back["x-message-ttl"] = json!(3_000);
    declare(&world, "old.wait", back).await;
    let wire = Wire::open(&world).await;
    let old = wire.fail("old").await;
    let advice = advice(&world).await;
    assert!(advice.contains("until the old one and its retry queues are empty"), "{advice}");
    world.start();
    let published = publishing_during(&world, async {
        let (broker, vhost) = (&world.broker, world.vhost.as_str());
        declare(&world, QUEUE, json!({"x-queue-type": "quorum"})).await;
        create_external(&world).await;
        world.ready("orders").await;
        broker.bind(vhost, "shop", "q", QUEUE, "created").await;
        broker.unbind(vhost, "shop", "q", "old").await;
    })
    .await;
    assert!(old.rejected() > 0);
    old.stop().await;
    wire.collect(&["old", QUEUE], published).await;
    world.leave().await;
}

#[tokio::test]
async fn pipeline_replaces_a_dead_letter_policy_without_loss() {
    let mut world = World::new("advice-policy").await;
    application(&world, QUEUE, json!({"x-queue-type": "quorum"})).await;
    let policy = |pattern: &str| {
        json!({
            "pattern": pattern, "definition": {"dead-letter-exchange": "failures"}, "priority": 20,
            "apply-to": "queues",
        })
    };
    let vhost = world.vhost.clone();
    let path = ["policies", vhost.as_str(), "team"];
    world.broker.put(&path, policy("^orders")).await;
    // The messages in `wait` would be lost if the advice removed that queue's policy.
    declare(&world, "wait", json!({})).await;
    let back =
        json!({"message-ttl": 5_000, "dead-letter-exchange": "shop", "dead-letter-routing-key": "created"});
    world.broker.put(&["policies", &vhost, "wait"], json!({"pattern": "^wait$", "definition": back})).await;
    world.broker.effective_policy(&vhost, "wait", "wait").await;
    world.broker.effective_policy(&world.vhost, QUEUE, "team").await;
    let advice = advice(&world).await;
    assert!(
        advice.contains("Stop the consumers of orders.queue, change the pattern of the policy"),
        "{advice}"
    );
    world.start();
    let wire = Wire::open(&world).await;
    let before = wire.fail(QUEUE).await;
    let mut after = None;
    let published = publishing_during(&world, async {
        create_external(&world).await;
        let conflict = |pipeline: &_| !is_ready(pipeline) && message(pipeline, "Ready").contains("team");
        world.until("orders", "reports the policy", conflict).await;
        assert!(!world.broker.exists("queues", &world.vhost, DLQ).await, "nothing is changed yet");
        wire.publish("", "wait", numbered(1_000_000..1_000_020)).await;
        before.stop().await;
        world.broker.put(&path, policy("^none$")).await;
        world.ready("orders").await;
        after = Some(wire.fail(QUEUE).await);
    })
    .await;
    wire.collect(&[FAILED, DLQ], published + 20).await;
    assert!(after.unwrap().rejected() > 0);
    world.leave().await;
}
