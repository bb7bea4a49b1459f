//! A ledger or a dead-letter topic that the broker has compacted.

use std::collections::BTreeSet;

use redrive_testkit::kafka::TestRecord;
use redrive_testkit::patience::eventually;

use crate::orders::Orders;

const RECORDS: usize = 200;

/// The entries that a later one with the same key replaces.
async fn count_replaced_entries(orders: &Orders) -> usize {
    let mut entries = orders.kafka.records(&orders.ledger).await;
    entries.retain(|entry| entry.value.is_some());
    entries.len() - BTreeSet::from_iter(entries.iter().map(|entry| &entry.key)).len()
}

async fn compact_ledger(orders: &Orders) {
    assert!(count_replaced_entries(orders).await > 0);
    for (key, value) in
        [("min.compaction.lag.ms", "0"), ("min.cleanable.dirty.ratio", "0.0"), ("segment.ms", "1000")]
    {
        orders.kafka.set_config(&orders.ledger, key, value).await;
    }
    eventually("the broker compacts the ledger", async || {
        // The cleaner skips the last segment, and only a write begins a new one.
        orders.kafka.produce(&orders.ledger, &[TestRecord::default().key("tombstone")]).await;
        match count_replaced_entries(orders).await {
            0 => Ok(()),
            count => Err(format!("{count} replaced entries")),
        }
    })
    .await;
}

#[tokio::test]
async fn compacted_ledger_hides_exactly_the_replayed_records() {
    let orders = Orders::create(&[]).await;
    let to_record =
        |number: usize| orders.failed(&number.to_string()).header("kind", (number % 4).to_string());
    orders.kafka.produce(&orders.dlt, &Vec::from_iter((0..RECORDS).map(to_record))).await;
    for kind in ["--header=kind=0", "--header=kind=2"] {
        orders.replay(&[kind, "--window=5"]).succeeds();
    }

    compact_ledger(&orders).await;

    assert_eq!(orders.count(&[]), 100);
    orders.replay(&[]).succeeds();
    let replayed = orders.replayed().await;
    assert_eq!([replayed.len(), BTreeSet::from_iter(&replayed).len()], [RECORDS; 2]);
    assert_eq!(orders.count(&[]), 0);
}

#[tokio::test]
async fn ledger_stays_valid_once_compaction_has_removed_the_record_that_verifies_it() {
    let orders = Orders::create(&[]).await;
    orders.dead_letter(&["first", "last"]).await;
    orders.replay(&[]).succeeds();
    for (key, value) in
        [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.0"), ("segment.ms", "1000")]
    {
        orders.kafka.set_config(&orders.dlt, key, value).await;
    }

    eventually("the broker removes the last replayed record", async || {
        orders.dead_letter(&["last"]).await;
        match orders.kafka.records(&orders.dlt).await[1].offset {
            1 => Err("it is still there".to_owned()),
            _ => Ok(()),
        }
    })
    .await;

    orders.replay(&[]).succeeds();
    assert_eq!(orders.replayed().await.iter().filter(|body| *body == "first").count(), 1);
    assert_eq!(orders.count(&[]), 0);
}
