//! Drift that Redrive can't repair, caused manually on a real broker. It blocks the pipeline and is reported once.

use std::time::Duration;

use rstest::rstest;
use serde_json::{Value, json};

use crate::drift_kinds::Becomes::{Blocked, Repaired};
use crate::drift_kinds::Table;
use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::world::{World, describe, verdict};

#[rstest]
#[tokio::test]
async fn foreign_policy_blocks_the_pipeline_and_its_key_is_reported(#[values("43", "40")] version: &str) {
    let mut table = Table::new(version, "kinds-danger").await;
    let contents = table.contents().await;
    let shadowed = Blocked("PolicyShadowed");
    let keys = [
        // A harmless key, in a policy that overrides Redrive's policy.
        (
            "policies",
            r"^orders\.queue$",
            json!({"consumer-timeout": 3_600_000}),
            "overrides Redrive's policy",
        ),
        ("policies", r"retry\.0$", json!({"expires": 3_600_000}), "sets expires"),
        ("policies", r"retry\.0$", json!({"message-ttl": 999}), "sets message-ttl"),
        ("policies", r"retry\.0$", json!({"overflow": "drop-head"}), "sets overflow"),
        ("policies", r"retry\.0$", json!({"delivery-limit": 5}), "sets delivery-limit"),
        ("policies", r"retry\.0$", json!({"dead-letter-routing-key": "x"}), "sets dead-letter-routing-key"),
        // One policy is one finding, however many queues it matches.
        (
            "policies",
            "retry",
            json!({"expires": 3_600_000}),
            "queues orders.queue.retry.0, orders.queue.retry.1: policy",
        ),
        ("operator-policies", r"dlq$", json!({"message-ttl": 3_600_000}), "operator policy"),
        ("operator-policies", r"retry\.1$", json!({"expires": 3_600_000}), "operator policy"),
        ("operator-policies", r"^orders\.queue$", json!({"delivery-limit": 4}), "operator policy"),
    ];
    for (kind, pattern, definition, text) in keys {
        table.put_policy(kind, pattern, "queues", definition).await;
        table.finds(text, shadowed).await;
        table.delete(kind, "theirs").await;
        table.is_well().await;
    }
    // An alternate exchange would divert messages that the retry queue must hold. A recurrence is reported again.
    for _ in 0..2 {
        let definition = json!({"alternate-exchange": "amq.fanout"});
        table.put_policy("policies", r"return\.0$", "exchanges", definition).await;
        table.finds("sets alternate-exchange", shadowed).await;
        table.delete("policies", "theirs").await;
        table.is_well().await;
    }
    assert_eq!(table.contents().await, contents, "nothing was written for all that");
    table.world.leave().await;
}

#[tokio::test]
async fn policy_with_a_dead_letter_exchange_on_the_dlq_blocks_the_pipeline() {
    let mut world = World::new("kinds-dlq").await;
    world.start();
    // With default settings Redrive sets no policy on the DLQ that would take precedence.
    world.create_ready("orders", json!({})).await;
    let mut table = Table { world, findings: 0 };
    table.put_policy("policies", "dlq$", "queues", json!({"dead-letter-exchange": "orders.exchange"})).await;
    table.finds("sets dead-letter-exchange", Blocked("PolicyShadowed")).await;
    table.delete("policies", "theirs").await;
    table.is_well().await;
    table.world.leave().await;
}

#[rstest]
#[tokio::test]
async fn object_replaced_with_another_type_blocks_or_gets_a_new_generation(
    #[values("43", "40")] version: &str,
) {
    let mut table = Table::new(version, "kinds-type").await;
    let mismatch = Blocked("ArgumentMismatch");

    // Objects whose names clients use are neither renamed nor deleted.
    let replaced = [
        (
            "queues",
            "orders.queue.dlq",
            json!({"arguments": {"x-queue-type": "classic"}}),
            "x-queue-type is classic instead of quorum",
        ),
        (
            "queues",
            "orders.queue",
            json!({"arguments": {"x-queue-type": "classic"}}),
            "x-queue-type is classic instead of quorum",
        ),
        ("exchanges", "orders.queue.dlx", json!({"type": "topic"}), "type is topic instead of fanout"),
        ("exchanges", "orders.queue.return.0", json!({"type": "direct"}), "type is direct instead of fanout"),
        ("exchanges", "orders.exchange", json!({"type": "direct"}), "type is direct instead of topic"),
    ];
    for (kind, name, changes, how) in replaced {
        let singular = kind.strip_suffix('s').unwrap();
        table.again(kind, name, changes).await;
        table.finds(&format!("{singular} {name}: {how}"), mismatch).await;
        // After a manual deletion, Redrive declares the correct object.
        table.delete(kind, name).await;
        table.finds(&format!("{singular} {name} is missing"), Repaired).await;
    }

    // Internal objects get a new generation, and the foreign object is kept.
    table.again("queues", "orders.queue.retry.0", json!({"arguments": {"x-queue-type": "classic"}})).await;
    table
        .finds("queue orders.queue.retry.0 was replaced by another user; its messages are lost: x-queue-type is classic", Repaired)
        .await;
    table.again("exchanges", "orders.queue.dlx.guard", json!({"type": "direct"})).await;
    table
        .finds(
            "exchange orders.queue.dlx.guard was replaced by another user: type is direct instead of headers",
            Repaired,
        )
        .await;
    let theirs = table.world.broker.queue(&table.world.vhost, "orders.queue.retry.0").await;
    assert_eq!(theirs["type"], "classic");
    table.world.leave().await;
}

#[rstest]
#[case::on_4_3("43")]
#[case::differs_on_4_0("40")]
#[tokio::test]
async fn consumer_on_a_retry_queue_is_reported_with_its_user(#[case] version: &str) {
    let mut table = Table::new(version, "kinds-consumer").await;
    let user = table.world.broker.user.clone();
    // Without the tag `monitoring`, the broker reports a consumer but not its user.
    let who = if version == "43" {
        table.world.stop().await;
        table.world.as_user("pass", "policymaker,monitoring", ".*").await;
        // The broker lists a new consumer's user after a short delay, which this poll interval covers.
        table.world.settings.poll_interval = Duration::from_secs(4);
        table.world.start();
        Some(user)
    } else {
        None
    };
    let wire = Wire::open(&table.world).await;
    // Consumers on the work queue and the DLQ are not reported.
    let on_source = wire.fail("orders.queue").await;
    let on_dlq = wire.fail("orders.queue.dlq").await;
    let consumer = wire.fail("orders.queue.retry.0").await;
    let told = who.as_ref().map_or_else(|| "a client".to_owned(), |user| format!("the user {user}"));
    let text = format!("queue orders.queue.retry.0: {told} consumes from this retry queue");
    table.finds(&text, Blocked("Blocked")).await;
    let drift = table.world.get("orders").await.status.unwrap().drift.unwrap();
    assert_eq!(drift.last.unwrap().by, who);
    // Edits are still applied.
    table.world.edit("orders", json!({"source": {"deliveryLimit": 6}})).await;
    let generation = table.world.get("orders").await.metadata.generation;
    table
        .world
        .until("orders", "carries the edit out", |pipeline| {
            pipeline.status.as_ref().and_then(|status| status.applied_generation) == generation
        })
        .await;
    consumer.stop().await;
    table.is_well().await;
    on_source.stop().await;
    on_dlq.stop().await;
    table.world.leave().await;
}

#[rstest]
#[tokio::test]
async fn stuck_dead_letters_are_reported(#[values("43", "40")] version: &str) {
    let mut world = World::on(version, "kinds-stuck").await;
    // Longer than the broker takes to update its message counts.
    world.settings.stuck_after = Duration::from_secs(8);
    world.start();
    let spec = json!({"retry": {"mode": "None", "delays": null}, "deadLetter": {"maxLength": 1}});
    world.create_ready("orders", spec).await;
    let mut table = Table { world, findings: 0 };
    let wire = Wire::open(&table.world).await;
    let consumer = wire.fail("orders.queue").await;
    wire.publish("orders.exchange", "created", numbered(0..40)).await;
    eventually("all are rejected", async || match consumer.rejected() {
        40 => Ok(()),
        rejected => Err(format!("{rejected}")),
    })
    .await;
    table
        .finds("queue orders.queue: its dead letters are held and do not move", Blocked("DeadLettersStuck"))
        .await;
    // A restarted operator keeps the condition, although its own timer has not expired.
    table.world.stop().await;
    table.world.settings.stuck_after = Duration::from_secs(3_600);
    table.world.start();
    table.world.looked_at(4).await;
    let pipeline = table.world.get("orders").await;
    assert_eq!(verdict(&pipeline, "Ready"), "False DeadLettersStuck", "{}", describe(&pipeline));
    assert_eq!(table.events().await.len(), table.findings);
    // The work queue holds the stuck messages. Deleting it loses them and clears the condition.
    table.delete("queues", "orders.queue").await;
    table.finds("queue orders.queue is missing; its messages are lost", Repaired).await;
    table.world.leave().await;
}

#[rstest]
#[tokio::test]
async fn changes_to_an_external_work_queue_are_reported(#[values("43", "40")] version: &str) {
    let mut world = World::on(version, "kinds-external").await;
    let (broker, vhost) = (world.broker.clone(), world.vhost.clone());
    let declare = async |arguments: Value| {
        let body = json!({"durable": true, "arguments": arguments});
        broker.put(&["queues", &vhost, "orders.queue"], body).await;
    };
    declare(json!({"x-queue-type": "quorum"})).await;
    world.start();
    world.create_ready("orders", json!({"source": {"ownership": "External"}})).await;
    let contents = broker.contents(&vhost).await;
    let mut table = Table { world, findings: 0 };

    // Without Redrive's policy the queue's dead letters would be lost.
    let policy = table.policy("source").await;
    table.delete("policies", &policy).await;
    table.finds("until it applies, rejected messages are lost", Repaired).await;
    // The application's own policy, which Redrive's policy would override.
    let own = json!({"pattern": r"^orders\.queue$", "definition": {"max-length": 1_000}, "priority": 1, "apply-to": "queues"});
    broker.put(&["policies", &vhost, "own"], own).await;
    table
        .finds(
            "has the policy \"own\" with max-length, which Redrive's policy would override",
            Blocked("PolicyConflict"),
        )
        .await;
    table.delete("policies", "own").await;
    table.is_well().await;

    table.delete("queues", "orders.queue").await;
    table.finds("queue orders.queue: does not exist", Blocked("Blocked")).await;
    declare(json!({"x-queue-type": "quorum"})).await;
    let text = "queue orders.queue was deleted and declared again by another user; its messages are lost";
    table.finds(text, Repaired).await;
    assert_eq!(broker.contents(&vhost).await, contents);

    // A queue argument takes precedence over any policy.
    let arguments = json!({"x-queue-type": "quorum", "x-dead-letter-exchange": "amq.fanout"});
    table.again("queues", "orders.queue", json!({"arguments": arguments})).await;
    table
        .finds("queue orders.queue: has the argument x-dead-letter-exchange", Blocked("PolicyConflict"))
        .await;
    table.world.leave().await;
}
