//! The dead letters of each writer: their causes, where they return, and what arrives there.

use redrive_testkit::sqs::{REGION, TestMessage};
use serde_json::{Value, json};

use crate::orders::{Orders, sorted_bodies};

/// Parsing and printing it again would change the order, the spaces, both numbers and the escape.
const PAYLOAD: &str = r#"{"total": 1.10, "id":12345678901234567890123, "name":"M\u00fcller"}"#;
const TRACE: &str = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1";

fn invocation_record(function_arn: &str) -> TestMessage {
    let record = json!({
        "version": "1.0",
        "timestamp": "2026-01-02T10:00:00.568Z",
        "requestContext": {"functionArn": function_arn, "condition": "RetriesExhausted", "approximateInvokeCount": 3},
        "requestPayload": "PAYLOAD",
        "responsePayload": {"errorType": "StockError", "errorMessage": "out of stock"},
    });
    TestMessage::new(record.to_string().replace("\"PAYLOAD\"", PAYLOAD))
}

fn undelivered_event(body: &str, target_arn: &str) -> TestMessage {
    TestMessage::new(body)
        .attribute("RULE_ARN", "arn:aws:events:eu-west-1:111111111111:rule/sales")
        .attribute("TARGET_ARN", target_arn)
        .attribute("ERROR_CODE", "NO_PERMISSIONS")
        .attribute("ERROR_MESSAGE", "access denied")
}

fn with_ten_attributes(body: &str) -> TestMessage {
    (0..10).fold(TestMessage::new(body), |message, number| message.attribute(&format!("a{number}"), "x"))
}

#[track_caller]
fn only_cause(orders: &Orders) -> Value {
    let report = orders.inspect(&[]);
    assert_eq!(report["causes"].as_array().unwrap().len(), 1, "{report}");
    report["causes"][0].clone()
}

async fn payloads(orders: &Orders, function: &str) -> Vec<String> {
    let invocations = orders.sqs.invocations(function).await;
    assert!(invocations.iter().all(|invocation| invocation.invocation_type == "Event"));
    invocations.into_iter().map(|invocation| invocation.payload).collect()
}

#[tokio::test]
async fn discarded_message_is_restored_whole_and_returns_to_its_source() {
    let orders = Orders::create().await;
    orders.sqs.create_source("bills", orders.dlq).await;
    let original = TestMessage::new("größe\r\n😀")
        .typed("total", "Number.eur", "12345678901234567890123456789.123456789")
        .typed("raw", "Binary.gzip", [0, 255])
        .typed("CC", "String.json", "[]")
        .group("acme")
        .trace(TRACE);
    orders.sqs.dead_letter("bills", std::slice::from_ref(&original)).await;

    orders.run("replay", &["--to=discard", "--archive=archive.jsonl", "--yes"]).succeeds();
    assert!(orders.take_left().await.is_empty());
    orders.run("restore", &["archive.jsonl"]).succeeds();
    orders.replay(&[]).succeeds();

    let mut replayed = orders.sqs.take("bills").await.remove(0);
    let own: Value = serde_json::from_str(replayed.text_of("x-redrive").unwrap()).unwrap();
    assert_eq!(own["replay-count"], "1");
    assert_eq!([&own["source-arn"], &own["source-id"]], [&Value::Null; 2]);
    replayed.attributes.remove("x-redrive");
    assert_eq!((replayed.body, replayed.attributes), (original.body, original.attributes));
    assert_eq!(replayed.system["MessageGroupId"], "acme");
    assert_eq!(replayed.system["AWSTraceHeader"], TRACE);
}

#[tokio::test]
async fn fingerprint_selects_one_of_two_equal_messages_in_a_later_read() {
    let orders = Orders::create().await;
    orders.dead_letter(&["same", "same"]).await;
    let export = orders.run("export", &[]).succeeds().out;
    let lines: Vec<Value> = export.lines().map(|line| serde_json::from_str(line).unwrap()).collect();

    orders.replay(&["--fingerprint", lines[0]["fingerprint"].as_str().unwrap()]).succeeds();

    let left = Vec::from_iter(orders.sqs.take(orders.dlq).await.into_iter().map(|message| message.id));
    assert_eq!(left, [lines[1]["properties"]["messageId"].as_str().unwrap()]);
}

#[tokio::test]
async fn message_with_ten_attributes_moves_unless_an_edit_adds_one() {
    let orders = Orders::create().await;
    let full = with_ten_attributes("full");
    orders.dead_letter_messages(&[full.clone(), TestMessage::new("plain")]).await;

    orders.replay(&["--set-header=AWS.bad name=1"]).fails().has(r#"can't be named "AWS.bad name""#);
    orders
        .run(
            "replay",
            &["--set-header=fixed=yes", "--archive=archive.jsonl", "--yes", "--wait-for-returns=0s"],
        )
        .has("they would have more than ten attributes")
        .lacks("scheduled call");
    assert_eq!(orders.take_replayed().await, ["plain"]);

    orders.replay(&[]).succeeds();
    assert_eq!(orders.sqs.take(orders.queue).await[0].attributes, full.attributes);
}

#[tokio::test]
async fn redrive_policy_records_neither_an_error_nor_a_time() {
    let orders = Orders::create().await;
    let stale = undelivered_event("a", &orders.sqs.arn("bills")).attribute("x-error-type", "Earlier");
    orders.dead_letter_messages(&[stale, TestMessage::new("b")]).await;

    let cause = only_cause(&orders);
    assert_eq!((&cause["summary"], &cause["lastFailure"]), (&json!("maxReceiveCount"), &Value::Null));
    orders.replay(&["--cause", cause["id"].as_str().unwrap()]).succeeds();

    assert_eq!(orders.take_replayed().await, ["a", "b"]);
}

#[tokio::test]
async fn consumers_copy_returns_to_the_only_source_without_its_error() {
    let orders = Orders::create().await;
    let copy = TestMessage::new("a").attribute("x-error-type", "StockError").attribute("tenant", "acme");
    orders.sqs.send(orders.dlq, &[copy]).await;

    orders.replay(&[]).succeeds().has("StockError");

    let replayed = orders.sqs.take(orders.queue).await.remove(0);
    assert_eq!(Vec::from_iter(replayed.attributes.keys()), ["tenant", "x-redrive"]);
}

#[tokio::test]
async fn lambda_destination_invokes_its_function_with_the_exact_payload() {
    let orders = Orders::create().await;
    let function = orders.sqs.create_function("bill").await;
    orders.sqs.send(orders.dlq, &[invocation_record(&format!("{function}:live"))]).await;

    let cause = only_cause(&orders);
    assert_eq!((&cause["errorType"], &cause["pattern"]), (&json!("StockError"), &json!("out of stock")));
    assert_eq!(cause["lastFailure"], "2026-01-02T10:00:00Z");
    orders.replay(&[]).fails().has("function:bill:live");
    orders.replay(&["--to=function:bill:live"]).succeeds().lacks("requestPayload");

    assert_eq!(payloads(&orders, "bill").await, [PAYLOAD]);
    assert_eq!(orders.sqs.invocations("bill").await[0].qualifier.as_deref(), Some("live"));
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test]
async fn patch_changes_the_payload_and_the_archive_keeps_the_invocation_record() {
    let orders = Orders::create().await;
    let record = invocation_record(&format!("{}:$LATEST", orders.sqs.create_function("bill").await));
    orders.sqs.send(orders.dlq, std::slice::from_ref(&record)).await;

    let patch = r#"--patch=[{"op":"replace","path":"/total","value":2}]"#;
    let flags = [patch, "--to=function:bill", "--archive=archive.jsonl", "--yes", "--wait-for-returns=0s"];
    orders.run("replay", &flags).succeeds();
    orders.run("restore", &["archive.jsonl"]).succeeds();

    assert_eq!(payloads(&orders, "bill").await, [PAYLOAD.replace("1.10", "2")]);
    assert_eq!(orders.take_left().await, [record.body]);
}

#[tokio::test]
async fn lambda_dead_letter_needs_the_name_of_its_function() {
    let orders = Orders::create().await;
    orders.sqs.create_function("bill").await;
    let dead_letter = TestMessage::new(PAYLOAD)
        .attribute("RequestID", "request-1")
        .typed("ErrorCode", "Number", "200")
        .attribute("ErrorMessage", "out of stock");
    orders.sqs.send(orders.dlq, &[dead_letter]).await;

    orders.replay(&[]).fails().has("--to function:NAME");
    orders.replay(&["--to=function:bill"]).succeeds();

    assert_eq!(payloads(&orders, "bill").await, [PAYLOAD]);
    assert!(orders.take_replayed().await.is_empty());
}

#[tokio::test]
async fn events_return_only_to_a_queue_that_is_a_source_of_the_dlq() {
    let orders = Orders::create().await;
    orders.sqs.create_source("bills", orders.dlq).await;
    let events = [
        undelivered_event("[1]", &orders.sqs.arn("bills")),
        undelivered_event("[2]", &orders.sqs.create_function("bill").await),
        undelivered_event("[3]", &format!("arn:aws:sqs:{REGION}:222222222222:bills")),
        undelivered_event("[4]", &orders.sqs.arn("bills").replace(":sqs:", ":sns:")),
    ];
    orders.sqs.send(orders.dlq, &events).await;

    orders.replay(&[]).has("NO_PERMISSIONS").has("input transformer").has("another account");

    let replayed = orders.sqs.take("bills").await;
    assert_eq!(sorted_bodies(&replayed), ["[1]"]);
    assert_eq!(Vec::from_iter(replayed[0].attributes.keys()), ["x-redrive"]);
    assert!(payloads(&orders, "bill").await.is_empty());
    assert_eq!(orders.take_left().await, ["[2]", "[3]", "[4]"]);
}

#[tokio::test]
async fn notification_is_found_by_its_message_and_goes_only_to_a_named_queue() {
    let orders = Orders::create().await;
    let topic = orders.sqs.arn("orders").replace(":sqs:", ":sns:");
    let notifications = [PAYLOAD, "other"]
        .map(|text| TestMessage::new(json!({"Type": "Notification", "TopicArn": topic, "Message": text})));
    orders.sqs.send(orders.dlq, &notifications).await;

    orders.replay(&[]).fails().has("every subscriber");
    orders.replay(&["--search=müller", "--to=queue:orders"]).succeeds();

    assert_eq!(orders.take_replayed().await, [notifications[0].body.as_str()]);
}

#[tokio::test]
async fn pointer_to_a_stream_is_never_replayed() {
    let orders = Orders::create().await;
    let function = orders.sqs.create_function("bill").await;
    let pointer = json!({
        "requestContext": {"functionArn": function, "condition": "RetryAttemptsExhausted"},
        "DDBStreamBatchInfo": {"shardId": "shardId-000000000001", "batchSize": 1},
    });
    orders.sqs.send(orders.dlq, &[TestMessage::new(&pointer)]).await;

    for flags in [&[][..], &["--to=function:bill"], &["--to=queue:orders"]] {
        orders.replay(flags).has("stream");
    }

    assert!(payloads(&orders, "bill").await.is_empty());
    assert_eq!(orders.take_left().await, [pointer.to_string()]);
}

#[tokio::test]
async fn plan_warns_that_a_queue_gets_only_the_payload_of_an_invocation_record() {
    let orders = Orders::create().await;
    let record = invocation_record(&orders.sqs.create_function("bill").await);
    orders.sqs.send(orders.dlq, &[record]).await;

    orders.replay(&["--to=queue:orders"]).succeeds().has("only the requestPayload");

    assert_eq!(orders.take_replayed().await, [PAYLOAD]);
}

#[tokio::test]
async fn masstransit_envelope_in_a_notification_loses_its_deadline_and_its_count() {
    let orders = Orders::create().await;
    let notification = |deadline: Value, count: u8| {
        let envelope = json!({
            "messageType": ["urn:message:Shop:Order"],
            "message": {"id": 1},
            "expirationTime": deadline,
            "headers": {"MT-Redelivery-Count": count},
        });
        json!({"Type": "Notification", "TopicArn": "arn:aws:sns:orders", "Message": envelope.to_string()})
    };
    orders.sqs.send(orders.dlq, &[TestMessage::new(notification(json!("2020-01-01T00:00:00Z"), 3))]).await;

    orders.replay(&["--to=queue:orders"]).succeeds();

    assert_eq!(orders.take_replayed().await, [notification(Value::Null, 0).to_string()]);
}
