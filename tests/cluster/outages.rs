//! The broker is down, replaced, or refuses the credentials at a bad moment.

use std::time::Duration;

use redrive_resources::DlqReplay;
use serde_json::json;

use crate::support::broker::Broker;
use crate::support::proxy::Action;
use crate::support::replays::{DLQ, SOURCE, phase_of, text_of};
use crate::support::steadily;
use crate::support::world::{World, message};

#[tokio::test]
async fn replay_waits_in_planning_for_valid_credentials() {
    let mut world = World::for_replays("late-plan").await;
    world.settings.replays.patience = Duration::from_secs(1);
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let mut secret = world.secret();
    secret.insert("password", "expired".to_owned());
    world.write_secret(&secret).await;
    world.until_reason("orders", "Unauthorized").await;
    world.replay("r", json!({})).await;
    until_it_waits(&world, "Planning", "refuses the user").await;
    world.write_secret(&world.secret()).await;
    until_all_have_moved(world).await;
}

#[tokio::test]
async fn a_plan_waits_for_the_credentials_of_the_user_for_replays() {
    let world = World::with_dead_letters("late-user", json!({"secretRef": {"name": "replays"}}), 3).await;
    let mut secret = world.secret();
    secret.insert("password", "expired".to_owned());
    world.write_named_secret("replays", &secret).await;
    world.replay("r", json!({})).await;
    until_it_waits(&world, "Planning", "from the Secret replays").await;
    world.write_named_secret("replays", &world.secret()).await;
    until_all_have_moved(world).await;
}

#[tokio::test]
async fn a_worker_that_starts_without_a_broker_pauses() {
    let world = World::with_dead_letters("no-broker", json!({}), 3).await;
    world.replay("r", json!({"suspend": true})).await;
    world.until_phase("r", "Paused").await;
    // Only replays check the broker's alarms, so the pipeline stays Ready.
    world.proxy.rule(|request| if request.path.contains("alarms") { Action::Cut } else { Action::Pass });
    world.edit_replay("r", json!({"suspend": false})).await;
    until_it_waits(&world, "Paused", "can't be reached").await;
    world.proxy.heal();
    until_all_have_moved(world).await;
}

async fn until_it_waits(world: &World, phase: &str, cause: &str) {
    let waits =
        |replay: &DlqReplay| phase_of(replay) == phase && text_of(replay, "Succeeded").contains(cause);
    world.until_replay("r", cause, waits).await;
    steadily("it waits", Duration::from_secs(5), async || {
        let replay = world.replays().get("r").await.unwrap();
        if waits(&replay) { Ok(()) } else { Err(text_of(&replay, "Succeeded")) }
    })
    .await;
}

async fn until_all_have_moved(world: World) {
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 3)]).await;
    world.leave().await;
}

#[tokio::test]
async fn deletion_on_a_changed_broker_suggests_the_release_annotation() {
    let mut world = World::new("del-swapped").await;
    world.settings.release_after = Duration::from_secs(600);
    let other = Broker::of("40");
    other.create_vhost(&world.vhost).await;
    world.let_in(&other).await;
    world.start();
    world.create_ready("orders", json!({"deletionPolicy": "Delete"})).await;
    world.proxy.lead_to(&other.address);
    world.until_reason("orders", "BrokerChanged").await;
    world.delete("orders").await;
    let advice = "at most 10 min; the annotation redrive.dev/release";
    let waiting =
        world.until("orders", "waits", |pipeline| message(pipeline, "Ready").contains(advice)).await;
    assert!(!message(&waiting, "Ready").contains("accept-broker"), "a deletion ignores it");
    world.patch("orders", json!({"metadata": {"annotations": {"redrive.dev/release": "true"}}})).await;
    world.until_gone("orders").await;
    assert!(world.broker.exists("queues", &world.vhost, DLQ).await);
    other.delete_vhost(&world.vhost).await;
    other.delete(&["users", &world.namespace]).await;
    world.leave().await;
}
