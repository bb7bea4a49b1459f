//! A replay touches the messages of its plan, and no others.

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use lapin::BasicProperties;
use redrive_resources::{DlqReplay, StayReason, StayedMessages};
use redrive_topology::finding_code::FindingCode;
use serde_json::json;

use crate::support::amqp::{Wire, id, numbered};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::World;

async fn with_five_messages(purpose: &str) -> (World, Wire) {
    let world =
        World::with_dead_letters(purpose, json!({"allowedTargets": ["WorkQueue", "Discard"]}), 0).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..5)).await;
    (world, wire)
}

fn stored_plan(world: &World, replay: &DlqReplay) -> (Api<ConfigMap>, String) {
    (
        Api::namespaced(world.client.clone(), &world.namespace),
        format!("redrive-plan-{}", replay.uid().unwrap()),
    )
}

#[tokio::test]
async fn discard_leaves_messages_that_arrived_after_the_plan_and_accounts_for_the_others() {
    let (world, wire) = with_five_messages("rp-discard").await;
    world.replay("r", json!({"to": {"discard": {}}})).await;
    world.until_event("r", "would delete 5 messages").await;
    world.replay("two", json!({"select": {"limit": 2}})).await;
    world.until_phase("two", "Completed").await;
    wire.publish("", DLQ, numbered(5..8)).await;
    world.approve("r", 4).await;

    let ended = world.until_phase("r", "CompletedWithFailures").await;
    let summary = ended.summary().unwrap();
    assert_eq!(
        summary.message,
        "2 of 5 planned messages were deleted; 1 stayed (above the limit); 2 no longer in the queue"
    );
    assert_eq!(summary.stayed_because, [StayedMessages { reason: StayReason::AboveLimit, count: 1 }]);
    let expected: Vec<String> =
        numbered(4..8).iter().map(|one| one.message_id().as_ref().unwrap().to_string()).collect();
    assert_eq!(wire.drain(DLQ).await.iter().map(id).collect::<Vec<_>>(), expected);
    let (api, name) = stored_plan(&world, &ended);
    eventually("the fingerprints are deleted", async || {
        api.get_opt(&name).await.unwrap().map_or(Ok(()), |_| Err(name.clone()))
    })
    .await;
    world.leave().await;
}

#[tokio::test]
async fn equal_messages_are_counted_across_a_restart() {
    let mut world = World::with_dead_letters("rp-equal", json!({}), 0).await;
    let (wire, equal) = (Wire::open(&world).await, vec![BasicProperties::default(); 6]);
    wire.publish("", DLQ, equal.clone()).await;
    world.replay("r", json!({"suspend": true, "pace": {"batch": 2, "pauseBetweenBatches": "30m"}})).await;
    world.until_phase("r", "Paused").await;
    wire.publish("", DLQ, equal).await;
    world.edit_replay("r", json!({"suspend": false})).await;
    world.until_replay("r", "has moved a batch", |replay| moved(replay) == 2).await;
    world.stop().await;
    world.edit_replay("r", json!({"pace": null})).await;
    world.start();
    assert_eq!(moved(&world.until_phase("r", "Completed").await), 6);
    assert_eq!((wire.ready(DLQ).await, wire.ready(SOURCE).await), (6, 6));
    world.leave().await;
}

#[tokio::test]
async fn replay_that_no_user_has_reviewed_is_planned_again_at_its_start() {
    let (world, wire) = with_five_messages("rp-again").await;
    let start = Timestamp::from_second(Timestamp::now().as_second() + 20).unwrap();
    world.replay("r", json!({"notBefore": start.to_string()})).await;
    let planned = world.until_replay("r", "a plan", |replay| replay.planned_matches().is_some()).await;
    assert_eq!(planned.planned_matches(), Some(5));
    wire.publish("", DLQ, numbered(5..8)).await;
    let ended = world.until_phase("r", "Completed").await;
    assert_eq!((ended.planned_matches(), moved(&ended)), (Some(8), 8));
    world.leave().await;
}

#[tokio::test]
async fn replay_moves_nothing_if_its_stored_fingerprints_were_edited() {
    let (world, wire) = with_five_messages("rp-edited").await;
    world.replay("r", json!({"suspend": true})).await;
    let (api, name) = stored_plan(&world, &world.until_phase("r", "Paused").await);
    let mut stored = api.get(&name).await.unwrap().binary_data.unwrap();
    stored.get_mut("fingerprints").unwrap().0[0] ^= 1;
    api.patch(&name, &PatchParams::default(), &Patch::Merge(json!({"binaryData": stored}))).await.unwrap();
    world.edit_replay("r", json!({"suspend": false})).await;
    assert!(text_of(&world.until_phase("r", "Failed").await, "Succeeded").contains("missing or was changed"));
    assert_eq!(wire.ready(DLQ).await, 5);
    world.leave().await;
}

#[tokio::test]
async fn plan_that_can_not_be_stored_gets_a_cut_off_unless_it_discards() {
    let (mut world, wire) = with_five_messages("rp-cut-off").await;
    world.stop().await;
    world.settings.replays.namespace = Some(format!("{}-missing", world.namespace));
    world.start();
    world.replay("r", json!({"suspend": true})).await;
    world.replay("discard", json!({"to": {"discard": {}}})).await;
    assert!(world.until_phase("r", "Paused").await.finding(FindingCode::CutOff).is_some());
    let discard = world.until_phase("discard", "AwaitingApproval").await;
    assert!(
        discard.finding(FindingCode::PlanNotStored).is_some()
            && discard.finding(FindingCode::CutOff).is_none()
    );
    wire.publish("", DLQ, numbered(5..8)).await;
    world.edit_replay("r", json!({"suspend": false})).await;
    assert_eq!(moved(&world.until_phase("r", "Completed").await), 5);
    assert_eq!(wire.ready(DLQ).await, 3);
    world.stop().await;
    world.settings.replays.namespace = Some(world.namespace.clone());
    world.start();
    world.approve("discard", 5).await;
    world.until_phase("discard", "Failed").await;
    assert_eq!(wire.ready(DLQ).await, 3);
    world.leave().await;
}

/// The plan needs one connection, and the worker two.
#[tokio::test]
async fn replay_with_room_for_one_connection_names_the_limit_and_never_claims_to_move() {
    let world = World::with_dead_letters("rp-limit", json!({}), 1).await;
    world.replay("r", json!({"suspend": true})).await;
    world.until_phase("r", "Paused").await;
    let limit = ["vhost-limits", &world.vhost, "max-connections"];
    world.broker.put(&limit, json!({"value": 1})).await;
    world.edit_replay("r", json!({"suspend": false})).await;
    let names_limit = |replay: &DlqReplay| {
        assert_ne!(text_of(replay, "Succeeded"), "messages move");
        text_of(replay, "Succeeded").contains("connection limit")
    };
    world.until_replay("r", "names the limit", names_limit).await;
    world.broker.delete(&limit).await;
    world.until_phase("r", "Completed").await;
    world.leave().await;
}
