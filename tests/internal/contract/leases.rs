//! The contract for a broker whose reads hide messages, and whose attributes have other types than AMQP's headers.

use redrive_resources::conditions::ReplayReason;
use redrive_testkit::sqs::{Counts, Faults, TestMessage};
use serde_json::json;

use super::content::export_and_restore;
use crate::internal_tests::harness::{
    BrokerFixture, DLQ, HoldingFixture, SqsFixture, TestReplay, WORK_QUEUE, orders, wait_until,
};

fn message_with_every_type() -> TestMessage {
    TestMessage::new(" größe\t\r\n\u{1f4e6}")
        .attribute("text", "größe")
        .typed("labelled", "String.json", "{}")
        .typed("number", "Number", "12345678901234567890123456789012345678")
        .typed("price", "Number.float", "19.99")
        .typed("bytes", "Binary.gzip", [0, 255])
        .group("tenant-7")
        .trace("Root=1-5759e988-bd862e3fe1be46a994272793")
}

/// Redrive may add one attribute.
async fn assert_unchanged(fixture: &SqsFixture, queue: &str) {
    let sent = message_with_every_type();
    let [mut received] = fixture.sqs.take(queue).await.try_into().unwrap();
    assert!(received.attributes.len() <= sent.attributes.len() + 1, "{received:?}");
    received.attributes.retain(|name, _| sent.attributes.contains_key(name));
    received.system.retain(|name, _| sent.system.contains_key(name));
    assert_eq!(TestMessage { id: String::new(), receipt: String::new(), ..received }, sent);
}

pub(super) async fn replay_keeps_body_group_trace_and_typed_attributes(fixture: &SqsFixture) {
    fixture.sqs.dead_letter(WORK_QUEUE, &[message_with_every_type()]).await;

    TestReplay::plan(fixture, json!({})).await.finish().await;

    assert_unchanged(fixture, WORK_QUEUE).await;
}

pub(super) async fn restored_export_keeps_body_group_trace_and_typed_attributes(fixture: &SqsFixture) {
    fixture.sqs.dead_letter(WORK_QUEUE, &[message_with_every_type()]).await;

    export_and_restore(fixture).await;

    assert_unchanged(fixture, DLQ).await;
}

pub(super) async fn counts_include_held_messages_and_need_no_read(fixture: &SqsFixture) {
    let broker = fixture.client();
    fixture.dead_letter(orders(0..3)).await;
    let _held = fixture.hold_one(DLQ).await;

    wait_until("the DLQ has counted the held message", async || {
        let counted = broker.read_activity(fixture.vhost(), DLQ).await.unwrap();
        let total = broker.count_messages(fixture.vhost(), DLQ).await.unwrap();
        counted.ready == 2 && counted.held == 1 && total == Some(3)
    })
    .await;

    assert_eq!(fixture.sqs.count_requests("ReceiveMessage").await, 0);
}

/// The queue is reported as empty throughout.
pub(super) async fn replay_that_meets_every_fault_moves_each_message_once(fixture: &SqsFixture) {
    let faults = Faults { late_counts: 3600, duplicates_after_delete: true, ..Faults::USUAL };
    fixture.sqs.set_faults(faults).await;
    fixture.dead_letter(orders(0..200)).await;
    fixture.client().discover(fixture.vhost()).await.unwrap();
    let replay = TestReplay::plan(fixture, json!({})).await;

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    assert_eq!(replay.progress().replayed, 200);
    assert_eq!(fixture.take_numbers(WORK_QUEUE).await, Vec::from_iter(0..200));
    assert_eq!(fixture.sqs.counts(DLQ).await, Counts { visible: 0, hidden: 0 });
    let occurred = fixture.sqs.occurred_faults().await;
    for fault in json!(faults).as_object().unwrap().keys() {
        assert!(occurred.contains_key(fault), "no {fault} among {occurred:?}");
    }
}
