//! The replay guard, and the waits for the target.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use redrive_replay::run::ReplayStage;
use redrive_resources::conditions::ReplayReason;
use redrive_worker::store::Directive;
use serde_json::json;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::with_dead_letters;
use crate::internal_tests::harness::{BrokerFixture, DLQ, TestReplay, WORK_QUEUE, number_of};
use crate::internal_tests::memory_broker::ConsumerVerdict;

#[tokio::test(start_paused = true)]
async fn failing_consumer_stops_a_replay_at_the_default_pace_after_three_tests() {
    let fixture = with_dead_letters(1_000).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;
    let start = Instant::now();
    let mut moved_before_tests = 0;

    let watch = async {
        assert!(replay.wait_for_pause().await.contains("failed again"));
        moved_before_tests = replay.progress().replayed;
    };
    let outcome = replay.finish_while(watch).await;

    assert_eq!(outcome.result, ReplayReason::Stopped);
    assert!(outcome.message.contains("after 3 tests"), "{}", outcome.message);
    assert!(moved_before_tests <= 100, "more than a sample and a batch: {moved_before_tests}");
    assert_eq!(replay.progress().replayed, moved_before_tests + 3 * 5);
    assert!(start.elapsed() >= Duration::from_mins(15), "{:?}", start.elapsed());
    assert_eq!(fixture.broker.count_ready(DLQ), 1_000);
}

#[tokio::test(start_paused = true)]
async fn replay_that_is_cancelled_in_its_pause_knows_all_results() {
    let fixture = with_dead_letters(300).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |message| match number_of(message) % 2 {
        0 => ConsumerVerdict::Acknowledge,
        _ => ConsumerVerdict::Reject,
    });
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;

    let cancel = async {
        replay.wait_for_pause().await;
        sleep(Duration::from_secs(60)).await;
        replay.cancel();
    };
    replay.finish_while(cancel).await;

    let progress = replay.progress();
    let known: i64 = progress.causes.iter().map(|cause| cause.succeeded + cause.failed_again).sum();
    assert_eq!(known, progress.replayed, "{progress:?}");
}

#[tokio::test(start_paused = true)]
async fn successful_test_resumes_the_replay() {
    let fixture = with_dead_letters(300).await;
    let is_fixed = Arc::new(AtomicBool::new(false));
    let works = is_fixed.clone();
    let _consumer = fixture.broker.consume(WORK_QUEUE, move |_| match works.load(Ordering::Relaxed) {
        true => ConsumerVerdict::Acknowledge,
        false => ConsumerVerdict::Reject,
    });
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;

    let fix = async {
        replay.wait_for_pause().await;
        is_fixed.store(true, Ordering::Relaxed);
    };
    let outcome = replay.finish_while(fix).await;

    assert_eq!(outcome.result, ReplayReason::MessagesReturned, "{}", outcome.message);
    assert_eq!(replay.progress().replayed, 300);
    assert_eq!(replay.progress().returned, Some(fixture.broker.count_ready(DLQ).cast_signed()));
}

#[tokio::test(start_paused = true)]
async fn pause_keeps_its_test_time_across_a_restart_and_tests_on_request() {
    let fixture = with_dead_letters(300).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;
    let stop = CancellationToken::new();
    let stop_when_paused = async {
        let paused = replay.wait_for(|progress| progress.next_test.is_some()).await;
        stop.cancel();
        paused
    };
    let paused = tokio::join!(replay.work_until(&stop), stop_when_paused).1;

    let request_test = async {
        sleep(Duration::from_secs(60)).await;
        assert_eq!(replay.progress().next_test, paused.next_test);
        assert_eq!(replay.progress().replayed, paused.replayed);
        replay.storage.directive.send_replace(Directive::TestNow);
        sleep(Duration::from_secs(30)).await;
        assert_eq!(replay.progress().replayed, paused.replayed + 5);
        replay.cancel();
    };

    replay.finish_while(request_test).await;
}

#[tokio::test(start_paused = true)]
async fn replay_waits_for_a_consumer() {
    let fixture = with_dead_letters(20).await;
    let replay = TestReplay::plan(&fixture, json!({"guard": {"requireConsumers": true}})).await;
    let mut consumer = None;

    let start_consumer = async {
        assert!(replay.wait_for_pause().await.contains("consumer"));
        sleep(Duration::from_secs(600)).await;
        assert_eq!(fixture.broker.count_ready(WORK_QUEUE), 0);
        consumer = Some(fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge));
    };

    assert_eq!(replay.finish_while(start_consumer).await.result, ReplayReason::Completed);
    assert_eq!(replay.progress().replayed, 20);
}

#[tokio::test(start_paused = true)]
async fn replay_waits_while_the_target_is_above_the_requested_depth() {
    let fixture = with_dead_letters(100).await;
    let spec = json!({"pace": {"messagesPerSecond": 10}, "guard": {"pauseAboveTargetDepth": 30}});
    let replay = TestReplay::plan(&fixture, spec).await;
    let mut consumer = None;

    let drain_later = async {
        replay.wait_for_pause().await;
        sleep(Duration::from_secs(600)).await;
        let depth = fixture.broker.count_ready(WORK_QUEUE);
        assert!((31..=60).contains(&depth), "{depth}");
        consumer = Some(fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge));
    };

    assert_eq!(replay.finish_while(drain_later).await.result, ReplayReason::Completed);
}

#[tokio::test(start_paused = true)]
async fn limit_that_is_set_during_a_replay_pushes_nothing_out_of_the_target() {
    let fixture = with_dead_letters(100).await;
    let replay =
        TestReplay::plan(&fixture, json!({"pace": {"messagesPerSecond": 1}, "deadline": "10m"})).await;

    let set_limit = async {
        replay.wait_for(|progress| progress.replayed >= 3).await;
        fixture.broker.set_max_length(WORK_QUEUE, 20);
    };
    replay.finish_while(set_limit).await;

    assert!(replay.progress().replayed <= 20, "{:?}", replay.progress());
    super::assert_all_ready_in_order(&fixture, 100);
}

#[tokio::test(start_paused = true)]
async fn failures_that_reach_another_queue_stop_the_replay() {
    let fixture = with_dead_letters(300).await;
    fixture.broker.declare("quarantine", None);
    fixture.broker.declare(WORK_QUEUE, Some("quarantine"));
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, json!({"guard": null})).await.with_failure_queue("quarantine");

    assert_eq!(replay.finish().await.result, ReplayReason::Stopped);
    assert!(replay.progress().replayed <= 100, "{:?}", replay.progress());
}

#[tokio::test(start_paused = true)]
async fn sample_that_fails_between_two_workers_is_no_success() {
    let fixture = with_dead_letters(300).await;
    let _idle = fixture.broker.add_idle_consumer(WORK_QUEUE);
    let replay = TestReplay::plan(&fixture, json!({"guard": null})).await;
    let stop = CancellationToken::new();
    let stop_while_it_waits = async {
        replay.wait_for(|progress| progress.stage().has_released_queue()).await;
        stop.cancel();
    };
    tokio::join!(replay.work_until(&stop), stop_while_it_waits);
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    sleep(Duration::from_secs(5)).await;

    assert_eq!(replay.finish().await.result, ReplayReason::Stopped);
    assert_eq!(replay.progress().replayed, 50 + 3 * 5);
}

#[tokio::test(start_paused = true)]
async fn replay_releases_its_queue_while_it_waits_for_a_consumer_that_hangs() {
    let fixture = with_dead_letters(300).await;
    let _idle = fixture.broker.add_idle_consumer(WORK_QUEUE);
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;

    let read_meanwhile = async {
        let waiting = replay.wait_for(|progress| progress.stage().has_released_queue()).await;
        assert_eq!(waiting.stage(), ReplayStage::AwaitingConsumers);
        assert!(waiting.message.unwrap().starts_with("waiting for the results of the moved messages"));
        sleep(Duration::from_mins(50)).await;
        assert_eq!(TestReplay::plan(&fixture, json!({})).await.plan.shown.matching, 250);
    };
    let outcome = replay.finish_while(read_meanwhile).await;

    assert_eq!(outcome.result, ReplayReason::DeadlineExceeded, "{}", outcome.message);
    assert_eq!(fixture.count_ready(WORK_QUEUE).await, 50);
}
