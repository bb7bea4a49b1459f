//! Addresses, flags and output of the commands that don't move messages.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use jiff::{SignedDuration, Timestamp};
use redrive_testkit::sqs::{BROKER_URI, REGION, TestMessage};
use regex::Regex;

use crate::orders::{Orders, UNATTENDED};
use crate::printed::Printed;

#[track_caller]
pub(crate) fn assert_sqs_words(text: &str) {
    let foreign = Regex::new(r"(?i)\b(rabbitmq|kafka|amqp|vhost|exchange|routing key|topic|ledger|requeue|queue order\b|redrive\.lock)").unwrap();
    assert_eq!(foreign.find(text).map(|found| found.as_str()), None, "{text}");
}

/// A group that is longer than a read can see, and a short one.
pub(crate) async fn fifo_incident() -> Orders {
    let orders = Orders::create_fifo().await;
    let mut messages =
        Vec::from_iter((0..12).map(|number| TestMessage::new(format!("order-{number:02}")).group("ann")));
    messages.push(TestMessage::new("other").group("bob"));
    orders.dead_letter_messages(&messages).await;
    orders
}

fn run(orders: &Orders, line: &str) -> Printed {
    Printed::of(&mut orders.redrive(&Vec::from_iter(line.split(' '))))
}

fn run_suggested_replay(orders: &Orders, command: &serde_json::Value, flags: &[&str]) {
    let line = command.as_str().unwrap().strip_prefix("redrive ").unwrap();
    run(orders, &format!("{line} {}", [&UNATTENDED, flags].concat().join(" "))).succeeds();
}

#[tokio::test]
async fn status_shows_approximate_depths_and_an_expiry_bound_without_a_read() {
    let mut orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    let status = run(&orders, &format!("status --broker {BROKER_URI}"))
        .succeeds()
        .has("orders-dlq ~2")
        .has("within 14 days orders")
        .has("redrive inspect --broker sqs://eu-west-1 --queue orders-dlq");
    assert_sqs_words(&status.text);

    orders.log_in(&[("sqs:GetQueue*", orders.dlq)]).await;
    let url = format!("https://sqs.{REGION}.amazonaws.com/{}/orders-dlq", orders.sqs.account());
    for flags in [format!("--broker {url}"), format!("--queue {}", orders.sqs.arn(orders.dlq))] {
        let row = &run(&orders, &format!("status -o json {flags}")).succeeds().json()["queues"][0];
        assert_eq!(row["messages"], 2);
        assert_eq!(row["approximate"], true);
        assert_eq!(row["retentionSeconds"], 1_209_600);
    }
    run(&orders, &format!("status --broker {BROKER_URI}")).fails().has("sqs:ListQueues");
    assert_eq!(orders.sqs.count_requests("ReceiveMessage").await, 0);
}

#[tokio::test]
async fn watch_sends_no_requests_for_its_next_screens() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a"]).await;
    let mut command = orders.redrive(&["status", "--broker", BROKER_URI, "--watch", "-o", "json"]);
    let mut watch = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut screens = BufReader::new(watch.stdout.take().unwrap()).lines().map(Result::unwrap);
    screens.find(|screen| screen.contains(r#""omissions":[]"#)).unwrap();
    orders.sqs.clear_requests().await;
    screens.nth(1).unwrap();
    watch.kill().unwrap();
    watch.wait().unwrap();
    assert_eq!(orders.sqs.requests().await.len(), 0);
}

#[tokio::test]
async fn inspect_shows_effects_source_group_types_and_expiry() {
    let orders = Orders::create().await;
    orders
        .dead_letter_messages(&[TestMessage::new("a").group("ann").typed("price", "Number.eur", "9.5")])
        .await;
    let printed = orders
        .run("inspect", &["--show-header", "price"])
        .succeeds()
        .has("raises their receive counts")
        .has("maxReceiveCount, from orders")
        .has("group ann")
        .has("price 9.5 (Number.eur)")
        .has("Next expiry: ");
    assert_sqs_words(&printed.text);
}

#[tokio::test]
async fn command_that_an_inspection_of_an_arn_suggests_replays_the_cause() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a"]).await;
    let sent = orders.sqs.peek(orders.dlq).await[0].system["SentTimestamp"].parse::<i64>().unwrap();
    let report =
        run(&orders, &format!("inspect -o json --queue {}", orders.sqs.arn(orders.dlq))).succeeds().json();
    let expiry = Timestamp::from_second(sent / 1_000).unwrap() + SignedDuration::from_hours(14 * 24);
    assert_eq!(report["nextExpiry"]["time"], expiry.to_string());
    run_suggested_replay(&orders, &report["causes"][0]["replayCommand"], &[]);
    assert_eq!(orders.take_replayed().await, ["a"]);
}

#[tokio::test]
async fn search_of_a_fifo_queue_is_partial_and_suggests_the_whole_group() {
    let orders = fifo_incident().await;
    let report = orders.inspect(&["--search", "order-03"]);
    assert_eq!(report["coverage"], "partial");
    assert_eq!(report["nextExpiry"]["mayBeEarlier"], true);
    run_suggested_replay(&orders, &report["search"]["replayCommand"], &["--outdated=include"]);
    assert_eq!(orders.take_left().await, ["other"]);
}

#[tokio::test]
async fn dead_letters_of_a_function_are_not_suggested_for_the_only_source_queue() {
    let orders = Orders::create().await;
    let failed = TestMessage::new("{}")
        .attribute("RequestID", "1")
        .typed("ErrorCode", "Number", "200")
        .attribute("ErrorMessage", "no stock");
    orders.sqs.send(orders.dlq, &[failed]).await;
    orders
        .run("inspect", &[])
        .succeeds()
        .has("(100%) no stock")
        .has("--to function:FUNCTION")
        .lacks("queue:orders");
}

#[tokio::test]
async fn export_reports_its_wait_for_hidden_messages() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    let held = orders.sqs.hold(orders.dlq, 1).await;
    let mut export = orders.command("export").stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(export.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(notes.any(|line| line.starts_with("waiting up to")));
    orders.sqs.release(orders.dlq, &held).await;
    assert!(notes.any(|line| line.contains("2 of 2 messages exported")));
    assert!(export.wait().unwrap().success());
}

#[tokio::test]
async fn flags_of_other_brokers_are_refused_before_a_read() {
    let orders = Orders::create().await;
    for (command, flag) in [
        ("status", "--vhost=/"),
        ("status", "--username=ann"),
        ("check", "--ca=ca.pem"),
        ("inspect", "--consumer-group=billing"),
        ("inspect", "--lift-delivery-limit"),
        ("export", "--allow-unknown-settings"),
        ("replay", "--ledger-file=file"),
        ("console", "--token-file=token"),
        ("console", "--allow-unknown-settings"),
    ] {
        let name = flag.split('=').next().unwrap();
        let dry_run = (command == "replay").then_some("--dry-run");
        Printed::of(orders.command(command).arg(flag).args(dry_run))
            .fails()
            .has(&format!("{name} does not apply to SQS"));
    }
    run(&orders, &format!("import --vhost / --broker {BROKER_URI}")).fails().has("needs RabbitMQ");
    run(&orders, &format!("status --broker {BROKER_URI} --queue orders-dl"))
        .fails()
        .has("did you mean \"orders-dlq\"");
    assert_eq!(orders.sqs.count_requests("ReceiveMessage").await, 0);
}

#[tokio::test]
async fn check_finds_the_three_mistakes_without_a_cluster() {
    let orders = Orders::create().await;
    let sqs = &orders.sqs;
    sqs.create_queue("mails", &[]).await;
    sqs.set_attributes(orders.dlq, &[("MessageRetentionPeriod", "3600")]).await;
    let printed = run(&orders, &format!("check --broker {BROKER_URI}"))
        .has("problem mails:")
        .has("maxReceiveCount")
        .has("MessageRetentionPeriod");
    assert_eq!((printed.code, printed.out.lines().count()), (2, 3), "{}", printed.text);

    sqs.set_attributes(orders.dlq, &[("MessageRetentionPeriod", "1209600")]).await;
    sqs.set_attributes(orders.queue, &[("RedrivePolicy", &sqs.redrive_policy(orders.dlq, 5))]).await;
    orders.run("check", &[]).succeeds().has("no problem");
    assert_eq!(sqs.count_requests("ReceiveMessage").await, 0);
}

#[tokio::test]
async fn error_for_a_wrong_queue_says_what_to_write() {
    let orders = Orders::create_fifo().await;
    orders.sqs.create_queue("orders-dlx", &[]).await;
    for command in ["status", "inspect"] {
        let with_queue = |queue: &str| {
            Printed::of(orders.redrive(&[command, "--queue", queue]).env("REDRIVE_BROKER_URI", BROKER_URI))
        };
        with_queue("orders-dlq").fails().has(r#"in eu-west-1: did you mean "orders-dlq.fifo""#);
        let url = format!("http://127.0.0.1/{}/orders-dlq", orders.sqs.account());
        with_queue(&url).fails().has("--queue NAME");
    }
}
