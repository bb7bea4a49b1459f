//! Recovery on topics.

use kube::api::ListParams;
use redrive_resources::RetryPipeline;
use redrive_testkit::kafka::TestRecord;
use rstest::rstest;
use serde_json::{Value, json};

use super::scene::{KafkaScene, numbered};

async fn until_recovery(scene: &KafkaScene, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let recovery = |pipeline: &RetryPipeline| json!(pipeline.recovery_status());
    recovery(&scene.world.until("orders", what, |pipeline| holds(&recovery(pipeline))).await)
}

#[tokio::test]
async fn recovery_takes_only_records_that_are_newer_than_the_ledger() {
    let mut scene = KafkaScene::new("kafka-recovery").await;
    scene.fail("old", 3).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.start(json!({"recovery": {"delays": ["5s"], "select": {"newerThan": "1h"}}})).await;
    scene.fail("new", 20).await;
    let has_ended = |status: &Value| status["reason"] == "GivenUp" && status["replay"].is_string();
    let status = until_recovery(&scene, "leaves the old records", has_ended).await;
    assert_eq!(status["givenUpBecause"][0]["reason"], "BeforeLedger");
    assert_eq!(status["givenUp"], 3);
    assert_eq!(scene.values(&scene.work).await, numbered("new", 20));
    scene.world.leave().await;
}

#[tokio::test]
async fn second_group_blocks_recovery_until_the_pipeline_has_a_replay_topic() {
    let mut scene = KafkaScene::new("kafka-groups").await;
    let replay_topic = scene.kafka.name("billing-replay");
    scene.kafka.create_topic(&replay_topic, 2, &[]).await;
    for group in [&scene.group, &scene.kafka.name("shipping")] {
        scene.kafka.commit(group, &scene.work, 0, 0).await;
    }
    scene.kafka.consume(&scene.group, &replay_topic, None).await;
    scene.start(json!({"recovery": {"delays": ["5s"]}})).await;
    scene.fail("order", 3).await;
    let status = until_recovery(&scene, "is blocked", |status| status["reason"] == "ReplayFailed").await;
    let message = status["message"].as_str().unwrap();
    assert!(message.contains("shipping") && message.contains("replayTopic"), "{message}");

    scene.world.edit("orders", json!({"broker": {"kafka": {"replayTopic": replay_topic}}})).await;
    until_recovery(&scene, "is idle", |status| status["state"] == "Idle").await;
    assert_eq!(scene.values(&replay_topic).await, numbered("order", 3));
    assert!(scene.values(&scene.work).await.is_empty());
    scene.world.leave().await;
}

#[tokio::test]
async fn commits_of_failed_records_are_no_success_and_repeats_are_bounded() {
    let mut scene = KafkaScene::new("kafka-poison").await;
    let replay_topic = scene.kafka.name("billing-replay");
    scene.kafka.create_topic(&replay_topic, 2, &[]).await;
    scene.kafka.consume(&scene.group, &replay_topic, Some(&scene.dead_letters)).await;
    scene
        .start(json!({"broker": {"kafka": {"replayTopic": replay_topic}}, "recovery": {"delays": ["2s"]}}))
        .await;
    scene.fail("order", 2).await;
    let status = until_recovery(&scene, "gives up", |status| status["reason"] == "GivenUp").await;
    assert_eq!(status["givenUpBecause"][0]["reason"], "NoAttemptLeft");
    assert_eq!(scene.values(&replay_topic).await, ["order-000", "order-000", "order-001", "order-001"]);
    for replay in scene.world.replays().list(&ListParams::default()).await.unwrap() {
        assert!(!replay.spec.recovery.unwrap().others_succeed);
        let progress = replay.status.unwrap().progress.unwrap();
        assert_eq!(progress.returned, Some(progress.replayed), "{progress:?}");
    }
    scene.world.leave().await;
}

#[tokio::test]
async fn outage_under_live_traffic_gets_only_tests_and_is_recovered_afterwards() {
    let mut scene = KafkaScene::new("kafka-outage").await;
    scene.kafka.consume(&scene.group, &scene.work, Some(&scene.dead_letters)).await;
    scene.start(json!({"recovery": {"pace": {"messagesPerSecond": 50}}})).await;
    let traffic = async {
        for value in numbered("order", 10_000) {
            scene.kafka.produce(&scene.work, &[TestRecord::new(value)]).await;
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        }
    };
    let incident = async {
        let is_tested = |status: &Value| status["reason"] == "Outage" && status["replay"].is_string();
        let mut last = until_recovery(&scene, "sees the outage", is_tested).await;
        for replay in scene.world.replays().list(&ListParams::default()).await.unwrap() {
            assert!(!replay.spec.recovery.unwrap().others_succeed);
            let progress = replay.status.unwrap().progress.unwrap();
            assert!(progress.replayed <= 10, "{progress:?}");
        }
        scene.kafka.leave(&scene.group).await;
        scene.kafka.consume(&scene.group, &scene.work, None).await;
        // One replay moves the due records, and the next one the failed tests. Each has its own time limit.
        for _ in 0..2 {
            let continues = |status: &Value| status["state"] == "Idle" || status["replay"] != last["replay"];
            last = until_recovery(&scene, "continues", continues).await;
        }
        until_recovery(&scene, "is idle", |status| status["state"] == "Idle").await;
    };
    tokio::select! {
        () = traffic => panic!("the traffic has ended before the recovery"),
        () = incident => {}
    }
    // Each failure was followed by exactly one replay.
    let mut expected = scene.values(&scene.work).await;
    expected.dedup();
    expected.extend(scene.values(&scene.dead_letters).await);
    expected.sort();
    assert_eq!(scene.values(&scene.work).await, expected);
    scene.world.leave().await;
}

#[tokio::test]
async fn key_without_a_recorded_partition_blocks_recovery_and_needs_an_approval() {
    let mut scene = KafkaScene::new("kafka-partition").await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.start(json!({"recovery": {"delays": ["5s"]}})).await;
    scene.kafka.produce(&scene.dead_letters, &[TestRecord::new("order").key("customer")]).await;
    let status = until_recovery(&scene, "is blocked", |status| status["reason"] == "ReplayFailed").await;
    assert!(status["message"].to_string().contains("recovery needs a replayTopic"), "{status}");
    scene.world.replay("fix", json!({})).await;
    scene.world.until_phase("fix", "AwaitingApproval").await;
    scene.world.leave().await;
}

/// Fails `address-a` and `name-a`. The key of the first then gets a newer record. Returns the pipeline's last status.
async fn recover_outdated_record(scene: &mut KafkaScene, meaning: Value, select: Value) -> Value {
    let failing = ["address-a", "name-a"].map(str::to_owned);
    let recovery = json!({"delays": ["5s"], "select": select});
    scene.start(json!({"recovery": recovery, "replayPolicy": {"messagesAre": meaning}})).await;
    let records = [("address", "a"), ("name", "a"), ("address", "b")];
    let records = records.map(|(key, value)| TestRecord::new(format!("{key}-{value}")).key(key));
    scene.kafka.produce(&scene.work, &records).await;
    let mut failed = scene.kafka.records(&scene.work).await;
    failed.retain(|record| failing.contains(&record.text()));
    let fail = |record: TestRecord| {
        record.failed_in_spring(&scene.work, &scene.group, "java.io.IOException", "no answer")
    };
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.kafka.produce(&scene.dead_letters, &Vec::from_iter(failed.into_iter().map(fail))).await;
    let has_ended = |status: &Value| {
        status["replay"].is_string() && (status["state"] == "Idle" || status["reason"] == "GivenUp")
    };
    until_recovery(scene, "has ended", has_ended).await
}

#[rstest]
#[case::by_default("default", "delete", json!(null), json!(null))]
#[case::of_states("states", "delete", json!("States"), json!(null))]
#[case::by_the_selector("selector", "delete", json!("Events"), json!({"outdated": "Exclude"}))]
#[case::on_a_compacted_target("compact", "compact", json!("Events"), json!(null))]
#[tokio::test]
async fn recovery_gives_up_an_outdated_record(
    #[case] name: &str,
    #[case] cleanup: &str,
    #[case] meaning: Value,
    #[case] select: Value,
) {
    let mut scene = KafkaScene::new(&format!("kafka-outdated-{name}")).await;
    scene.kafka.set_config(&scene.work, "cleanup.policy", cleanup).await;

    let status = recover_outdated_record(&mut scene, meaning, select).await;

    assert_eq!((&status["givenUpBecause"][0]["reason"], &status["givenUp"]), (&json!("Outdated"), &json!(1)));
    assert_eq!(scene.values(&scene.work).await, ["address-a", "address-b", "name-a", "name-a"]);
    scene.world.assert_no_event("orders", "OutdatedRecordsReplayed").await;
    scene.world.leave().await;
}

#[tokio::test]
async fn recovery_of_events_moves_an_outdated_record() {
    let mut scene = KafkaScene::new("kafka-outdated").await;

    recover_outdated_record(&mut scene, json!("Events"), json!(null)).await;

    assert_eq!(scene.values(&scene.work).await, ["address-a", "address-a", "address-b", "name-a", "name-a"]);
    scene.world.assert_no_event("orders", "OutdatedRecordsReplayed").await;
    scene.world.leave().await;
}

#[rstest]
#[case::undecided("undecided", json!(null), 3)]
#[case::states("states", json!("States"), 0)]
#[tokio::test]
async fn replay_leaves_what_recovery_has_protected(
    #[case] name: &str,
    #[case] meaning: Value,
    #[case] code: i32,
) {
    let mut scene = KafkaScene::new(&format!("kafka-protected-{name}")).await;
    recover_outdated_record(&mut scene, meaning, json!(null)).await;

    let printed = scene.command(&["replay", "orders", "-j", "empty the topic", "--wait"], code).await;

    assert_eq!(scene.values(&scene.work).await, ["address-a", "address-b", "name-a", "name-a"]);
    assert_eq!(printed.contains("--to discard"), name == "states");
    scene.world.leave().await;
}
