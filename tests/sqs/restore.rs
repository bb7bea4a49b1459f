//! `redrive restore`.

use redrive_testkit::sqs::{Effect, Faults, Injection, TestMessage};

use crate::orders::Orders;

/// Leaves the DLQ empty.
async fn export_and_remove(orders: &Orders, messages: &[TestMessage]) -> &'static str {
    orders.dead_letter_messages(messages).await;
    let file = orders.export();
    assert_eq!(orders.take_left().await.len(), messages.len());
    file
}

/// The first letter of a body is its group.
fn grouped(bodies: &[&str]) -> Vec<TestMessage> {
    bodies.iter().map(|body| TestMessage::new(body).group(&body[..1])).collect()
}

async fn take_by_group(orders: &Orders) -> Vec<String> {
    let mut messages = orders.sqs.take(orders.dlq).await;
    messages.sort_by_key(|message| message.system["MessageGroupId"].clone());
    messages.into_iter().map(|message| message.body).collect()
}

#[tokio::test]
async fn restored_message_keeps_its_source_and_its_typed_attributes() {
    let orders = Orders::create().await;
    orders.sqs.create_source("billing", orders.dlq).await;
    let sent = TestMessage::new("Größe")
        .typed("price", "Number.euro", "1.5")
        .typed("seal", "Binary.gzip", [0, 255])
        .group("tenant")
        .trace("Root=1-5759e988-bd862e3fe1be46a994272793");
    let file = export_and_remove(&orders, std::slice::from_ref(&sent)).await;

    orders.sqs.clear_requests().await;
    orders.run("restore", &[file]).succeeds().has("1 of 1 messages restored").lacks("warning");
    let used = Vec::from_iter(
        orders.sqs.used_permissions().await.into_iter().filter(|used| used.starts_with("sqs:")),
    );
    assert_eq!(used, ["sqs:GetQueueAttributes", "sqs:GetQueueUrl", "sqs:ReceiveMessage", "sqs:SendMessage"]);

    orders.replay(&[]).succeeds();
    let mut replayed = orders.sqs.take(orders.queue).await.remove(0);
    replayed.attributes.remove("x-redrive");
    replayed.system.retain(|name, _| sent.system.contains_key(name));
    assert_eq!(
        (replayed.body, replayed.attributes, replayed.system),
        (sent.body, sent.attributes, sent.system)
    );
}

#[tokio::test]
async fn fifo_restore_keeps_the_order_and_is_never_deduplicated() {
    let orders = Orders::create_fifo().await;
    let bodies = ["a1", "a2", "a2", "a3", "b1", "b2", "b3", "c1"];
    let file = export_and_remove(&orders, &grouped(&bodies)).await;
    orders.sqs.set_faults(Faults::USUAL).await;
    for _ in 0..2 {
        orders.sqs.inject(Injection::new("SendMessageBatch", Effect::LoseResponse).times(1)).await;
        orders.run("restore", &[file, "--allow-duplicates"]).succeeds();
        assert_eq!(take_by_group(&orders).await, bodies);
    }
}

#[tokio::test]
async fn refused_message_stops_its_group_and_the_restore_continues_in_order() {
    let orders = Orders::create_fifo().await;
    let bodies = ["a1", "a2", "a3", "b1", "b2", "b3"];
    let file = export_and_remove(&orders, &grouped(&bodies)).await;
    let refusal =
        Effect::FailEntries { containing: "a2", code: "InvalidMessageContents", sender_fault: true };
    orders.sqs.inject(Injection::new("SendMessageBatch", refusal)).await;
    let stopped =
        orders.run("restore", &[file]).fails().has("InvalidMessageContents").has("4 of 6 messages restored");

    orders.sqs.clear_injections().await;
    let (_, flags) = stopped.text.split_once("To continue, use ").unwrap();
    orders.run("restore", &Vec::from_iter(flags.split(' ').chain([file]))).succeeds();
    assert_eq!(take_by_group(&orders).await, bodies);
}

#[tokio::test]
async fn lost_answer_of_a_standard_queue_is_reported_and_makes_no_duplicate() {
    let orders = Orders::create().await;
    let file = export_and_remove(&orders, &["a", "b"].map(TestMessage::new)).await;
    orders.sqs.inject(Injection::new("SendMessageBatch", Effect::LoseResponse).times(1)).await;
    orders.run("restore", &[file]).fails().has("Lines 1 to 2 may have arrived");
    assert_eq!(orders.take_left().await, ["a", "b"]);
}

#[tokio::test]
async fn export_of_another_broker_is_refused() {
    let orders = Orders::create().await;
    let file = export_and_remove(&orders, &[TestMessage::new("a")]).await;
    let path = orders.directory.path().join(file);
    let mut line: serde_json::Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    line.as_object_mut().unwrap().remove("sqs").unwrap();
    std::fs::write(path, line.to_string()).unwrap();
    orders.run("restore", &[file, "--allow-edited"]).fails().has("was not exported from SQS");
}

#[tokio::test]
async fn limits_of_the_queue_are_checked_before_the_first_send() {
    let orders = Orders::create().await;
    let full =
        (0..10).fold(TestMessage::new("full"), |message, index| message.attribute(&format!("a{index}"), "x"));
    let file = export_and_remove(&orders, &[full, TestMessage::new("x".repeat(2000))]).await;
    orders.run("restore", &[file]).succeeds().has("1 of 2 messages: the message has no room");
    assert_eq!(orders.take_left().await.len(), 2);

    orders.sqs.set_attributes(orders.dlq, &[("MaximumMessageSize", "1024")]).await;
    orders.run("restore", &[file]).fails().has("accepts 1024").has("--skip-lines");
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test]
async fn partial_discard_of_a_group_and_its_restore_warn_about_the_order() {
    let orders = Orders::create_fifo().await;
    orders.dead_letter_messages(&grouped(&["a-first", "a-second"])).await;
    let discard = ["--to=discard", "--search=a-first", "--archive=archive.jsonl", "--yes"];
    orders.run("replay", &discard).succeeds().has("out of order");
    orders.run("restore", &["archive.jsonl"]).succeeds().has("out of order");
    assert_eq!(take_by_group(&orders).await, ["a-second", "a-first"]);
    // The count is now zero, as it would be if it were late.
    orders.run("restore", &["archive.jsonl", "--allow-duplicates"]).succeeds().has("out of order");
}

#[tokio::test]
async fn time_of_a_restore_is_no_sign_of_a_failure() {
    let orders = Orders::create().await;
    let file = export_and_remove(&orders, &[TestMessage::new("a")]).await;
    orders.run("restore", &[file]).succeeds();
    assert_eq!(orders.inspect(&[])["causes"][0]["activity"], "Unknown");
    orders.replay(&[]).succeeds().lacks("may fail again");
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_skips_the_messages_that_came_back() {
    let orders = Orders::create().await;
    orders.dead_letter(&Vec::from_iter(0..20)).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| false);
    let flags = ["--yes", "--wait-for-returns=2s", "--canary-tries=1", "--archive=archive.jsonl"];
    orders.run("replay", &flags).fails();
    orders.run("restore", &["archive.jsonl"]).succeeds().has("already");
}
