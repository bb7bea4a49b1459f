//! A stream to which the application publishes its own dead letters.

use redrive_testkit::nats::{Nats, TestMessage};
use rstest::rstest;
use serde_json::json;

use crate::orders::{Orders, STREAM, SUBJECT, UNATTENDED};
use crate::printed::Printed;

const DLQ: &str = "ORDERS_DLQ";

/// Only the first of the two dead letters has its subject in a header.
async fn with_dead_letters(retention: &str) -> Orders {
    let orders =
        Orders::without_pipeline(Nats::start().await, json!({"retention": retention}), json!({})).await;
    orders.nats.create_stream(DLQ, json!({"subjects": ["dlq.>"], "retention": retention})).await;
    let named = TestMessage::new("dlq.billing", "named")
        .with_header("x-original-subject", SUBJECT)
        .with_header("x-dead-letter-reason", "no currency");
    orders.nats.publish(&[named, TestMessage::new("dlq.orders.paid", "bare")]).await;
    orders
}

fn run(orders: &Orders, command: &str, flags: &[&str]) -> Printed {
    Printed::of(orders.redrive(&[command, "--broker", &orders.nats.url(), "--queue", DLQ]).args(flags))
}

fn replay(orders: &Orders, flags: &[&str]) -> Printed {
    run(orders, "replay", &[&UNATTENDED, flags].concat())
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn messages_return_to_their_subjects_after_a_discard_and_a_restore(
    #[values("limits", "workqueue")] retention: &str,
) {
    let orders = with_dead_letters(retention).await;
    Printed::of(&mut orders.redrive(&["status", "--broker", &orders.nats.url()])).has(DLQ);
    run(&orders, "inspect", &[]).succeeds().has("no currency");
    run(&orders, "replay", &["--yes", "--to=discard", "--archive=archive.jsonl"]).succeeds();
    assert_eq!(orders.nats.count(DLQ).await, 0);
    run(&orders, "restore", &["archive.jsonl"]).succeeds();

    replay(&orders, &[]).fails().has("no original subject");
    std::fs::write(orders.directory.path().join("row.yaml"), "frameworkHeaders: {workQueue: dlq.>}").unwrap();
    replay(&orders, &["--framework-headers=row.yaml"]).succeeds();

    let replayed = orders.nats.messages(STREAM).await;
    assert_eq!(Vec::from_iter(replayed.iter().map(|message| &message.subject)), [SUBJECT, "orders.paid"]);
    assert_eq!(replayed[0].header("x-original-subject"), None);
    assert_eq!(orders.nats.count(DLQ).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn subject_with_two_consumers_needs_a_target_and_consent() {
    let orders = with_dead_letters("limits").await;
    orders.nats.create_consumer(STREAM, "shipping", json!({})).await;

    replay(&orders, &[]).fails().has("--to queue:");
    replay(&orders, &["--to=queue:ORDERS/billing"]).fails().has("--allow-fanout");
    assert_eq!(orders.nats.count(STREAM).await, 0);
    replay(&orders, &["--to=queue:ORDERS/billing", "--allow-fanout", "--routing-key", SUBJECT]).succeeds();

    assert_eq!(orders.take_replayed().await, ["named"]);
}

#[rstest]
#[case::full(json!({"max_msgs": 3}), "raise its max_msgs")]
#[case::full_subject(json!({"max_msgs_per_subject": 2}), "raise its max_msgs_per_subject")]
#[case::known_id(json!({"duplicate_window": 3_600_000_000_000_u64}), "duplicate_window")]
#[tokio::test(flavor = "multi_thread")]
async fn replay_is_refused_if_a_second_failure_can_lose_a_message(
    #[case] change: serde_json::Value,
    #[case] wanted: &str,
) {
    let orders = with_dead_letters("workqueue").await;
    let with_id = TestMessage::new("dlq.billing", "new").with_header("Nats-Msg-Id", "order-1");
    orders.nats.publish(&[with_id.with_header("x-original-subject", SUBJECT)]).await;
    orders.nats.update_stream(DLQ, change).await;

    replay(&orders, &[]).fails().has(wanted);

    assert_eq!(orders.nats.count(DLQ).await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_waits_until_the_stream_takes_a_second_failure_with_the_same_id() {
    let orders = Orders::without_pipeline(Nats::start().await, json!({}), json!({})).await;
    orders
        .nats
        .create_stream(DLQ, json!({"subjects": ["dlq.>"], "duplicate_window": 5_000_000_000_u64}))
        .await;
    let failure = [TestMessage::new("dlq.billing", "order")
        .with_header("Nats-Msg-Id", "order-1")
        .with_header("x-original-subject", SUBJECT)];
    orders.nats.publish(&failure).await;

    replay(&orders, &[]).succeeds();
    orders.nats.publish(&failure).await;

    assert_eq!([orders.nats.count(STREAM).await, orders.nats.count(DLQ).await], [1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_message_keeps_its_id_and_is_not_replayed_together_with_its_copy() {
    let orders = with_dead_letters("limits").await;
    let with_id = TestMessage::new("dlq.billing", "new").with_header("Nats-Msg-Id", "order-1");
    orders.nats.publish(&[with_id.with_header("x-original-subject", SUBJECT)]).await;
    let export = run(&orders, "export", &["--message-id=order-1"]).succeeds().out;
    std::fs::write(orders.directory.path().join("export.jsonl"), export).unwrap();
    run(&orders, "restore", &["export.jsonl", "--allow-duplicates"]).succeeds();

    replay(&orders, &["--message-id=order-1"]).fails().has("keeps only one");
}
