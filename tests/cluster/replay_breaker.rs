//! The replay guard's circuit breaker, with messages that the broker has dead-lettered and a consumer that rejects
//! everything.

use std::collections::BTreeSet;

use kube::api::{Patch, PatchParams};
use redrive_resources::DlqReplay;
use redrive_resources::annotations::TEST_NOW;
use serde_json::json;

use crate::support::amqp::{Failing, Wire, id, numbered};
use crate::support::replays::{DLQ, SOURCE, moved, phase_of, text_of};
use crate::support::world::World;
use crate::support::{at_rest, eventually};

const MESSAGES: usize = 300;

/// The number of test messages (canary) after a pause.
const CANARY: usize = 5;

/// Waits until all messages are in the DLQ, and returns the consumer's number of rejections.
async fn all_dead(wire: &Wire, consumer: &Failing) -> usize {
    eventually("all messages are ready in the dead-letter queue", async || match wire.ready(DLQ).await {
        MESSAGES => Ok(()),
        ready => Err(format!("{ready} are")),
    })
    .await;
    // A message may reach the DLQ before the consumer has counted it.
    at_rest("rejected messages", || consumer.rejected()).await;
    consumer.rejected()
}

fn moved_by(replay: &DlqReplay) -> usize {
    usize::try_from(moved(replay)).unwrap()
}

/// Checks that a replay moves at most a sample and a batch before it pauses, and at most one canary more before it
/// stops. Replayed messages skip the retry queues.
async fn stops(version: &str, purpose: &str, rate: usize, batch: usize, sample: usize) {
    let mut world = World::for_replays_on(version, purpose).await;
    world.start();
    world
        .create_ready("orders", json!({"retry": {"delays": ["1s"]}, "replayPolicy": {"maxRate": 1_000}}))
        .await;
    let wire = Wire::open(&world).await;
    let consumer = wire.fail(SOURCE).await;
    wire.publish("orders.exchange", "created", numbered(0..MESSAGES)).await;
    let walked = all_dead(&wire, &consumer).await;
    assert_eq!(walked, 2 * MESSAGES, "each failed, waited, and failed again");

    let guard = json!({
        "sample": sample, "stopOnReturnPercent": 20, "minReturns": 10, "requireConsumers": true,
        "canary": {"messages": CANARY, "after": "30s", "tries": 1},
    });
    world.replay("r", json!({"pace": {"messagesPerSecond": rate, "batch": batch}, "guard": guard})).await;
    world
        .until_replay("r", "pauses because messages fail again", |replay| {
            phase_of(replay) == "Paused" && text_of(replay, "Succeeded").contains("failed again")
        })
        .await;
    // The consumer's count is used, because the status may lag.
    let paused = all_dead(&wire, &consumer).await - walked;
    println!("{version}: {paused} moved at {rate} a second, of a sample of {sample} and a batch of {batch}");
    assert!(paused <= sample + batch, "{paused} moved before it paused");

    let stopped = world.until_phase("r", "Stopped").await;
    assert!(text_of(&stopped, "Succeeded").contains("test messages failed again"), "{stopped:?}");
    let failed = all_dead(&wire, &consumer).await - walked;
    assert!(failed <= paused + CANARY, "{failed} moved in all");
    assert_eq!(failed, moved_by(&stopped), "each moved once, and failed once");
    let dead: BTreeSet<String> = wire.drain(DLQ).await.iter().map(id).collect();
    assert_eq!(dead.len(), MESSAGES, "none is lost");
    world.leave().await;
}

/// T18: the circuit breaker pauses the replay within a sample and a batch, and a failed canary test stops it.
#[tokio::test(flavor = "multi_thread")]
async fn failing_consumer_pauses_a_replay_within_a_sample_and_a_batch_and_stops_it() {
    stops("43", "rb-43", 5, 10, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failing_consumer_pauses_a_replay_within_a_sample_and_a_batch_and_stops_it_on_4_0() {
    stops("40", "rb-40", 5, 10, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failing_consumer_stops_a_replay_at_the_default_pace() {
    stops("43", "rb-default", 10, 50, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_replay_keeps_its_test_time_across_a_restart_and_tests_on_request() {
    let mut world = World::with_dead_letters("rb-test-now", json!({}), 0).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..MESSAGES)).await;
    let consumer = wire.fail(SOURCE).await;
    let progress =
        |replay: &DlqReplay| replay.status.clone().and_then(|status| status.progress).unwrap_or_default();
    world.replay("r", json!({"guard": {"canary": {"after": "30m"}}})).await;
    let shows = |text| move |replay: &DlqReplay| text_of(replay, "Succeeded").contains(text);
    let paused = progress(&world.until_replay("r", "pauses", shows("the next test is at")).await);
    assert!(paused.returned >= Some(10), "{paused:?}");

    world.stop().await;
    world.start();
    let restarted =
        progress(&world.until_replay("r", "stays paused", shows("too many of the moved messages")).await);
    assert_eq!((restarted.next_test, restarted.replayed), (paused.next_test, paused.replayed));

    let patch = Patch::Merge(json!({"metadata": {"annotations": {TEST_NOW: "1"}}}));
    world.replays().patch("r", &PatchParams::default(), &patch).await.unwrap();
    world.until_replay("r", "has tested", shows("test messages failed again")).await;
    all_dead(&wire, &consumer).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    let summary = world.until_phase("r", "Cancelled").await.summary().unwrap().clone();
    assert_eq!((summary.replayed, summary.returned), (paused.replayed + 5, Some(paused.replayed + 5)));
    world.leave().await;
}
