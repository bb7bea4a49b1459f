//! Workers that die, and services that fail.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use redrive_resources::conditions::ReplayReason;
use rstest::rstest;
use serde_json::json;
use tokio::time::sleep;

use super::{assert_all_ready_in_order, present_numbers, with_dead_letters};
use crate::internal_tests::harness::{BrokerFixture, DLQ, TestReplay, WORK_QUEUE, numbers_of, orders};

#[rstest]
#[case::at_full_speed(100_000)]
#[case::throttled(4)]
#[tokio::test(start_paused = true)]
async fn one_kill_at_any_step_duplicates_at_most_a_window(#[case] rate: u32) {
    for step in 0.. {
        let fixture = with_dead_letters(12).await;
        let replay =
            TestReplay::plan(&fixture, json!({"pace": {"window": 3, "messagesPerSecond": rate}})).await;
        if !replay.kill_at(step).await {
            assert!(step > 6, "the replay has only {step} steps");
            return;
        }
        assert_eq!(present_numbers(&fixture), BTreeSet::from_iter(0..12), "step {step}");
        let left = BTreeSet::from_iter(numbers_of(&fixture.broker.messages(DLQ)));
        assert_eq!(&replay.audited() | &left, BTreeSet::from_iter(0..12), "step {step}");

        let outcome = replay.finish().await;

        let moved = fixture.broker.count_ready(WORK_QUEUE);
        assert!((12..=15).contains(&moved), "step {step}: {moved} messages");
        assert!(moved - 12 <= replay.progress().duplicates_possible.unsigned_abs(), "step {step}");
        assert_eq!(fixture.broker.count_ready(DLQ), 0, "step {step}: {}", outcome.message);
    }
}

#[tokio::test(start_paused = true)]
async fn outage_at_any_moment_pauses_the_replay_and_loses_nothing() {
    for milliseconds in (0..600).step_by(31) {
        let fixture = with_dead_letters(50).await;
        let replay =
            TestReplay::plan(&fixture, json!({"pace": {"window": 5, "messagesPerSecond": 100}})).await;

        let outage = async {
            sleep(Duration::from_millis(milliseconds)).await;
            fixture.broker.set_down(true);
            sleep(Duration::from_secs(45)).await;
            fixture.broker.set_down(false);
        };
        let outcome = replay.finish_while(outage).await;

        let moved = numbers_of(&fixture.broker.messages(WORK_QUEUE));
        assert_eq!(outcome.result, ReplayReason::Completed, "at {milliseconds} ms: {}", outcome.message);
        assert_eq!(BTreeSet::from_iter(moved.iter().copied()), BTreeSet::from_iter(0..50));
        assert!(moved.len() as u64 - 50 <= replay.progress().duplicates_possible.unsigned_abs().min(5));
    }
}

#[tokio::test(start_paused = true)]
async fn outage_that_outlasts_the_deadline_ends_the_replay() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({"deadline": "10m"})).await;
    fixture.broker.set_down(true);

    let outcome = replay.finish().await;

    assert!(outcome.message.contains("deadline"), "{}", outcome.message);
    assert_eq!(replay.progress().disappeared, None);
    assert_eq!(fixture.broker.count_ready(DLQ), 5);
}

#[tokio::test(start_paused = true)]
async fn no_message_leaves_the_dlq_while_its_audit_record_is_refused() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1}})).await;

    let fail_for_a_while = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        replay.storage.refuses_records.store(true, Ordering::Relaxed);
        let why = replay.wait_for_pause().await;
        assert!(why.contains("audit"), "{why}");
        sleep(Duration::from_secs(120)).await;
        assert_eq!(fixture.broker.messages(DLQ).len() + replay.audited().len(), 50);
        replay.storage.refuses_records.store(false, Ordering::Relaxed);
    };

    assert_eq!(replay.finish_while(fail_for_a_while).await.result, ReplayReason::Completed);
    assert_eq!(replay.audited().len(), 50);
    assert_all_ready_in_order(&fixture, 50);
}

#[tokio::test(start_paused = true)]
async fn nothing_moves_before_the_start_is_saved() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    replay.storage.refuses_progress.store(true, Ordering::Relaxed);

    let recover_later = async {
        sleep(Duration::from_secs(60)).await;
        assert_eq!(fixture.broker.count_ready(WORK_QUEUE), 0);
        replay.storage.refuses_progress.store(false, Ordering::Relaxed);
    };

    assert_eq!(replay.finish_while(recover_later).await.result, ReplayReason::Completed);
    assert_all_ready_in_order(&fixture, 5);
}

#[tokio::test(start_paused = true)]
async fn replay_does_not_start_if_its_target_was_deleted_after_the_plan() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    fixture.broker.delete(WORK_QUEUE);

    assert_eq!(replay.finish().await.result, ReplayReason::PreflightFailed);
    assert_eq!(fixture.broker.count_ready(DLQ), 5);
}

#[tokio::test(start_paused = true)]
async fn messages_stay_in_the_dlq_once_the_target_is_deleted() {
    let fixture = with_dead_letters(50).await;
    let replay =
        TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1}, "deadline": "10m"})).await;
    let mut arrived = 0;

    let delete_target = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        arrived = fixture.broker.count_ready(WORK_QUEUE);
        fixture.broker.delete(WORK_QUEUE);
    };
    let outcome = replay.finish_while(delete_target).await;

    assert_ne!(outcome.result, ReplayReason::Completed);
    assert_eq!(fixture.broker.count_ready(DLQ), 50 - arrived);
}

#[tokio::test(start_paused = true)]
async fn replay_moves_nothing_if_its_stored_fingerprints_were_replaced() {
    let fixture = with_dead_letters(5).await;
    let mut replay = TestReplay::plan(&fixture, json!({})).await;
    fixture.dead_letter(orders(5..10)).await;
    replay.plan.messages = TestReplay::plan(&fixture, json!({})).await.plan.messages;

    assert_eq!(replay.finish().await.result, ReplayReason::Failed);
    assert_eq!(fixture.broker.count_ready(DLQ), 10);
}

#[rstest]
#[case::before_the_start(None)]
#[case::before_a_restart(Some(6))]
#[tokio::test(start_paused = true)]
async fn plan_with_other_framework_headers_moves_nothing_more(#[case] killed_at: Option<u64>) {
    let fixture = with_dead_letters(12).await;
    let mut replay = TestReplay::plan(&fixture, json!({"pace": {"window": 1, "messagesPerSecond": 1}})).await;
    if let Some(step) = killed_at {
        assert!(replay.kill_at(step).await);
    }
    let moved = fixture.broker.count_ready(WORK_QUEUE);
    replay.plan.shown.framework_hash = Some("earlier".to_owned());
    let outcome = replay.finish().await;
    assert!(outcome.message.contains("frameworkHeaders have changed"), "{outcome:?}");
    assert_eq!(fixture.broker.count_ready(WORK_QUEUE), moved);
}
