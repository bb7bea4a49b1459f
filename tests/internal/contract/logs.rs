//! What a log promises in place of the tests that only queues run.

use redrive_resources::conditions::ReplayReason;
use redrive_testkit::kafka::TestRecord;
use serde_json::json;

use super::content::export_and_restore;
use crate::internal_tests::harness::{
    BrokerFixture, DLQ, KafkaFixture, TestReplay, WORK_QUEUE, orders, wait_until,
};
use crate::internal_tests::memory_broker::ConsumerVerdict;

/// Has a binary key, no value, and headers that are repeated, empty, null and not sorted.
fn unusual_record() -> TestRecord {
    let record = TestRecord { headers: vec![("null".to_owned(), None)], ..TestRecord::default() };
    let record = record.header("kafka_dlt-original-topic", WORK_QUEUE);
    record.key([0, 255]).header("twice", "größe").header("empty", "").header("twice", [255, 0])
}

/// Compares everything except the headers that Redrive adds.
fn assert_record(mut received: TestRecord, expected: &TestRecord) {
    received.headers.retain(|(name, _)| !name.starts_with("x-"));
    assert_eq!(TestRecord { offset: 0, timestamp: None, ..received }, *expected);
}

pub(super) async fn replay_keeps_keys_nulls_and_repeated_headers(fixture: &KafkaFixture) {
    fixture.kafka.produce(DLQ, &[unusual_record()]).await;

    TestReplay::plan(fixture, json!({"select": {"outdated": "Include"}})).await.finish().await;

    let [received] = fixture.kafka.records(WORK_QUEUE).await.try_into().unwrap();
    let mut without_origin = unusual_record();
    without_origin.headers.retain(|(name, _)| name != "kafka_dlt-original-topic");
    assert_record(received, &without_origin);
}

pub(super) async fn restored_export_keeps_keys_nulls_and_repeated_headers(fixture: &KafkaFixture) {
    fixture.kafka.produce(DLQ, &[unusual_record()]).await;

    export_and_restore(fixture).await;

    let [restored] = fixture.kafka.records(DLQ).await.try_into().unwrap();
    assert_eq!(restored.offset, 1);
    assert_record(restored, &unusual_record());
}

/// The scan limit would end each read that does not seek.
pub(super) async fn record_with_a_named_offset_is_the_only_one_read_and_its_return_is_counted(
    fixture: &KafkaFixture,
) {
    fixture.dead_letter(orders(0..20)).await;
    let _consumer = fixture.consume(|_| ConsumerVerdict::Reject).await;
    let select = json!({"messageIds": ["0:15", "0:99", "7:1", "order"], "scanLimit": 5});
    let replay =
        TestReplay::plan(fixture, json!({"select": select, "guard": {"waitForReturns": "1s"}})).await;

    let outcome = replay.finish().await;

    assert_eq!((replay.plan.shown.matching, replay.plan.shown.in_queue), (1, 20));
    assert_eq!(outcome.result, ReplayReason::MessagesReturned, "{}", outcome.message);
    assert_eq!((replay.progress().examined, replay.progress().returned), (1, Some(1)));
}

pub(super) async fn read_ends_when_it_has_found_its_plan(fixture: &KafkaFixture) {
    fixture.dead_letter(orders(0..100)).await;
    let spec = json!({"select": {"expression": "int(string(body)) == 3"}, "pace": {"window": 5}});
    let replay = TestReplay::plan(fixture, spec).await;

    assert_eq!(replay.finish().await.result, ReplayReason::Completed);

    assert_eq!(fixture.take_numbers(WORK_QUEUE).await, [3]);
    assert!(replay.progress().examined <= 10, "{:?}", replay.progress());
}

/// Recovery and the adaptive pace draw their evidence from these numbers.
pub(super) async fn counters_follow_the_commits_of_the_consumer_group(fixture: &KafkaFixture) {
    let broker = fixture.client();
    fixture.dead_letter(orders(0..5)).await;
    let _consumer = fixture.consume(|_| ConsumerVerdict::Acknowledge).await;

    TestReplay::plan(fixture, json!({"select": {"limit": 3}})).await.finish().await;

    wait_until("the group has committed", async || {
        let counted = broker.read_activity(fixture.vhost(), WORK_QUEUE).await.unwrap();
        counted.delivered == 3 && counted.ready == 0
    })
    .await;
    assert_eq!(broker.count_messages(fixture.vhost(), DLQ).await.unwrap(), Some(2));
}
