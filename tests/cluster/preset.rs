//! The preset OnCall, and the patches that refusals print.

use std::process::Command;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use rstest::rstest;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::replay_batch::on_terminal;
use crate::support::amqp::{Wire, header};
use crate::support::replays::{DLQ, SOURCE, text_of};
use crate::support::world::World;

const BODY: &[u8] = br#"{"currency":"ERU"}"#;

fn edit() -> Value {
    let patch = r#"[{"op": "replace", "path": "/currency", "value": "EUR"}]"#;
    json!({"to": {"edited": {"patch": patch}}, "guard": {"waitForReturns": "0s"}})
}

async fn publish_order(wire: &Wire, queue: &str) {
    let mut headers = FieldTable::default();
    headers.insert("tenant's".into(), AMQPValue::LongString("acme".into()));
    wire.publish_with_body("", queue, vec![BasicProperties::default().with_headers(headers)], BODY).await;
}

async fn redrive(world: &World, words: &str) -> (i32, String) {
    let arguments = Vec::from_iter(words.split(' ').chain(["-n", &world.namespace]));
    let (code, out, err) = run(&arguments, &[]).await;
    (code, out + &err)
}

/// Runs the command in a text as a user would paste it.
async fn apply_printed_patch(world: &World, text: &str) {
    assert_eq!(text.matches("kubectl patch").count(), 1, "{text}");
    let command = text[text.find("kubectl patch").unwrap()..].lines().next().unwrap();
    let output = Command::new("sh").args(["-c", command]).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{command}: {output:?}");
    world.ready("orders").await;
}

#[rstest]
#[case::export("export orders")]
#[case::search("inspect orders --search ERU")]
#[case::header_and_body("inspect orders --show-header tenant's --show-bodies")]
#[case::edit("replay orders --dry-run --set-header a=b --rate 500 --expression has(body.currency)")]
#[case::key_and_discard("replay orders --dry-run --search currency=ERU --to discard")]
#[case::key("inspect orders --search currency=ERU")]
#[case::search_and_discard("replay orders --dry-run --search ERU --to discard")]
#[tokio::test]
async fn refused_command_works_after_the_one_patch_that_it_prints(#[case] words: &str) {
    let world = World::with_dead_letters("patch", json!({"allowBody": false}), 0).await;
    publish_order(&Wire::open(&world).await, DLQ).await;
    let (code, refusal) = redrive(&world, words).await;
    assert_ne!(code, 0, "{refusal}");
    apply_printed_patch(&world, &refusal).await;
    let (code, text) = redrive(&world, words).await;
    assert_eq!(code, 0, "{text}");
    world.leave().await;
}

#[tokio::test]
async fn condition_and_check_each_have_one_patch_and_the_prompt_names_the_approval() {
    let world = World::with_dead_letters("patch-check", json!({"allowedTargets": []}), 0).await;
    publish_order(&Wire::open(&world).await, DLQ).await;
    world.replay("refused", edit()).await;
    let refused = world.until_phase("refused", "InvalidSpec").await;
    apply_printed_patch(&world, &text_of(&refused, "Succeeded")).await;
    world.replay("allowed", edit()).await;
    world.until_phase("allowed", "Completed").await;
    let table = Command::new("kubectl")
        .args(["get", "dlqreplay", "allowed", "-owide", "-n", &world.namespace])
        .output();
    let table = String::from_utf8(table.unwrap().stdout).unwrap();
    let (header, row) = table.split_once('\n').unwrap();
    assert!(row[header.find("EDIT").unwrap()..].starts_with("true"), "{table}");

    let jobs = "export whole messages, set aside, discard.";
    assert!(redrive(&world, "check").await.1.contains(jobs));
    let (code, text) = redrive(&world, "check orders").await;
    assert!(code == 0 && text.contains(jobs), "{text}");
    apply_printed_patch(&world, &text).await;
    assert!(redrive(&world, "check orders").await.1.contains("On-call can:"));

    publish_order(&Wire::open(&world).await, DLQ).await;
    let (_, text) = on_terminal(&world, "replay orders --to discard -j load-test", "n\n").await;
    let before_question = text.split_once("Delete 1 message?").expect(&text).0;
    assert!(before_question.contains("Another user must approve this plan"), "{text}");
    world.leave().await;
}

#[tokio::test]
async fn plan_of_a_replay_names_only_the_cause_that_still_fails() {
    let world = World::with_dead_letters("failing", json!({"preset": "OnCall"}), 0).await;
    let wire = Wire::open(&world).await;
    for (error, hours) in [("OldError", 1), ("NewError", 0)] {
        let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(hours);
        let mut headers = FieldTable::default();
        headers.insert("x-error-type".into(), AMQPValue::LongString(error.into()));
        headers.insert("x-error-time".into(), AMQPValue::LongString(time.to_string().into()));
        wire.publish_with_body("", DLQ, vec![BasicProperties::default().with_headers(headers)], BODY).await;
    }
    let text = redrive(&world, "replay orders --dry-run --details").await.1;
    assert!(text.contains("Z: NewError") && text.contains("). 1 of the"), "{text}");
    let text = redrive(&world, "replay orders --dry-run --details --to discard").await.1;
    assert!(text.contains("NewError") && !text.contains("may fail again"), "{text}");
    world.leave().await;
}

async fn import(world: &World, flags: &[&str]) -> String {
    let broker = format!("http://{}@{}", world.broker.user, world.proxy.address);
    let arguments = ["import", "--broker", &broker, "--vhost", &world.vhost, "-n", &world.namespace];
    let password = [("REDRIVE_BROKER_PASSWORD", world.broker.password.as_str())];
    let (code, out, err) = run(&[&arguments, flags].concat(), &password).await;
    assert_eq!(code, 0, "{out}{err}");
    out
}

#[rstest]
#[case::external(&["--external"], "orders.queue.redrive.parking")]
#[case::adopted(&[], "orders.queue.dlq.parking")]
#[tokio::test]
async fn imported_pipeline_with_the_preset_exports_and_edits(
    #[case] flags: &[&str],
    #[case] parking_lot: &str,
) {
    let mut world = World::for_replays("preset-import").await;
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ});
    for (queue, arguments) in [(DLQ, json!({})), (SOURCE, route)] {
        let declaration = json!({"durable": true, "arguments": arguments});
        world.broker.put(&["queues", &world.vhost, queue], declaration).await;
    }
    let text = import(&world, flags).await.replace("# replayPolicy:", "replayPolicy:");
    let mut manifest: Value = serde_yaml::from_str(&text).unwrap();
    manifest["metadata"]["name"] = json!("orders");
    world.start();
    world.create(manifest).await;
    world.ready("orders").await;
    assert_eq!(import(&world, flags).await.matches("kind: RetryPipeline").count(), 1);
    let wire = Wire::open(&world).await;
    publish_order(&wire, SOURCE).await;
    wire.poll(SOURCE).await.unwrap().unwrap().reject(Default::default()).await.unwrap();
    world.until_messages(&[(DLQ, 1)]).await;
    for words in ["export orders", "inspect orders"] {
        let (code, text) = redrive(&world, words).await;
        assert!(code == 0 && text.contains("acme") && !text.contains("Hidden"), "{text}");
    }

    for (name, side) in [("aside", "to"), ("back", "from")] {
        world.replay(name, json!({side: {"parkingLot": {}}, "guard": {"waitForReturns": "0s"}})).await;
        world.until_phase(name, "Completed").await;
    }
    wire.poll(SOURCE).await.unwrap().unwrap().reject(Default::default()).await.unwrap();
    world.until_messages(&[(DLQ, 1), (parking_lot, 0)]).await;

    world.replay("edit", edit()).await;
    world.until_phase("edit", "AwaitingApproval").await;
    world.approve("edit", 1).await;
    world.until_phase("edit", "Completed").await;
    let originals = "orders.queue.redrive.originals";
    world.until_messages(&[(DLQ, 0), (SOURCE, 1), (parking_lot, 0), (originals, 2)]).await;
    assert_eq!(wire.drain(SOURCE).await[0].data, br#"{"currency":"EUR"}"#);
    let original = &wire.drain(originals).await[1];
    assert_eq!((&*original.data, header(original, "tenant's").as_deref()), (BODY, Some("acme")));
    world.leave().await;
}

#[tokio::test]
async fn check_lists_no_job_that_needs_a_missing_originals_queue() {
    let world =
        World::with_dead_letters("no-originals", json!({"preset": "OnCall", "originalsQueue": "kept"}), 0)
            .await;
    let (code, text) = redrive(&world, "check orders").await;
    assert!(code != 0 && text.contains("Not found: kept") && !text.contains("messages, edit"), "{text}");

    world.broker.put(&["queues", &world.vhost, "kept"], json!({"durable": true})).await;
    let (code, text) = redrive(&world, "check orders").await;
    assert!(code == 0 && text.contains("messages, edit"), "{text}");
    world.leave().await;
}
