//! How a replay learns that consumers have got its records.

use std::fs::File;
use std::path::PathBuf;
use std::process::Child;

use redrive_testkit::kafka::{TestRecord, Transaction};
use redrive_testkit::patience::eventually;

use crate::incident::assert_has;
use crate::orders::Orders;

struct RunningReplay {
    child: Child,
    log: PathBuf,
}

impl RunningReplay {
    fn start(orders: &Orders, flags: &[&str]) -> Self {
        let log = orders.directory.path().join("log");
        let file = File::create(&log).unwrap();
        let mut command = orders.command("replay");
        command
            .args(["--yes", "--wait-for-returns=1s"])
            .args(flags)
            .stdout(file.try_clone().unwrap())
            .stderr(file);
        Self { child: command.spawn().unwrap(), log }
    }

    /// Without the line breaks of the output.
    fn printed(&self) -> String {
        Vec::from_iter(std::fs::read_to_string(&self.log).unwrap().split_whitespace()).join(" ")
    }

    async fn wait_for(&self, text: &str) -> String {
        eventually(text, async || {
            let printed = self.printed();
            if printed.contains(text) { Ok(printed) } else { Err(printed) }
        })
        .await
    }
}

impl Drop for RunningReplay {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// All have failed in partition 0.
async fn orders_with(bodies: &[&str]) -> Orders {
    let orders = Orders::create(&[]).await;
    let failed = bodies.iter().zip(0..).map(|(body, offset)| {
        orders.failed_in(&orders.billing, TestRecord { offset, ..TestRecord::new(body) })
    });
    orders.kafka.produce(&orders.dlt, &Vec::from_iter(failed)).await;
    orders
}

async fn first_copy(orders: &Orders) -> TestRecord {
    eventually("a record has moved", async || {
        orders.kafka.records(&orders.topic).await.pop().ok_or_else(String::new)
    })
    .await
}

#[tokio::test]
async fn record_that_a_restarted_consumer_skips_is_published_again_before_the_others() {
    let orders = orders_with(&["a", "b", "c"]).await;
    let Orders { kafka, billing, topic, .. } = &orders;
    kafka.join(billing, topic).await;
    let replay = RunningReplay::start(&orders, &[]);
    first_copy(&orders).await;
    assert_eq!(orders.count(&[]), 3);

    kafka.leave(billing).await;
    // Java's consumer commits the end at which it starts.
    kafka.commit(billing, topic, 0, 1).await;
    kafka.consume(billing, topic, None).await;

    replay.wait_for("consumers committed 3").await;
    assert_eq!(orders.replayed().await, ["a", "a", "b", "c"]);
}

#[tokio::test]
async fn replay_without_consumers_reports_that_a_later_group_can_skip_its_records() {
    let orders = orders_with(&["a", "b"]).await;

    orders.replay(&["--limit=1"]).succeeds().has("not verified").has("auto.offset.reset=latest");
    orders.kafka.commit(&orders.billing, &orders.topic, 0, 0).await;
    orders.replay(&[]).succeeds().lacks("not verified");
}

#[tokio::test]
async fn record_that_is_a_dead_letter_again_needs_no_commit() {
    let orders = orders_with(&["a"]).await;
    orders.kafka.join(&orders.billing, &orders.topic).await;
    let replay = RunningReplay::start(&orders, &[]);

    let failed = orders.failed_in(&orders.billing, first_copy(&orders).await);
    orders.kafka.produce(&orders.dlt, &[failed]).await;

    replay.wait_for("1 of 1 moved records failed again").await;
}

#[tokio::test]
async fn replay_waits_for_the_failed_group_although_another_one_runs() {
    let orders = orders_with(&["a"]).await;
    let Orders { kafka, billing, topic, .. } = &orders;
    kafka.commit(billing, topic, 0, 0).await;
    kafka.consume(&kafka.name("shipping"), topic, None).await;
    let replay = RunningReplay::start(&orders, &["--allow-fanout"]);

    replay.wait_for("the target has no consumer").await;
    assert!(orders.replayed().await.is_empty());
    kafka.consume(billing, topic, None).await;

    replay.wait_for("consumers committed 1").await;
}

#[tokio::test]
async fn records_behind_an_open_transaction_are_not_committed() {
    let orders = orders_with(&["a"; 3]).await;
    let Orders { kafka, billing, topic, .. } = &orders;
    kafka.commit(billing, topic, 0, 0).await;
    kafka.consume(billing, topic, None).await;
    kafka.produce_in_transaction(topic, &[TestRecord::new("live")], Transaction::LeaveOpen).await;

    let replay = RunningReplay::start(&orders, &["--deadline=1m"]);

    let printed = replay.wait_for("every selected record was moved").await;
    assert_has(&printed, "up to 3 may still be in the target");
}

#[tokio::test]
async fn records_that_wait_behind_the_first_one_are_no_possible_duplicates() {
    let orders = orders_with(&["a", "b", "c"]).await;
    orders.kafka.join(&orders.billing, &orders.topic).await;
    let replay = RunningReplay::start(&orders, &[]);
    replay.wait_for("waits for the first commit").await;

    let process = replay.child.id().to_string();
    assert!(std::process::Command::new("kill").args(["-INT", &process]).status().unwrap().success());

    assert_has(&replay.wait_for("The archive is not kept").await, "Maybe twice 1 ");
}
