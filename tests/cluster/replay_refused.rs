//! Replays that are refused before they start, each with a message that names the fix.

use redrive_resources::DlqReplay;
use serde_json::json;

use crate::support::amqp::{Wire, numbered};
use crate::support::kubernetes;
use crate::support::replays::{DLQ, SOURCE, text_of, verdict_of};
use crate::support::world::World;

/// Checks that a replay ends with this reason, that its message contains all `texts`, and that it never started.
pub(crate) async fn refused(world: &World, name: &str, reason: &str, texts: &[&str]) -> DlqReplay {
    let replay = world.until_phase(name, reason).await;
    let text = text_of(&replay, "Succeeded");
    for part in texts {
        assert!(text.contains(part), "{part:?} in {text:?}");
    }
    assert_eq!(verdict_of(&replay, "Succeeded"), format!("False {reason}"));
    assert_eq!(verdict_of(&replay, "Stalled"), format!("True {reason}"));
    assert_eq!(verdict_of(&replay, "Reconciling"), format!("False {reason}"));
    assert_eq!(verdict_of(&replay, "Running"), format!("False {reason}"));
    let status = replay.status.clone().unwrap();
    assert!(status.admission.is_none() && status.progress.is_none(), "{status:?}");
    assert_eq!(status.summary.unwrap().result.as_str(), reason);
    world.until_event(name, &format!("Warning {reason}")).await;
    replay
}

#[tokio::test]
async fn replay_ignores_a_pipeline_in_another_namespace() {
    let mut world = World::for_replays("rp-unknown").await;
    let mut other = World::for_replays("rp-other").await;
    world.start();
    other.start();
    other.create_ready("orders", json!({})).await;
    world.replay("r", json!({})).await;
    let namespace = format!("namespace {:?}", world.namespace);
    let texts = ["no RetryPipeline \"orders\"", &namespace, "in the same namespace as its pipeline"];
    refused(&world, "r", "PipelineNotFound", &texts).await;
    world.leave().await;
    other.leave().await;
}

#[tokio::test]
async fn replay_waits_for_a_pipeline_that_is_created_shortly_after_it() {
    let mut world = World::for_replays("rp-later").await;
    world.settings.replays.patience = std::time::Duration::from_secs(3_600);
    world.start();
    world.replay("r", json!({"dryRun": true})).await;
    world
        .until_replay("r", "says what it waits for", |replay| {
            verdict_of(replay, "Succeeded") == "Unknown Planning"
                && text_of(replay, "Succeeded").contains("no RetryPipeline")
        })
        .await;
    world.create_ready("orders", json!({})).await;
    world.until_phase("r", "Completed").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_is_refused_if_its_approval_cannot_be_verified() {
    let mut world = World::for_replays("rp-verify").await;
    world.settings.replays.allow_unverified_approval = false;
    world.start();
    world
        .create_ready(
            "orders",
            json!({"replayPolicy": {"requireApproval": true, "messagesWithoutApproval": 1}}),
        )
        .await;
    world.broker.fill(&world.vhost, DLQ, 2).await;
    world.replay("r", json!({})).await;
    refused(&world, "r", "ApprovalUnverifiable", &["the approver can't be verified"]).await;
    // A replay that needs no approval is unaffected.
    world.replay("small", json!({"select": {"limit": 1}})).await;
    world.until_phase("small", "Completed").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_of_a_deleted_dlq_fails_preflight() {
    let world = World::with_dead_letters("rp-gone", json!({}), 0).await;
    world.edit("orders", json!({"driftPolicy": "Report"})).await;
    world.ready("orders").await;
    world.broker.delete(&["queues", &world.vhost, DLQ]).await;
    world.until_reason("orders", "DriftFound").await;
    world.replay("r", json!({})).await;
    let texts = [DLQ, "Ready"];
    refused(&world, "r", "PreflightFailed", &texts).await;
    world.leave().await;
}

/// A template with a missing value writes a null, which the API server drops from most fields.
#[tokio::test]
async fn a_selector_without_a_value_ends_the_replay_before_it_moves_anything() {
    let world = World::with_dead_letters("rr-empty", json!({}), 2).await;
    for (name, select, field) in [
        ("list", json!({"messageIds": []}), "select.messageIds"),
        ("null", json!({"routingKeys": null}), "select.routingKeys"),
        ("value", json!({"headers": {"x-tenant-id": null, "x-zone": "eu"}}), "x-tenant-id"),
        ("limit", json!({"limit": null}), "select.limit"),
    ] {
        let spec = json!({"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "select": select});
        let replay = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": name}, "spec": spec,
        });
        kubernetes::create(&world.replays(), &replay).await.unwrap();
        refused(&world, name, "InvalidSpec", &[field]).await;
    }
    world.until_messages(&[(DLQ, 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_is_refused_if_its_selection_is_beyond_the_scan_limit() {
    let world = World::with_dead_letters("rr-scan", json!({}), 0).await;
    Wire::open(&world).await.publish("", DLQ, numbered(0..35)).await;
    world.replay("r", json!({"select": {"messageIds": ["34"], "scanLimit": 20}})).await;
    refused(&world, "r", "ScanLimitReached", &["only the first 20 of 35", "select.scanLimit"]).await;
    world.leave().await;
}
