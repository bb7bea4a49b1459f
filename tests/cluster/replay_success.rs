//! `Succeeded=True` means that the job is done.

use serde_json::json;

use crate::replay_refused::refused;
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, finding_of, moved, verdict_of};
use crate::support::world::World;

#[tokio::test]
async fn name_without_a_match_is_no_success_unless_the_history_has_it() {
    let world = World::with_dead_letters("rp-names", json!({}), 0).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..5)).await;
    let with_ids = |ids: &[&str]| json!({"select": {"messageIds": ids}});

    world.replay("cause", json!({"select": {"causes": ["bbbbbbbbbb"]}})).await;
    refused(&world, "cause", "PreflightFailed", &["bbbbbbbbbb"]).await;
    world.replay("typo", with_ids(&["0", "typo"])).await;
    assert_eq!(moved(&world.until_phase("typo", "CompletedWithFailures").await), 1);
    world.delete_replay("typo").await;
    world.until_replay_is_gone("typo").await;

    world.replay("corrected", with_ids(&["0", "1"])).await;
    let corrected = world.until_phase("corrected", "Completed").await;
    assert!(moved(&corrected) == 1 && finding_of(&corrected, "MovedBefore").contains("\"0\""));
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn messages_that_another_client_holds_are_no_success() {
    let world = World::with_dead_letters("rp-held", json!({}), 5).await;
    let wire = Wire::open(&world).await;
    let _held = wire.poll(DLQ).await.unwrap().unwrap();

    world.replay("r", json!({})).await;

    let replay = world.until_phase("r", "CompletedWithFailures").await;
    assert_eq!(
        (moved(&replay), verdict_of(&replay, "Succeeded").as_str()),
        (4, "False CompletedWithFailures")
    );
    wire.close().await;
    world.leave().await;
}
