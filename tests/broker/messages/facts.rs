//! Exchange behaviour that the design assumes: the first bound slot decides the route, and a binding that reaches no
//! queue keeps dead letters pending.

use std::collections::BTreeSet;
use std::time::Duration;

use redrive_topology::desired::Slots;
use redrive_topology::model::{Args, Binding, Destination};
use rstest::rstest;

use crate::messages::lab::{
    Act, Audit, Broker, Consumer, DEAD_LETTER_PATIENCE, Lab, PATIENCE, Publisher, eventually, full, id, ids,
};

const LADDER: &str = "
source:
  queue: {name: orders}
  exchange: {name: shop, type: topic}
  bindings: [{exchange: shop, routingKey: orders.*}]
retry: {delays: [300ms, 300ms]}
";

fn to_queue(exchange: &str, queue: &str) -> Binding {
    Binding {
        source: exchange.to_owned(),
        destination: Destination::Queue(queue.to_owned()),
        routing_key: String::new(),
        arguments: Args::new(),
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guard_whose_target_has_no_queue_holds_messages_and_restarts_no_retries(
    #[values("43", "40")] version: &str,
) {
    let lab = Lab::new(Broker::of_version(version), "guard", LADDER).await;
    // Deletes the binding from the first tier to the second, and the binding from the guard's target to the DLQ.
    lab.management.delete_queue(&lab.vhost, "orders.retry.1").await.expect("deleted");
    lab.unbind(&to_queue("orders.dlx.rest", "orders.dlq")).await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let all = ids(20);
    publisher.send_all("shop", "orders.created", &all).await;
    consumer.sees(40).await;
    lab.keeps("orders", 20).await;
    assert_eq!(lab.ready("orders.retry.0").await + lab.ready("orders.dlq").await, 0);
    assert_eq!(consumer.count(), 40, "no message starts over");
    lab.converge().await;
    if full("waiting up to 400 s for what the guard held") {
        // The messages failed after the first tier, so they go to the recreated second tier.
        consumer.sees_within(60, DEAD_LETTER_PATIENCE).await;
        lab.holds("orders.dlq", 20, PATIENCE).await;
        let mut audit = Audit::of(&all);
        audit.found("orders.dlq", &lab.drain("orders.dlq").await);
        audit.assert_exactly_once();
    }
}

/// Publishes at least 200 messages, and more until both `orders.dlq` and `probe` have some. Returns all ids once every
/// message has ended.
async fn fail_until_both_were_taken(lab: &Lab, publisher: &Publisher) -> Vec<String> {
    let mut all = Vec::new();
    eventually("all end, some of them in each queue", async || {
        let (dead, probed) = (lab.ready("orders.dlq").await, lab.ready("probe").await);
        if all.len() >= 200 && dead > 0 && probed > 0 {
            return if dead + probed == all.len() { Ok(()) } else { Err(format!("{dead} and {probed}")) };
        }
        let batch: Vec<String> = (100 + all.len()..120 + all.len()).map(id).collect();
        publisher.send_all("shop", "orders.created", &batch).await;
        all.extend(batch);
        Err(format!("{dead} and {probed} of {}", all.len()))
    })
    .await;
    all
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_bound_slot_decides_the_route_even_while_it_is_rebound(#[values("43", "40")] version: &str) {
    let lab = Lab::new(Broker::of_version(version), "slots", LADDER).await;
    lab.other_queue("probe", "shop", "never").await;
    let head = Slots::binding("orders.dlx", "orders.dlx.dead");
    let alternate = to_queue("orders.dlx.alt", "probe");
    let consumer = Consumer::start(&lab, "orders", 100, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");

    // Both slots are bound: the head slot decides.
    lab.management.bind(&lab.vhost, &alternate).await.expect("bound");
    publisher.send_all("shop", "orders.created", &ids(20)).await;
    lab.holds("orders.dlq", 20, PATIENCE).await;
    assert_eq!(lab.ready("probe").await, 0, "the head wins");
    // Only the alternate slot is bound.
    lab.unbind(&head).await;
    publisher.send_all("shop", "orders.created", &ids(20)).await;
    lab.holds("probe", 20, PATIENCE).await;
    assert_eq!(lab.ready("orders.dlq").await, 20);
    // Neither slot is bound: the end of the alternate-exchange chain decides.
    lab.unbind(&alternate).await;
    publisher.send_all("shop", "orders.created", &ids(20)).await;
    lab.holds("orders.dlq", 40, PATIENCE).await;
    assert_eq!(consumer.count(), 60 + 20 + 20);
    lab.drain("orders.dlq").await;
    lab.drain("probe").await;

    // The head slot is bound and unbound under load. Each dead letter takes exactly one route.
    lab.management.bind(&lab.vhost, &alternate).await.expect("bound");
    let flip = async {
        loop {
            lab.management.bind(&lab.vhost, &head).await.expect("bound");
            tokio::time::sleep(Duration::from_millis(60)).await;
            lab.unbind(&head).await;
            tokio::time::sleep(Duration::from_millis(60)).await;
        }
    };
    let all = tokio::select! {
        () = flip => unreachable!("it flips for ever"),
        all = fail_until_both_were_taken(&lab, &publisher) => all,
    };
    let mut audit = Audit::of(&all);
    let probe = lab.drain("probe").await;
    println!("{version}: {} of {} took the alternate slot at some death", probe.len(), all.len());
    audit.found("probe", &probe);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
    let walks: BTreeSet<usize> = consumer.by_id().values().map(Vec::len).collect();
    assert!(walks.iter().all(|deliveries| *deliveries <= 9), "{walks:?}");
}
