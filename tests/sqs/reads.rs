//! A read sees each message once, says what it has not seen, and leaves nothing hidden.

use std::process::{Child, Command, Stdio};

use redrive_testkit::patience::eventually;
use redrive_testkit::sqs::{Counts, Effect, Faults, Injection, TestMessage};
use serde_json::json;

use crate::orders::Orders;
use crate::printed::Printed;

async fn orders_with(count: u32) -> Orders {
    let orders = Orders::create().await;
    orders.sqs.send(orders.dlq, &Vec::from_iter((0..count).map(TestMessage::new))).await;
    orders
}

/// Starts an export, and returns when it has made so many receives.
async fn start_export(orders: &Orders, receives: usize) -> Child {
    let export = orders.command("export").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    eventually("receives", async || {
        let count = orders.sqs.count_requests("ReceiveMessage").await;
        (count >= receives).then_some(()).ok_or(count.to_string())
    })
    .await;
    export
}

fn finish(child: Child) -> Printed {
    Printed::from_output(child.wait_with_output().unwrap())
}

async fn assert_visible(orders: &Orders, visible: u64) {
    assert_eq!(orders.sqs.counts(orders.dlq).await, Counts { visible, hidden: 0 });
}

async fn add_redrive_policy(orders: &Orders) {
    orders.sqs.create_queue("last", &[]).await;
    orders.sqs.set_attributes(orders.dlq, &[("RedrivePolicy", &orders.sqs.redrive_policy("last", 1))]).await;
}

#[tokio::test]
async fn repeated_read_is_complete_despite_duplicates_and_late_counts() {
    let orders = orders_with(120).await;
    orders.sqs.set_faults(Faults { late_counts: 60, ..Faults::USUAL }).await;
    for _ in 0..2 {
        let report = orders.run("inspect", &["-o", "json"]).succeeds().json();
        assert_eq!((&report["read"], &report["coverage"]), (&json!(120), &json!("complete")));
        assert_visible(&orders, 120).await;
    }
    assert!(orders.sqs.occurred_faults().await.contains_key("duplicates"));
}

#[tokio::test]
async fn read_takes_at_most_one_request_for_four_messages() {
    let orders = orders_with(600).await;
    assert_eq!(orders.inspect(&[])["read"], 600);
    let requests = orders.sqs.requests().await.len();
    assert!(requests <= 150, "{requests}");
}

#[tokio::test]
async fn queue_with_a_redrive_policy_gets_no_receive() {
    let orders = orders_with(3).await;
    add_redrive_policy(&orders).await;
    for printed in [orders.run("inspect", &[]), orders.run("export", &[]), orders.replay(&[])] {
        printed.fails().has("has a RedrivePolicy");
    }
    assert_eq!(orders.sqs.count_requests("ReceiveMessage").await, 0);
}

#[tokio::test]
async fn redrive_policy_that_appears_during_a_read_ends_it() {
    let orders = orders_with(5).await;
    orders.sqs.hold(orders.dlq, 1).await;
    let export = start_export(&orders, 3).await;
    add_redrive_policy(&orders).await;
    finish(export).fails().has("has a RedrivePolicy");
    assert_eq!(orders.sqs.counts(orders.dlq).await, Counts { visible: 4, hidden: 1 });
}

#[tokio::test]
async fn read_waits_for_the_messages_of_another_reader() {
    let orders = orders_with(8).await;
    let held = orders.sqs.hold(orders.dlq, 3).await;
    let export = start_export(&orders, 5).await;
    orders.sqs.release(orders.dlq, &held).await;
    finish(export).succeeds().has("8 of 8 messages exported");
    assert_visible(&orders, 8).await;
}

#[tokio::test]
async fn interrupted_read_also_releases_the_messages_of_receives_in_flight() {
    let orders = orders_with(50).await;
    orders.sqs.inject(Injection::new("ReceiveMessage", Effect::Stall).after(2)).await;
    let export = start_export(&orders, 4).await;
    assert!(Command::new("kill").args(["-INT", &export.id().to_string()]).status().unwrap().success());
    orders.sqs.clear_injections().await;
    finish(export).fails();
    assert_visible(&orders, 50).await;
}

#[tokio::test]
async fn scan_limit_is_a_gap_only_if_more_messages_exist() {
    let orders = orders_with(25).await;
    orders.run("export", &["--scan-limit=12"]).fails().has("13 messages were not read: raise --scan-limit");
    orders.run("export", &["--scan-limit=25"]).succeeds();
    assert_visible(&orders, 25).await;
}

#[tokio::test]
async fn delayed_messages_are_a_gap() {
    let orders = orders_with(2).await;
    orders.sqs.set_attributes(orders.dlq, &[("DelaySeconds", "900")]).await;
    orders.sqs.send(orders.dlq, &[TestMessage::new("later")]).await;
    orders.run("export", &[]).fails().has("2 of about 3 messages").has("the queue delays it");
}

#[tokio::test]
async fn rest_of_a_long_group_is_a_gap() {
    let orders = Orders::create_fifo().await;
    orders.sqs.send(orders.dlq, &Vec::from_iter((0..25).map(|body| TestMessage::new(body).group("a")))).await;
    orders.run("export", &[]).fails().has("about 15 messages were not read, because a FIFO queue");
    assert_visible(&orders, 25).await;
}

#[tokio::test]
async fn failed_release_is_reported() {
    let mut orders = orders_with(4).await;
    orders.log_in(&[("sqs:Get*", "*"), ("sqs:ReceiveMessage", "*")]).await;
    orders.run("inspect", &[]).has("stay hidden for up to two minutes (4 in all)");
}

#[tokio::test]
async fn read_ends_although_messages_keep_arriving() {
    let orders = orders_with(5).await;
    let mut inspect =
        orders.command("inspect").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut arrivals = tokio::time::interval(std::time::Duration::from_millis(200));
    let mut count = 5;
    while inspect.try_wait().unwrap().is_none() {
        arrivals.tick().await;
        orders.sqs.send(orders.dlq, &[TestMessage::new(count)]).await;
        count += 1;
    }
    finish(inspect).succeeds().lacks("another reader hides");
    assert_visible(&orders, count).await;
}
