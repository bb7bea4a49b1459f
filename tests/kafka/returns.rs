//! What a plan and a result say about records that may fail again.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use redrive_testkit::command::feed;
use redrive_testkit::kafka::TestRecord;
use redrive_testkit::terminal::{assert_one_question, on_screen};

use crate::orders::Orders;
use crate::printed::Printed;

#[tokio::test]
async fn plan_expects_no_more_failures_than_its_limit() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a"; 20]).await;

    orders.run("replay", &["--dry-run", "--details"]).has("). 20 of the selected records may fail again");
    orders
        .run("replay", &["--dry-run", "--details", "--limit=3"])
        .has("Up to 3 of the selected records may fail again");
}

#[tokio::test]
async fn last_wait_ends_when_the_replayed_records_are_committed_regardless_of_live_ones() {
    let orders = Orders::create(&[]).await;
    let Orders { kafka, billing, topic, .. } = &orders;
    kafka.produce(&orders.dlt, &[orders.failed_in(billing, TestRecord::new("old").partition(0))]).await;
    kafka.commit(billing, topic, 0, 0).await;
    kafka.join(billing, topic).await;
    let mut command = orders.command("replay");
    command.args(["--yes", "--wait-for-returns=1s"]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut replay = command.spawn().unwrap();
    let mut lines = BufReader::new(replay.stderr.take().unwrap()).lines();
    let has_waited = lines.any(|line| line.unwrap().contains("until the consumers have finished"));

    kafka.produce(topic, &[TestRecord::new("live").partition(0)]).await;
    kafka.leave(billing).await;
    kafka.commit(billing, topic, 0, 1).await;

    let ended = replay.wait_with_output().unwrap();
    assert!(has_waited && ended.status.success(), "{}", String::from_utf8_lossy(&ended.stdout));
}

#[tokio::test(flavor = "multi_thread")]
async fn ordinary_replay_asks_once() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;
    orders.kafka.consume(&orders.billing, &orders.topic, None).await;
    let screen = Printed::from_output(feed(&mut on_screen(&orders.command("replay")), "y\n"));
    assert_one_question(&screen.succeeds().out);
}
