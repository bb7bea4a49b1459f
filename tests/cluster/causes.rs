//! Causes on a real cluster: surveys, `inspect`, `export`, and replays of one cause.

use std::time::Duration;

use kube::api::{Patch, PatchParams};
use lapin::BasicProperties;
use lapin::options::BasicRejectOptions;
use lapin::types::{AMQPValue, FieldTable};
use redrive::ops::metrics::MetricsFormat;
use redrive_resources::DeadLetterSurvey;
use serde_json::{Value, json};

use crate::inspect::{ids, inspect, run};
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::DLQ;
use crate::support::world::World;
use crate::support::{eventually, kubectl};

/// Appears only in error texts.
const PERSONAL: &str = "@example.com";

/// Two of three messages fail with a missing address and belong to one tenant.
fn failure(number: usize) -> BasicProperties {
    let (error_type, error, tenant) = match number % 3 {
        0 => ("Timeout", format!("no answer from 10.0.0.{number}:5432 after {number}00 ms"), "b"),
        _ => ("InvalidOrder", format!("order {number} of user{number}{PERSONAL} has no address"), "a"),
    };
    let mut headers = FieldTable::default();
    for (name, value) in
        [("x-error-type", error_type), ("x-error-message", &error), ("tenant", tenant), ("token", "secret")]
    {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    headers.insert(
        "x-error-time".into(),
        AMQPValue::LongLongInt(1_767_348_000 + i64::try_from(number).unwrap()),
    );
    BasicProperties::default().with_message_id(format!("m-{number}").into()).with_headers(headers)
}

async fn world(purpose: &str, spec: Value) -> World {
    let mut world = World::for_replays(purpose).await;
    (world.settings.survey_interval, world.settings.poll_interval) =
        (Duration::from_secs(1), Duration::from_secs(2));
    world.start();
    world.create_ready("orders", spec).await;
    world
}

fn scrape(world: &World) -> String {
    world.metrics.written(MetricsFormat::asked(None)).unwrap()
}

async fn until_survey(world: &World, is_wanted: impl Fn(&DeadLetterSurvey) -> bool) -> DeadLetterSurvey {
    eventually("the status has the survey", async || {
        let survey = world.get("orders").await.status.unwrap().dead_letters;
        survey.clone().filter(&is_wanted).ok_or_else(|| format!("{survey:?}"))
    })
    .await
}

#[tokio::test]
async fn cause_is_surveyed_and_replayed_without_storing_its_error_text() {
    let policy = json!({"auditHeaders": ["tenant", "x-error-message"]});
    let world = world("causes", json!({"replayPolicy": policy})).await;
    Wire::open(&world).await.publish("", DLQ, (0..9).map(failure).collect()).await;
    let survey = until_survey(&world, |survey| survey.messages == Some(9) && survey.depth == 9).await;
    assert_eq!(survey.oldest.unwrap().0.as_second(), 1_767_348_000);
    assert!(
        kubectl::say(&["get", "rp", "-o", "wide", "-n", &world.namespace]).contains("InvalidOrder (67%)")
    );

    let id = &survey.causes[0].id;
    let (_, out, _) = inspect(&world, &[], &[]).await;
    let now = jiff::Timestamp::now().as_second();
    let [first, last] = [1_767_348_001, 1_767_348_008].map(|time| (now - time) / 86_400);
    let expected = format!(
        "orders.queue.dlq: 9 messages, 9 of them read\n\nCauses\n\n  \
        {id}  6 (67%)  InvalidOrder: order <*> of <*> has no address\n      \
        first seen {first} days ago (2026-01-02T10:00:01Z), last seen {last} days ago (2026-01-02T10:00:08Z)\n      \
        example   m-1: order 1 of user1{PERSONAL} has no address\n      \
        typical   header tenant = a (6 of them)\n      \
        replay    redrive replay orders -n {} --cause {id} -j REASON\n",
        world.namespace
    );
    assert!(out.starts_with(&expected), "{out}");

    let command = ["replay", "orders", "-n", &world.namespace, "--cause", id, "-j", "PAY-311", "--name", "r"];
    let (code, out, err) = run(&[&command[..], &["--without-consumers", "--wait"]].concat(), &[]).await;
    assert!(code == 0 && out.contains("6 of 9") && out.contains(id), "{out}{err}");
    until_survey(&world, |survey| survey.top_cause.as_deref() == Some("Timeout (100%)") && survey.depth == 3)
        .await;
    assert_eq!(ids(&world, DLQ).await, ["m-0", "m-3", "m-6"]);
    let (code, out, err) = run(&[&command[..6], &["--without-consumers", "--dry-run"]].concat(), &[]).await;
    assert!(code == 0 && out.contains("[MovedBefore]"), "{out}{err}");
    let (_, audit, _) = run(&["audit", "r", "-n", &world.namespace, "-o", "json"], &[]).await;
    let stored = kubectl::say(&["get", "rp,dr,events", "-o", "json", "-n", &world.namespace])
        + &audit
        + &scrape(&world);
    assert!(audit.contains("tenant") && stored.contains("ErrorTextOmitted"), "{audit}");
    assert!(!stored.contains(PERSONAL) && !stored.contains("no address"));

    world.broker.purge(&world.vhost, DLQ).await;
    world
        .until("orders", "the survey is removed", |orders| {
            orders.status.as_ref().unwrap().dead_letters.is_none()
        })
        .await;
    world.leave().await;
}

#[tokio::test]
async fn survey_does_not_read_an_unchanged_dlq_again_after_a_restart() {
    let mut world = world("survey-once", json!({})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, vec![failure(0)]).await;
    let first = until_survey(&world, |survey| survey.messages == Some(1)).await;
    world.stop().await;
    world.start();
    world.looked_at(3).await;
    assert!(scrape(&world).contains("redrive_dead_letter_oldest_timestamp_seconds{"));
    assert_eq!(until_survey(&world, |_| true).await, first);
    let [delivery] = &wire.drain(DLQ).await[..] else { panic!("not one message") };
    let count = delivery.properties.headers().as_ref().unwrap().inner().get("x-delivery-count").cloned();
    assert_eq!(count, Some(AMQPValue::LongLongInt(1)));
    world.leave().await;
}

#[tokio::test]
async fn status_reports_why_a_dlq_is_not_surveyed_or_only_sampled() {
    let world = world("survey-limits", json!({"deadLetter": {"queueType": "classic"}})).await;
    let wire = Wire::open(&world).await;
    let consumer = wire.keep(DLQ).await;
    wire.publish("", DLQ, vec![failure(0)]).await;
    let says = |text| {
        move |survey: &DeadLetterSurvey| survey.not_surveyed.as_ref().is_some_and(|why| why.contains(text))
    };
    until_survey(&world, says("has consumers")).await;
    consumer.close(200, "done".into()).await.unwrap();
    wire.publish("", DLQ, numbered(0..20_000)).await;
    let sample = until_survey(&world, |survey| survey.depth == 20_001).await;
    assert_eq!(sample.messages, Some(2_000));
    assert!(sample.incomplete.unwrap().contains("a sample of the oldest messages"));
    world.broker.grant(&world.vhost, &world.namespace, "^(orders|redrive\\.owner)").await;
    until_survey(&world, says("redrive.lock")).await;
    world.leave().await;
}

#[tokio::test]
async fn survey_reports_the_messages_that_another_client_holds() {
    let spec = json!({"deadLetter": {"queueType": "classic", "survey": false}});
    let world = world("survey-held", spec).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..3)).await;
    let held = wire.poll(DLQ).await.unwrap().unwrap();
    world.edit("orders", json!({"deadLetter": {"survey": true}})).await;
    let survey = until_survey(&world, |survey| survey.messages.is_some()).await;
    assert_eq!(survey.messages, Some(2));
    assert!(
        survey.incomplete.unwrap().starts_with("1 message was not read, because another client holds it")
    );
    held.acker.reject(BasicRejectOptions { requeue: true }).await.unwrap();
    assert_eq!(until_survey(&world, |survey| survey.incomplete.is_none()).await.messages, Some(3));
    world.leave().await;
}

#[tokio::test]
async fn survey_that_began_before_an_edit_is_not_recorded() {
    let world = world("survey-stale", json!({"deadLetter": {"survey": false}})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..4_000)).await;
    world.edit("orders", json!({"deadLetter": {"survey": true}})).await;
    until_survey_reads(&world, &wire, 4_000).await;
    world.edit("orders", json!({"deadLetter": {"survey": false}})).await;
    wire.publish("", DLQ, numbered(4_000..4_001)).await;
    world.until("orders", "has no survey", |one| one.status.as_ref().unwrap().dead_letters.is_none()).await;
    world.edit("orders", json!({"deadLetter": {"survey": true}})).await;
    assert_eq!(until_survey(&world, |survey| survey.messages.is_some()).await.messages, Some(4_001));
    world.leave().await;
}

async fn until_survey_reads(world: &World, wire: &Wire, depth: usize) {
    eventually("the survey reads", async || {
        if wire.ready(DLQ).await != depth {
            return Ok(());
        }
        // A whole survey can pass between two checks. Without its result the operator repeats it.
        let removal = Patch::Merge(json!({"status": {"deadLetters": null}}));
        world.pipelines().patch_status("orders", &PatchParams::default(), &removal).await.unwrap();
        Err("no message is held".to_owned())
    })
    .await;
}

#[tokio::test]
async fn a_survey_yields_to_a_replay_and_keeps_the_order() {
    let world = world("survey-yields", json!({"deadLetter": {"survey": false}})).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..8_000)).await;
    world.edit("orders", json!({"deadLetter": {"survey": true}})).await;
    until_survey_reads(&world, &wire, 8_000).await;
    world
        .replay("r", json!({"select": {"limit": 5, "scanLimit": 8_000}, "guard": {"waitForReturns": "0s"}}))
        .await;
    assert_eq!(world.until_phase("r", "Completed").await.summary().unwrap().replayed, 5);
    let first: Vec<String> = wire.drain("orders.queue").await.iter().map(crate::support::amqp::id).collect();
    let expected: Vec<String> =
        numbered(0..5).iter().map(|one| one.message_id().as_ref().unwrap().to_string()).collect();
    assert_eq!(first, expected);
    world.leave().await;
}

#[tokio::test]
async fn export_follows_the_replay_policy_and_leaves_all_messages() {
    let world = world("export", json!({"deadLetter": {"survey": false}})).await;
    Wire::open(&world).await.publish("", DLQ, (0..4).map(failure).collect()).await;
    let export = async |flags: &[&str]| {
        let (code, out, err) =
            run(&[&["export", "orders", "-n", &world.namespace], flags].concat(), &[]).await;
        (code, out.lines().map(|line| line.parse().unwrap()).collect::<Vec<Value>>(), err)
    };
    let (code, lines, err) = export(&["--header", "x-error-type=Timeout"]).await;
    assert!(
        code == 2 && err.contains("no message bodies") && err.contains("doesn't list: tenant, token"),
        "{err}"
    );
    assert_eq!(
        (lines.len(), &lines[1]["properties"], lines[1].get("body")),
        (2, &json!({"messageId": "m-3"}), None)
    );
    assert!(!json!(lines).to_string().contains("secret"));
    let (code, _, err) = export(&["--expression", "body.id == 1"]).await;
    assert!(code == 1 && err.contains("allowBody"), "{err}");

    world
        .edit("orders", json!({"replayPolicy": {"allowBody": true, "auditHeaders": ["tenant", "token"]}}))
        .await;
    let (code, whole, err) = export(&["--cause", lines[0]["cause"].as_str().unwrap()]).await;
    assert_eq!((code, whole.len(), &whole[0]["body"]), (0, 2, &json!("x".repeat(1_024))), "{err}");
    assert_eq!(whole[0]["headers"]["x-error-time"], 1_767_348_000);
    assert_eq!(ids(&world, DLQ).await, ["m-0", "m-1", "m-2", "m-3"]);

    let file = format!("{}/{}.jsonl", env!("CARGO_TARGET_TMPDIR"), world.namespace);
    std::fs::write(&file, format!("{}\n", whole[0])).unwrap();
    let restore = ["restore", &file, "orders", "-n", &world.namespace];
    let (code, _, err) = run(&restore, &[]).await;
    assert!(code == 1 && err.contains("the export is incomplete"), "{err}");
    let (code, _, err) = run(&[&restore[..], &["--allow-partial"]].concat(), &[]).await;
    assert_eq!(code, 0, "{err}");
    assert_eq!(ids(&world, DLQ).await, ["m-0", "m-1", "m-2", "m-3", "m-0"]);
    std::fs::remove_file(file).unwrap();

    let wire = Wire::open(&world).await;
    let _consumer = wire.keep(DLQ).await;
    let (code, _, err) = export(&[]).await;
    assert!(code == 2 && err.contains("unacknowledged: stop"), "{err}");
    world.leave().await;
}
