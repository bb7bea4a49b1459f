//! A framework that a user describes with the lines that `inspect` prints.

use std::time::Duration;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde_json::{Value, json};

use super::{QUEUE, world};
use crate::inspect::{inspect, run};
use crate::support::amqp::Wire;
use crate::support::kubectl;
use crate::support::replays::DLQ;
use crate::support::world::World;

const ERROR_TEXT: &str = "printer offline";

fn dead_letter() -> BasicProperties {
    let mut headers = FieldTable::default();
    for (name, value) in [("errorClass", "Jam"), ("lastError", ERROR_TEXT), ("retryCount", "2")] {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    BasicProperties::default().with_headers(headers)
}

async fn until_top_cause(world: &World, wanted: &str) {
    world.until("orders", wanted, |orders| json!(orders.status)["deadLetters"]["topCause"] == wanted).await;
}

#[tokio::test]
async fn suggested_lines_apply_to_surveys_exports_and_replays_of_a_pipeline() {
    let mut world = world("custom").await;
    world.settings.survey_interval = Duration::from_secs(1);
    world.settings.poll_interval = Duration::from_secs(2);
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"auditHeaders": ["lastError"]}})).await;
    let namespace = world.namespace.as_str();
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, vec![dead_letter()]).await;
    until_top_cause(&world, "no error recorded (100%)").await;

    let report: Value = inspect(&world, &["-o", "json"], &[]).await.1.parse().unwrap();
    let patch = json!({"spec": {"frameworkHeaders": report["suggestedFrameworkHeaders"]}}).to_string();
    kubectl::say(&["patch", "rp", "orders", "-n", namespace, "--type=merge", "-p", &patch]);
    until_top_cause(&world, "Jam (100%)").await;
    let report: Value = inspect(&world, &["-o", "json"], &[]).await.1.parse().unwrap();
    let selection = ["orders", "-n", namespace, "--cause", report["causes"][0]["id"].as_str().unwrap()];
    let exported = run(&[&["export"], &selection[..]].concat(), &[]).await.1;
    assert!(exported.contains(r#""errorClass":"Jam""#), "{exported}");

    let replay = ["replay", "-j", "repaired", "--without-consumers", "--wait"];
    let (code, output, error) = run(&[replay, selection].concat(), &[]).await;
    assert_eq!(code, 0, "{output}{error}");
    let moved = wire.drain(QUEUE).await;
    let headers = moved[0].properties.headers().as_ref().unwrap();
    assert!(headers.contains_key("lastError") && !headers.contains_key("retryCount"), "{headers:?}");
    let stored = kubectl::say(&["get", "rp,dr,events", "-o", "json", "-n", namespace]);
    assert!(stored.contains("ErrorTextOmitted") && !stored.contains(ERROR_TEXT), "{stored}");
    world.leave().await;
}
