//! Selected = moved + stayed + disappeared, however a replay ends.

use redrive_resources::ReplaySummary;
use serde_json::json;

use crate::support::amqp::{Wire, died_later};
use crate::support::replays::{DLQ, SOURCE, moved};
use crate::support::world::World;

const LETTERS: u8 = 50;

/// A slow replay that has moved a message. Its window is small, because a purge skips unacknowledged messages.
async fn under_way(purpose: &str) -> World {
    let world = World::with_dead_letters(purpose, json!({}), LETTERS.into()).await;
    let pace = json!({"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s", "window": 1});
    world.replay("r", json!({"pace": pace})).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    world
}

/// The summary, whose parts must add up to all dead letters.
async fn summary(world: &World, phase: &str) -> ReplaySummary {
    let summary = world.until_phase("r", phase).await.status.unwrap().summary.unwrap();
    let missing = summary.disappeared.unwrap_or_default() + summary.uncounted.unwrap_or_default();
    let sum = summary.replayed + summary.stayed.unwrap() + missing;
    assert_eq!((summary.selected, sum), (Some(LETTERS.into()), LETTERS.into()), "{summary:?}");
    summary
}

async fn until_queues_agree(world: &World, summary: &ReplaySummary) {
    let (stayed, replayed) = (summary.stayed.unwrap().unsigned_abs(), summary.replayed.unsigned_abs());
    world.until_messages(&[(DLQ, stayed), (SOURCE, replayed)]).await;
}

#[tokio::test]
async fn messages_above_the_limit_are_counted_as_stayed() {
    let world = World::with_dead_letters("rs-limit", json!({}), LETTERS.into()).await;
    world.replay("r", json!({"select": {"limit": 3}, "pace": {"window": 1, "batch": 1}})).await;
    let summary = summary(&world, "Completed").await;
    assert!(summary.message.contains("up to the limit of 3"), "{summary:?}");
    until_queues_agree(&world, &summary).await;
    world.leave().await;
}

#[tokio::test]
async fn purge_during_a_replay_completes_with_failures() {
    let world = under_way("rs-purge").await;
    world.broker.purge(&world.vhost, DLQ).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 50, "pauseBetweenBatches": null}})).await;
    until_queues_agree(&world, &summary(&world, "CompletedWithFailures").await).await;
    world.leave().await;
}

async fn planned_and_suspended(purpose: &str) -> World {
    let world = World::with_dead_letters(purpose, json!({}), LETTERS.into()).await;
    world.replay("r", json!({"suspend": true, "pace": {"messagesPerSecond": 50}})).await;
    world.until_phase("r", "Paused").await;
    world
}

#[tokio::test]
async fn purge_between_plan_and_start_completes_with_failures() {
    let world = planned_and_suspended("rs-before").await;
    world.broker.purge(&world.vhost, DLQ).await;
    world.until_messages(&[(DLQ, 0)]).await;
    world.edit_replay("r", json!({"suspend": false})).await;
    assert_eq!(summary(&world, "CompletedWithFailures").await.disappeared, Some(LETTERS.into()));
    world.leave().await;
}

#[tokio::test]
async fn messages_moved_by_another_replay_are_reported_as_no_longer_in_the_queue() {
    let world = planned_and_suspended("rs-others").await;
    world.replay("ten", json!({"select": {"limit": 10}})).await;
    world.until_phase("ten", "Completed").await;
    world.edit_replay("r", json!({"suspend": false})).await;
    let summary = summary(&world, "CompletedWithFailures").await;
    let counts = "40 of 50 planned messages were moved; 10 no longer in the queue";
    let unverified = "whether some failed again is unknown: the target has no consumer";
    assert_eq!(summary.message, format!("{counts}; {unverified}"));
    world.leave().await;
}

#[tokio::test]
async fn newer_dead_letters_do_not_hide_a_purge() {
    let world = under_way("rs-refilled").await;
    world.broker.purge(&world.vhost, DLQ).await;
    Wire::open(&world).await.publish("", DLQ, died_later(0..60)).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 50, "pauseBetweenBatches": null}})).await;
    let summary = summary(&world, "CompletedWithFailures").await;
    assert_eq!(summary.stayed, Some(0), "{summary:?}");
    world.until_messages(&[(DLQ, 60), (SOURCE, summary.replayed.unsigned_abs())]).await;
    world.leave().await;
}

#[tokio::test]
async fn newer_dead_letters_with_a_higher_priority_do_not_displace_older_ones() {
    let world = under_way("rs-priority").await;
    let urgent = died_later(0..5).into_iter().map(|properties| properties.with_priority(9));
    Wire::open(&world).await.publish("", DLQ, urgent.collect()).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 50, "pauseBetweenBatches": null}})).await;
    summary(&world, "Completed").await;
    world.until_messages(&[(DLQ, 5), (SOURCE, LETTERS.into())]).await;
    world.leave().await;
}

#[rstest::rstest]
#[tokio::test]
async fn cancelled_replay_distinguishes_remaining_from_purged_messages(
    #[values(false, true)] is_purged: bool,
) {
    let world = under_way("rs-cancel").await;
    world.edit_replay("r", json!({"suspend": true})).await;
    world.until_phase("r", "Paused").await;
    if is_purged {
        world.broker.purge(&world.vhost, DLQ).await;
    }
    world.edit_replay("r", json!({"cancel": true})).await;
    let summary = summary(&world, "Cancelled").await;
    assert_eq!(summary.disappeared.is_some(), is_purged, "{summary:?}");
    until_queues_agree(&world, &summary).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_cancelled_without_a_worker_counts_the_remaining_messages() {
    let mut world = under_way("rs-absent").await;
    world.stop().await;
    world.broker.purge(&world.vhost, DLQ).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    world.start();
    until_queues_agree(&world, &summary(&world, "Cancelled").await).await;
    world.leave().await;
}

#[tokio::test]
async fn messages_of_a_deleted_dlq_are_counted_as_disappeared() {
    let world = under_way("rs-deleted").await;
    world.edit("orders", json!({"driftPolicy": "Report"})).await;
    world.ready("orders").await;
    world.broker.delete(&["queues", &world.vhost, DLQ]).await;
    let summary = summary(&world, "Failed").await;
    assert!(summary.message.contains("does not exist"), "{summary:?}");
    assert_eq!(summary.stayed, Some(0), "{summary:?}");
    world.leave().await;
}

#[tokio::test]
async fn approval_of_all_movable_messages_does_not_hide_those_that_stay() {
    let world = World::with_dead_letters("rs-staying", json!({"messagesWithoutApproval": 0}), 3).await;
    let amqp = Wire::open(&world).await;
    let mut headers = lapin::types::FieldTable::default();
    headers.insert("x-redrive-replay-count".into(), 3_i64.into());
    amqp.publish("", DLQ, vec![lapin::BasicProperties::default().with_headers(headers)]).await;
    world.replay("r", json!({"guard": {"waitForReturns": "0s"}})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.approve("r", 3).await;
    assert_eq!(moved(&world.until_phase("r", "CompletedWithFailures").await), 3);
    amqp.close().await;
    world.leave().await;
}
