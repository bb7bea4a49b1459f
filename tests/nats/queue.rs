//! Reads, deletions and restores with few permissions, or with little room.

use async_nats::ConnectOptions;
use redrive_testkit::nats::{Nats, TestMessage, sorted_bodies};
use serde_json::{Value, json};

use crate::orders::{Orders, QUEUE, UNATTENDED};
use crate::printed::Printed;

const DLQ_STREAM: &str = "REDRIVE_DLQ_ORDERS_billing";

/// The user `limited` has these permissions to publish.
async fn create_with_user(publish: Value) -> Orders {
    let users = json!([
        {"user": "admin", "password": "admin"},
        {"user": "limited", "password": "limited", "permissions": {"publish": publish}},
    ]);
    let config = format!("no_auth_user: admin\nauthorization: {{users: {users:#}}}");
    let nats = Nats::start_with(&config, ConnectOptions::new()).await;
    let orders = Orders::without_pipeline(nats, json!({}), json!({})).await;
    orders.apply(json!({})).succeeds();
    orders
}

fn run_limited(orders: &Orders, command: &str, flags: &[&str]) -> Printed {
    let url = format!("nats://limited:limited@127.0.0.1:{}", orders.nats.port());
    Printed::of(orders.redrive(&[command, "--broker", &url, "--queue", QUEUE]).args(flags))
}

#[tokio::test(flavor = "multi_thread")]
async fn user_who_may_only_read_gets_a_partial_result_while_advisories_wait() {
    let reads =
        ["$JS.API.STREAM.LIST", "$JS.API.*.INFO.>", "$JS.API.CONSUMER.LIST.*", "$JS.API.STREAM.MSG.GET.*"];
    let orders = create_with_user(json!({"allow": reads})).await;
    orders.dead_letter(&["a", "b"]).await;

    run_limited(&orders, "inspect", &[])
        .has(": 0 messages, 0 of them read")
        .has("up to 2 messages were not read");
    run_limited(&orders, "export", &[]).fails().has("up to 2 messages were not read");

    assert_eq!(orders.count_left(), 2);
    assert_eq!(run_limited(&orders, "export", &[]).succeeds().out.lines().count(), 2);
}

#[rstest::rstest]
#[case("$JS.API.STREAM.MSG.DELETE")]
#[case("$JS.API.STREAM.PURGE")]
#[case("$JS.API.CONSUMER.CREATE")]
#[tokio::test(flavor = "multi_thread")]
async fn replay_that_may_not_claim_or_delete_publishes_nothing(#[case] denied: &str) {
    let orders = create_with_user(json!({"deny": [format!("{denied}.>")]})).await;
    orders.dead_letter(&["a", "b"]).await;
    assert_eq!(orders.count_left(), 2);

    run_limited(&orders, "replay", &UNATTENDED).fails().has(denied);

    assert_eq!(orders.take_replayed().await, [""; 0]);
    assert_eq!(orders.count_left(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_keeps_the_other_copies_with_the_same_id() {
    let orders = Orders::create().await;
    let to_copy = |body| TestMessage::new("redrive.dlq.ORDERS.billing.failed.1.on.orders.created", body);
    orders.nats.publish(&[r#"{"n":1}"#, r#"{"n":2}"#, r#"{"n":3}"#].map(to_copy)).await;

    orders.replay(&["--expression", "body.n == 2"]).succeeds();

    assert_eq!(orders.take_replayed().await, [r#"{"n":2}"#]);
    assert_eq!(sorted_bodies(&orders.nats.messages(DLQ_STREAM).await), [r#"{"n":1}"#, r#"{"n":3}"#]);
}

#[rstest::rstest]
#[case::no_room(json!({"max_msgs": 3}), "max_msgs")]
#[case::evicts(json!({"max_msgs": 3, "discard": "old"}), "discard was changed")]
#[tokio::test(flavor = "multi_thread")]
async fn restore_adds_nothing_to_a_queue_that_cannot_keep_everything(
    #[case] change: Value,
    #[case] why: &str,
) {
    let orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    let file = orders.export();
    orders.nats.update_stream(DLQ_STREAM, change).await;

    orders.run("restore", &[file, "--allow-duplicates"]).fails().has(why);

    assert_eq!(sorted_bodies(&orders.nats.messages(DLQ_STREAM).await), ["a", "b"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_moves_nothing_while_a_second_failure_would_not_be_collected() {
    let orders = Orders::create().await;
    orders.dead_letter(&["a", "b"]).await;
    assert_eq!(orders.count_left(), 2);
    orders.nats.delete_stream("REDRIVE_ADVISORIES_ORDERS_billing").await;

    orders.replay(&[]).fails();

    assert_eq!(orders.nats.count(DLQ_STREAM).await, 2);
}
