//! Where the dead letters of a standard queue go, and what the plan says about them.

use redrive_testkit::sqs::{Faults, TestMessage};
use rstest::rstest;
use serde_json::json;

use crate::orders::{Orders, sorted_bodies};

const FOREIGN_QUEUE: &str = "arn:aws:sqs:eu-west-1:999999999999:orders";

fn from_event_bridge(body: &str, target: &str) -> TestMessage {
    TestMessage::new(body)
        .attribute("RULE_ARN", "arn:aws:events:eu-west-1:111122223333:rule/orders")
        .attribute("TARGET_ARN", target)
        .attribute("ERROR_CODE", "NO_PERMISSIONS")
        .attribute("ERROR_MESSAGE", "denied")
}

fn from_function(payload: &str) -> TestMessage {
    TestMessage::new(payload)
        .attribute("RequestID", "r-1")
        .typed("ErrorCode", "Number", "200")
        .attribute("ErrorMessage", "timed out")
}

/// A record of a Lambda destination, with one further key.
fn invocation_record(function: &str, key: &str) -> TestMessage {
    let context = json!({"requestId": "r-2", "functionArn": function, "condition": "RetriesExhausted"});
    TestMessage::new(
        json!({"version": "1.0", "timestamp": "2026-11-29T22:00:00.000Z", "requestContext": context, key: {"id": 7}}),
    )
}

async fn payloads(orders: &Orders, function: &str) -> Vec<String> {
    orders.sqs.invocations(function).await.into_iter().map(|invocation| invocation.payload).collect()
}

#[tokio::test]
async fn each_message_returns_to_its_source_without_the_right_to_list_queues() {
    let mut orders = Orders::create().await;
    orders.dead_letter(&["order-1", "order-2"]).await;
    for source in ["bills", "deleted"] {
        orders.sqs.create_source(source, orders.dlq).await;
        orders.sqs.dead_letter(source, &[TestMessage::new(source)]).await;
    }
    orders.sqs.delete_queue("deleted").await;
    orders.log_in(&[("sqs:Get*", "*"), ("sqs:*Message*", "*")]).await;
    orders.sqs.set_faults(Faults::USUAL).await;

    orders.replay(&[]).fails().has("Reaches bills").has(r#""deleted" does not exist"#).lacks("forge");

    assert_eq!(orders.take_replayed().await, ["order-1", "order-2"]);
    assert_eq!(sorted_bodies(&orders.sqs.take("bills").await), ["bills"]);
    assert_eq!(orders.take_left().await, ["deleted"]);
}

#[tokio::test]
async fn message_stays_unless_the_target_that_it_names_is_a_source_or_confirmed() {
    let orders = Orders::create().await;
    let function = orders.sqs.create_function("bill").await;
    orders.sqs.create_source("events", orders.dlq).await;
    let messages =
        [invocation_record(&function, "requestPayload"), from_event_bridge("{}", &orders.sqs.arn("events"))];
    orders.sqs.send(orders.dlq, &messages).await;

    orders.replay(&[]).ends_with(3).has(r#"name "function:bill" as their target"#).has("input transformer");
    assert!(payloads(&orders, "bill").await.is_empty());
    orders.replay(&["--to=function:bill"]).succeeds();

    assert_eq!(payloads(&orders, "bill").await, [r#"{"id":7}"#]);
    assert_eq!(sorted_bodies(&orders.sqs.take("events").await), ["{}"]);
}

#[tokio::test]
async fn only_a_plain_copy_falls_back_to_the_only_source() {
    let orders = Orders::create().await;
    let function = orders.sqs.create_function("bill").await;
    let topic = "arn:aws:sns:eu-west-1:111122223333:orders";
    let staying = [
        TestMessage::new(
            json!({"Type": "Notification", "MessageId": "n-1", "TopicArn": topic, "Message": "hello"}),
        ),
        from_function("{}"),
        invocation_record(&function, "KinesisBatchInfo"),
        from_event_bridge("foreign", FOREIGN_QUEUE),
    ];
    orders.sqs.send(orders.dlq, &staying).await;
    orders.sqs.send(orders.dlq, &[TestMessage::new("copy")]).await;

    orders.replay(&[]).fails().has("SNS").has("function:NAME").has("stream").has("another account");

    assert_eq!(orders.take_replayed().await, ["copy"]);
    assert_eq!(orders.take_left().await, sorted_bodies(&staying));
}

#[tokio::test]
async fn user_names_a_function() {
    let orders = Orders::create().await;
    orders.sqs.create_function("bill").await;
    orders.sqs.send(orders.dlq, &[from_function("[1]")]).await;

    orders.replay(&["--to=function:bill", "--set-header=a=b"]).fails().has("receives no headers");
    orders.replay(&["--to=function:bill"]).succeeds().lacks("forge");

    assert_eq!(payloads(&orders, "bill").await, ["[1]"]);
}

#[tokio::test]
async fn user_names_a_queue_by_its_arn_and_learns_what_a_time_means() {
    let orders = Orders::create().await;
    orders.sqs.create_source("bills", orders.dlq).await;
    orders.dead_letter(&["order"]).await;

    let period = "--failed-before=2100-01-01T00:00:00Z";
    orders.replay(&[period]).fails().has("records no time of failure");
    orders.run("export", &[period]).has("properties.timestamp < 4102444800");
    let by_sending = orders.run("export", &["--expression=properties.timestamp < 4102444800"]).succeeds();
    assert_eq!(by_sending.out.lines().count(), 1);
    orders
        .replay(&["--newer-than=1h", "--to", &orders.sqs.arn("bills")])
        .succeeds()
        .lacks("records no time of failure");

    assert_eq!(sorted_bodies(&orders.sqs.take("bills").await), ["order"]);
}

#[rstest]
#[case(&["--to=topic:orders"], "every subscriber")]
#[case(&["--to=arn:aws:sns:eu-west-1:111122223333:orders"], "every subscriber")]
#[case(&["--to", FOREIGN_QUEUE], "is in 999999999999/eu-west-1")]
#[case(&["--to=origin"], "--to origin")]
#[case(&["--reason=rejected"], "--reason")]
#[case(&["--cause=aaaaaaaaaa"], "consonants")]
#[case(&["--adaptive"], "--adaptive")]
#[tokio::test]
async fn inapplicable_flag_is_refused_before_any_read(#[case] flags: &[&str], #[case] wanted: &str) {
    let orders = Orders::create().await;

    orders.replay(flags).fails().has(wanted);

    assert_eq!(orders.sqs.count_requests("ReceiveMessage").await, 0);
}
