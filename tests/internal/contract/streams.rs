//! What a stream with a collector promises in place of the tests that only queues run.

use redrive_testkit::nats::{Answer, TestMessage};
use serde_json::json;

use super::content::export_and_restore;
use crate::internal_tests::harness::{
    BrokerFixture, NatsFixture, ROUTING_KEY, TestReplay, orders, wait_until,
};

/// Has a binary body, and headers that are repeated, empty, and differ only in case.
fn unusual_message() -> TestMessage {
    TestMessage::new(ROUTING_KEY, Vec::from_iter(0..=u8::MAX))
        .with_header("Twice", "a: b")
        .with_header("empty", "")
        .with_header("twice", "größe")
        .with_header("twice", "1")
}

/// Compares everything except the headers that Redrive adds.
async fn assert_replayed_unchanged(fixture: &NatsFixture) {
    TestReplay::plan(fixture, json!({})).await.finish().await;

    let [mut received] = fixture.take_replayed().await.try_into().unwrap();
    received.headers.retain(|(name, _)| !name.starts_with("x-") && name != "Nats-Msg-Id");
    assert_eq!(TestMessage { sequence: 0, ..received }, unusual_message());
}

pub(super) async fn replay_keeps_body_subject_and_repeated_headers(fixture: &NatsFixture) {
    fixture.fail(&[unusual_message()]).await;

    assert_replayed_unchanged(fixture).await;
}

pub(super) async fn restored_export_keeps_body_subject_and_repeated_headers(fixture: &NatsFixture) {
    fixture.fail(&[unusual_message()]).await;

    export_and_restore(fixture).await;

    assert_replayed_unchanged(fixture).await;
}

pub(super) async fn counts_include_held_messages_and_uncollected_failures(fixture: &NatsFixture) {
    let broker = fixture.client();
    let count = async |queue| broker.count_messages(fixture.vhost(), queue).await.unwrap();
    fixture.dead_letter(orders(0..5)).await;
    TestReplay::plan(fixture, json!({})).await.finish().await;

    let fail_two = |message: &TestMessage| match message.text().as_str() {
        "0" | "1" => Answer::Nak,
        _ => Answer::Hold,
    };
    fixture.nats.drain(NatsFixture::STREAM, NatsFixture::CONSUMER, fail_two).await;

    assert_eq!(count(fixture.work_queue_name()).await, Some(3));
    wait_until("the failures are counted", async || count(fixture.dlq_name()).await == Some(2)).await;
}
