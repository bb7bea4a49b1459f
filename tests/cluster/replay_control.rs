//! Suspending, cancelling, editing and deleting a running replay, and changes to its pipeline.

use std::time::{Duration, Instant};

use redrive_resources::DlqReplay;
use serde_json::{Value, json};

use crate::support::replays::{DLQ, SOURCE, moved, phase_of, text_of, verdict_of};
use crate::support::world::World;
use crate::support::{eventually, steadily};

/// A running replay that moves one message every ten seconds, so that it can't end before the test does.
async fn slow(purpose: &str, policy: Value, messages: usize) -> World {
    let world = World::with_dead_letters(purpose, policy, messages).await;
    let pace = json!({"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"});
    world.replay("r", json!({"pace": pace})).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    world
}

/// Waits until the DLQ and the work queue match the replay's count, with no unacknowledged message.
async fn all_there(world: &World, replay: &DlqReplay, messages: u64) {
    let moved = u64::try_from(moved(replay)).unwrap();
    world.until_messages(&[(DLQ, messages - moved), (SOURCE, moved)]).await;
}

/// Waits until both queues match the replay's current count. A confirm may have been in flight when the replay paused.
async fn settled(world: &World, messages: u64) -> DlqReplay {
    eventually("what is there is what it says", async || {
        let replay = world.replays().get("r").await.map_err(|error| error.to_string())?;
        let ready = async |queue| world.broker.totals(&world.vhost, queue).await["messages_ready"].as_u64();
        let (left, there) = (ready(DLQ).await, ready(SOURCE).await);
        let moved = u64::try_from(moved(&replay)).unwrap();
        let all = left == Some(messages - moved) && there == Some(moved);
        if all { Ok(replay) } else { Err(format!("{left:?} left, {there:?} there, {moved} moved")) }
    })
    .await
}

#[tokio::test]
async fn cancelled_replay_releases_its_messages_and_is_recorded() {
    let world = slow("ro-cancel", json!({}), 50).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    let replay = world.until_phase("r", "Cancelled").await;
    let counts = format!("cancelled on request; {} of 50 planned messages were moved;", moved(&replay));
    assert!(text_of(&replay, "Succeeded").starts_with(&counts), "{replay:?}");
    all_there(&world, &replay, 50).await;
    assert_eq!(world.until_remembered("r").await.result.unwrap().as_str(), "Cancelled");
    world.leave().await;
}

#[tokio::test]
async fn suspended_replay_holds_no_messages_and_resumes_with_the_same_fence() {
    let world = slow("ro-suspend", json!({}), 100).await;
    // At this pace the test would notice any message that still moves.
    let faster = json!({"messagesPerSecond": 50, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"suspend": true, "pace": faster})).await;
    let held = world.until_phase("r", "Paused").await;
    assert_eq!(verdict_of(&held, "Suspended"), "True Paused");
    assert_eq!(verdict_of(&held, "Running"), "False Paused");
    world
        .until_replay("r", "shows no rate", |replay| {
            replay.status.as_ref().unwrap().progress.as_ref().unwrap().rate.is_none()
        })
        .await;
    let held = settled(&world, 100).await;
    steadily("nothing moves", Duration::from_secs(3), async || {
        let now = moved(&world.replays().get("r").await.unwrap());
        if now == moved(&held) { Ok(()) } else { Err(format!("{now} messages")) }
    })
    .await;
    let arguments = ["resume", "r", "-n", &world.namespace];
    let resumed = std::process::Command::new(env!("CARGO_BIN_EXE_redrive")).args(arguments).output().unwrap();
    assert!(resumed.status.success(), "{resumed:?}");
    let done = world.until_phase("r", "Completed").await;
    // No admission policy is installed, so only the CLI records who made a change.
    let changes = done.status.as_ref().unwrap().changes.clone();
    let found: Vec<_> = changes
        .iter()
        .map(|one| (one.generation, one.by.is_some(), one.settings.contains("suspend")))
        .collect();
    assert_eq!(found, [(1, false, false), (2, false, true), (3, true, false)], "{changes:?}");
    let fence =
        |replay: &DlqReplay| replay.status.clone().unwrap().progress.unwrap().checkpoint().fence.clone();
    assert_eq!(fence(&done), fence(&held));
    world.until_messages(&[(DLQ, 0), (SOURCE, 100)]).await;
    world.leave().await;
}

#[tokio::test]
async fn new_rate_applies_to_a_running_replay() {
    let world = slow("ro-rate", json!({}), 300).await;
    let edited = Instant::now();
    let faster = json!({"messagesPerSecond": 100, "batch": 50, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"pace": faster})).await;
    world.until_phase("r", "Completed").await;
    // The old rate would take five minutes, even without its pauses.
    assert!(edited.elapsed() < Duration::from_secs(240), "{:?}", edited.elapsed());
    world.until_messages(&[(DLQ, 0), (SOURCE, 300)]).await;
    world.leave().await;
}

#[tokio::test]
async fn deleted_replay_releases_its_messages_and_is_recorded() {
    let world = slow("ro-delete", json!({}), 50).await;
    world.delete_replay("r").await;
    world.until_replay_is_gone("r").await;
    let record = world.until_remembered("r").await;
    assert_eq!(record.result.unwrap().as_str(), "Cancelled");
    let moved = u64::try_from(record.moved.unwrap()).unwrap();
    assert!(moved > 0 && moved < 50, "{moved}");
    world.until_messages(&[(DLQ, 50 - moved), (SOURCE, moved)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_deleted_while_awaiting_approval_can_be_created_again() {
    let world = World::with_dead_letters("ro-wait", json!({"messagesWithoutApproval": 0}), 2).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.delete_replay("r").await;
    world.until_replay_is_gone("r").await;
    // The replay never ran, so it may be created again.
    world.replay("r", json!({})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.edit_replay("r", json!({"cancel": true})).await;
    world.until_phase("r", "Cancelled").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_pauses_if_its_pipeline_is_suspended_and_stops_if_it_is_deleted() {
    let world = slow("ro-pipeline", json!({}), 50).await;
    world.edit("orders", json!({"suspend": true})).await;
    let held = world.until_phase("r", "Paused").await;
    assert!(text_of(&held, "Succeeded").contains("the pipeline is suspended"), "{held:?}");
    world.edit("orders", json!({"suspend": false})).await;
    world.until_phase("r", "Running").await;
    world.delete("orders").await;
    let replay = world.until_phase("r", "Stopped").await;
    assert!(text_of(&replay, "Succeeded").contains("the pipeline was deleted"), "{replay:?}");
    all_there(&world, &replay, 50).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_stops_if_the_pipeline_no_longer_allows_its_target() {
    let world = slow("ro-stricter", json!({}), 50).await;
    world.edit("orders", json!({"replayPolicy": {"allowedTargets": ["ParkingLot"]}})).await;
    let replay = world.until_phase("r", "Stopped").await;
    assert!(text_of(&replay, "Succeeded").contains("allowedTargets"), "{replay:?}");
    all_there(&world, &replay, 50).await;
    assert_eq!(phase_of(&replay), "Stopped");
    world.leave().await;
}

#[tokio::test]
async fn the_worker_owns_the_progress_and_nothing_else() {
    let world = World::with_dead_letters("ro-progress", json!({}), 8).await;
    world.replay("r", json!({})).await;
    let replay = world.until_phase("r", "Completed").await;
    let managed = replay.metadata.managed_fields.clone().unwrap_or_default();
    let worker = managed.into_iter().find(|one| one.manager.as_deref() == Some("redrive-worker"));
    let worker = worker.expect("fields of the worker");
    assert_eq!(
        (worker.operation.as_deref(), worker.subresource.as_deref()),
        (Some("Update"), Some("status"))
    );
    let fields = serde_json::to_value(&worker.fields_v1).unwrap();
    let owned: Vec<&String> = fields["f:status"].as_object().unwrap().keys().collect();
    assert_eq!(owned, ["f:progress"]);
    assert_eq!(moved(&replay), 8);
    world.leave().await;
}

/// Other edits, such as `suspend`, still apply meanwhile.
#[tokio::test]
async fn an_invalid_edit_pauses_a_replay_until_it_is_corrected() {
    let world = slow("ro-wrong", json!({}), 100).await;
    world.edit_replay("r", json!({"guard": {"sample": 5, "minReturns": 6}})).await;
    world
        .until_replay("r", "says what is wrong", |replay| {
            phase_of(replay) == "Paused" && text_of(replay, "Succeeded").contains("guard.minReturns")
        })
        .await;
    world.edit_replay("r", json!({"suspend": true})).await;
    world
        .until_replay("r", "is suspended", |replay| {
            text_of(replay, "Succeeded").contains("paused on request")
        })
        .await;
    settled(&world, 100).await;
    let faster = json!({"messagesPerSecond": 50, "pauseBetweenBatches": null});
    let right = json!({"suspend": false, "guard": {"minReturns": 5}, "pace": faster});
    world.edit_replay("r", right).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 100)]).await;
    world.leave().await;
}

#[tokio::test]
async fn progress_is_written_at_most_once_a_second() {
    let mut world = World::for_replays("ro-second").await;
    world.proxy_kubernetes().await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 100).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 20, "batch": 2}})).await;
    world.until_phase("r", "Completed").await;
    let writes = world.proxy.writes();
    let applies = writes
        .iter()
        .filter(|write| write.to_kubernetes && write.path.contains("fieldManager=redrive-worker"));
    let times: Vec<_> = applies.map(|write| write.at).collect();
    assert!(times.len() > 3, "{times:?}");
    // Writes are a second apart, except for the last checkpoint and the outcome.
    let seconds = (times[times.len() - 1] - times[0]).as_secs() as usize;
    assert!(times.len() <= seconds + 4, "{times:?}");
    world.leave().await;
}

/// Imitates a Vault lease: the broker refuses the old credentials minutes before the Secret has the new ones.
#[tokio::test]
async fn late_credential_rotation_only_pauses_a_replay() {
    let world = slow("ro-late", json!({}), 50).await;
    rotate_password_late(&world, "policymaker").await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 50)]).await;
    world.leave().await;
}

/// Changes the password on the broker, and in the Secret only after the replay has paused.
pub(crate) async fn rotate_password_late(world: &World, tags: &str) {
    let user = &world.namespace;
    world.broker.create_user(user, "another-one", tags).await;
    world.broker.delete(&["connections", "username", user]).await;
    let refused = |replay: &DlqReplay| {
        phase_of(replay) == "Paused" && text_of(replay, "Running").contains("refuses the user")
    };
    world.until_replay("r", "says that its user is refused", refused).await;
    let faster = json!({"messagesPerSecond": 50, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"pace": faster})).await;
    let mut secret = world.secret();
    secret.insert("password", "another-one".to_owned());
    world.write_secret(&secret).await;
}

#[tokio::test]
async fn a_suspended_replay_blocks_neither_an_inspection_nor_another_replay() {
    let world = slow("ro-yield", json!({}), 20).await;
    world.replay("next", json!({"select": {"limit": 5}})).await;
    world.until_phase("next", "Scheduled").await;
    world.edit_replay("r", json!({"suspend": true})).await;
    assert_eq!(moved(&world.until_phase("next", "Completed").await), 5);
    let (code, _, errors) = crate::inspect::inspect(&world, &[], &[]).await;
    assert_eq!(code, 0, "{errors}");
    let faster = json!({"messagesPerSecond": 50, "batch": 50, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"suspend": false, "pace": faster})).await;
    assert_eq!(moved(&world.until_phase("r", "CompletedWithFailures").await), 15);
    world.until_messages(&[(DLQ, 0), (SOURCE, 20)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_pauses_at_a_connection_limit_and_reports_it() {
    let world = slow("ro-limit", json!({}), 20).await;
    let limit = ["vhost-limits", &world.vhost, "max-connections"];
    world.broker.put(&limit, json!({"value": 0})).await;
    // The broker lists connections late, and lists some that have ended.
    let paused = eventually("the status names the limit", async || {
        for listed in world.broker.get(&["vhosts", &world.vhost, "connections"]).await.as_array().unwrap() {
            let path = ["connections", listed["name"].as_str().unwrap()];
            world.broker.call(reqwest::Method::DELETE, &path, Value::Null).await;
        }
        let replay = world.replays().get("r").await.unwrap();
        let text = text_of(&replay, "Succeeded");
        if text.contains("connection limit") { Ok(replay) } else { Err(text) }
    });
    assert_eq!(verdict_of(&paused.await, "Running"), "False Paused");
    world.broker.delete(&limit).await;
    let faster = json!({"messagesPerSecond": 50, "batch": 50, "pauseBetweenBatches": null});
    world.edit_replay("r", json!({"pace": faster})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0)]).await;
    world.leave().await;
}
