//! Every planned message is moved, stays, or is reported as gone.

use redrive_resources::conditions::ReplayReason;
use rstest::rstest;
use serde_json::json;

use super::{assert_all_ready_in_order, with_dead_letters};
use crate::internal_tests::harness::{BrokerFixture, DLQ, TestReplay, WORK_QUEUE, numbers_of, order, orders};

#[tokio::test(start_paused = true)]
async fn limit_moves_the_oldest_messages() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, json!({"select": {"limit": 3}, "pace": {"window": 1}})).await;

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::Completed);
    assert!(outcome.message.contains("up to the limit of 3"), "{}", outcome.message);
    assert_eq!(replay.progress().replayed, 3);
    assert_all_ready_in_order(&fixture, 50);
}

#[rstest]
#[case::into_an_empty_queue(0)]
#[case::behind_newer_dead_letters(60)]
#[tokio::test(start_paused = true)]
async fn purge_between_plan_and_start_is_reported(#[case] newer: u32) {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    fixture.broker.take_ready(DLQ);
    fixture.dead_letter(orders(50..50 + newer)).await;

    assert_eq!(replay.finish().await.result, ReplayReason::CompletedWithFailures);
    assert_eq!(replay.progress().disappeared, Some(50));
    assert_eq!(fixture.broker.count_ready(DLQ), u64::from(newer));
}

#[tokio::test(start_paused = true)]
async fn purge_during_a_replay_is_reported() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1, "window": 2}})).await;
    let mut purged = 0;

    let purge = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        purged = i64::try_from(fixture.broker.take_ready(DLQ).len()).unwrap();
    };

    assert_eq!(replay.finish_while(purge).await.result, ReplayReason::CompletedWithFailures);
    assert_eq!(replay.progress().disappeared, Some(purged));
    assert_eq!(replay.progress().replayed, 50 - purged);
}

#[tokio::test(start_paused = true)]
async fn messages_that_another_replay_has_moved_are_no_longer_in_the_queue() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    TestReplay::plan(&fixture, json!({"select": {"limit": 10}})).await.finish().await;

    let outcome = replay.finish().await;

    let counts = "40 of 50 planned messages were moved; 10 no longer in the queue";
    assert!(outcome.message.starts_with(counts), "{}", outcome.message);
    assert_all_ready_in_order(&fixture, 50);
}

#[tokio::test(start_paused = true)]
async fn planned_message_that_another_reader_holds_is_not_reported_as_gone() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    let _held = fixture.broker.hold_one(DLQ);

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::CompletedWithFailures);
    assert_eq!(replay.progress().replayed, 4);
    assert_eq!(replay.progress().disappeared, None, "{}", outcome.message);
}

#[tokio::test(start_paused = true)]
async fn discard_leaves_messages_that_arrived_after_the_plan() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({"to": {"discard": {}}, "guard": null})).await;
    fixture.dead_letter(orders(5..8)).await;

    assert_eq!(replay.finish().await.result, ReplayReason::Completed);
    assert_eq!(numbers_of(&fixture.broker.messages(DLQ)), [5, 6, 7]);
    assert_eq!(fixture.broker.count_ready(WORK_QUEUE), 0);
    assert_eq!(replay.audited().len(), 5);
}

#[tokio::test(start_paused = true)]
async fn only_as_many_equal_messages_move_as_were_planned() {
    let fixture = with_dead_letters(0).await;
    fixture.dead_letter(vec![order(1); 3]).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    fixture.dead_letter(vec![order(1); 2]).await;

    replay.finish().await;

    assert_eq!(fixture.broker.count_ready(WORK_QUEUE), 3);
    assert_eq!(fixture.broker.count_ready(DLQ), 2);
}
