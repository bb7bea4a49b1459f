//! A quick replay with `--yes` and an archive moves the messages that its plan has received.

use redrive_testkit::sqs::Faults;
use rstest::rstest;

use crate::orders::Orders;

const ARCHIVED: [&str; 2] = ["--yes", "--wait-for-returns=0s"];

#[rstest]
#[case::quick("--rate=100", 0)]
#[case::with_pauses("--pause=1s", 1)]
#[tokio::test]
async fn only_a_slow_replay_releases_the_planned_messages(#[case] pace: &str, #[case] releases: usize) {
    let orders = Orders::create().await;
    orders.dead_letter(&["one", "two"]).await;
    orders.sqs.clear_requests().await;

    orders.run("replay", &[&ARCHIVED[..], &[pace]].concat()).succeeds();

    assert_eq!(orders.sqs.count_requests("ChangeMessageVisibilityBatch").await, releases);
    assert_eq!(orders.take_replayed().await, ["one", "two"]);
    assert!(orders.take_left().await.is_empty());
}

#[tokio::test]
async fn messages_that_stay_are_visible_after_a_refusal_and_after_a_run() {
    let orders = Orders::create().await;
    let bodies = Vec::from_iter((10..50).map(|number| number.to_string()));
    orders.dead_letter(&bodies).await;

    orders.run("replay", &["--yes", "--to=queue:missing"]).fails();
    assert_eq!(orders.sqs.counts(orders.dlq).await.hidden, 0);

    orders.sqs.set_faults(Faults::USUAL).await;
    orders.run("replay", &[&ARCHIVED[..], &["--limit=15"]].concat()).succeeds();
    let mut all = orders.take_replayed().await;
    assert_eq!(all.len(), 15);
    all.extend(orders.take_left().await);
    all.sort();
    assert_eq!(all, bodies);
}
