//! Replays with an adaptive pace.

use std::ops::Range;
use std::time::Duration;

use redrive_dead_letter::message::{HeaderTable, Message};
use redrive_resources::conditions::ReplayReason;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{present_numbers, with_dead_letters};
use crate::internal_tests::harness::{BrokerFixture, DLQ, TestReplay, WORK_QUEUE, number_of, orders};
use crate::internal_tests::memory_broker::ConsumerVerdict;

fn adaptive() -> Value {
    json!({"adaptivePace": true, "pace": {"messagesPerSecond": 100}, "guard": null})
}

fn failed_with(error_type: &str, numbers: Range<u32>) -> Vec<Message> {
    let mut messages = orders(numbers);
    for message in &mut messages {
        message.properties.headers =
            Some(HeaderTable::from([("x-error-type".to_owned(), error_type.into())]));
    }
    messages
}

#[tokio::test(start_paused = true)]
async fn fixed_cause_moves_and_failing_cause_is_only_tested() {
    let fixture = with_dead_letters(0).await;
    fixture.dead_letter([failed_with("InvalidOrder", 0..30), failed_with("Timeout", 30..70)].concat()).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |message| match number_of(message) {
        ..30 => ConsumerVerdict::Reject,
        _ => ConsumerVerdict::Acknowledge,
    });
    let replay = TestReplay::plan(&fixture, adaptive()).await;

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::Stopped, "{}", outcome.message);
    assert_eq!(replay.progress().replayed, 45);
    assert_eq!(replay.progress().returned, Some(5));
    assert_eq!(present_numbers(&fixture), (0..30).collect());
}

#[tokio::test(start_paused = true)]
async fn healthy_consumer_gets_each_message_once() {
    let fixture = with_dead_letters(500).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, adaptive()).await;

    assert_eq!(replay.finish().await.result, ReplayReason::Completed);
    assert_eq!(fixture.broker.deliveries(WORK_QUEUE), 500);
    assert_eq!(fixture.broker.count_ready(DLQ), 0);
}

#[tokio::test(start_paused = true)]
async fn rounds_stop_if_another_reader_hides_the_returns() {
    let fixture = with_dead_letters(500).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, adaptive()).await;
    let _held = fixture.broker.hold_one(DLQ);

    let outcome = replay.finish().await;

    assert_eq!(outcome.result, ReplayReason::Stopped);
    assert!(outcome.message.contains("can't see the messages that fail again"), "{}", outcome.message);
    assert!(replay.progress().replayed <= 5, "{:?}", replay.progress());
}

#[tokio::test(start_paused = true)]
async fn rounds_are_not_verified_while_the_target_cannot_be_counted() {
    let fixture = with_dead_letters(15).await;
    let _stuck_consumer = fixture.broker.open_consumer(WORK_QUEUE).unwrap();
    let replay = TestReplay::plan(&fixture, adaptive()).await;
    fixture.broker.hide_counts(true);

    let outcome = replay.finish().await;

    assert!(outcome.message.contains("not verified: 10 moved"), "{}", outcome.message);
    assert_eq!((replay.progress().replayed, replay.progress().unfinished), (15, Some(15)));
}

#[tokio::test(start_paused = true)]
async fn rounds_continue_when_the_target_can_be_counted_again() {
    let fixture = with_dead_letters(50).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, adaptive()).await;
    fixture.broker.hide_counts(true);

    let show_counts = async {
        sleep(Duration::from_secs(60)).await;
        assert_eq!(fixture.broker.deliveries(WORK_QUEUE), 5);
        fixture.broker.hide_counts(false);
    };

    assert_eq!(replay.finish_while(show_counts).await.result, ReplayReason::Completed);
    assert_eq!(fixture.broker.deliveries(WORK_QUEUE), 50);
}

#[tokio::test(start_paused = true)]
async fn rounds_continue_after_an_outage() {
    let fixture = with_dead_letters(200).await;
    let _consumer = fixture.broker.consume(WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    let replay = TestReplay::plan(&fixture, adaptive()).await;

    let outage = async {
        replay.wait_for(|progress| progress.replayed > 0).await;
        fixture.broker.set_down(true);
        sleep(Duration::from_secs(60)).await;
        fixture.broker.set_down(false);
    };
    let outcome = replay.finish_while(outage).await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    assert_eq!(replay.audited().len(), 200);
    assert_eq!(fixture.broker.count_ready(DLQ), 0);
}
