//! The replay guard, the adaptive pace, and the count of the messages that fail again.

use redrive_testkit::command::feed;
use redrive_testkit::nats::Answer;
use redrive_testkit::terminal::{assert_one_question, on_screen};
use rstest::rstest;
use serde_json::json;

use crate::orders::{Orders, STREAM, UNATTENDED};
use crate::printed::Printed;
use crate::running_replay::{RunningReplay, add_dead_letters};

const GUARDED: [&str; 6] =
    ["--yes", "--no-archive", "--wait-for-returns=1s", "--canary-tries=1", "--canary-after=1s", "--rate=20"];

#[tokio::test(flavor = "multi_thread")]
async fn working_consumer_gets_all_messages_and_none_comes_back() {
    let orders = Orders::create().await;
    let bodies = add_dead_letters(&orders, 20).await;
    let ledger = orders.consume(|_| Answer::Ack).await;
    orders.run("replay", &GUARDED).succeeds().has("none failed again").lacks("work queue");
    assert_eq!(ledger.handled(), bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn broken_consumer_stops_the_replay() {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 300).await;
    let _ledger = orders.consume(|_| Answer::term("broken")).await;
    orders.run("replay", &GUARDED).fails().has("after 1 test");
}

#[tokio::test(flavor = "multi_thread")]
async fn consumer_with_endless_redeliveries_gets_one_sample() {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 300).await;
    orders.nats.create_consumer(STREAM, "billing", json!({"max_deliver": -1, "ack_wait": 500_000_000})).await;
    let _ledger = orders.consume(|_| Answer::Hold).await;
    let replay = RunningReplay::start(&orders, &GUARDED, &[]);
    replay.wait_for("the results of the moved messages").await;
    assert_eq!(orders.count_left(), 250);
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_without_consumers_waits_for_no_client() {
    let orders = Orders::create().await;
    add_dead_letters(&orders, 3).await;
    orders
        .run("replay", &["--yes", "--no-archive", "--without-consumers"])
        .succeeds()
        .has("is unknown: the target has no");
}

#[tokio::test(flavor = "multi_thread")]
async fn test_does_not_pass_while_its_messages_can_still_time_out() {
    let orders = Orders::create_with(json!({}), json!({"ack_wait": 5_000_000_000_u64}), json!({})).await;
    add_dead_letters(&orders, 300).await;
    let first = orders.consume(|_| Answer::term("broken")).await;
    let flags = ["--canary-after=2s", "--rate=20"];
    let replay = RunningReplay::start(&orders, &GUARDED[..4], &flags);
    replay.wait_for("failed again, the limit is").await;
    drop(first);
    let hanging = orders.consume(|_| Answer::Hold).await;
    replay.finish().await.fails().has("after 1 test");
    assert!(hanging.deliveries().len() <= 5);
}

#[rstest]
#[case::guard(300, "after 1 test")]
#[case::result(2, "whether some failed again is unknown")]
#[tokio::test(flavor = "multi_thread")]
async fn failures_that_do_not_fit_into_the_dlq_are_noticed(#[case] count: usize, #[case] result: &str) {
    let orders = Orders::create().await;
    add_dead_letters(&orders, count).await;
    let dlq = "REDRIVE_DLQ_ORDERS_billing";
    let bytes = orders.nats.stream_info(dlq).await["state"]["bytes"].as_u64().unwrap();
    orders.nats.update_stream(dlq, json!({"max_bytes": bytes})).await;
    let answer = Answer::term("x".repeat(usize::try_from(bytes).unwrap()));
    let _ledger = orders.consume(move |_| answer.clone()).await;
    RunningReplay::start(&orders, &GUARDED, &[]).finish().await.has(result).lacks("none failed again");
}

#[tokio::test(flavor = "multi_thread")]
async fn accepted_loss_of_terminated_messages_still_stops_the_replay_and_is_reported() {
    let orders = Orders::that_loses_terminated("workqueue").await;
    add_dead_letters(&orders, 300).await;
    let _ledger = orders.consume(|_| Answer::term("broken")).await;
    let replay = RunningReplay::start(&orders, &GUARDED, &["--accept-loss=rejection"]);
    replay.finish().await.fails().has("after 1 test").has("were not collected");
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_consumer_gets_messages_only_after_it_resumes() {
    let orders = Orders::create().await;
    let bodies = add_dead_letters(&orders, 2).await;
    let pause = "CONSUMER.PAUSE.ORDERS.billing";
    orders.nats.api(pause, json!({"pause_until": "2200-01-01T00:00:00Z"})).await;
    let replay = RunningReplay::start(&orders, &UNATTENDED, &[]);
    replay.wait_for(": the consumer \"billing\" is paused").await;
    assert_eq!(orders.nats.count(STREAM).await, 2);
    orders.nats.api(pause, json!({})).await;
    replay.finish().await.succeeds();
    assert_eq!(orders.take_replayed().await, bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn adaptive_pace_moves_the_repaired_cause_and_only_tests_the_other() {
    let orders = Orders::create().await;
    orders.terminate(&["good"; 12], "database is down").await;
    orders.terminate(&["bad"; 200], "invalid currency").await;
    let ledger = orders
        .consume(
            |message| if message.text() == "good" { Answer::Ack } else { Answer::term("invalid currency") },
        )
        .await;
    orders
        .run("replay", &["--yes", "--no-archive", "--adaptive", "--wait-for-returns=1s"])
        .fails()
        .has("causes still fail");
    assert_eq!(ledger.handled().len(), 12);
    assert!(ledger.failed().len() < 200);
    assert_eq!(orders.count_left(), 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn ordinary_replay_asks_once() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    let _ledger = orders.consume(|_| Answer::Ack).await;
    let screen = Printed::from_output(feed(&mut on_screen(&orders.command("replay")), "y\n"));
    assert_one_question(&screen.succeeds().out);
}
