//! An account with limits.

use async_nats::ConnectOptions;
use redrive_testkit::nats::{Answer, Nats, NatsTrio, TestMessage};
use rstest::rstest;
use serde_json::json;

use crate::orders::{Orders, STREAM, SUBJECT};
use crate::printed::Printed;

const RECENT: &str = "REDRIVE_RECENT_ORDERS";
const DLQ: &str = "REDRIVE_DLQ_ORDERS_billing";

fn account(limits: &str) -> String {
    format!(
        "accounts {{ A {{ jetstream {{{limits}}}, users: [{{user: a, password: a}}] }} }}\nno_auth_user: a"
    )
}

async fn with_limits(limits: &str) -> Orders {
    let nats = Nats::start_with(&account(limits), ConnectOptions::new()).await;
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

#[rstest]
#[case::server("jetstream { max_file_store: 200MB }".to_owned())]
#[case::account(account("max_file: 200MB"))]
#[tokio::test(flavor = "multi_thread")]
async fn many_pipelines_leave_most_of_the_storage_to_the_application(#[case] config: String) {
    let nats = Nats::start_with(&config, ConnectOptions::new()).await;
    let orders = Orders::without_pipeline(nats, json!({}), json!({})).await;

    for consumer in (0..12).map(|number| format!("consumer{number}")) {
        orders.nats.create_consumer(STREAM, &consumer, json!({})).await;
        orders.apply(json!({"consumer": consumer})).succeeds();
    }

    let last = orders.nats.stream_info("REDRIVE_DLQ_ORDERS_consumer11").await;
    assert!(last["config"]["max_bytes"].as_i64() > Some(1 << 20), "{last}");
    orders.nats.create_stream("LARGE", json!({"max_bytes": 110 << 20})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn plan_and_apply_print_what_they_reserve() {
    let orders = with_limits("max_file: 321MB").await;
    let plan = ["diff", "-f", orders.manifest(json!({})), "--broker", &orders.nats.url()];
    let dlq = format!("create stream {DLQ}: 16.0 MiB");

    Printed::of(&mut orders.redrive(&plan)).has(&dlq).has("Would reserve up to 26.0 MiB");
    let planned = Printed::of(orders.redrive(&plan).arg("--output=json")).json();
    orders.apply(json!({})).succeeds().has(&dlq).has("Reserved 26.0 MiB");

    assert_eq!(planned["natsPipelines"][0]["reservedBytes"], 26 << 20);
    assert_eq!(orders.nats.api("INFO", json!(null)).await["reserved_storage"], 27 << 20);
    orders.apply(json!({})).succeeds().lacks("Reserved");
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_charges_each_stream_for_its_own_replicas() {
    let trio = NatsTrio::start_with(&account("max_file: 1GB")).await;
    trio.api("STREAM.CREATE.LOGS", json!({"name": "LOGS", "max_bytes": 400 << 20})).await;
    let stream = json!({"num_replicas": 3, "max_bytes": 20 << 20});
    let orders = Orders::without_pipeline(trio.nodes[0].clone(), stream, json!({})).await;

    orders.apply(json!({})).succeeds().has(&format!("{DLQ}: 9.4 MiB on each of 3 replicas"));

    orders.nats.create_stream("LARGE", json!({"num_replicas": 3, "max_bytes": 150 << 20})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn small_cluster_without_an_account_limit_keeps_most_storage_for_the_application() {
    let trio = NatsTrio::start_with("jetstream { max_file_store: 300MB }").await;
    let orders = Orders::without_pipeline(trio.nodes[0].clone(), json!({"num_replicas": 3}), json!({})).await;

    orders.apply(json!({})).succeeds();

    // Only an update is checked exactly.
    let mut large = json!({"name": "LARGE", "num_replicas": 3});
    trio.api("STREAM.CREATE.LARGE", large.clone()).await;
    large["max_bytes"] = json!(250 << 20);
    trio.api("STREAM.UPDATE.LARGE", large).await;
}

#[rstest]
#[case::server("jetstream { max_file_store: 0 }".to_owned(), "the server has no file storage")]
#[case::account(account("max_file: 0, max_mem: 64MB"), "the account has no file storage")]
#[tokio::test(flavor = "multi_thread")]
async fn memory_storage_alone_is_refused_with_its_remedy(#[case] config: String, #[case] cause: &str) {
    let nats = Nats::start_with(&config, ConnectOptions::new()).await;
    let orders =
        Orders::without_pipeline(nats, json!({"storage": "memory", "max_bytes": 1 << 20}), json!({})).await;

    orders.apply(json!({})).fails().has(cause).has("raise its max_file").lacks("max_bytes");

    assert_eq!(orders.nats.stream_names().await, [STREAM]);
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_with_only_memory_storage_gets_no_stream() {
    let trio = NatsTrio::start_with("jetstream { max_file_store: 0 }").await;
    let stream = json!({"num_replicas": 3, "storage": "memory"});
    let orders = Orders::without_pipeline(trio.nodes[0].clone(), stream, json!({})).await;

    orders.apply(json!({})).fails().has("raise their max_file_store");

    assert_eq!(orders.nats.stream_names().await, [STREAM]);
}

#[rstest]
#[case::default("", 120)]
#[case::limited("jetstream { limits { duplicate_window: 60s } }", 60)]
#[tokio::test(flavor = "multi_thread")]
async fn dlq_gets_and_regains_the_duplicate_window_that_the_server_allows(
    #[case] config: &str,
    #[case] seconds: u64,
) {
    let nats = Nats::start_with(config, ConnectOptions::new()).await;
    let orders = Orders::without_pipeline(nats, json!({}), json!({})).await;
    orders.apply(json!({})).succeeds();
    orders.apply(json!({})).succeeds().has("unchanged");
    orders.nats.update_stream(DLQ, json!({"duplicate_window": 1_000_000_000})).await;
    orders.dead_letter(&["a"]).await;
    assert_eq!(orders.count_left(), 1);

    orders.apply(json!({})).succeeds().has("(duplicate_window)");

    assert_eq!(orders.nats.stream_info(DLQ).await["config"]["duplicate_window"], seconds * 1_000_000_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn keep_terminated_is_turned_off_while_the_dlq_is_full_and_loses_nothing() {
    let stream =
        json!({"retention": "workqueue", "republish": {"src": ">", "dest": "redrive.recent.ORDERS.>"}});
    let orders = Orders::without_pipeline(Nats::start().await, stream, json!({})).await;
    orders.apply(json!({"keepTerminated": true})).succeeds();
    orders.nats.update_stream(DLQ, json!({"max_msgs": 1})).await;
    orders.fail(&["a", "b"].map(|body| TestMessage::new(SUBJECT, body)), Answer::term("")).await;

    orders.apply(json!({"keepTerminated": false})).succeeds();

    orders.nats.publish(&[TestMessage::new(SUBJECT, "healthy")]).await;
    assert_eq!(orders.nats.count(RECENT).await, 2);
    orders.nats.update_stream(DLQ, json!({"max_msgs": -1})).await;
    orders.apply(json!({"keepTerminated": false})).succeeds();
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
