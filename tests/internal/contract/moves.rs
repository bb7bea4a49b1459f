use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use redrive_resources::conditions::ReplayReason;
use serde_json::json;

use crate::internal_tests::harness::{
    BrokerFixture, DLQ, QueueFixture, TestReplay, WORK_QUEUE, number_of, orders, wait_until,
};
use crate::internal_tests::memory_broker::ConsumerVerdict;

pub(super) async fn only_planned_messages_move_and_only_once(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..20)).await;
    let even = json!({"select": {"expression": "int(string(body)) % 2 == 0"}});
    let replay = TestReplay::plan(fixture, even.clone()).await;
    let repeated = TestReplay::plan(fixture, even).await;
    fixture.dead_letter(orders(20..30)).await;

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    assert_eq!(fixture.take_numbers(WORK_QUEUE).await, Vec::from_iter((0..20).step_by(2)));

    repeated.finish().await;

    assert_eq!(repeated.progress().replayed, 0);
    assert_eq!(fixture.count_ready(WORK_QUEUE).await, 0);
    let others = Vec::from_iter((1..20).step_by(2).chain(20..30));
    assert_eq!(fixture.take_numbers(DLQ).await, others);
}

pub(super) async fn replay_that_ends_at_its_limit_keeps_the_order_of_the_rest(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..30)).await;

    TestReplay::plan(fixture, json!({"select": {"limit": 3}, "pace": {"window": 2}})).await.finish().await;

    let moved = fixture.take_numbers(WORK_QUEUE).await;
    assert_eq!(moved.len(), 3);
    let left = fixture.take_numbers(DLQ).await;
    assert_eq!(fixture.comparable([moved, left].concat()), Vec::from_iter(0..30));
}

pub(super) async fn interleaved_selection_of_many_windows_moves_once_and_keeps_the_order_of_the_rest(
    fixture: &impl BrokerFixture,
) {
    fixture.dead_letter(orders(0..60)).await;
    let spec = json!({"select": {"expression": "int(string(body)) % 3 == 1"}, "pace": {"window": 4}});

    let outcome = TestReplay::plan(fixture, spec).await.finish().await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    let (selected, others): (Vec<_>, Vec<_>) = (0..60).partition(|number| number % 3 == 1);
    assert_eq!(fixture.take_numbers(WORK_QUEUE).await, selected);
    assert_eq!(fixture.take_numbers(DLQ).await, others);
}

pub(super) async fn kill_at_each_step_loses_nothing_and_duplicates_at_most_a_window(
    fixture: &impl BrokerFixture,
) {
    const WINDOW: usize = 4;
    fixture.dead_letter(orders(0..40)).await;
    let replay = TestReplay::plan(fixture, json!({"pace": {"window": WINDOW}})).await;

    let mut kills = 0;
    while replay.kill_at(kills as u64).await {
        kills += 1;
        fixture.expire_leases().await;
    }
    let outcome = replay.finish().await;

    assert!(kills > 6, "only {kills} workers were killed");
    let moved = fixture.take_numbers(WORK_QUEUE).await;
    let all = BTreeSet::from_iter(0..40);
    assert_eq!(BTreeSet::from_iter(moved.iter().copied()), all, "{}", outcome.message);
    assert_eq!(replay.audited_ids(), all.iter().map(|number| fixture.message_id(*number)).collect());
    assert_eq!(fixture.count_ready(DLQ).await, 0);
    let duplicates = moved.len() - all.len();
    assert!(duplicates <= kills * WINDOW, "{duplicates} duplicates after {kills} kills");
    assert!(
        duplicates as u64 <= replay.progress().duplicates_possible.unsigned_abs(),
        "{:?}",
        replay.progress()
    );
}

pub(super) async fn two_replays_at_once_move_no_message_twice(fixture: &impl BrokerFixture) {
    fixture.dead_letter(orders(0..40)).await;
    let slow = json!({"pace": {"messagesPerSecond": 40, "window": 5}});
    let first = TestReplay::plan(fixture, slow.clone()).await;
    let second = TestReplay::plan(fixture, slow).await;

    tokio::join!(Box::pin(first.finish()), Box::pin(second.finish()));

    assert_eq!(fixture.take_numbers(WORK_QUEUE).await, Vec::from_iter(0..40));
    assert_eq!(first.progress().replayed + second.progress().replayed, 40);
}

pub(super) async fn target_with_a_length_limit_loses_nothing(fixture: &impl QueueFixture) {
    fixture.dead_letter(orders(0..30)).await;
    fixture.limit_work_queue(10).await;
    let replay = TestReplay::plan(fixture, json!({})).await;
    let received = Arc::new(Mutex::new(BTreeSet::new()));
    let mut consumer = None;

    let start_consumer_late = async {
        replay.wait_for_pause().await;
        let received = received.clone();
        let handle = move |message: &_| {
            received.lock().unwrap().insert(number_of(message));
            ConsumerVerdict::Acknowledge
        };
        consumer = Some(fixture.consume(handle).await);
    };
    let outcome = replay.finish_while(start_consumer_late).await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    wait_until("the consumer has all messages", async || received.lock().unwrap().len() == 30).await;
}
