//! An account with limits.

use async_nats::ConnectOptions;
use redrive_testkit::nats::{Answer, Nats, TestMessage};
use serde_json::json;

use crate::orders::{Orders, STREAM, SUBJECT};

const RECENT: &str = "REDRIVE_RECENT_ORDERS";
const DLQ: &str = "REDRIVE_DLQ_ORDERS_billing";

async fn with_limits(limits: &str) -> Orders {
    let config = format!(
        "accounts {{ A {{ jetstream {{{limits}}}, users: [{{user: a, password: a}}] }} }}\nno_auth_user: a"
    );
    let nats = Nats::start_with(&config, ConnectOptions::new()).await;
    Orders::without_pipeline(nats, json!({"max_bytes": 1 << 20}), json!({})).await
}

#[tokio::test(flavor = "multi_thread")]
async fn unlimited_dlq_gets_a_size_and_keeps_its_dead_letters() {
    let orders = with_limits("max_file: 8MB").await;
    orders.apply(json!({})).succeeds();
    orders.nats.update_stream(DLQ, json!({"max_bytes": -1})).await;
    orders.dead_letter(&["x".repeat(300_000), "y".repeat(300_000)]).await;
    assert_eq!(orders.count_left(), 2);

    orders.apply(json!({})).succeeds();

    assert!(orders.nats.stream_info(DLQ).await["config"]["max_bytes"].as_i64() > Some(1_200_000));
    assert_eq!(orders.count_left(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_have_the_size_that_the_account_requires() {
    with_limits("max_file: 8MB, max_bytes_required: true").await.apply(json!({})).succeeds();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_stream_is_declared_unless_all_fit() {
    let orders = with_limits("max_streams: 3").await;
    orders.apply(json!({})).fails().has("max_streams");
    assert_eq!(orders.nats.stream_names().await, [STREAM]);
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_leave_most_of_a_small_server_to_the_application() {
    let nats = Nats::start_with("jetstream { max_file_store: 64MB }", ConnectOptions::new()).await;
    let orders = Orders::without_pipeline(nats, json!({}), json!({})).await;

    orders.apply(json!({})).succeeds();

    assert!(orders.nats.stream_info(DLQ).await["config"]["max_bytes"].as_i64() > Some(0));
    orders.nats.create_stream("LARGE", json!({"max_bytes": 48 << 20})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keep_terminated_is_turned_off_while_the_dlq_is_full_and_loses_nothing() {
    let stream =
        json!({"retention": "workqueue", "republish": {"src": ">", "dest": "redrive.recent.ORDERS.>"}});
    let orders = Orders::without_pipeline(Nats::start().await, stream, json!({})).await;
    orders.apply(json!({"keepTerminated": true})).succeeds();
    orders.nats.update_stream(DLQ, json!({"max_msgs": 1})).await;
    orders.fail(&["a", "b"].map(|body| TestMessage::new(SUBJECT, body)), Answer::term("")).await;

    orders.apply(json!({})).succeeds();

    orders.nats.publish(&[TestMessage::new(SUBJECT, "healthy")]).await;
    assert_eq!(orders.nats.count(RECENT).await, 2);
    orders.nats.update_stream(DLQ, json!({"max_msgs": -1})).await;
    orders.apply(json!({})).succeeds();
    assert_eq!(orders.count_left(), 2);
    assert!(!orders.nats.stream_names().await.contains(&RECENT.to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_failures_are_collected_before_their_streams_get_sizes() {
    let nats = Nats::start_with("jetstream { max_file_store: 16MB }", ConnectOptions::new()).await;
    let stream =
        json!({"retention": "workqueue", "republish": {"src": ">", "dest": "redrive.recent.ORDERS.>"}});
    let orders = Orders::without_pipeline(nats, stream, json!({})).await;
    orders.apply(json!({"keepTerminated": true})).succeeds();
    for stream in [DLQ, RECENT] {
        orders.nats.update_stream(stream, json!({"max_bytes": -1})).await;
    }
    orders.fail(&vec![TestMessage::new(SUBJECT, "x".repeat(500_000)); 10], Answer::term("")).await;

    orders.apply(json!({"keepTerminated": true})).succeeds();

    assert_eq!(orders.nats.count(DLQ).await, 10);
    assert!(orders.nats.count(RECENT).await < 10);
}
