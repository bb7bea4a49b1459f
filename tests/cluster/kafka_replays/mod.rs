//! Replays, recovery and the consoles for a pipeline on Kafka.

mod consoles;
mod iam;
mod recovery;
pub(crate) mod scene;
mod shared_topic;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::Duration;

use redrive::controller::AuditStream;
use redrive_resources::RetryPipeline;
use redrive_testkit::kafka::{Listener, Resource};
use serde_json::json;

use self::scene::{KafkaScene, SECRET, numbered};
use crate::status_command::until_status;
use crate::support::replays::{moved, text_of};
use crate::support::worker::Run;
use crate::support::world::message;

#[tokio::test]
async fn approved_replay_moves_its_planned_records_once_and_audits_them() {
    let mut scene = KafkaScene::new("kafka-tour").await;
    let audit = scene.kafka.name("audit");
    scene.world.settings.replays.audit =
        Some(AuditStream { vhost: audit.clone(), secret: SECRET.to_owned() });
    scene.world.settings.survey_interval = Duration::from_secs(1);
    scene.fail("order", 6).await;
    scene.fail_in("shipping", "foreign", 2).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.start(json!({"replayPolicy": {"messagesWithoutApproval": 0, "audit": "Required"}})).await;
    let world = &scene.world;
    let is_surveyed =
        |pipeline: &RetryPipeline| json!(pipeline.status)["deadLetters"]["causes"][0]["count"] == 6;
    let ready = message(&world.until("orders", "has a cause", is_surveyed).await, "Ready");
    assert!(ready.contains(&format!("groups other than {:?}", scene.group)), "{ready}");
    let text = scene.command(&["inspect", "orders"], 0).await;
    assert!(text.contains("6 records") && text.contains("the bank is silent"));

    world.replay("fix", json!({"guard": {"requireConsumers": true, "waitForReturns": "1s"}})).await;
    world.until_phase("fix", "AwaitingApproval").await;
    scene.fail("late", 1).await;
    assert!(scene.values(&scene.work).await.is_empty());
    world.approve("fix", 6).await;
    assert_eq!(moved(&world.until_phase("fix", "Completed").await), 6);
    assert_eq!(scene.values(&scene.work).await, numbered("order", 6));
    assert_eq!(scene.count_audited("fix", &audit).await, 6);

    world.replay("again", json!({})).await;
    let again = world.until_phase("again", "AwaitingApproval").await;
    assert_eq!(again.status.unwrap().plan.unwrap().matching, 1);
    until_status(world, "/pipelines/0/deadLetters", json!(1)).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn killed_worker_loses_nothing_and_repeats_at_most_one_window() {
    let mut scene = KafkaScene::new("kafka-kill").await;
    Run::without_pods(&mut scene.world);
    scene.fail("order", 200).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.start(json!({})).await;
    let world = &scene.world;
    let replay =
        world.replay("fix", json!({"pace": {"messagesPerSecond": 10, "batch": 5, "window": 10}})).await;
    let mut run = Run::of(world, &replay).await;
    let worker = run.start();
    world.until_replay("fix", "has begun", |replay| moved(replay) > 0).await;
    worker.kill();
    scene.fail("late", 3).await;
    world.edit_replay("fix", json!({"pace": {"messagesPerSecond": 50}})).await;
    run.start().succeeds().await;
    world.until_phase("fix", "Completed").await;
    let mut values = scene.values(&scene.work).await;
    assert!(values.len() <= 210, "{values:?}");
    values.dedup();
    assert_eq!(values, numbered("order", 200));
    scene.world.leave().await;
}

#[tokio::test]
async fn second_group_needs_allow_fanout_and_a_discard_erases_nothing() {
    let mut scene = KafkaScene::new("kafka-commands").await;
    scene.fail("order", 4).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.kafka.commit(&scene.kafka.name("shipping"), &scene.work, 0, 0).await;
    scene.start(json!({"replayPolicy": {"allowedTargets": ["WorkQueue", "Discard"]}})).await;
    let world = &scene.world;
    world.replay("refused", json!({})).await;
    let text = text_of(&world.until_phase("refused", "PreflightFailed").await, "Succeeded");
    assert!(text.contains("shipping") && text.contains("allowFanout"), "{text}");

    let replay = [
        "replay",
        "orders",
        "--justification=it is fixed",
        "--yes",
        "--wait",
        "--message-id=0:0",
        "--allow-fanout",
    ];
    scene.command(&replay, 0).await;
    assert_eq!(scene.values(&scene.work).await, numbered("order", 1));
    assert!(
        scene.command(&["inspect", "orders", "--broker", &scene.kafka.uri()], 0).await.contains("3 records")
    );
    assert!(
        scene.command(&["inspect", "orders", "--ledger-topic=other"], 1).await.contains("the pipeline sets")
    );

    world.replay("discard", json!({"to": {"discard": {}}})).await;
    world.until_phase("discard", "AwaitingApproval").await;
    world.approve("discard", 3).await;
    let text = text_of(&world.until_phase("discard", "Completed").await, "Succeeded");
    assert!(!text.contains("delete"), "{text}");
    until_status(world, "/pipelines/0/deadLetters", json!(0)).await;
    assert_eq!(scene.values(&scene.dead_letters).await, numbered("order", 4));
    scene.world.leave().await;
}

#[tokio::test]
async fn status_contacts_no_address_of_a_tenant() {
    let mut scene = KafkaScene::new("kafka-status").await;
    scene.fail("order", 2).await;
    scene.start(json!({})).await;
    let status = until_status(&scene.world, "/pipelines/0/deadLetters", json!(2)).await;
    assert_eq!(status["pipelines"][0]["live"], false);
    for omission in ["contacted only on request", "other consumer groups", "counts no retry topics"] {
        assert!(status["omissions"].to_string().contains(omission), "{status}");
    }

    scene.world.stop().await;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    let secret =
        [("bootstrapServers", address.to_string()), ("schema.registry.url", format!("http://{address}"))];
    scene.world.write_named_secret(SECRET, &BTreeMap::from(secret)).await;
    until_status(&scene.world, "/pipelines/0/deadLetters", json!(2)).await;
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    scene.world.leave().await;
}

#[tokio::test]
async fn running_replay_allows_reads_and_stops_when_its_replay_topic_changes() {
    let mut scene = KafkaScene::new("kafka-redirect").await;
    Run::without_pods(&mut scene.world);
    let other = scene.kafka.name("other");
    scene.kafka.create_topic(&other, 2, &[]).await;
    scene.fail("order", 300).await;
    scene.start(json!({})).await;
    let world = &scene.world;
    let replay = world.replay("fix", json!({"pace": {"messagesPerSecond": 2, "batch": 1}})).await;
    let mut run = Run::of(world, &replay).await;
    let worker = run.start();
    world.until_replay("fix", "has begun", |replay| moved(replay) > 0).await;
    scene.command(&["inspect", "orders"], 0).await;
    worker.kill();
    world.edit("orders", json!({"broker": {"kafka": {"replayTopic": other}}})).await;
    world.ready("orders").await;
    run.start().succeeds().await;
    let text = text_of(&world.until_phase("fix", "Stopped").await, "Succeeded");
    assert!(text.contains("replayTopic has changed"), "{text}");
    assert!(scene.values(&other).await.is_empty());
    scene.world.leave().await;
}

#[tokio::test]
async fn replay_needs_an_approval_if_acls_hide_the_settings_of_its_target() {
    let mut scene = KafkaScene::new("kafka-unknown").await;
    let user = scene.kafka.create_user("replayer").await;
    scene.kafka.allow(&user, Resource::OwnTopics, &["READ", "WRITE"]).await;
    let secret = BTreeMap::from([
        ("bootstrapServers", scene.kafka.listener(Listener::SaslPlaintext)),
        ("security.protocol", "SASL_PLAINTEXT".to_owned()),
        ("sasl.mechanism", "SCRAM-SHA-512".to_owned()),
        ("username", user.name.clone()),
        ("password", user.password.clone()),
    ]);
    scene.world.write_named_secret("replayer", &secret).await;
    scene.fail("order", 2).await;
    scene.start(json!({"replayPolicy": {"secretRef": {"name": "replayer"}}})).await;
    let world = &scene.world;
    world.replay("fix", json!({})).await;
    let text = text_of(&world.until_phase("fix", "AwaitingApproval").await, "Succeeded");
    assert!(text.contains("DescribeConfigs"), "{text}");
    world.approve("fix", 2).await;
    world.until_phase("fix", "Completed").await;
    assert_eq!(scene.values(&scene.work).await, numbered("order", 2));
    scene.world.leave().await;
}

#[tokio::test]
async fn edit_keeps_its_original_and_an_export_can_be_restored() {
    let mut scene = KafkaScene::new("kafka-edit").await;
    let originals = scene.kafka.name("originals");
    scene.kafka.create_topic(&originals, 1, &[]).await;
    scene.fail("order", 1).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    let policy =
        json!({"allowBody": true, "allowEdit": true, "originalsQueue": originals, "visibleHeaders": ["*"]});
    scene.start(json!({"replayPolicy": policy})).await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("orders.jsonl").display().to_string();
    let exported = scene.command(&["export", "orders"], 0).await;
    std::fs::write(&file, exported.split_inclusive('\n').next().unwrap()).unwrap();
    scene
        .command(&["replay", "orders", "-j", "it is fixed", "--set-header=tenant=b", "--yes", "--wait"], 0)
        .await;
    assert_eq!(scene.kafka.records(&scene.work).await[0].last_header("tenant"), Some(&b"b"[..]));
    assert_eq!(scene.values(&originals).await, numbered("order", 1));
    scene.command(&["restore", &file, "orders"], 0).await;
    assert!(scene.command(&["inspect", "orders"], 0).await.contains(": 1 record"));
    scene.world.leave().await;
}

#[tokio::test]
async fn replay_is_refused_if_the_ledger_was_deleted_since_the_last_poll() {
    let mut scene = KafkaScene::new("kafka-lost-ledger").await;
    scene.world.settings.poll_interval = Duration::from_secs(3_600);
    scene.fail("order", 2).await;
    scene.start(json!({})).await;
    scene.kafka.delete_topic(&format!("{}.redrive", scene.dead_letters)).await;
    scene.world.replay("fix", json!({})).await;
    let text = text_of(&scene.world.until_phase("fix", "PreflightFailed").await, "Succeeded");
    assert!(text.contains("ledger"), "{text}");
    assert!(scene.values(&scene.work).await.is_empty());
    scene.world.leave().await;
}
