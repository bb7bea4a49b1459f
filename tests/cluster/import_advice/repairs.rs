//! Advice that keeps the work queue, and changes the queues or policies around it.

use rstest::rstest;
use serde_json::{Value, json};

use super::{DLQ, FAILED, QUEUE, advice, application, create_external, declare, publishing_during};
use crate::import::{apply, run_import};
use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::world::World;

const RETRIES: &str = "orders.queue.retry.1";

/// The ids of the messages that are already queued when the migration starts. They are above all other ids.
const WAITING: std::ops::Range<usize> = 1_000_000..1_000_020;

fn dead_letters_to(queue: &str) -> Value {
    json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue})
}

fn retry_after(millis: u64) -> Value {
    json!({"x-message-ttl": millis, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": QUEUE})
}

/// An application with its work queue, and a running operator.
async fn started(arguments: Value) -> (World, Wire) {
    let mut world = World::new("advice").await;
    application(&world, QUEUE, arguments).await;
    world.broker.delete(&["exchanges", &world.vhost, "failures"]).await;
    world.start();
    let wire = Wire::open(&world).await;
    (world, wire)
}

async fn assert_advice(world: &World, text: &str) {
    let advice = advice(world).await;
    assert!(advice.contains(text), "{advice}");
}

async fn delete_once_empty(world: &World, wire: &Wire, queue: &str) {
    eventually("the queue is empty", async || match wire.ready(queue).await {
        0 => Ok(()),
        left => Err(format!("{left} in {queue}")),
    })
    .await;
    world.broker.delete(&["queues", &world.vhost, queue]).await;
}

/// Imports the vhost, asserts that the import describes every object, and applies its only pipeline.
async fn import_again(world: &World) {
    let (manifests, report, _) = run_import(world, &["--work-queue", QUEUE]).await;
    assert!(!report.contains("Not described"), "{report}");
    assert_eq!(manifests.len(), 1, "{manifests:?}");
    apply(world, &manifests[0]).await;
}

#[rstest]
#[case::through_an_exchange(
    "lead back through the exchange",
    &[("wait", json!({"x-message-ttl": 2_000, "x-dead-letter-exchange": "shop", "x-dead-letter-routing-key": "created"}))]
)]
#[case::without_a_template("numbered names", &[("soon", retry_after(1_000)), ("later", retry_after(2_000))])]
#[tokio::test]
async fn new_retry_queues_replace_old_ones(#[case] finding: &str, #[case] old: &[(&str, Value)]) {
    let (world, wire) = started(dead_letters_to(FAILED)).await;
    for (queue, arguments) in old {
        declare(&world, queue, arguments.clone()).await;
    }
    let _consumer = wire.fail(QUEUE).await;
    assert_advice(&world, finding).await;
    assert_advice(&world, "let the application publish to them, and delete the old ones once they are empty")
        .await;
    let middle = WAITING.start + WAITING.len() / 2;
    let published = publishing_during(&world, async {
        wire.publish("", old[0].0, numbered(WAITING.start..middle)).await;
        declare(&world, RETRIES, retry_after(2_000)).await;
        wire.publish("", RETRIES, numbered(middle..WAITING.end)).await;
        for (queue, _) in old {
            delete_once_empty(&world, &wire, queue).await;
        }
        import_again(&world).await;
    })
    .await;
    wire.collect(&[FAILED], published + WAITING.len()).await;
    world.leave().await;
}

#[tokio::test]
async fn a_pipeline_replaces_a_retry_queue_whose_messages_have_their_own_ttl() {
    let (world, wire) = started(json!({"x-queue-type": "quorum"})).await;
    declare(&world, "orders.retry", dead_letters_to(QUEUE)).await;
    assert_advice(&world, "Let the application reject failed messages").await;
    let mut consumer = None;
    let published = publishing_during(&world, async {
        let waiting = numbered(WAITING).into_iter().map(|message| message.with_expiration("2000".into()));
        wire.publish("", "orders.retry", waiting.collect()).await;
        create_external(&world).await;
        world.ready("orders").await;
        consumer = Some(wire.fail(QUEUE).await);
        delete_once_empty(&world, &wire, "orders.retry").await;
    })
    .await;
    wire.collect(&[DLQ], published + WAITING.len()).await;
    world.leave().await;
}

/// As MassTransit declares its queues with `SetQuorumQueue`.
#[tokio::test]
async fn an_error_queue_is_declared_again_with_the_arguments_of_a_dlq() {
    const ERRORS: &str = "orders.queue_error";
    let (world, wire) = started(json!({"x-queue-type": "quorum"})).await;
    world.broker.delete(&["queues", &world.vhost, FAILED]).await;
    world.broker.put(&["exchanges", &world.vhost, ERRORS], json!({"type": "fanout", "durable": true})).await;
    let declare_errors = async |arguments| {
        declare(&world, ERRORS, arguments).await;
        world.broker.bind(&world.vhost, ERRORS, "q", ERRORS, "").await;
    };
    declare_errors(json!({"x-queue-type": "quorum"})).await;
    wire.publish(ERRORS, "", numbered(WAITING)).await;
    assert_advice(&world, "x-delivery-limit is none instead of -1").await;
    assert_advice(&world, "stop the clients that publish or dead-letter to it").await;
    let mut consumer = None;
    let published = publishing_during(&world, async {
        assert_eq!(wire.drain(ERRORS).await.len(), WAITING.len());
        delete_once_empty(&world, &wire, ERRORS).await;
        declare_errors(
            json!({"x-queue-type": "quorum", "x-delivery-limit": -1, "x-overflow": "reject-publish"}),
        )
        .await;
        import_again(&world).await;
        consumer = Some(wire.fail(QUEUE).await);
    })
    .await;
    wire.collect(&[ERRORS], published).await;
    world.leave().await;
}

#[tokio::test]
async fn a_policy_that_would_delete_queues_gets_another_pattern() {
    let (world, wire) = started(dead_letters_to(FAILED)).await;
    let expire = async |pattern: &str| {
        let policy = json!({"pattern": pattern, "definition": {"expires": 3_600_000}, "priority": 20, "apply-to": "queues"});
        world.broker.put(&["policies", &world.vhost, "idle"], policy).await;
    };
    expire(".*").await;
    let _consumer = wire.fail(QUEUE).await;
    assert_advice(&world, "change the pattern of that policy").await;
    let published = publishing_during(&world, async {
        expire("^temporary").await;
        import_again(&world).await;
    })
    .await;
    wire.collect(&[FAILED], published).await;
    world.leave().await;
}

#[tokio::test]
async fn a_missing_work_queue_is_declared_while_messages_wait_for_it() {
    let (world, wire) = started(json!({})).await;
    world.broker.delete(&["queues", &world.vhost, QUEUE]).await;
    declare(&world, RETRIES, retry_after(3_600_000)).await;
    wire.publish("", RETRIES, numbered(WAITING)).await;
    assert_advice(&world, "Declare the missing queue").await;
    declare(&world, QUEUE, dead_letters_to(FAILED)).await;
    let _consumer = wire.fail(QUEUE).await;
    import_again(&world).await;
    assert_eq!(wire.ready(RETRIES).await, WAITING.len());
    world.leave().await;
}
