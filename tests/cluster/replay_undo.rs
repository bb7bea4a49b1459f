//! Undos of a pipeline's replays and discards, with no setting.

use kube::Api;
use kube::api::DeleteParams;
use redrive_resources::replay_history::ReplayHistory;
use redrive_testkit::nats::Answer;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::kafka_replays::scene::{KafkaScene, numbered};
use crate::nats_pipeline::scene::{CONSUMER, NatsScene, STREAM, to_messages};
use crate::sqs_pipeline::scene::{self as sqs, SqsScene, without_wait};
use crate::support::amqp::{self, Wire};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, finding_of, moved, text_of, verdict_of};
use crate::support::world::World;

/// Runs `redrive undo`, and returns how many messages it has moved.
pub(crate) async fn undo(world: &World, undone: &str, name: &str, flags: &[&str]) -> i64 {
    let words = ["undo", undone, "--name", name, "--yes", "-n", &world.namespace];
    let (code, out, error) = run(&[&words, flags].concat(), &[]).await;
    assert_eq!(code, 0, "{out}{error}");
    moved(&world.until_phase(name, "Completed").await)
}

async fn outcomes(world: &World, replay: &str) -> Vec<Value> {
    let (code, records, error) = run(&["audit", replay, "-n", &world.namespace], &[]).await;
    assert_eq!(code, 0, "{error}");
    let to_outcome = |line| {
        let record: Value = serde_json::from_str(line).unwrap();
        json!([record["outcome"], record["justification"]])
    };
    records.lines().map(to_outcome).collect()
}

/// Discards the pipeline's three dead letters, undoes that in parts and once too often, and replays them.
async fn discard_undo_and_replay(world: &World) {
    world.replay("mistake", json!({"to": {"discard": {}}, "justification": "test orders"})).await;
    finding_of(&world.until_phase("mistake", "AwaitingApproval").await, "OriginalsKept");
    world.approve("mistake", 3).await;
    let discard = world.until_phase("mistake", "Completed").await;
    assert_eq!(moved(&discard), 3);
    assert!(verdict_of(&discard, "Audited").starts_with("True"), "{}", text_of(&discard, "Audited"));
    world.delete_replay("mistake").await;
    world.until_replay_is_gone("mistake").await;
    assert_eq!(outcomes(world, "mistake").await, vec![json!(["Discarded", "test orders"]); 3]);

    assert_eq!(undo(world, "mistake", "part", &["--limit", "1", "-j", "a real order"]).await, 1);
    assert_eq!(outcomes(world, "part").await, [json!(["Restored", "a real order"])]);
    assert_eq!(undo(world, "mistake", "rest", &[]).await, 2);
    assert_eq!(undo(world, "mistake", "twice", &[]).await, 0);

    world.replay("fix", without_wait(json!({}))).await;
    assert_eq!(moved(&world.until_phase("fix", "Completed").await), 3);
    assert_eq!(undo(world, "mistake", "late", &[]).await, 0);
}

/// A cluster that is built again has neither the replay `fix` nor the history.
async fn assert_replay_runs_once_in_a_new_cluster(world: &World) {
    world.delete_replay("fix").await;
    world.until_replay_is_gone("fix").await;
    let histories: Api<ReplayHistory> = Api::namespaced(world.client.clone(), &world.namespace);
    histories.delete("orders", &DeleteParams::default()).await.unwrap();
    world.replay("fix", without_wait(json!({"justification": "a corrected reason"}))).await;
    world.until_phase("fix", "AlreadyRun").await;
}

#[tokio::test]
async fn discard_on_rabbitmq_is_undone_exactly_once() {
    let world = World::with_dead_letters("undo-rabbitmq", Value::Null, 3).await;
    discard_undo_and_replay(&world).await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 3)]).await;
    assert_replay_runs_once_in_a_new_cluster(&world).await;
    world.leave().await;
}

#[tokio::test]
async fn discard_on_kafka_is_undone_exactly_once() {
    let mut scene = KafkaScene::new("undo-kafka").await;
    scene.fail("order", 3).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    scene.start(json!({})).await;
    discard_undo_and_replay(&scene.world).await;
    assert_eq!(scene.values(&scene.work).await, numbered("order", 3));
    assert_eq!(scene.values(&scene.dead_letters).await, numbered("order", 3));
    assert_replay_runs_once_in_a_new_cluster(&scene.world).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn discard_on_nats_is_undone_exactly_once() {
    let mut scene = NatsScene::new("undo-nats", "limits").await;
    scene.start(json!({})).await;
    scene.fail(&numbered("order", 3), Answer::Nak).await;
    scene.until_count("/deadLetters/messages", 3).await;
    discard_undo_and_replay(&scene.world).await;
    assert_eq!(scene.take_replayed().await, numbered("order", 3));
    assert_eq!(scene.dead_letters().await, [""; 0]);
    assert_replay_runs_once_in_a_new_cluster(&scene.world).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn discard_on_sqs_needs_the_queue_for_originals_and_is_undone_exactly_once() {
    let mut scene = SqsScene::new("undo-sqs").await;
    scene.fail(sqs::QUEUE, &numbered("order", 3)).await;
    scene.start(json!({})).await;
    scene.world.replay("early", json!({"to": {"discard": {}}})).await;
    let refusal = finding_of(&scene.world.until_phase("early", "PreflightFailed").await, "OriginalsQueue");
    assert!(refusal.contains(sqs::ORIGINALS), "{refusal}");

    scene.create_originals_queue().await;
    discard_undo_and_replay(&scene.world).await;
    assert_eq!(scene.take(sqs::QUEUE).await, numbered("order", 3));
    assert_eq!(scene.take(sqs::DLQ).await, [""; 0]);
    assert_replay_runs_once_in_a_new_cluster(&scene.world).await;
    scene.world.leave().await;
}

async fn discard_three(world: &World) {
    world.replay("mistake", json!({"to": {"discard": {}}})).await;
    world.until_phase("mistake", "AwaitingApproval").await;
    world.approve("mistake", 3).await;
    assert_eq!(moved(&world.until_phase("mistake", "Completed").await), 3);
}

/// The kinds of the events in the only story of the message with this id.
async fn story_of(world: &World, id: &str) -> Vec<Value> {
    let (_, out, error) =
        run(&["inspect", "orders", "--message-id", id, "-o=json", "-n", &world.namespace], &[]).await;
    let found: Value = serde_json::from_str(&out).expect(&error);
    let [story] = found["history"]["stories"].as_array().unwrap().as_slice() else { panic!("{found}") };
    story["events"].as_array().unwrap().iter().map(|event| event["kind"].clone()).collect()
}

#[tokio::test]
async fn order_on_nats_has_one_story_and_comes_back_once_by_a_search_or_an_export() {
    let mut scene = NatsScene::new("undo-nats-ways", "limits").await;
    scene.start(json!({"replayPolicy": {"preset": "OnCall"}})).await;
    let mut orders = to_messages(&numbered("order", 3));
    orders[0].headers.push(("Nats-Msg-Id".to_owned(), "m-0".to_owned()));
    scene.nats.fail(STREAM, CONSUMER, &orders, Answer::Nak).await;
    scene.until_count("/deadLetters/messages", 3).await;
    let world = &scene.world;
    let export = tempfile::NamedTempFile::new().unwrap();
    let search = ["export", "orders", "--search", &orders[1].text(), "-n", &world.namespace];
    std::fs::write(&export, run(&search, &[]).await.1).unwrap();
    discard_three(world).await;
    assert_eq!(story_of(world, "m-0").await, ["Failed", "Discarded"]);

    assert_eq!(undo(world, "mistake", "found", &["--search", &orders[0].text()]).await, 1);
    assert_eq!(story_of(world, "m-0").await, ["Failed", "Discarded", "Restored"]);
    let restore = ["restore", export.path().to_str().unwrap(), "orders", "-n", &world.namespace];
    assert_eq!(run(&restore, &[]).await.0, 0);
    assert_eq!(undo(world, "mistake", "rest", &[]).await, 1);

    assert_eq!(scene.dead_letters().await, numbered("order", 3));
    scene.world.leave().await;
}

#[tokio::test]
async fn search_of_an_undo_on_kafka_reads_the_discarded_records() {
    let mut scene = KafkaScene::new("undo-kafka-search").await;
    scene.fail("order", 3).await;
    scene.start(json!({"replayPolicy": {"preset": "OnCall"}})).await;
    discard_three(&scene.world).await;
    assert_eq!(undo(&scene.world, "mistake", "found", &["--search", &numbered("order", 3)[1]]).await, 1);
    scene.world.leave().await;
}

#[tokio::test]
async fn original_on_sqs_is_selected_and_recorded_by_the_id_of_its_dead_letter() {
    let mut scene = SqsScene::new("undo-sqs-id").await;
    let ids = scene.fail(sqs::QUEUE, &numbered("order", 3)).await;
    scene.create_originals_queue().await;
    scene.start(json!({})).await;
    discard_three(&scene.world).await;

    assert_eq!(undo(&scene.world, "mistake", "one", &["--message-id", &ids[1]]).await, 1);

    let (_, records, _) = run(&["audit", "one", "-n", &scene.world.namespace], &[]).await;
    assert_eq!(serde_json::from_str::<Value>(&records).unwrap()["messageId"], ids[1]);
    assert_eq!(scene.take(sqs::DLQ).await, numbered("order", 3)[1..2]);
    scene.world.leave().await;
}

#[tokio::test]
async fn undo_of_a_replay_leaves_the_messages_that_have_failed_again() {
    let mut world = World::for_replays("undo-replay").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"mode": "None", "delays": null}})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, amqp::numbered(0..3)).await;
    world.replay("fix", without_wait(json!({}))).await;
    world.until_phase("fix", "Completed").await;
    let failed = wire.poll(SOURCE).await.unwrap().unwrap();
    failed.acker.reject(lapin::options::BasicRejectOptions { requeue: false }).await.unwrap();
    assert_eq!(wire.drain(SOURCE).await.len(), 2);
    eventually("the rejected message is back", async || {
        if wire.ready(DLQ).await == 1 { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await;

    assert_eq!(undo(&world, "fix", "back", &[]).await, 2);
    let undone = world.replays().get("back").await.unwrap();
    finding_of(&undone, "AlreadyDelivered");
    finding_of(&undone, "AlreadyBack");
    let copies = wire.copies(DLQ).await;
    assert_eq!((copies.lost(3), copies.doubled()), (Vec::new(), 0));
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn without_room_for_copies_a_replay_goes_on_and_a_discard_waits() {
    let world = World::with_dead_letters("undo-full", json!({"originalsMaxBytes": 1}), 4).await;
    world.replay("fix", without_wait(json!({"select": {"limit": 1}}))).await;
    let replay = world.until_phase("fix", "Completed").await;
    finding_of(&replay, "NoCopyKept");
    assert_eq!(replay.progress().unwrap().without_original, Some(1));
    assert_eq!(outcomes(&world, "fix").await.len(), 1);

    world.replay("drop", json!({"to": {"discard": {}}})).await;
    world.until_phase("drop", "AwaitingApproval").await;
    world.approve("drop", 3).await;
    let waiting = world
        .until_replay("drop", "names the remedy", |replay| {
            text_of(replay, "Succeeded").contains("originalsMaxBytes")
        })
        .await;
    assert_eq!(moved(&waiting), 0);
    world.edit("orders", json!({"replayPolicy": {"originalsMaxBytes": null}})).await;
    assert_eq!(moved(&world.until_phase("drop", "Completed").await), 3);
    assert_eq!(undo(&world, "drop", "back", &[]).await, 3);
    world.leave().await;
}

#[tokio::test]
async fn first_message_that_is_set_aside_declares_the_parking_lot() {
    let world = World::with_dead_letters("undo-aside", Value::Null, 2).await;
    assert!(!world.broker.get(&["queues", &world.vhost]).await.to_string().contains("parking"));
    world.replay("aside", json!({"to": {"parkingLot": {}}})).await;
    world.until_phase("aside", "Completed").await;
    world.until_messages(&[(DLQ, 0), (&format!("{DLQ}.parking"), 2)]).await;
    world.replay("fix", without_wait(json!({"from": {"parkingLot": {}}}))).await;
    assert_eq!(moved(&world.until_phase("fix", "Completed").await), 2);
    world.leave().await;
}
