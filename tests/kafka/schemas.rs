//! Bodies from Confluent's serializers, with a real schema registry.

use std::process::Command;

use redrive_testkit::kafka::{Kafka, TestRecord, python, registry_url};
use serde_json::{Value, json};

use crate::command::{Ended, redrive};

/// Order 4711 in three formats, an offer with a referenced schema, a deeply nested body, and one with an unknown id.
fn bodies(registry: &str, prefix: &str) -> Vec<Vec<u8>> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/schema_bodies.py");
    let ended = Ended::from(Command::new(python()).args([script, registry, prefix]).output().unwrap());
    assert_eq!(ended.code, 0, "{}", ended.err);
    let mut bodies: Vec<Vec<u8>> = serde_json::from_str(&ended.out).unwrap();
    bodies.push(b"\0\x01\0\0\0{\"id\":4711}".to_vec());
    bodies
}

#[tokio::test]
async fn bodies_are_selected_by_their_fields_and_replayed_as_the_original_bytes() {
    let kafka = Kafka::connect();
    let registry = registry_url();
    let work = kafka.name("orders");
    let dead = kafka.name("orders-dlt");
    kafka.create_topic(&work, 1, &[]).await;
    kafka.create_topic(&dead, 1, &[]).await;
    let bodies = bodies(&registry, &work);
    let group = kafka.name("billing");
    let fail =
        |body| TestRecord::new(body).key("k").failed_in_spring(&work, &group, "shop.StockError", "gone");
    kafka.produce(&dead, &Vec::from_iter(bodies.iter().map(fail))).await;
    kafka.consume(&group, &work, None).await;
    let folder = tempfile::tempdir().unwrap();
    let run = |code: i32, arguments: &[&str]| {
        let mut command = redrive(arguments);
        command.args(["--broker", &kafka.uri(), "--queue", &dead, "--schema-registry", &registry]);
        let ended = Ended::from(command.current_dir(folder.path()).output().unwrap());
        assert_eq!(ended.code, code, "{}{}", ended.out, ended.err);
        ended
    };

    let inspected = run(0, &["inspect", "--samples", "4", "--show-bodies", "-o", "json"]);
    let report: Value = serde_json::from_str(&inspected.out).unwrap();
    assert!(inspected.out.contains(&format!("{work}, group {group}")), "{}", inspected.out);
    let samples = report["oldest"].as_array().unwrap().iter();
    let shown: Vec<Value> = samples.map(|sample| sample["body"].as_str().unwrap().parse().unwrap()).collect();
    let wanted = [
        json!({"id": 4711, "total": 19.99, "at": "2026-01-02T00:00:00Z", "weight": "NaN"}),
        json!({"id": 4711, "gift_note": "hello"}),
        json!({"id": 4711}),
        json!({"id": 1, "price": {"cents": 42}}),
    ];
    assert_eq!(shown, wanted);
    for why in ["the value is too large or too deeply nested", "the schema registry does not have the schema"]
    {
        assert!(
            inspected.err.contains(&format!("1 body is not decoded, because {why}")),
            "{}",
            inspected.err
        );
    }
    // The exit code reports that two bodies were not searched.
    assert_eq!(run(2, &["export", "--search", "\"id\""]).out.lines().count(), 4);

    // The exit code reports that the two undecoded records have stayed.
    let ended = run(
        3,
        &["replay", "--expression", "body.id != 1 && recordKey == 'k'", "--outdated=include", "--yes"],
    );
    assert!(ended.out.contains("some bodies are not decoded"), "{}{}", ended.out, ended.err);
    let replayed = Vec::from_iter(kafka.records(&work).await.into_iter().filter_map(|record| record.value));
    assert_eq!(replayed, bodies[..3]);
}
