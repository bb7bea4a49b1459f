use std::collections::BTreeSet;

use serde_json::json;

use crate::api::conditions::ReplayReason;
use crate::brokers::memory::ConsumerVerdict;
use crate::internal_tests::harness::{
    BrokerFixture, DLQ, TestReplay, number_of, numbers_of, orders, wait_until,
};

pub(super) async fn consumer_that_fails_everything_stops_the_replay(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..100)).await;
    let _consumer = fixture.consume(|_| ConsumerVerdict::Reject).await;
    let spec = json!({"pace": {"messagesPerSecond": 10}, "guard": {"waitForReturns": "10s"}});
    let replay = TestReplay::plan(fixture, spec).await;

    let cancel_when_paused = async {
        let why = replay.wait_for_pause().await;
        assert!(why.contains("came back"), "{why}");
        replay.cancel();
    };
    let outcome = replay.finish_while(cancel_when_paused).await;

    let progress = replay.progress();
    assert!(progress.replayed < 100, "{progress:?}");
    assert!(progress.returned >= Some(10), "{progress:?}");
    assert!(outcome.message.contains("failed again"), "{}", outcome.message);
    wait_until("all messages are dead letters", async || fixture.count_ready(DLQ).await == 100).await;
}

pub(super) async fn every_count_equals_the_ledger_of_the_test(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..30)).await;
    let first_twenty = Vec::from_iter((0..20).map(|number| format!("order-{number}")));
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
    assert_eq!(replay.audited(), BTreeSet::from_iter(0..20));
    assert_eq!(numbers_of(&fixture.take_ready(DLQ).await), Vec::from_iter((20..30).chain(3..6)));
}
