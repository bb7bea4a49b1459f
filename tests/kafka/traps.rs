//! The ways in which a plain copy from a dead-letter topic does harm.

mod compaction;
mod share_group;

use std::fs::File;

use jiff::Timestamp;
use redrive_testkit::kafka::{TestRecord, Transaction};
use redrive_testkit::patience::eventually;

use crate::orders::{Orders, UNATTENDED};

const DAY_MILLIS: i64 = 86_400_000;

fn days_ago(days: i64) -> Option<i64> {
    Some(Timestamp::now().as_millisecond() - days * DAY_MILLIS)
}

#[tokio::test]
async fn topic_with_two_groups_needs_allow_fanout_and_a_retry_topic_does_not() {
    let orders = Orders::create(&[]).await;
    let kafka = &orders.kafka;
    let retry = kafka.name("orders-retry");
    kafka.create_topic(&retry, 1, &[]).await;
    kafka.commit(&orders.billing, &orders.topic, 0, 0).await;
    kafka.commit(&orders.billing, &retry, 0, 0).await;
    kafka.join(&kafka.name("shipping"), &orders.topic).await;
    orders.dead_letter(&["a", "b"]).await;

    orders.replay(&[]).fails().has("2 consumer groups").has(&kafka.name("shipping")).has("--allow-fanout");
    orders.replay(&["--limit=1", &format!("--to=topic:{retry}")]).succeeds().lacks("shipping");
    orders.replay(&["--allow-fanout"]).succeeds().has("each gets every replayed record");

    assert_eq!(orders.bodies(&retry).await, ["a"]);
    assert_eq!(orders.replayed().await, ["b"]);
}

#[tokio::test]
async fn work_topic_that_only_a_healthy_group_reads_is_refused() {
    let orders = Orders::create(&[]).await;
    orders.kafka.commit(&orders.kafka.name("analytics"), &orders.topic, 0, 0).await;
    orders.dead_letter(&["a"]).await;

    orders.replay(&[]).fails().has("billing\" does not read").has("without members");

    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn restore_does_not_bypass_the_checks_of_a_replay_and_adds_no_duplicates() {
    let mut orders = Orders::create(&[]).await;
    let kafka = orders.kafka.clone();
    let events = kafka.name("events");
    kafka.create_topic(&events, 1, &[]).await;
    orders.dead_letter(&["a", "b"]).await;
    for group in ["alerts", "archive"] {
        kafka.commit(&kafka.name(group), &events, 0, 0).await;
        kafka.commit(&kafka.name(group), &orders.dlt, 0, 0).await;
    }
    let export = orders.export();
    orders.replay(&["--limit=1"]).succeeds();

    orders.run("restore", &[export]).succeeds().has("1 reopened in the ledger, 1 already among");
    assert_eq!(orders.bodies(&orders.dlt).await, ["a", "b"]);

    for (topic, wanted) in [(events, "several consumer groups"), (orders.topic.clone(), "is the work topic")]
    {
        orders.dlt = topic;
        orders.run("restore", &[export]).fails().has(wanted);
    }
    assert_eq!(orders.replayed().await, ["a"]);
}

#[tokio::test]
async fn compacted_target_is_refused_if_it_may_have_a_newer_value() {
    let orders = Orders::create(&[("cleanup.policy", "compact,delete")]).await;
    orders.dead_letter(&["a"]).await;

    orders.replay(&["--allow-unknown-settings"]).fails().has("is compacted");
    assert!(orders.replayed().await.is_empty());

    orders.kafka.set_config(&orders.topic, "cleanup.policy", "delete").await;
    orders.replay(&[]).succeeds();
}

#[tokio::test]
async fn replay_pauses_while_its_target_is_compacted() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"; 20]).await;
    let log = orders.directory.path().join("log");
    let file = File::create(&log).unwrap();
    let mut command = orders.command("replay");
    command
        .args(UNATTENDED)
        .args(["--rate=1", "--deadline=5m"])
        .stdout(file.try_clone().unwrap())
        .stderr(file);
    let mut replay = command.spawn().unwrap();
    eventually("a record has moved", async || orders.replayed().await.pop().ok_or_else(String::new)).await;

    orders.kafka.set_config(&orders.topic, "cleanup.policy", "compact").await;
    eventually("the replay reports the compaction", async || {
        let printed = std::fs::read_to_string(&log).unwrap();
        printed.find("compacted").ok_or(printed)
    })
    .await;
    assert!(orders.replayed().await.len() < 20);

    orders.kafka.set_config(&orders.topic, "cleanup.policy", "delete").await;
    replay.wait().unwrap();
    assert_eq!(orders.replayed().await.len(), 20);
}

#[tokio::test]
async fn empty_dead_letter_of_a_share_group_stays() {
    let orders = Orders::create(&[]).await;
    let of_share_group = |record: TestRecord| {
        record
            .header("__dlq.errors.topic", &orders.topic)
            .header("__dlq.errors.partition", "0")
            .header("__dlq.errors.offset", "7")
            .header("__dlq.errors.group", &orders.billing)
    };
    let records = [TestRecord::default(), TestRecord::new("copied")].map(of_share_group);
    orders.kafka.produce(&orders.dlt, &records).await;

    orders.replay(&[]).has("share group");

    assert_eq!(orders.replayed().await, ["copied"]);
    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn first_replay_offers_a_start_time_which_leaves_out_older_records() {
    let orders = Orders::create(&[]).await;
    let old = TestRecord { timestamp: days_ago(3), ..orders.failed("old") };
    orders.kafka.produce(&orders.dlt, &[old, orders.failed("new")]).await;

    orders.run("replay", &["--dry-run"]).succeeds().has("--newer-than");
    orders.replay(&["--newer-than=6h"]).succeeds();

    assert_eq!(orders.replayed().await, ["new"]);
}

#[tokio::test]
async fn consent_to_a_fanout_repeats_no_record_that_two_groups_have_failed() {
    let orders = Orders::create(&[]).await;
    let copies = ["billing", "shipping"].map(|group| orders.failed_in(group, TestRecord::new("order")));
    orders.kafka.produce(&orders.dlt, &copies).await;

    orders.replay(&["--allow-fanout"]).fails().has("the same record twice");
}

#[tokio::test]
async fn compacted_target_needs_its_own_consent() {
    let orders = Orders::create(&[("cleanup.policy", "compact")]).await;
    orders.dead_letter(&["order"]).await;

    orders.replay(&["--accept-loss=expiry"]).fails().has("--accept-loss overflow");
    orders.replay(&["--accept-loss=overflow"]).succeeds();

    assert_eq!(orders.replayed().await, ["order"]);
}

#[tokio::test]
async fn default_topics_pass_the_check_without_a_cluster() {
    let orders = Orders::create(&[]).await;
    orders.run("check", &[]).succeeds().has("no problem");

    orders.kafka.set_config(&orders.dlt, "cleanup.policy", "compact").await;
    orders.run("check", &[]).fails().has("is compacted");
}

#[tokio::test]
async fn shared_dead_letter_topic_is_replayed_for_one_group() {
    let orders = Orders::create(&[]).await;
    let shipping = orders.kafka.name("shipping");
    let other = orders.failed_in(&shipping, TestRecord::new("of shipping"));
    orders.kafka.produce(&orders.dlt, &[other, orders.failed("of billing")]).await;

    orders.replay(&[]).fails().has("several consumer groups").has("--consumer-group");
    orders.replay(&["--consumer-group", &orders.billing]).succeeds();

    assert_eq!(orders.replayed().await, ["of billing"]);
    assert_eq!(orders.count(&["--consumer-group", &orders.billing]), 0);
    assert_eq!(orders.count(&["--consumer-group", &shipping]), 1);
}

#[tokio::test]
async fn replay_and_restore_give_an_old_record_the_current_time() {
    let orders = Orders::create(&[]).await;
    let began = days_ago(0);
    orders.kafka.produce(&orders.dlt, &[TestRecord { timestamp: days_ago(30), ..orders.failed("a") }]).await;
    let export = orders.export();
    let old_time = orders.kafka.records(&orders.dlt).await[0].timestamp.unwrap().to_string();

    orders.replay(&[]).succeeds();
    orders.kafka.delete_records(&orders.dlt, 0, 1).await;
    orders.run("restore", &[export]).succeeds();

    let replayed = orders.kafka.records(&orders.topic).await.remove(0);
    let restored = orders.kafka.records(&orders.dlt).await.remove(0);
    assert!(replayed.timestamp >= began && restored.timestamp >= began);
    assert_eq!(replayed.last_header("x-redrive-origin-timestamp"), Some(old_time.as_bytes()));
}

#[tokio::test]
async fn record_returns_to_its_recorded_partition_whatever_its_key() {
    let orders = Orders::create(&[]).await;
    let failed = |partition: i32| {
        orders.failed_in(
            &orders.billing,
            TestRecord::new(partition.to_string()).key("same").partition(partition),
        )
    };
    orders.kafka.produce(&orders.dlt, &[3, 1, 0, 2].map(failed)).await;

    orders.replay(&[]).succeeds();

    let records = orders.kafka.records(&orders.topic).await;
    assert_eq!(records.len(), 4);
    assert!(records.iter().all(|record| record.text() == record.partition.to_string()), "{records:?}");
}

#[tokio::test]
async fn key_without_a_recorded_partition_needs_consent_and_is_placed_as_by_java() {
    let orders = Orders::create(&[]).await;
    // Java's hashes of these keys are -973932308, -790332482 and 479470107.
    let records = ["21", "foobar", "abc"].map(|key| TestRecord::new(key).key(key));
    orders.kafka.produce(&orders.dlt, &records).await;
    let to = format!("--to=topic:{}", orders.topic);

    orders.replay(&[&to]).fails().has("partitioner").has("--allow-unknown-settings");
    orders.replay(&[&to, "--allow-unknown-settings"]).succeeds();

    let records = orders.kafka.records(&orders.topic).await;
    let placed =
        Vec::from_iter(records.iter().map(|record| format!("{} in {}", record.text(), record.partition)));
    assert_eq!(placed, ["21 in 0", "foobar in 2", "abc in 3"]);
}

#[tokio::test]
async fn only_retry_failures_removes_the_attempts_of_a_retry_topic() {
    let orders = Orders::create(&[]).await;
    let exhausted = TestRecord::new("a")
        .header("kafka_exception-fqcn", "java.io.IOException")
        .header("kafka_original-topic", &orders.topic)
        .header("kafka_original-partition", 1_i32.to_be_bytes())
        .header("retry_topic-attempts", 4_i32.to_be_bytes());
    orders.kafka.produce(&orders.dlt, &[exhausted.clone(), exhausted]).await;

    orders.replay(&["--limit=1"]).succeeds();
    orders.replay(&["--retry-failures"]).succeeds();

    let records = orders.kafka.records(&orders.topic).await;
    let headers = |name| Vec::from_iter(records.iter().map(|record| record.last_header(name)));
    assert_eq!(headers("retry_topic-attempts"), [Some(&4_i32.to_be_bytes()[..]), None]);
    assert_eq!(headers("kafka_original-topic"), [None, None]);
}

#[tokio::test]
async fn transaction_markers_and_uncommitted_records_are_neither_counted_nor_replayed() {
    let orders = Orders::create(&[]).await;
    orders.kafka.produce_in_transaction(&orders.dlt, &[orders.failed("aborted")], Transaction::Abort).await;
    orders
        .kafka
        .produce_in_transaction(&orders.dlt, &[orders.failed("committed")], Transaction::Commit)
        .await;
    orders.kafka.produce_in_transaction(&orders.dlt, &[orders.failed("open")], Transaction::LeaveOpen).await;

    assert_eq!(orders.count(&[]), 1);
    orders.replay(&[]).fails().has("every selected record was moved").has("an open transaction hides them");

    assert_eq!(orders.replayed().await, ["committed"]);
}

#[tokio::test]
async fn target_with_a_short_retention_needs_accept_loss() {
    let orders = Orders::create(&[("retention.ms", "600000")]).await;
    orders.dead_letter(&["a"]).await;

    orders.replay(&[]).fails().has("deletes records after 10m").has("--accept-loss expiry");
    assert_eq!(orders.count(&[]), 1);
    orders.replay(&["--accept-loss=expiry"]).succeeds();
}

#[tokio::test]
async fn record_that_is_too_large_for_the_target_stays() {
    let orders = Orders::create(&[("max.message.bytes", "4000")]).await;
    orders.dead_letter(&["a", &"x".repeat(3_000), "b"]).await;

    orders.replay(&[]).fails().has("max.message.bytes");

    assert_eq!(orders.replayed().await, ["a", "b"]);
    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn record_that_fits_only_with_compression_moves() {
    let orders = Orders::create(&[("max.message.bytes", "300000")]).await;
    // It is the key too.
    let large = "x".repeat(200_000);
    orders.dead_letter(&["a", &large, "b"]).await;

    orders.replay(&[]).succeeds();

    let mut lengths = Vec::from_iter(orders.replayed().await.iter().map(String::len));
    lengths.sort_unstable();
    assert_eq!(lengths, [1, 1, large.len()]);
}

#[tokio::test]
async fn ended_console_consumer_is_no_second_group() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"]).await;
    for group in ["console-consumer-4711", "console-consumer-4712"] {
        orders.kafka.commit(group, &orders.topic, 0, 0).await;
    }

    orders.replay(&[]).succeeds().lacks("console-consumer");
}

#[tokio::test]
async fn unfit_target_is_refused_and_never_created() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"]).await;
    let replay_to = |topic: &str| orders.replay(&[&format!("--to=topic:{topic}")]).fails();

    replay_to(&orders.kafka.name("ordres")).has("does not exist").has("did you mean");
    replay_to(&orders.ledger).has("its own records");
    replay_to(&orders.dlt);

    assert_eq!(orders.kafka.topics().await, [orders.topic.as_str(), &orders.dlt]);
    assert_eq!(orders.bodies(&orders.dlt).await, ["a"]);
}

#[tokio::test]
async fn replay_does_not_report_success_while_records_wait_in_a_retry_topic() {
    let orders = Orders::create(&[]).await;
    let retry = orders.kafka.name("orders-retry-1000");
    orders.kafka.create_topic(&retry, 4, &[]).await;
    orders.kafka.join(&orders.kafka.name("billing-retry-1000"), &retry).await;
    orders.kafka.consume(&orders.billing, &orders.topic, Some(&retry)).await;
    orders.dead_letter(&["a", "b"]).await;

    let flags = ["--yes", "--wait-for-returns=1s", "--deadline=1m"];
    orders
        .run("replay", &flags)
        .has("up to 2 may still be in the target or its retry topics")
        .lacks("none failed again");
}

#[tokio::test]
async fn restore_refuses_a_topic_that_would_lose_or_reject_its_records() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&[&"x".repeat(3_000)]).await;
    let export = orders.export();
    orders.kafka.delete_records(&orders.dlt, 0, 1).await;

    for (setting, value, wanted) in [
        ("max.message.bytes", "4000", "max.message.bytes"),
        ("retention.bytes", "1000000", "--accept-loss overflow"),
        ("cleanup.policy", "compact", "is compacted"),
    ] {
        orders.kafka.set_config(&orders.dlt, setting, value).await;
        orders.run("restore", &[export]).fails().has(wanted);
    }

    assert!(orders.kafka.records(&orders.dlt).await.is_empty());
}
