//! What users can ask of a running replay.

use std::sync::atomic::Ordering;
use std::time::Duration;

use redrive_resources::conditions::ReplayReason;
use redrive_worker::WorkerEnd;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{assert_all_ready_in_order, with_dead_letters};
use crate::internal_tests::harness::{DLQ, TestReplay, WORK_QUEUE};

fn one_per_second() -> Value {
    json!({"pace": {"messagesPerSecond": 1}})
}

#[tokio::test(start_paused = true)]
async fn replay_keeps_to_its_rate() {
    let fixture = with_dead_letters(600).await;
    let replay = TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 10}})).await;
    let start = Instant::now();

    replay.finish().await;

    assert!((59..=62).contains(&start.elapsed().as_secs()), "{:?}", start.elapsed());
    assert_all_ready_in_order(&fixture, 600);
}

#[tokio::test(start_paused = true)]
async fn replay_pauses_between_batches() {
    let fixture = with_dead_letters(30).await;
    let replay =
        TestReplay::plan(&fixture, json!({"pace": {"batch": 10, "pauseBetweenBatches": "1m"}})).await;

    let watch = async {
        for expected in [10, 20] {
            sleep(Duration::from_secs(50)).await;
            assert_eq!(fixture.broker.count_ready(WORK_QUEUE), expected);
        }
    };

    assert_eq!(replay.finish_while(watch).await.result, ReplayReason::Completed);
}

#[tokio::test(start_paused = true)]
async fn new_rate_applies_to_a_running_replay() {
    let fixture = with_dead_letters(600).await;
    let replay = TestReplay::plan(&fixture, one_per_second()).await;
    let start = Instant::now();

    let speed_up = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        replay.steer(|controls| controls.pace.per_second = 100);
    };
    replay.finish_while(speed_up).await;

    assert!(start.elapsed() < Duration::from_secs(15), "{:?}", start.elapsed());
    assert_all_ready_in_order(&fixture, 600);
}

#[tokio::test(start_paused = true)]
async fn cancelled_replay_releases_its_messages_and_counts_them() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, one_per_second()).await;

    let cancel = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        replay.cancel();
    };
    let outcome = replay.finish_while(cancel).await;

    assert_eq!(outcome.result, ReplayReason::Cancelled);
    assert_eq!(replay.progress().replayed.unsigned_abs(), fixture.broker.count_ready(WORK_QUEUE));
    assert_eq!(replay.progress().disappeared, None);
    assert_all_ready_in_order(&fixture, 50);
}

#[tokio::test(start_paused = true)]
async fn suspended_replay_holds_neither_messages_nor_the_lock() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, one_per_second()).await;

    let suspend = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        replay.steer(|controls| controls.pause = Some("suspended".to_owned()));
        let paused = replay.wait_for(|progress| progress.stage().has_released_queue()).await;
        sleep(Duration::from_secs(60)).await;
        let other = TestReplay::plan(&fixture, json!({})).await;
        assert_eq!(other.plan.shown.matching, 50 - paused.replayed);
        replay.steer(|_| ());
    };

    assert_eq!(replay.finish_while(suspend).await.result, ReplayReason::Completed);
    assert_all_ready_in_order(&fixture, 50);
}

#[tokio::test(start_paused = true)]
async fn deadline_ends_the_replay_and_requeues_the_rest() {
    let fixture = with_dead_letters(500).await;
    let replay =
        TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1}, "deadline": "2m"})).await;

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::DeadlineExceeded, "{}", outcome.message);
    assert!((119..=122).contains(&replay.progress().replayed), "{:?}", replay.progress());
    assert_all_ready_in_order(&fixture, 500);
}

#[tokio::test(start_paused = true)]
async fn stopped_worker_hands_over_without_a_duplicate() {
    let fixture = with_dead_letters(50).await;
    let replay = TestReplay::plan(&fixture, one_per_second()).await;
    let stop = CancellationToken::new();

    let stop_soon = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        stop.cancel();
    };
    assert_eq!(tokio::join!(replay.work_until(&stop), stop_soon).0, Some(WorkerEnd::Interrupted));
    assert_eq!(fixture.broker.count_ready(DLQ), 50 - replay.progress().replayed.unsigned_abs());

    assert_eq!(replay.finish().await.result, ReplayReason::Completed);
    assert_eq!(replay.progress().replayed, 50);
    assert_eq!(replay.progress().duplicates_possible, 0);
    assert_all_ready_in_order(&fixture, 50);
}

#[tokio::test(start_paused = true)]
async fn finished_replay_never_starts_again() {
    let fixture = with_dead_letters(5).await;
    let replay = TestReplay::plan(&fixture, json!({})).await;
    let outcome = replay.finish().await;
    let saves = replay.storage.saves.load(Ordering::Relaxed);
    fixture.broker.set_down(true);

    assert_eq!(replay.work_until(&CancellationToken::new()).await, Some(WorkerEnd::Finished(outcome)));
    assert_eq!(replay.storage.saves.load(Ordering::Relaxed), saves);
}

#[tokio::test(start_paused = true)]
async fn progress_is_saved_at_most_once_a_second_and_never_without_a_change() {
    let fixture = with_dead_letters(300).await;
    let replay = TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 10}})).await;
    let saves = || replay.storage.saves.load(Ordering::Relaxed);

    let watch = async {
        sleep(Duration::from_secs(20)).await;
        assert!((15..=24).contains(&saves()), "{} saves", saves());
        replay.steer(|controls| controls.pause = Some("suspended".to_owned()));
        sleep(Duration::from_secs(10)).await;
        let before = saves();
        sleep(Duration::from_secs(600)).await;
        assert_eq!(saves(), before);
        replay.cancel();
    };

    replay.finish_while(watch).await;
}
