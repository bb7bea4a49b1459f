//! A `CreateTopicPolicy` that refuses the ledger's settings or its name.

use super::hosted_orders;
use crate::orders::Orders;

/// Ends a replay that keeps retrying.
const DEADLINE: &str = "--deadline=1m";
const REFUSAL: &str = "Order this topic from the platform team";

async fn orders_with_denied_ledger() -> Orders {
    let mut orders = hosted_orders().await;
    orders.dlt = orders.kafka.name("denied-dlt");
    orders.ledger = format!("{}.redrive", orders.dlt);
    orders.kafka.create_topic(&orders.dlt, 1, &[("retention.ms", "-1")]).await;
    orders.dead_letter(&["a", "b"]).await;
    orders
}

#[tokio::test]
async fn ledger_is_created_if_the_policy_allows_only_compaction() {
    let orders = hosted_orders().await;
    orders.dead_letter(&["a", "b"]).await;

    orders.replay(&[DEADLINE]).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
    assert_eq!(orders.kafka.config(&orders.ledger, "cleanup.policy").await, "compact");
    assert_eq!(orders.count(&[]), 0);
}

#[tokio::test]
async fn plan_fails_with_the_text_of_a_policy_that_denies_the_ledger() {
    let orders = orders_with_denied_ledger().await;

    orders.replay(&["--dry-run"]).fails().has(REFUSAL);
    orders.replay(&[DEADLINE]).fails().has(REFUSAL).lacks("Paused");

    assert!(orders.replayed().await.is_empty());
}

#[tokio::test]
async fn file_replaces_a_ledger_that_the_policy_denies() {
    let orders = orders_with_denied_ledger().await;

    orders.replay(&[DEADLINE, "--ledger-file=file"]).succeeds();

    assert_eq!(orders.replayed().await, ["a", "b"]);
    assert_eq!(orders.count(&["--ledger-file=file"]), 0);
    assert!(!orders.kafka.topics().await.contains(&orders.ledger));
}
