use std::collections::BTreeSet;

use redrive_resources::conditions::ReplayReason;
use serde_json::json;

use crate::internal_tests::harness::{
    BrokerFixture, DLQ, QueueFixture, TestReplay, WORK_QUEUE, number_of, orders, wait_until,
};
use crate::internal_tests::memory_broker::ConsumerVerdict;

pub(super) async fn consumer_that_fails_everything_stops_the_replay(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..100)).await;
    let _consumer = fixture.consume(|_| ConsumerVerdict::Reject).await;
    let spec = json!({"pace": {"messagesPerSecond": 10}, "guard": null});
    let replay = TestReplay::plan(fixture, spec).await;

    let cancel_when_paused = async {
        let why = replay.wait_for(|progress| progress.next_test.is_some()).await.message.unwrap();
        // After an incomplete read, the count is an upper bound.
        assert!(why.contains("failed again") || why.contains("have failed again"), "{why}");
        replay.cancel();
    };
    let outcome = replay.finish_while(cancel_when_paused).await;

    let progress = replay.progress();
    assert!(progress.replayed < 100, "{progress:?}");
    if fixture.sends_tests_first() {
        assert_eq!((progress.replayed, progress.returned), (5, Some(5)));
    } else {
        assert!(progress.returned >= Some(10), "{progress:?}");
    }
    assert!(outcome.message.contains("failed again"), "{}", outcome.message);
    wait_until("all messages are dead letters", async || fixture.count_ready(DLQ).await == 100).await;
}

/// Recovery and the adaptive pace measure traffic and load by these numbers.
pub(super) async fn counters_include_rejected_deliveries_and_counts_include_held_messages(
    fixture: &impl QueueFixture,
) {
    let broker = fixture.client();
    let activity = async |queue| broker.read_activity(fixture.vhost(), queue).await.unwrap();
    fixture.dead_letter(orders(0..5)).await;
    let fail_three = |message: &_| match number_of(message) {
        ..3 => ConsumerVerdict::Reject,
        _ => ConsumerVerdict::Acknowledge,
    };
    let _consumer = fixture.consume(fail_three).await;
    TestReplay::plan(fixture, json!({})).await.finish().await;
    wait_until("three messages have returned", async || fixture.count_ready(DLQ).await == 3).await;
    let _held = fixture.hold_one(DLQ).await;

    wait_until("the work queue has counted its deliveries", async || {
        let counted = activity(WORK_QUEUE).await;
        // A fixture may have delivered each message once more, to make it a dead letter.
        matches!(counted.delivered, 5..=10) && counted.acknowledged == 2
    })
    .await;
    wait_until("the DLQ has counted the held message", async || {
        let counted = activity(DLQ).await;
        let total = broker.count_messages(fixture.vhost(), DLQ).await.unwrap();
        counted.ready == 2 && counted.held == 1 && total == Some(3)
    })
    .await;
}

pub(super) async fn every_count_equals_the_ledger_of_the_test(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..30)).await;
    let first_twenty = Vec::from_iter((0..20).map(|number| fixture.message_id(number)));
    let spec = json!({"select": {"messageIds": first_twenty}, "guard": {"waitForReturns": "3s"}});
    let replay = TestReplay::plan(fixture, spec).await;
    let fail_three = |message: &_| match number_of(message) {
        3..6 => ConsumerVerdict::Reject,
        _ => ConsumerVerdict::Acknowledge,
    };
    let _consumer = fixture.consume(fail_three).await;

    let outcome = replay.finish().await;

    assert_eq!(replay.plan.shown.in_queue, 30);
    assert_eq!(replay.plan.shown.matching, 20);
    let progress = replay.progress();
    assert_eq!(progress.replayed, 20);
    assert_eq!(progress.audited, Some(20));
    assert_eq!(progress.returned, Some(3));
    assert_eq!(progress.failed + progress.duplicates_possible, 0);
    assert_eq!(outcome.result, ReplayReason::MessagesReturned, "{}", outcome.message);
    assert_eq!(replay.audited_ids(), BTreeSet::from_iter(first_twenty));
    // In a quorum queue, a message that arrives as a read ends can overtake the requeued ones.
    let mut left = fixture.take_numbers(DLQ).await;
    let mut returned = Vec::from_iter(left.extract_if(.., |number| *number < 20));
    returned.sort_unstable();
    assert_eq!(returned, [3, 4, 5]);
    assert_eq!(left, Vec::from_iter(20..30));
}
