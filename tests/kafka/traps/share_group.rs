//! Dead letters that the broker writes for a share group, from Kafka 4.4 on.

use std::process::Command;

use redrive_testkit::kafka::TestRecord;
use redrive_testkit::patience::eventually;
use rstest::rstest;

use crate::orders::Orders;
use crate::printed::Printed;

/// Lets the share group reject one record, and waits for its dead letter.
async fn reject_record(orders: &Orders, copies_record: bool) {
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/applications/run"));
    command.args(["share", orders.kafka.address(), &orders.topic, &orders.billing, &orders.dlt]);
    Printed::of(command.arg(copies_record.to_string()).current_dir(&orders.directory)).succeeds();
    eventually("the broker writes the dead letter", async || {
        orders.kafka.records(&orders.dlt).await.pop().ok_or_else(|| "no record".to_owned())
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn rejected_record_returns_to_its_partition_only_if_the_broker_has_copied_it(
    #[values(true, false)] copies_record: bool,
) {
    let mut orders = Orders::create(&[]).await;
    // The broker requires this prefix by default.
    orders.dlt = format!("dlq.{}", orders.topic);
    orders.kafka.create_topic(&orders.dlt, 1, &[("errors.deadletterqueue.group.enable", "true")]).await;
    orders.kafka.produce(&orders.topic, &[TestRecord::new("order").key("4711").partition(2)]).await;
    reject_record(&orders, copies_record).await;
    orders.run("inspect", &[]).succeeds().has("rejected");
    assert_eq!(orders.count(&["--consumer-group", &orders.billing]), 1);
    assert_eq!(orders.count(&["--consumer-group", "shipping"]), 0);

    let printed = orders.replay(&[]);

    let records = orders.kafka.records(&orders.topic).await;
    if copies_record {
        printed.succeeds();
        let [original, replayed] = records.try_into().unwrap();
        assert_eq!(replayed.last_header("__dlq.errors.message"), None);
        assert_eq!((replayed.partition, replayed.key, replayed.value), (2, original.key, original.value));
    } else {
        printed.has("share group");
        assert_eq!(records.len(), 1);
    }
    assert_eq!(orders.count(&[]), u64::from(!copies_record));
}
