//! `redrive diff -o asyncapi`, read by the official parser.

use std::process::Command;

use serde_json::{Value, json};

use super::ROOT;
use crate::support::command::{feed, redrive};

fn document(arguments: &[&str], input: &str) -> Value {
    let planned = feed(&mut redrive(&[&["diff", "-o", "asyncapi"], arguments].concat()), input);
    assert!(planned.status.success(), "{}", String::from_utf8_lossy(&planned.stderr));
    serde_json::from_slice(&planned.stdout).unwrap()
}

/// The errors that the parser finds in each document.
fn errors(documents: &[Value]) -> Vec<Vec<String>> {
    let parsed = feed(&mut Command::new(format!("{ROOT}/tests/asyncapi/run")), json!(documents).to_string());
    assert!(parsed.status.success(), "{}", String::from_utf8_lossy(&parsed.stderr));
    serde_json::from_slice(&parsed.stdout).unwrap()
}

#[test]
fn the_official_parser_accepts_the_documents() {
    let odd = json!({"apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "odd"}, "spec": {
        "broker": {"secretRef": {"name": "rabbit"}},
        "source": {
            "queue": {"name": "<b>{tenant}?#"}, "exchange": {"name": "events", "type": "headers"},
            "bindings": [{"exchange": "events", "arguments": {"kind": "order"}}, {"exchange": "amq.topic", "routingKey": "a.#"}],
        },
    }});
    let odd = document(&["-f", "-"], &odd.to_string());
    let description = odd["operations"]["default_odd_consume"]["description"].as_str().unwrap();
    assert!(description.contains(r"\<b\>"), "{description}");

    let orders = document(&["-f", &format!("{ROOT}/examples/orders.yaml")], "");
    let retry = &orders["operations"]["default_orders_consume"]["x-redrive-retry"];
    assert_eq!(
        *retry,
        json!({"mode": "Broker", "delaysMilliseconds": [1_000, 2_000, 4_000, 8_000], "deadLetterQueue": "orders.queue.dlq"})
    );
    let entry = &orders["channels"]["default_orders_binding0"];
    assert_eq!(
        (&entry["address"], &entry["bindings"]["amqp"]["exchange"]["type"]),
        (&json!("orders.created"), &json!("topic"))
    );

    let mut broken = orders.clone();
    broken["channels"]["default_orders_work"]["bindings"]["amqp"]["is"] = json!("stream");
    let released = |name| document(&["-f", &format!("{ROOT}/tests/released/edcfc26/{name}.yaml")], "");
    let found = errors(&[broken, odd, orders, released("pipelines"), released("native")]);
    assert!(!found[0].is_empty() && found[1..].iter().all(Vec::is_empty), "{found:#?}");
}
