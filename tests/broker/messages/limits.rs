//! The maximum number of tiers, full queues, limits that change under load, and an external work queue.

use std::time::Duration;

use redrive_topology::change_list::Step;
use redrive_topology::model::{Arg, Args, Queue, QueueType};
use rstest::rstest;

use crate::messages::lab::{
    Act, Audit, Broker, Consumer, DEAD_LETTER_PATIENCE, Lab, PATIENCE, Publisher, Seen, eventually, full, id,
    ids,
};

fn spec(queue: &str, rest: &str) -> String {
    format!(
        "
source:
  queue: {{name: orders{queue}}}
  exchange: {{name: shop, type: topic}}
  bindings: [{{exchange: shop, routingKey: orders.*}}]
{rest}
"
    )
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_passes_all_thirty_two_tiers_of_the_longest_pipeline(#[values("43", "40")] version: &str) {
    let longest = spec("", "retry: {backoff: {initial: 100ms, factor: 1, steps: 32}}");
    let lab = Lab::new(Broker::of_version(version), "longest", &longest).await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(20);
    publisher.send_all("shop", "orders.created", &all).await;
    lab.holds("orders.dlq", 20, PATIENCE).await;
    let walks = consumer.by_id();
    assert_eq!(walks.len(), 20, "every message was delivered");
    for walk in walks.values() {
        let ways: Vec<&str> = walk.iter().map(|seen| seen.exchange.as_str()).collect();
        let returns: Vec<String> = (0..32).map(|tier| format!("orders.return.{tier}")).collect();
        assert_eq!(ways[0], "shop");
        assert_eq!(ways[1..], returns);
    }
    let mut audit = Audit::of(&all);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_sent_to_the_queue_directly_is_retried_as_well(#[values("43", "40")] version: &str) {
    let ladder = spec("", "retry: {delays: [200ms, 200ms]}");
    let lab = Lab::new(Broker::of_version(version), "direct", &ladder).await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    publisher.send_all("", "orders", &ids(10)).await;
    lab.holds("orders.dlq", 10, PATIENCE).await;
    let walks = consumer.by_id();
    assert_eq!(walks.len(), 10, "every message was delivered");
    for walk in walks.values() {
        let ways: Vec<&str> = walk.iter().map(|seen| seen.exchange.as_str()).collect();
        assert_eq!(ways, ["", "orders.return.0", "orders.return.1"]);
        assert!(walk.iter().all(|seen| seen.routing_key == "orders"));
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changing_policy_limits_under_load_loses_and_duplicates_nothing(#[values("43", "40")] version: &str) {
    let numbers = |limit: usize, length: usize| {
        spec(&format!(", maxLength: {length}, messageTTL: {limit}m"), "retry: {delays: [100ms, 200ms]}")
            .replace("  exchange:", &format!("  deliveryLimit: {limit}\n  exchange:"))
    };
    let lab = Lab::new(Broker::of_version(version), "numbers", &numbers(5, 100_000)).await;
    let repair = lab.repair(Duration::from_millis(20), usize::MAX);
    let consumer = Consumer::start(&lab, "orders", 100, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(400);
    for (round, batch) in all.chunks(20).enumerate() {
        lab.want(&numbers(5 + round, 100_000 + round)).await;
        publisher.send_all("shop", "orders.created", batch).await;
        tokio::time::sleep(Duration::from_millis(150)).await;
    }
    lab.holds("orders.dlq", 400, PATIENCE).await;
    eventually("the last numbers are written", async || {
        let policies = lab.management.snapshot(&lab.vhost).await.expect("a snapshot").policies;
        let mut longest = policies.iter().filter_map(|policy| policy.definition.get("max-length"));
        if longest.any(|length| *length == Arg::from(100_019)) {
            Ok(())
        } else {
            Err(format!("{policies:?}"))
        }
    })
    .await;
    lab.rest(repair).await;
    let walks = consumer.by_id();
    assert_eq!(walks.len(), 400, "every message was delivered");
    assert!(walks.values().all(|walk| walk.len() == 3));
    assert_eq!(lab.troubles(), Vec::<String>::new());
    let mut audit = Audit::of(&all);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_dlq_holds_dead_letters_back_until_it_has_room(#[values("43", "40")] version: &str) {
    let small = spec("", "retry: {delays: [200ms]}\ndeadLetter: {maxLength: 10}");
    let lab = Lab::new(Broker::of_version(version), "full", &small).await;
    let _consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(60);
    publisher.send_all("shop", "orders.created", &all).await;
    // A quorum queue accepts some messages beyond its length limit.
    let kept = eventually("some wait in the source", async || {
        let counts = lab.counts().await;
        let (dead, kept) = (counts["orders.dlq"], counts["orders"]);
        if dead >= 10 && kept > 0 && dead + kept == 60 { Ok(kept) } else { Err(format!("{counts:?}")) }
    })
    .await;
    let mut audit = Audit::of(&all);
    let mut dead = lab.drain("orders.dlq").await;
    println!("{version}: {} in the DLQ of 10, {kept} held back", dead.len());
    assert!(dead.len() < 60);
    if full("waiting up to 400 s for what a full DLQ refused") {
        // Raises the limit. The broker retries many dead letters together, so an emptied DLQ would accept only a few
        // each time.
        lab.want(&small.replace("maxLength: 10", "maxLength: 1000")).await;
        lab.converge().await;
        let lifted = std::time::Instant::now();
        lab.holds("orders.dlq", 60 - dead.len(), DEAD_LETTER_PATIENCE).await;
        println!("{version}: in the DLQ {:.0} s later", lifted.elapsed().as_secs_f32());
        dead.extend(lab.drain("orders.dlq").await);
        audit.found("orders.dlq", &dead);
        audit.assert_exactly_once();
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_work_queue_refuses_publishers_and_retries_wait_in_their_tier(
    #[values("43", "40")] version: &str,
) {
    let small = spec(", maxLength: 10", "retry: {delays: [10s]}");
    let lab = Lab::new(Broker::of_version(version), "source", &small).await;
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    publisher.send_all("shop", "orders.created", &ids(8)).await;
    let script = |seen: &Seen| if seen.before == 0 { Act::Reject } else { Act::Hold };
    let consumer = Consumer::start(&lab, "orders", 8, script);
    lab.holds("orders.retry.0", 8, PATIENCE).await;
    drop(consumer);
    // New messages fill the work queue while the rejected ones wait in the retry queue.
    let mut taken = Vec::new();
    for number in 100..130 {
        let id = id(number);
        if publisher.send("shop", "orders.created", &id, Publisher::properties(&id)).await.expect("an answer")
        {
            taken.push(id);
        }
    }
    assert!((9..=14).contains(&taken.len()), "{} were taken", taken.len());
    taken.extend(ids(8));
    eventually("the tier keeps what the source has no room for", async || {
        let counts = lab.counts().await;
        let (tier, source) = (counts["orders.retry.0"], counts["orders"]);
        let all = usize::try_from(tier + source) == Ok(taken.len());
        if tier > 0 && all { Ok(()) } else { Err(format!("{} in {counts:?}", taken.len())) }
    })
    .await;
    let mut audit = Audit::of(&taken);
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Ack);
    if full("waiting up to 400 s for what a full source held back") {
        consumer.sees_within(taken.len(), DEAD_LETTER_PATIENCE).await;
        audit.ended("acknowledged", consumer.acknowledged());
        audit.assert_exactly_once();
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn external_work_queue_gets_the_same_retries(
    #[values("43", "40")] version: &str,
    #[values("quorum", "classic")] kind: &str,
) {
    let none = spec("-not-yet", "retry: {mode: None}").replace("orders.*", "other");
    let lab = Lab::new(Broker::of_version(version), "external", &none).await;
    let arguments: Args = [("x-queue-type".to_owned(), Arg::from(kind))].into();
    let queue_type = if kind == "quorum" { QueueType::Quorum } else { QueueType::Classic };
    let queue = Queue { name: "orders".into(), kind: queue_type, arguments };
    lab.management.put_queue(&lab.vhost, &queue).await.expect("declared");
    let external = spec(&format!(", type: {kind}"), "retry: {delays: [200ms, 300ms]}")
        .replace("  queue:", "  ownership: External\n  queue:");
    {
        let mut operator = lab.operator.lock().await;
        operator.pipeline = crate::messages::lab::pipeline(&external);
        operator.inventory.clear();
        // The first pipeline's exchange is kept, and this pipeline becomes its second owner.
        operator.pipeline.identity.name = "external".into();
    }
    lab.converge().await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(50);
    publisher.send_all("shop", "orders.created", &all).await;
    lab.holds("orders.dlq", 50, PATIENCE).await;
    let walks = consumer.by_id();
    assert_eq!(walks.len(), 50, "every message was delivered");
    for walk in walks.values() {
        let ways: Vec<&str> = walk.iter().map(|seen| seen.exchange.as_str()).collect();
        assert_eq!(ways, ["shop", "orders.return.0", "orders.return.1"]);
    }
    let mut audit = Audit::of(&all);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
}

/// Simulates a crash between each declaration and its ownership marker.
#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operator_recovers_from_a_crash_between_a_declaration_and_its_marker(
    #[values("43", "40")] version: &str,
) {
    let first = spec("", "retry: {delays: [200ms]}");
    let lab = Lab::new(Broker::of_version(version), "marker", &first).await;
    let wanted = spec(
        "",
        "retry: {delays: [300ms, 200ms]}\ndeadLetter: {quarantine: [{category: poison, reasons: [delivery_limit]}], parkingLot: true}",
    );
    lab.want(&wanted).await;
    for _ in 0..100 {
        let mut operator = lab.operator.lock().await;
        let steps = operator.change_list().await.expect("a look");
        match steps.first() {
            Some(Step::CreateQueue { queue, .. }) => {
                operator.management.put_queue(&lab.vhost, queue).await.expect("declared");
            }
            Some(Step::CreateExchange { exchange, .. }) => {
                operator.management.put_exchange(&lab.vhost, exchange).await.expect("declared");
            }
            Some(_) => {}
            None => break,
        }
        let round = operator.round(1).await.expect("a look");
        assert_eq!(round.blocked, Vec::<String>::new());
    }
    lab.converge().await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    publisher.send_all("shop", "orders.created", &ids(10)).await;
    lab.holds("orders.dlq", 10, PATIENCE).await;
    assert_eq!(consumer.count(), 30);
}
