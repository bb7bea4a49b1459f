//! The replay guard, and the count of the messages that fail again.

use std::process::Stdio;

use redrive_testkit::command::feed;
use redrive_testkit::full::full;
use redrive_testkit::patience::eventually;
use redrive_testkit::sqs::{Effect, Faults, Injection, TestMessage};
use redrive_testkit::terminal::{assert_one_question, on_screen};
use rstest::rstest;
use serde_json::json;

use crate::orders::{Orders, UNATTENDED};
use crate::printed::Printed;

const GUARDED: [&str; 4] = ["--yes", "--no-archive", "--wait-for-returns=2s", "--canary-tries=1"];

async fn orders_with(messages: u32, attributes: u32) -> Orders {
    let orders = Orders::create().await;
    let message = |number| {
        (0..attributes)
            .fold(TestMessage::new(number), |message, index| message.attribute(&format!("a{index}"), "x"))
    };
    orders.dead_letter_messages(&Vec::from_iter((0..messages).map(message))).await;
    orders
}

#[rstest]
#[case::with_redrives_attribute(0)]
#[case::without_room_for_it(10)]
#[tokio::test(flavor = "multi_thread")]
async fn broken_consumer_gets_only_the_test_messages(#[case] attributes: u32) {
    let orders = orders_with(30, attributes).await;
    orders.sqs.set_faults(Faults::USUAL).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| false);
    orders
        .run("replay", &GUARDED)
        .fails()
        .has("5 of 5 test messages failed again")
        .has("5 of 30 planned messages");
    assert_eq!(orders.take_left().await.len(), 30);
}

#[tokio::test(flavor = "multi_thread")]
async fn working_consumer_gets_all_messages_after_the_test() {
    let orders = orders_with(30, 0).await;
    orders.sqs.set_faults(Faults::USUAL).await;
    orders.sqs.set_attributes(orders.queue, &[("VisibilityTimeout", "7200")]).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| true);
    orders.run("replay", &GUARDED).succeeds().has("none failed again within");
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_after_the_test_are_counted_by_their_ids() {
    let orders = orders_with(20, 10).await;
    let mut received = 0;
    let _consumer = orders.sqs.consume(orders.queue, move |_| {
        received += 1;
        received <= 17
    });
    orders.run("replay", &GUARDED).fails().has("3 of 20 moved messages failed again").lacks("at least 3");
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_after_the_test_stop_a_replay_that_is_shorter_than_the_delay_of_counts() {
    let orders = orders_with(200, 10).await;
    let mut received = 0;
    let _consumer = orders.sqs.consume(orders.queue, move |_| {
        received += 1;
        received <= 5
    });
    let flags = [&GUARDED[..], &["--rate=8", "--canary-after=1s"]].concat();
    orders.run("replay", &flags).fails().has("test messages failed again").has("not reached before the end");
    assert_eq!(orders.take_left().await.len(), 195);
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_after_the_test_stop_the_replay() {
    if !full("a replay that outlasts the delay of SQS's counts") {
        return;
    }
    let orders = orders_with(500, 10).await;
    let mut received = 0;
    let _consumer = orders.sqs.consume(orders.queue, move |_| {
        received += 1;
        received <= 5
    });
    let flags = [&GUARDED[..], &["--rate=5", "--canary-after=1s"]].concat();
    orders.run("replay", &flags).fails().has("test messages failed again").has("not reached before the end");
    assert_eq!(orders.take_left().await.len(), 495);
}

#[tokio::test]
async fn consumers_own_copy_without_attributes_is_a_return() {
    let orders = orders_with(20, 0).await;
    let replay =
        orders.command("replay").args(GUARDED).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The replay waits while one of them is in the target.
    eventually("all test messages", async || {
        let arrived = orders.sqs.counts(orders.queue).await.visible;
        if arrived == 5 { Ok(()) } else { Err(arrived.to_string()) }
    })
    .await;
    let failed = orders.take_replayed().await.remove(0);
    orders.sqs.send(orders.dlq, &[TestMessage::new(failed)]).await;
    Printed::from_output(replay.wait_with_output().unwrap()).fails().has("1 of 5 test messages failed again");
}

#[tokio::test]
async fn new_envelope_of_a_function_is_a_return() {
    let orders = Orders::create().await;
    let function = orders.sqs.create_function("bill").await;
    let envelope = |request: &str| {
        TestMessage::new(json!({
            "version": "1.0",
            "timestamp": "2026-01-01T00:00:00.000Z",
            "requestContext": {
                "requestId": request,
                "functionArn": format!("{function}:$LATEST"),
                "condition": "RetriesExhausted",
                "approximateInvokeCount": 3,
            },
            "requestPayload": {"order": 1},
            "responseContext": {"statusCode": 200, "functionError": "Unhandled"},
            "responsePayload": {"errorType": "Timeout", "errorMessage": "too slow"},
        }))
    };
    orders.sqs.send(orders.dlq, &[envelope("first"), envelope("second")]).await;
    // Lambda's retries end after this deadline, so the replay does not wait for them.
    let mut command = orders.command("replay");
    command.args(GUARDED).args(["--to=function:bill", "--deadline=1m"]);
    let replay = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let failed = eventually("an invocation", async || {
        orders.sqs.invocations("bill").await.pop().ok_or_else(String::new)
    })
    .await;
    orders.sqs.send(orders.dlq, &[envelope(&failed.request_id), envelope("unrelated")]).await;
    Printed::from_output(replay.wait_with_output().unwrap())
        .fails()
        .has("at least 1 of 2 moved messages failed again");
}

#[tokio::test]
async fn test_messages_that_no_consumer_receives_do_not_pass() {
    let orders = orders_with(200, 0).await;
    let flags = [&GUARDED[..], &["--deadline=90s", "--rate=2"]].concat();
    orders.run("replay", &flags).fails().has("the results of the moved messages");
    assert_eq!(orders.take_replayed().await.len(), 5);
    let flags = [&GUARDED[..], &["--without-consumers", "--limit=15"]].concat();
    orders.run("replay", &flags).succeeds().has("up to 15 may still be in the target");
}

#[tokio::test]
async fn deadline_does_not_skip_the_test() {
    let orders = orders_with(8, 0).await;
    let flags = [&GUARDED[..], &["--deadline=30s"]].concat();
    orders.run("replay", &flags).fails().has("DeadlineExceeded").lacks("none failed again");
    assert_eq!(orders.take_replayed().await.len(), 5);
}

#[tokio::test]
async fn messages_above_the_limit_are_not_read_for_the_result() {
    let orders = orders_with(20, 0).await;
    orders.replay(&["--limit=3"]).succeeds().has("up to the limit of 3");
    let left = orders.sqs.take(orders.dlq).await;
    assert_eq!(left.len(), 17);
    // The failure, the plan, the pass and this test have each received them.
    assert!(
        left.iter().all(|message| message.system["ApproximateReceiveCount"].parse::<u32>().unwrap() <= 4),
        "{left:?}"
    );
}

#[tokio::test]
async fn planned_messages_that_another_reader_takes_are_reported_as_not_found() {
    let orders = orders_with(200, 0).await;
    orders.sqs.inject(Injection::new("SendMessageBatch", Effect::Stall)).await;
    let mut command = orders.command("replay");
    command
        .args(UNATTENDED)
        .args(["--window=5", "--rate=1000"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let replay = command.spawn().unwrap();
    eventually("the first send", async || {
        (orders.sqs.count_requests("SendMessageBatch").await > 0).then_some(()).ok_or_else(String::new)
    })
    .await;
    let taken = orders.sqs.hold(orders.dlq, 2).await;
    orders.sqs.delete(orders.dlq, &taken).await;
    orders.sqs.clear_injections().await;
    Printed::from_output(replay.wait_with_output().unwrap())
        .fails()
        .has("198 of 200")
        .has("2 were not found")
        .lacks("no longer in the queue");
}

#[tokio::test]
async fn plan_includes_the_waits_and_counts_nothing_for_a_missing_target() {
    let orders = orders_with(6, 0).await;
    orders.sqs.set_attributes(orders.queue, &[("VisibilityTimeout", "50")]).await;
    orders.run("replay", &["--dry-run"]).succeeds().has("Takes at least 2m");
    orders.replay(&["--to=queue:missing"]).fails().has("Selected not counted").lacks("In the queue 0");
}

#[tokio::test(flavor = "multi_thread")]
async fn ordinary_replay_asks_once() {
    let orders = orders_with(30, 0).await;
    let _consumer = orders.sqs.consume(orders.queue, |_| true);
    let screen = Printed::from_output(feed(&mut on_screen(&orders.command("replay")), "y\n"));
    assert_one_question(&screen.succeeds().out);
}
