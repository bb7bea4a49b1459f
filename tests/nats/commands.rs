//! The commands that declare, check and read the dead-letter queue of a consumer.

use redrive_testkit::nats::{Answer, Nats, TestMessage};
use regex::Regex;
use serde_json::json;

use crate::orders::{CONSUMER, Orders, QUEUE, STREAM, SUBJECT};
use crate::printed::Printed;

const DLQ_STREAM: &str = "REDRIVE_DLQ_ORDERS_billing";

#[track_caller]
pub(crate) fn assert_nats_words(text: &str) {
    let foreign = r"(?i)\b(rabbitmq|kafka|sqs|amqp|vhost|exchange|routing key|topic|consumer group|requeue|redrive\.lock)";
    assert_eq!(Regex::new(foreign).unwrap().find(text).map(|found| found.as_str()), None, "{text}");
}

pub(crate) async fn without_dlq() -> Orders {
    Orders::without_pipeline(Nats::start().await, json!({}), json!({"max_deliver": 2})).await
}

/// One message is a dead letter, and the stream has deleted two terminated ones.
pub(crate) async fn with_losses() -> Orders {
    let orders = Orders::create_with(
        json!({"retention": "workqueue"}),
        json!({"max_deliver": 2}),
        json!({"keepTerminated": false}),
    )
    .await;
    orders.terminate(&["a", "b"], "the bank is silent").await;
    orders.dead_letter(&["c"]).await;
    orders.nats.wait_for_count(STREAM, 1).await;
    orders
}

fn run(orders: &Orders, line: &str) -> Printed {
    let printed =
        Printed::of(orders.redrive(&Vec::from_iter(line.split(' '))).args(["--broker", &orders.nats.url()]));
    assert_nats_words(&printed.text);
    printed
}

#[tokio::test(flavor = "multi_thread")]
async fn consumer_without_a_dlq_gets_a_manifest_and_a_command_that_create_it() {
    let orders = without_dlq().await;
    let apply = format!("redrive apply -f orders-billing.yaml --broker {}", orders.nats.url());
    run(&orders, "status").succeeds().has("WITHOUT A DEAD-LETTER QUEUE ORDERS/billing").has("redrive check");
    for command in ["status", "inspect", "export", "console", "check", "replay --dry-run"] {
        run(&orders, &format!("{command} --queue {QUEUE}"))
            .fails()
            .has("kind: RetryPipeline metadata:")
            .has(&apply);
    }
    assert_eq!(orders.nats.stream_names().await, [STREAM]);

    let checked = run(&orders, "check").out;
    let manifest = checked.split("\n\n").find(|block| block.starts_with("apiVersion")).unwrap();
    std::fs::write(orders.directory.path().join("orders-billing.yaml"), manifest).unwrap();
    run(&orders, "apply -f orders-billing.yaml").succeeds();
    run(&orders, "check").succeeds().has("no problem was found");
    run(&orders, "status").succeeds().has("ORDERS/billing 0").lacks("WITHOUT");
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_name_gets_the_nearest_consumer() {
    let orders = Orders::create().await;
    for name in [STREAM, CONSUMER, DLQ_STREAM, "ORDERS.billing", "orders/billing", "ORDERS/biling"] {
        run(&orders, &format!("inspect --queue {name}")).fails().has(r#"did you mean "ORDERS/billing"?"#);
    }
    run(&orders, "inspect ORDERS/billing").fails().has("--queue STREAM/CONSUMER");
}

#[tokio::test(flavor = "multi_thread")]
async fn plan_shows_what_apply_creates_and_repairs() {
    let orders = without_dlq().await;
    let file = orders.manifest(json!({}));
    let with_file = |command: &str| run(&orders, &format!("{command} -f {file}"));
    Printed::of(&mut orders.redrive(&["diff", "-f", file])).succeeds().has(DLQ_STREAM);
    Printed::of(&mut orders.redrive(&["apply", "-f", file])).fails().has("--broker nats://");
    assert_eq!(with_file("diff").has(&format!("create stream {DLQ_STREAM}")).code, 2);
    assert_eq!(orders.nats.stream_names().await, [STREAM]);
    with_file("apply").succeeds().has("applied");
    with_file("apply").succeeds().has("unchanged");

    orders.nats.update_stream(DLQ_STREAM, json!({"discard": "old"})).await;
    assert_eq!(with_file("diff").has("(discard)").code, 2);
    with_file("apply").succeeds().has("(discard)");
    assert_eq!(with_file("diff -o json").succeeds().json()["natsPipelines"][0]["changes"], json!([]));
    for command in ["diff --cluster-id other", "apply -n other", "delete -n other"] {
        assert_eq!(with_file(command).has("redrive-apply/").code, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn apply_writes_nothing_if_one_pipeline_is_refused() {
    let orders = without_dlq().await;
    let read =
        |broker| std::fs::read_to_string(orders.directory.path().join(orders.manifest(broker))).unwrap();
    for (consumer, wanted) in [("absent", "absent"), (CONSUMER, "already has the pipeline")] {
        let second = read(json!({"consumer": consumer})).replace("orders", "second");
        std::fs::write(
            orders.directory.path().join("two.yaml"),
            format!("{}\n---\n{second}", read(json!({}))),
        )
        .unwrap();
        run(&orders, "apply -f two.yaml").fails().has(wanted);
        assert_eq!(orders.nats.stream_names().await, [STREAM]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn delete_keeps_failed_messages_before_and_after_they_are_collected() {
    let orders = Orders::create().await;
    let delete = format!("delete -f {}", orders.manifest(json!({})));
    orders.dead_letter(&["a"]).await;
    run(&orders, &delete).fails().has("--with-messages");
    assert_eq!(orders.count_left(), 1);
    run(&orders, &delete).fails().has("dead letters: 1");
    run(&orders, &format!("{delete} --with-messages")).succeeds().has("deleted");
    assert_eq!(orders.nats.stream_names().await, [STREAM]);
    run(&orders, &delete).succeeds().has("has nothing on the broker");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_of_unlimited_deliveries_and_a_short_backoff() {
    let consumer = json!({"max_deliver": -1, "backoff": [1_000_000_000]});
    let orders = Orders::create_with(json!({}), consumer, json!({})).await;
    assert_eq!(run(&orders, "check").has("set max_deliver").has("first backoff").code, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_reports_a_dlq_that_is_full_or_gets_no_advisories() {
    let orders = Orders::create().await;
    orders.nats.update_stream(DLQ_STREAM, json!({"max_msgs": 1})).await;
    orders.dead_letter(&["a", "b"]).await;
    assert_eq!(run(&orders, "check").has("full").has("not collected yet").code, 2);
    orders.nats.delete_stream("REDRIVE_ADVISORIES_ORDERS_billing").await;
    assert_eq!(run(&orders, "check").has("apply a RetryPipeline").code, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_show_lost_messages_and_the_remedy() {
    let orders = with_losses().await;
    for command in ["status", "inspect", "export", "check"] {
        orders.run(command, &[]).has("2 failed messages are lost").has("keepTerminated");
    }
    assert_eq!(orders.run("status", &["-o", "json"]).succeeds().json()["queues"][0]["collector"]["gone"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_before_the_dlq_existed_are_missed_or_unknown() {
    let orders = without_dlq().await;
    orders.dead_letter(&["a", "b"]).await;
    orders.apply(json!({})).succeeds();
    run(&orders, "status").succeeds().has("2 failed messages are missed");
    assert_eq!(orders.inspect(&[])["collector"]["missed"], 2);

    let single_delivery = Orders::create().await;
    assert_eq!(single_delivery.inspect(&[])["collector"].get("missed"), Some(&json!(null)));
}

#[tokio::test(flavor = "multi_thread")]
async fn inspect_shows_reasons_and_subjects_and_its_command_replays_a_restored_export() {
    let orders = Orders::create().await;
    let message = TestMessage::new(SUBJECT, "a").with_header("tenant", "eu");
    orders.fail(&[message], Answer::term("the bank is silent")).await;
    orders.dead_letter(&["b", "c"]).await;
    let inspect = format!("inspect --queue {QUEUE}");
    run(&orders, &inspect)
        .succeeds()
        .has("the bank is silent")
        .has(r#"subject "orders.created""#)
        .has("sequence 3");
    run(&orders, &format!("{inspect} --search orders.created"))
        .succeeds()
        .has("3 matches")
        .has("match subject:");

    run(&orders, &format!("restore {} --queue {QUEUE} --allow-duplicates", orders.export())).succeeds();
    let report = orders.inspect(&[]);
    let suggested = Vec::from_iter(report["causes"][0]["replayCommand"].as_str().unwrap().split(' ').skip(1));
    Printed::of(orders.redrive(&suggested).args(crate::orders::UNATTENDED)).succeeds();
    assert_eq!(orders.take_replayed().await, ["b", "b", "c", "c"]);
}
