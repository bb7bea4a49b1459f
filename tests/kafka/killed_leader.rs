//! Three nodes, of which one can be killed.

use std::collections::BTreeSet;

use redrive_testkit::kafka::{Kafka, TestRecord, dev_kafka};
use redrive_testkit::patience::eventually;
use serde_json::Value;
use tempfile::TempDir;

use crate::command::{Ended, redrive};
use crate::orders::Orders;

const RECORDS: i32 = 1_500;
const WINDOW: usize = 20;

/// Stops the nodes when it is dropped.
struct Trio {
    addresses: String,
}

impl Drop for Trio {
    fn drop(&mut self) {
        dev_kafka(&["trio", "down"]);
    }
}

#[tokio::test]
async fn ledger_is_as_durable_as_its_topic_and_check_reports_one_that_is_not() {
    let trio = Trio { addresses: dev_kafka(&["trio", "up"]) };
    let orders = Orders::create_on(Kafka::at(&trio.addresses), &[]).await;
    let Orders { kafka, dlt, ledger, .. } = &orders;
    // More than the cluster's default.
    kafka.set_config(dlt, "min.insync.replicas", "3").await;
    orders.dead_letter(&["a"]).await;

    orders.replay(&[]).succeeds();

    assert_eq!(kafka.replicas(ledger).await, 3);
    assert_eq!(kafka.config(ledger, "min.insync.replicas").await, "3");
    orders.run("check", &[]).succeeds();

    kafka.delete_topic(ledger).await;
    kafka.create_replicated_topic(ledger, 1, &[("cleanup.policy", "compact")]).await;
    assert_eq!(orders.run("check", &[]).has("raise its replicas from 1 to 3").code, 2);
}

#[tokio::test]
async fn replay_completes_and_loses_nothing_when_the_leader_of_its_ledger_is_killed() {
    let trio = Trio { addresses: dev_kafka(&["trio", "up"]) };
    let kafka = Kafka::at(&trio.addresses);
    let work_topic = kafka.name("orders");
    let dead_letter_topic = kafka.name("orders-dlt");
    // Each node also leads one partition of these topics.
    kafka.create_topic(&work_topic, 3, &[]).await;
    kafka.create_topic(&dead_letter_topic, 3, &[]).await;
    let dead_letters = Vec::from_iter((0..RECORDS).map(|number| {
        let record = TestRecord::new(number.to_string()).partition(number % 3);
        record.failed_in_spring(&work_topic, "billing", "java.io.IOException", "no connection")
    }));
    kafka.produce(&dead_letter_topic, &dead_letters).await;
    let source = ["--broker", &kafka.uri(), "--queue", &dead_letter_topic];
    let directory = TempDir::new().unwrap();
    let mut command = redrive(&["replay", "--yes", "--newer-than=1h", "--without-consumers", "--rate=75"]);
    command
        .args(["--wait-for-returns=0s", &format!("--window={WINDOW}")])
        .args(source)
        .current_dir(&directory);
    let replay = std::thread::spawn(move || Ended::from(command.output().unwrap()));

    let moved_before = eventually("the replay moves records", async || {
        let moved = kafka.records(&work_topic).await.len();
        if moved > WINDOW || replay.is_finished() { Ok(moved) } else { Err(format!("{moved} records")) }
    })
    .await;
    let leader = kafka.leader(&format!("{dead_letter_topic}.redrive"), 0).await;
    dev_kafka(&["trio", "kill", &leader.to_string()]);
    let was_moving = moved_before < dead_letters.len() && !replay.is_finished();
    let ended = replay.join().unwrap();

    assert_eq!(ended.code, 0, "{}{}", ended.out, ended.err);
    assert!(was_moving, "the node was killed too late");
    let moved = kafka.records(&work_topic).await;
    let places = |records: &[TestRecord]| {
        BTreeSet::from_iter(records.iter().map(|record| (record.partition, record.text())))
    };
    assert_eq!(places(&moved), places(&dead_letters));
    assert!(moved.len() <= dead_letters.len() + WINDOW, "{} records", moved.len());
    let inspected = Ended::from(redrive(&["inspect", "--output=json"]).args(source).output().unwrap());
    let report: Value = serde_json::from_str(&inspected.out).expect(&inspected.err);
    assert_eq!(report["read"], 0, "{report}");
    assert_eq!(report["coverage"], "complete", "{report}");
}
