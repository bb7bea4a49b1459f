//! The work queue is deleted while messages wait in the retry queues. They return to the recreated work queue, and only
//! the messages in the deleted queue are lost.

use std::time::Duration;

use rstest::rstest;

use crate::messages::lab::{
    Act, Audit, Broker, Consumer, DEAD_LETTER_PATIENCE, Lab, PATIENCE, Publisher, full, id, ids,
};

fn ladder(first: &str) -> String {
    format!(
        "
source:
  queue: {{name: orders}}
  exchange: {{name: shop, type: topic}}
  bindings: [{{exchange: shop, routingKey: orders.*}}]
  deliveryLimit: 5
retry: {{delays: [{first}, 200ms]}}
"
    )
}

/// Puts thirty messages into the first retry queue and ten into the work queue, then deletes the work queue.
async fn delete(lab: &Lab, publisher: &Publisher) {
    let consumer = Consumer::start(lab, "orders", 50, |_| Act::Reject);
    publisher.send_all("shop", "orders.created", &ids(30)).await;
    lab.holds("orders.retry.0", 30, PATIENCE).await;
    drop(consumer);
    // These messages remain ready once the broker has removed the consumer.
    let inside: Vec<String> = (100..110).map(id).collect();
    publisher.send_all("shop", "orders.created", &inside).await;
    lab.holds("orders", 10, PATIENCE).await;
    lab.management.delete_queue(&lab.vhost, "orders").await.expect("deleted");
    let lost = publisher.send("shop", "orders.created", &id(200), Publisher::properties(&id(200))).await;
    assert!(!lost.expect("an answer"), "a producer is told that nobody takes its message");
}

/// Asserts that the delayed messages continue with their next tier, and that new messages pass all tiers.
async fn assert_walks(lab: &Lab, publisher: &Publisher, patience: Duration) {
    let consumer = Consumer::start(lab, "orders", 50, |_| Act::Reject);
    let new: Vec<String> = (300..305).map(id).collect();
    publisher.send_all("shop", "orders.created", &new).await;
    lab.holds("orders.dlq", 35, patience).await;
    let walks = consumer.by_id();
    for (id, walk) in &walks {
        let ways: Vec<&str> = walk.iter().map(|seen| seen.exchange.as_str()).collect();
        let whole = ["shop", "orders.return.0", "orders.return.1"];
        assert_eq!(ways, if new.contains(id) { &whole[..] } else { &whole[1..] }, "{id}");
    }
    let mut audit = Audit::of(&[ids(30), new].concat());
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_in_retry_queues_return_to_a_recreated_work_queue(#[values("43", "40")] version: &str) {
    let lab = Lab::new(Broker::of_version(version), "deleted", &ladder("30s")).await;
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    delete(&lab, &publisher).await;
    let round = lab.operator.lock().await.round(usize::MAX).await.expect("a look");
    assert!(round.missing.contains(&"queue orders".to_owned()), "the look tells what was lost: {round:?}");
    lab.converge().await;
    assert_walks(&lab, &publisher, PATIENCE).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_whose_delay_ends_while_there_is_no_source_are_held_in_their_tier(
    #[values("43", "40")] version: &str,
) {
    let lab = Lab::new(Broker::of_version(version), "held", &ladder("30s")).await;
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    delete(&lab, &publisher).await;
    // The delay has ended: all messages are now pending dead letters of the retry queue.
    lab.holds("orders.retry.0", 0, PATIENCE).await;
    lab.keeps("orders.retry.0", 30).await;
    lab.converge().await;
    if full("waiting up to 400 s for what came back while there was no source") {
        assert_walks(&lab, &publisher, DEAD_LETTER_PATIENCE).await;
    }
}
