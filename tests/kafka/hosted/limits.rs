//! The size of requests, quotas, and the groups of other teams.

use redrive_testkit::kafka::{Listener, TestRecord, dev_kafka};

use super::{command_at, hosted_orders, replay_at};
use crate::orders::{Orders, UNATTENDED};
use crate::printed::Printed;

/// Spreads the dead letters over `partitions`. Their bodies are random, so that compression doesn't shrink them.
async fn random_orders(partitions: i32, records: i32, bytes: usize) -> Orders {
    let orders = hosted_orders().await;
    orders.kafka.delete_topic(&orders.dlt).await;
    orders.kafka.create_topic(&orders.dlt, partitions, &[("retention.ms", "-1")]).await;
    let dead_letters = Vec::from_iter((0..records).map(|number| {
        let mut body = vec![0; bytes];
        getrandom::fill(&mut body).unwrap();
        let original = TestRecord::new(body).partition(number % 4);
        orders.failed_in(&orders.billing, original).partition(number % partitions)
    }));
    orders.kafka.produce(&orders.dlt, &dead_letters).await;
    orders
}

async fn assert_each_replayed_once(orders: &Orders) {
    let sorted_values = |records: Vec<TestRecord>| {
        let mut values = Vec::from_iter(records.into_iter().map(|record| record.value));
        values.sort();
        values
    };
    let replayed = sorted_values(orders.kafka.records(&orders.topic).await);
    let dead_letters = sorted_values(orders.kafka.records(&orders.dlt).await);
    assert_eq!(replayed.len(), dead_letters.len());
    assert!(replayed == dead_letters, "the values differ");
}

#[tokio::test]
async fn no_request_exceeds_max_request_size() {
    // Two records exceed the limit.
    let orders = random_orders(4, 24, 530_000).await;
    let client = orders.kafka.name("client");
    let client_id = format!("client.id={client}");
    let mut replay = replay_at(&orders, Listener::WithoutTopicIds, &["max.request.size=1000000", &client_id]);

    Printed::of(replay.args(["--allow-unknown-settings", "--rate=10000"])).succeeds().lacks("not applied");

    assert_each_replayed_once(&orders).await;
    // A refused request can succeed in parts when it is retried.
    let refusals = dev_kafka(&["hosted", "refusals"]);
    assert!(!refusals.contains(&client), "{refusals}");
}

#[tokio::test]
async fn replay_under_low_quotas_moves_each_record_once() {
    // Kafka averages a quota over ten seconds. One partition fits into that time, and all partitions together don't.
    let orders = random_orders(12, 60, 4_000).await;
    let client = orders.kafka.name("client");
    dev_kafka(&["hosted", "quota", &client, "10000", "10000"]);
    let mut replay = command_at(&orders, "replay", orders.kafka.address(), &[&format!("client.id={client}")]);

    Printed::of(replay.args(UNATTENDED).args(["--rate=10000", "--deadline=5m"])).succeeds();

    assert_each_replayed_once(&orders).await;
}

#[tokio::test]
async fn plan_and_replay_find_the_reading_groups_among_2000_others() {
    let orders = hosted_orders().await;
    let kafka = &orders.kafka;
    let unrelated = kafka.name("unrelated");
    let shipping = kafka.name("shipping");
    kafka.create_topic(&unrelated, 1, &[]).await;
    kafka.create_groups(&unrelated, 2_000).await;
    kafka.join(&orders.billing, &orders.topic).await;
    kafka.join(&shipping, &orders.topic).await;
    orders.dead_letter(&["a", "b"]).await;

    orders.replay(&["--dry-run"]).has(&shipping).lacks(&kafka.name("group-"));
    orders.replay(&["--allow-fanout", "--deadline=5m"]).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
}
