//! An account with limits.

use async_nats::ConnectOptions;
use redrive_testkit::nats::Nats;
use serde_json::json;

use crate::orders::{Orders, STREAM};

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
