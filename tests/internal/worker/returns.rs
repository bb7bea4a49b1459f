//! The count of the moved messages that fail again.

use std::time::Duration;

use redrive_replay::run::ReplayStage;
use redrive_resources::conditions::ReplayReason;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::with_dead_letters;
use crate::internal_tests::harness::{BrokerFixture, DLQ, TestReplay, WORK_QUEUE, order, orders};
use crate::internal_tests::memory_broker::ConsumerVerdict;

const QUARANTINE: &str = "orders.quarantine";

fn waiting_for_returns() -> Value {
    json!({"guard": {"waitForReturns": "1m"}})
}

#[tokio::test(start_paused = true)]
async fn acknowledged_messages_are_reported_as_none_came_back() {
    let fixture = with_dead_letters(8).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);

    let outcome = TestReplay::plan(&fixture, waiting_for_returns()).await.finish().await;

    assert_eq!(outcome.result, ReplayReason::Completed);
    assert!(outcome.message.contains("none failed again within 1m"), "{}", outcome.message);
}

#[tokio::test(start_paused = true)]
async fn returns_are_unknown_without_a_consumer() {
    let fixture = with_dead_letters(8).await;

    let outcome = TestReplay::plan(&fixture, waiting_for_returns()).await.finish().await;

    assert!(outcome.message.contains("unknown: the target has no consumer"), "{}", outcome.message);
}

#[tokio::test(start_paused = true)]
async fn unrelated_dead_letters_neither_count_nor_keep_the_replay_from_ending() {
    let fixture = with_dead_letters(200).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, json!({"pace": null, "guard": null})).await;
    let keep_failing = async {
        for number in 200.. {
            fixture.dead_letter(vec![order(number)]).await;
            sleep(Duration::from_secs(2)).await;
        }
    };

    let outcome = tokio::select! {
        outcome = Box::pin(replay.finish()) => outcome,
        () = keep_failing => unreachable!(),
    };

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    assert_eq!(replay.progress().replayed, 200);
    assert_eq!(replay.progress().returned, None);
}

#[tokio::test(start_paused = true)]
async fn returns_that_another_reader_holds_are_never_reported_as_none() {
    let fixture = with_dead_letters(1).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, waiting_for_returns()).await;
    let mut held = None;

    let hold_the_return = async {
        sleep(Duration::from_secs(30)).await;
        held = Some(fixture.broker.hold_one(DLQ));
    };
    let outcome = replay.finish_while(hold_the_return).await;

    assert!(outcome.message.contains("is unknown: another client reads"), "{}", outcome.message);
}

#[tokio::test(start_paused = true)]
async fn cancellation_during_the_final_wait_ends_as_cancelled() {
    let fixture = with_dead_letters(8).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, waiting_for_returns()).await;

    let cancel = async {
        replay.wait_for(|progress| progress.stage() == ReplayStage::AwaitingResults).await;
        replay.cancel();
    };

    assert_eq!(replay.finish_while(cancel).await.result, ReplayReason::Cancelled);
    assert_eq!(replay.progress().replayed, 8);
}

#[tokio::test(start_paused = true)]
async fn returns_include_messages_that_a_killed_worker_has_moved() {
    for step in 0.. {
        let fixture = with_dead_letters(6).await;
        let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
        let replay = TestReplay::plan(&fixture, waiting_for_returns()).await;
        if !replay.kill_at(step).await {
            assert!(step > 6, "the replay has only {step} steps");
            return;
        }

        let outcome = replay.finish().await;

        assert_ne!(outcome.result, ReplayReason::Completed, "step {step}: {}", outcome.message);
        assert!(replay.progress().returned >= Some(6), "step {step}: {:?}", replay.progress());
    }
}

#[tokio::test(start_paused = true)]
async fn earlier_dead_letters_in_another_queue_are_no_returns_for_a_later_worker() {
    for step in 0.. {
        let fixture = with_dead_letters(3).await;
        fixture.broker.declare(QUARANTINE, None);
        fixture.broker.declare(WORK_QUEUE, Some(QUARANTINE));
        fixture.dead_letter(orders(0..3)).await;
        fixture.broker.declare(WORK_QUEUE, Some(DLQ));
        sleep(Duration::from_secs(2)).await;
        let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
        let replay = TestReplay::plan(&fixture, waiting_for_returns()).await.with_failure_queue(QUARANTINE);
        if !replay.kill_at(step).await {
            assert!(step > 6, "the replay has only {step} steps");
            return;
        }

        let outcome = replay.finish().await;

        assert_eq!(replay.progress().returned, None, "step {step}: {}", outcome.message);
    }
}

#[tokio::test(start_paused = true)]
async fn returns_that_another_client_takes_during_the_wait_are_never_reported_as_none() {
    let fixture = with_dead_letters(3).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, waiting_for_returns()).await;

    let take_the_returns = async {
        sleep(Duration::from_secs(30)).await;
        assert_eq!(fixture.broker.take_ready(DLQ).len(), 3);
    };
    let outcome = replay.finish_while(take_the_returns).await;

    assert!(outcome.message.contains("is unknown: another client has taken"), "{}", outcome.message);
}

#[tokio::test(start_paused = true)]
async fn cancellation_of_the_wait_reports_the_failures_so_far() {
    let fixture = with_dead_letters(3).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Reject);
    let replay = TestReplay::plan(&fixture, waiting_for_returns()).await;

    let cancel = async {
        sleep(Duration::from_secs(30)).await;
        replay.cancel();
    };
    let outcome = replay.finish_while(cancel).await;

    assert!(outcome.message.contains("causes: 3 rejected"), "{}", outcome.message);
}
