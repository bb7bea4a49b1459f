//! Work topics that hide a newer record, and dead letters that differ from their records.

use redrive_testkit::kafka::{TestRecord, Transaction};

use super::{INCOMPLETE, to_record};
use crate::orders::Orders;

#[tokio::test]
async fn record_stays_if_its_successor_is_behind_an_open_transaction() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["moved=a!", "once=a!"]).await;
    orders.kafka.produce_in_transaction(&orders.topic, &[to_record("other=a")], Transaction::LeaveOpen).await;
    orders.kafka.produce(&orders.topic, &[to_record("moved=b")]).await;

    orders.replay(&[]).ends_with(INCOMPLETE).has("1 with a record behind an open transaction");

    assert_eq!(orders.count(&[]), 1);
}

#[tokio::test]
async fn record_at_a_shifted_offset_is_not_its_own_successor() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["local=a", "mirrored=a"]).await;
    orders.kafka.produce(&orders.dlt, &[orders.failed_in(&orders.billing, to_record("mirrored=a"))]).await;

    orders
        .run("replay", &["--outdated=only", "--to=discard", "--yes", "--no-archive"])
        .has("no record is selected");
    orders.replay(&[]).succeeds();

    assert_eq!(orders.copies().await, ["mirrored=a"]);
}

#[tokio::test]
async fn replay_publishes_the_key_and_the_value_that_the_writer_has_dropped() {
    let orders = Orders::undecided(&[]).await;
    orders.handle(&["keyless=a", "cut=whole", "moved=a", "moved=b"]).await;
    let [keyless, cut, moved, _] = orders.kafka.records(&orders.topic).await.try_into().unwrap();
    let written = [
        TestRecord { key: None, ..keyless },
        TestRecord { value: Some("cut=".into()), ..cut },
        TestRecord { key: None, ..moved },
    ];
    orders.kafka.produce(&orders.dlt, &written.map(|record| orders.failed_in(&orders.billing, record))).await;

    orders.replay(&[]).ends_with(INCOMPLETE).has("for 2 of 3 the dead letter differs");

    let records = orders.kafka.records(&orders.topic).await;
    let contents = Vec::from_iter(records.into_iter().map(|record| (record.key, record.value)));
    assert_eq!(contents[4..], contents[..2]);
}

#[tokio::test]
async fn record_stays_if_another_group_has_handled_the_successor_that_stays() {
    let orders = Orders::undecided(&[]).await;
    orders.kafka.commit(&orders.billing, &orders.topic, 0, 0).await;
    orders.kafka.commit(&orders.kafka.name("shipping"), &orders.topic, 0, 0).await;
    orders.handle(&["k=a!", "k=b!"]).await;

    orders.replay(&["--allow-fanout", "--message-id=0:0"]).ends_with(INCOMPLETE).has("another group");
    orders.replay(&["--allow-fanout"]).succeeds();

    assert_eq!(orders.copies().await, ["k=a!", "k=b!"]);
}
