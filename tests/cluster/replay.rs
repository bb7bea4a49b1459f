//! The lifecycle of a replay: planning, running, completion and the record afterwards.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use redrive_resources::DlqReplay;
use serde_json::json;

use crate::support::replays::{DLQ, SOURCE, moved, phase_of, text_of, verdict_of};
use crate::support::world::{World, is_ready};
use crate::support::{eventually, steadily};

#[tokio::test]
async fn a_dry_run_ends_with_its_plan_and_moves_nothing() {
    let world = World::with_dead_letters("rp-dry", json!({}), 5).await;
    world.replay("r", json!({"dryRun": true})).await;
    let replay = world.until_phase("r", "Completed").await;
    let status = replay.status.clone().unwrap();
    let plan = status.plan.expect("a plan");
    assert_eq!((plan.in_queue, plan.matching, plan.route_count), (5, 5, 1));
    assert_eq!(plan.routes, [SOURCE]);
    assert!(status.admission.is_none() && status.progress.is_none());
    assert_eq!(verdict_of(&replay, "Succeeded"), "True Completed");
    assert_eq!(verdict_of(&replay, "Stalled"), "False Completed");
    world.until_messages(&[(DLQ, 5), (SOURCE, 0)]).await;
    // A dry run is not recorded, so it may be repeated.
    world.leave().await;
}

/// T1: on 4.3 a dead letter keeps its delivery count, so a DLQ with a delivery limit would lose this message at the
/// first read.
#[tokio::test]
async fn dry_run_keeps_a_message_that_exceeded_its_delivery_limit() {
    let world = World::with_dead_letters("rp-killed", json!({}), 0).await;
    world.broker.fill(&world.vhost, SOURCE, 1).await;
    let get = ["queues", &world.vhost, SOURCE, "get"];
    let reject = json!({"count": 1, "ackmode": "reject_requeue_true", "encoding": "auto"});
    let rejects = AtomicUsize::new(0);
    eventually("it dies of its deliveries", async || {
        if world.broker.totals(&world.vhost, DLQ).await["messages"] == 1 {
            return Ok(());
        }
        let got = world.broker.post(&get, reject.clone()).await;
        let before = rejects.fetch_add(got.as_array().unwrap().len(), Ordering::Relaxed);
        Err(format!("{before} rejects"))
    })
    .await;
    // The work queue's delivery limit covers all retries, so it is above the default of 20.
    assert!(rejects.into_inner() > 20);
    for name in ["first", "second", "third"] {
        world.replay(name, json!({"dryRun": true})).await;
        let plan = world.until_phase(name, "Completed").await.status.unwrap().plan.unwrap();
        let reasons = plan.histogram.unwrap().reasons;
        assert_eq!((plan.matching, reasons[0].value.as_str()), (1, "delivery_limit"));
        world.until_messages(&[(DLQ, 1), (SOURCE, 0)]).await;
    }
    world.leave().await;
}

#[tokio::test]
async fn replay_moves_its_selection_and_is_recorded_in_the_pipeline() {
    let world = World::with_dead_letters("rp-life", json!({}), 12).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    let replay = world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 12)]).await;
    let status = replay.status.clone().unwrap();
    let summary = status.summary.unwrap();
    assert_eq!((summary.matched, summary.replayed, summary.failed), (12, 12, 0));
    assert!(summary.started.is_some_and(|started| started <= summary.finished));
    assert_eq!(status.progress.unwrap().checkpoint().fence.clone().unwrap().count, 12);
    assert_eq!(verdict_of(&replay, "Approved"), "True ApprovalNotRequired");
    for phase in ["Planning", "Running", "Completed"] {
        world.until_event("r", &format!("Normal {phase}")).await;
    }
    let record = world.until_remembered("r").await;
    assert_eq!(
        (record.result.unwrap().as_str(), record.moved, record.approved_by),
        ("Completed", Some(12), None)
    );
    // The finalizer is removed, and the replay is not written again.
    let done = world.until_replay("r", "is let go", |replay| replay.metadata.finalizers.is_none()).await;
    steadily("nothing is written after the end", Duration::from_secs(4), async || {
        let now = world.replays().get("r").await.unwrap().metadata.resource_version;
        if now == done.metadata.resource_version { Ok(()) } else { Err(format!("{now:?}")) }
    })
    .await;
    world.leave().await;
}

/// From 4.3 on, the consumer of a quorum queue sets its own timeout, which a classic queue refuses.
#[tokio::test]
async fn replay_reads_a_classic_dlq() {
    let mut world = World::for_replays("rp-classic").await;
    world.start();
    world.create(world.manifest("orders", json!({"deadLetter": {"queueType": "classic"}}))).await;
    world.until("orders", "has its queues", is_ready).await;
    world.broker.fill(&world.vhost, DLQ, 6).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 6)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_that_selects_nothing_completes_and_does_not_run_again() {
    let world = World::with_dead_letters("rp-empty", json!({}), 0).await;
    world.replay("r", json!({})).await;
    let replay = world.until_phase("r", "Completed").await;
    assert!(text_of(&replay, "Succeeded").contains("no message is selected"), "{replay:?}");
    assert!(replay.status.unwrap().admission.is_none());
    world.until_replay("r", "is marked", |replay| replay.metadata.annotations.is_some()).await;
    world.delete_replay("r").await;
    world.until_replay_is_gone("r").await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "AlreadyRun").await;
    world.leave().await;
}

#[tokio::test]
async fn a_finished_replay_that_is_created_again_does_not_run_again() {
    let world = World::with_dead_letters("rp-again", json!({}), 2).await;
    world.replay("r", json!({"ttlAfterFinished": "1s"})).await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 2)]).await;
    // The replay is deleted after its TTL, and then applied again.
    world.until_replay_is_gone("r").await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", json!({"ttlAfterFinished": "1s"})).await;
    world
        .until_event("r", "Warning AlreadyRun: a replay of this name and spec ended as Completed and moved 2")
        .await;
    world.until_replay_is_gone("r").await;
    // Another spec, or another name, is another replay.
    world.replay("r", json!({"select": {"limit": 1}})).await;
    world.until_phase("r", "Completed").await;
    world.replay("r2", json!({"ttlAfterFinished": "1h"})).await;
    world.until_phase("r2", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 5)]).await;
    world.leave().await;
}

/// A restored backup has the annotations but no status, not even the pipeline's.
#[tokio::test]
async fn a_finished_replay_that_is_restored_with_its_pipeline_does_not_run_again() {
    let world = World::with_dead_letters("rp-restored", json!({}), 2).await;
    world.replay("r", json!({})).await;
    let finished = world.until_phase("r", "Completed").await;
    world.delete_replay("r").await;
    world.until_replay_is_gone("r").await;
    world.broker.purge(&world.vhost, SOURCE).await;
    world.delete("orders").await;
    world.until_gone("orders").await;

    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let mut restored = DlqReplay::new("r", finished.spec);
    restored.metadata.annotations = finished.metadata.annotations;
    world.replays().create(&PostParams::default(), &restored).await.unwrap();
    let restored = world.until_phase("r", "AlreadyRun").await;
    assert!(text_of(&restored, "Succeeded").contains("a copy of a replay that has run"), "{restored:?}");
    world.until_messages(&[(DLQ, 3), (SOURCE, 0)]).await;
    world.leave().await;
}

/// Imitates a GitOps tool that applies all files of a deleted application again.
#[tokio::test]
async fn a_finished_replay_is_remembered_when_its_pipeline_was_deleted() {
    let world = World::with_dead_letters("rp-forgot", json!({}), 2).await;
    world.replay("r", json!({"ttlAfterFinished": "1s"})).await;
    world.until_replay_is_gone("r").await;
    let pipeline = world.get("orders").await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    let mut manifest = world.manifest("orders", json!({}));
    manifest["spec"] = json!(pipeline.spec);
    manifest["spec"]["adopt"] = json!(true);
    world.create(manifest).await;
    world.ready("orders").await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("r", json!({"ttlAfterFinished": "1s"})).await;
    world.until_event("r", "Warning AlreadyRun: a replay of this name and spec ended as Completed").await;
    world.until_replay_is_gone("r").await;
    world.replay("other", json!({})).await;
    world.until_phase("other", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 5)]).await;
    world.leave().await;
}

#[tokio::test]
async fn concurrently_created_replays_get_distinct_names() {
    let world = World::with_dead_letters("rp-names", json!({}), 0).await;
    let command = || {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_redrive"));
        command.args([
            "replay",
            "orders",
            "--dry-run",
            "--justification",
            "what it would do",
            "-n",
            &world.namespace,
        ]);
        tokio::task::spawn_blocking(move || command.output().unwrap())
    };
    for output in futures::future::join_all((0..4).map(|_| command())).await {
        let output = output.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
    let replays = world.replays().list(&Default::default()).await.unwrap();
    assert_eq!(replays.items.len(), 4);
    world.leave().await;
}

#[tokio::test]
async fn a_second_replay_waits_for_the_first_and_names_it() {
    let world = World::with_dead_letters("rp-two", json!({}), 40).await;
    let slowly = json!({"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"});
    world.replay("first", json!({"pace": slowly})).await;
    world.until_replay("first", "has moved something", |replay| moved(replay) > 0).await;
    world.replay("second", json!({"pace": {"messagesPerSecond": 100}})).await;
    let second = world.until_phase("second", "Scheduled").await;
    assert!(text_of(&second, "Succeeded").contains("the replay first of the same pipeline"), "{second:?}");
    // The third replay's message names no replay, so its status need not change whenever another replay ends.
    world.replay("third", json!({})).await;
    let is_behind = |replay: &DlqReplay| text_of(replay, "Succeeded").contains("until the earlier replays");
    world.until_replay("third", "waits behind the second", is_behind).await;
    world.edit_replay("first", json!({"cancel": true})).await;
    world.until_phase("first", "Cancelled").await;
    world.until_phase("second", "Completed").await;
    world.until_phase("third", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 40)]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_waits_until_not_before() {
    let world = World::with_dead_letters("rp-time", json!({}), 3).await;
    world.replay("later", json!({"notBefore": "2100-01-01T00:00:00Z"})).await;
    let waiting = world.until_phase("later", "Scheduled").await;
    assert!(text_of(&waiting, "Succeeded").contains("notBefore"), "{waiting:?}");
    world.edit_replay("later", json!({"cancel": true})).await;
    world.until_phase("later", "Cancelled").await;
    let time = Timestamp::now() + Duration::from_secs(12);
    let time = Timestamp::from_second(time.as_second()).unwrap();
    world.replay("r", json!({"notBefore": time.to_string()})).await;
    let replay = world.until_phase("r", "Completed").await;
    assert!(replay.status.unwrap().progress.unwrap().started.unwrap().0 >= time);
    world.leave().await;
}

#[tokio::test]
async fn replay_resumes_after_an_operator_restart() {
    let mut world = World::with_dead_letters("rp-restart", json!({}), 60).await;
    // The replay takes 30 seconds, and the operator stops during it.
    world.replay("r", json!({"pace": {"messagesPerSecond": 2, "batch": 5}})).await;
    let before = world.until_replay("r", "has moved something", |replay| moved(replay) >= 5).await;
    world.stop().await;
    let fence = |replay: &redrive_resources::DlqReplay| {
        replay.status.clone().unwrap().progress.unwrap().checkpoint().fence.clone()
    };
    // Messages that arrive meanwhile are beyond the fence.
    world.broker.fill(&world.vhost, DLQ, 4).await;
    world.start();
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    let after = world.until_phase("r", "Completed").await;
    assert_eq!(fence(&after), fence(&before));
    let summary = after.status.unwrap().summary.unwrap();
    assert_eq!((summary.replayed, summary.duplicates_possible), (60, 0), "{summary:?}");
    world.until_messages(&[(DLQ, 4), (SOURCE, 60)]).await;
    // A completed replay does not run again after another restart.
    world.stop().await;
    world.start();
    world.looked_at(3).await;
    world.until_messages(&[(DLQ, 4), (SOURCE, 60)]).await;
    assert_eq!(phase_of(&world.replays().get("r").await.unwrap()), "Completed");
    world.leave().await;
}
