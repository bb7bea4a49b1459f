//! Foreign bindings under load, from the dead-letter routing to a foreign queue or back to the work queue. The broker
//! follows such a binding until the next reconciliation removes it. Neither the binding nor its removal loses a
//! message.

use std::time::Duration;

use futures::StreamExt;
use redrive_topology::change_list::Step;
use redrive_topology::desired;
use redrive_topology::desired::Generations;
use redrive_topology::model::{Args, Binding, Destination};
use rstest::rstest;

use crate::messages::lab::{
    Act, Audit, Broker, Consumer, Lab, PATIENCE, Publisher, Seen, eventually, id, ids,
};

const LADDER: &str = "
source:
  queue: {name: orders}
  exchange: {name: shop, type: topic}
  bindings: [{exchange: shop, routingKey: orders.*}]
retry: {delays: [300ms, 300ms]}
deadLetter:
  quarantine: [{category: schema, headers: {x-opt-category: schema}}]
";

/// The queues in which messages end.
const ENDS: [&str; 2] = ["orders.dlq", "orders.dlq.quarantine.schema"];

/// The number of tiers in `LADDER`.
const TIERS: usize = 2;

/// The number of consecutive polls without a change. They take ten times a tier's delay, so they detect any message in
/// flight, even if the machine stalls between two polls.
const CALM_LOOKS: usize = 30;

/// Exchanges that no message reaches while the dead-letter routing is intact.
const UNREACHED: [&str; 3] = ["orders.dlx.alt", "orders.dlx.fallback", "orders.dlx.rest"];

/// A binding without arguments, which matches every message even on a headers exchange.
fn stranger(exchange: &str, queue: &str) -> Binding {
    let destination = Destination::Queue(queue.to_owned());
    Binding { source: exchange.to_owned(), destination, routing_key: String::new(), arguments: Args::new() }
}

/// The internal exchanges whose bindings Redrive manages exclusively.
async fn exchanges(lab: &Lab) -> Vec<String> {
    let operator = lab.operator.lock().await;
    let wanted = desired::build(&operator.pipeline, &operator.facts, &Generations::default());
    // Only replays publish to the exchange that isn't internal, and this test runs no replay.
    let closed =
        wanted.exchanges.into_iter().filter(|exchange| exchange.closed && exchange.exchange.internal);
    closed.map(|exchange| exchange.exchange.name).collect()
}

/// Publishes the messages of these numbers, one after the other.
async fn travel(publisher: &Publisher, numbers: std::ops::Range<usize>) {
    for number in numbers {
        publisher.send_all("shop", "orders.created", &[id(number)]).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Binds a foreign queue to one exchange after twenty messages, and reconciles after forty. Returns the violations.
async fn bind_a_spy(version: &str, exchange: String) -> Vec<String> {
    let lab = Lab::new(Broker::of_version(version), "spy", LADDER).await;
    lab.other_queue("spy", "shop", "never").await;
    let consumer = Consumer::start(&lab, "orders", 50, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let binding = stranger(&exchange, "spy");

    travel(&publisher, 0..20).await;
    lab.management.bind(&lab.vhost, &binding).await.expect("bound");
    travel(&publisher, 20..40).await;
    // After 60 moves the first messages have passed all tiers, or the foreign queue has taken them all.
    eventually("the messages have moved on", async || {
        let spied = usize::try_from(lab.counts().await["spy"]).unwrap_or_default();
        let moves = consumer.seen().len() + spied;
        if moves >= 60 { Ok(()) } else { Err(format!("{moves} moves")) }
    })
    .await;
    let change_list = lab.operator.lock().await.change_list().await.expect("a look");
    if change_list != [Step::Unbind(binding)] {
        return vec![format!("{version} {exchange}: the look wants {change_list:?}")];
    }
    lab.converge().await;
    travel(&publisher, 40..60).await;
    let after: Vec<String> = ids(60).split_off(40);
    come_to_rest(&lab, &consumer, &after).await;
    account(&lab, &consumer, &exchange, &after).await
}

/// Waits until the last messages have passed all tiers and no message is in flight.
async fn come_to_rest(lab: &Lab, consumer: &Consumer, last: &[String]) {
    eventually("the last messages come to their end", async || {
        let walks = consumer.by_id();
        let walked = |id: &&String| walks.get(*id).is_some_and(|walk| walk.len() == TIERS + 1);
        let walked = last.iter().filter(walked).count();
        if walked == last.len() { Ok(()) } else { Err(format!("{walked} did; {:?}", lab.counts().await)) }
    })
    .await;
    calm(lab, consumer).await;
}

/// Waits until deliveries and dead-lettering have stopped. The queue totals can't show this, because they lag by more
/// than a pass through all tiers.
async fn calm(lab: &Lab, consumer: &Consumer) {
    let (mut last, mut calm) = ((0, 0), 0);
    eventually("nothing is under way", async || {
        let now = (consumer.count(), lab.ready("orders.dlq").await);
        calm = if now == last { calm + 1 } else { 0 };
        last = now;
        if calm >= CALM_LOOKS { Ok(()) } else { Err(format!("{now:?} delivered and dead")) }
    })
    .await;
}

/// Checks that each message is in the pipeline's queues at most once, and in those or the foreign queue at least once.
/// Messages published after the reconciliation must be only in the pipeline's queues.
async fn account(lab: &Lab, consumer: &Consumer, exchange: &str, after: &[String]) -> Vec<String> {
    let (mut ours, mut any, mut late) = (Audit::of(&ids(60)), Audit::of(&ids(60)), Audit::of(after));
    let is_late = |seen: &&Seen| after.contains(&seen.id);
    for queue in ENDS {
        let found = lab.drain(queue).await;
        late.found(queue, &found.iter().filter(is_late).cloned().collect::<Vec<_>>());
        ours.found(queue, &found);
        any.found(queue, &found);
    }
    let spied = lab.drain("spy").await;
    late.found("spy", &spied.iter().filter(is_late).cloned().collect::<Vec<_>>());
    any.found("spy", &spied);
    let (lost, stolen) = (any.lost(), ours.lost().len());
    let longest = consumer.by_id().values().map(Vec::len).max().unwrap_or_default();
    println!("{exchange}: {} copies for the stranger, {stolen} messages for it alone", spied.len());
    let wrong = [
        (!lost.is_empty(), format!("lost: {lost:?}")),
        (!ours.doubled().is_empty(), format!("doubled: {:?}", ours.doubled())),
        (!late.lost().is_empty(), format!("lost after the look: {:?}", late.lost())),
        (!late.doubled().is_empty(), format!("doubled after the look: {:?}", late.doubled())),
        (longest > TIERS + 1, format!("{longest} deliveries of one message")),
        (spied.is_empty() != UNREACHED.contains(&exchange), format!("the stranger got {}", spied.len())),
    ];
    wrong.into_iter().filter(|(is_so, _)| *is_so).map(|(_, what)| format!("{exchange}: {what}")).collect()
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_binding_is_removed_and_the_pipeline_loses_and_duplicates_nothing(
    #[values("43", "40")] version: &str,
) {
    let lab = Lab::new(Broker::of_version(version), "strangers", LADDER).await;
    let exchanges = exchanges(&lab).await;
    drop(lab);
    assert_eq!(exchanges.len(), 11, "{exchanges:?}");
    let bound = futures::stream::iter(exchanges).map(|exchange| bind_a_spy(version, exchange));
    let findings: Vec<Vec<String>> = bound.buffer_unordered(6).collect().await;
    assert_eq!(findings.concat(), Vec::<String>::new());
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_binding_to_the_work_queue_loops_only_until_the_next_reconciliation(
    #[values("43", "40")] version: &str,
    #[values("orders.dlx", "orders.dlx.ladder", "orders.dlx.first")] exchange: &str,
) {
    let lab = Lab::new(Broker::of_version(version), "circle", LADDER).await;
    let consumer = Consumer::start(&lab, "orders", 10, |_| Act::Reject);
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    let binding = stranger(exchange, "orders");
    lab.management.bind(&lab.vhost, &binding).await.expect("bound");
    let all = ids(10);
    publisher.send_all("shop", "orders.created", &all).await;
    consumer.sees(100).await;
    let change_list = lab.operator.lock().await.change_list().await.expect("a look");
    assert_eq!(change_list, [Step::Unbind(binding)]);
    lab.converge().await;
    // The looping messages now reach the DLQ, possibly in several copies. None is lost.
    calm(&lab, &consumer).await;
    let mut audit = Audit::of(&all);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_at_least_once();

    let before = consumer.count();
    let more: Vec<String> = (100..110).map(id).collect();
    publisher.send_all("shop", "orders.created", &more).await;
    lab.holds("orders.dlq", more.len(), PATIENCE).await;
    let mut audit = Audit::of(&more);
    audit.found("orders.dlq", &lab.drain("orders.dlq").await);
    audit.assert_exactly_once();
    assert_eq!(consumer.count() - before, more.len() * (TIERS + 1), "only the new ones were delivered");
}
