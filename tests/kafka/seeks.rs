//! Replays of records that are named by their offsets.

use crate::orders::Orders;

/// A plan that seeks counts fewer.
const RECORDS: usize = 2_100;

async fn large_topic() -> Orders {
    let orders = Orders::create(&[]).await;
    let bodies = Vec::from_iter((0..RECORDS).map(|number| number.to_string()));
    orders.dead_letter(&Vec::from_iter(bodies.iter().map(String::as_str))).await;
    orders
}

#[tokio::test]
async fn plan_for_a_named_record_reports_the_depth_as_an_upper_bound() {
    let orders = large_topic().await;

    orders.replay(&["--message-id=0:1045", "--details"]).succeeds().has("upper bound");

    assert_eq!(orders.replayed().await, ["1045"]);
    assert_eq!(orders.count(&[]), RECORDS as u64 - 1);
}

#[tokio::test]
async fn plan_names_the_offsets_that_it_has_not_found() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["a", "b"]).await;

    orders.replay(&["--message-id=0:0"]).succeeds().lacks("match no record");
    orders.replay(&["--message-id=0:1", "--message-id=7:1"]).ends_with(3).has(r#"("7:1")"#);
    orders.replay(&["--message-id=0:99"]).fails().has(r#"("0:99")"#);
}

#[tokio::test]
async fn adaptive_replay_of_a_named_record_ignores_the_depth_of_its_topic() {
    let orders = large_topic().await;
    orders.kafka.consume(&orders.billing, &orders.topic, None).await;

    orders.run("replay", &["--yes", "--message-id=0:1045", "--adaptive", "--scan-limit=100"]).succeeds();

    assert_eq!(orders.replayed().await, ["1045"]);
}
