//! Jitter: a tier's messages spread over its shards, and each waits within the percentage.

use std::collections::BTreeMap;
use std::time::Instant;

use rstest::rstest;

use crate::messages::lab::{Act, Audit, Broker, Consumer, Control, Lab, PATIENCE, Publisher, ids};

const LADDER: &str = "
source:
  queue: {name: orders}
  exchange: {name: shop, type: topic}
  bindings: [{exchange: shop, routingKey: orders.*}]
retry: {delays: [800ms, 800ms], jitter: {percent: 50, shards: 4}}
";

/// 800 ms ± 50 percent over four shards.
const DELAYS: [u64; 4] = [400, 666, 933, 1200];

/// How many chunks of ten messages are retried at the same time.
const CHUNKS_ON_THE_WAY: usize = 4;

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_burst_spreads_over_the_shards_and_waits_within_the_percentage(
    #[values("43", "40")] version: &str,
) {
    let lab = Lab::new(Broker::of_version(version), "jitter", LADDER).await;
    let control = Control::start(&lab).await;
    let consumer = Consumer::start(&lab, "orders", 100, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(200);
    for (number, some) in all.chunks(10).enumerate() {
        // A backlog on the broker would add to the measured delays.
        consumer.sees(3 * 10 * number.saturating_sub(CHUNKS_ON_THE_WAY)).await;
        publisher.send_all("shop", "orders.created", some).await;
    }
    consumer.sees(600).await;
    lab.holds("orders.dlq", 200, PATIENCE).await;

    let mut shares: BTreeMap<String, Vec<(Instant, Instant)>> = BTreeMap::new();
    let (walks, control) = (consumer.by_id(), control.read());
    assert_eq!(walks.len(), 200, "every message was delivered");
    for walk in walks.values() {
        assert_eq!(walk.len(), 3);
        for (tier, pair) in walk.windows(2).enumerate() {
            let queue = pair[1].header("x-last-death-queue").expect("where it waited");
            assert!(queue.starts_with(&format!("orders.retry.{tier}.s")), "a shard of its tier: {queue}");
            shares.entry(queue).or_default().push((pair[0].at, pair[1].at));
        }
    }
    assert_eq!(shares.len(), 8, "every shard of both tiers is used");
    for (queue, waits) in shares {
        assert!((20..=90).contains(&waits.len()), "{version}: {} waited in {queue}", waits.len());
        let shard: usize = queue[queue.len() - 1..].parse().expect("a number");
        control.assert_delay(waits, DELAYS[shard], &format!("in {queue}"));
    }
    let mut audit = Audit::of(&all);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_go_to_the_dlq_if_their_tier_has_lost_all_shards(#[values("43", "40")] version: &str) {
    let lab = Lab::new(Broker::of_version(version), "shards", LADDER).await;
    for shard in 0..4 {
        let queue = format!("orders.retry.1.s{shard}");
        lab.management.delete_queue(&lab.vhost, &queue).await.expect("deleted");
    }
    let consumer = Consumer::start(&lab, "orders", 100, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    publisher.send_all("shop", "orders.created", &ids(20)).await;
    lab.holds("orders.dlq", 20, PATIENCE).await;
    assert_eq!(consumer.count(), 40);
    // Losing a single shard only makes the distribution less even.
    lab.converge().await;
    lab.management.delete_queue(&lab.vhost, "orders.retry.0.s2").await.expect("deleted");
    publisher.send_all("shop", "orders.created", &ids(20)).await;
    lab.holds("orders.dlq", 40, PATIENCE).await;
    assert_eq!(consumer.count(), 40 + 60);
}
