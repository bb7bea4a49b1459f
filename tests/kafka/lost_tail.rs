//! A single broker that crashes, loses the end of a partition, and gives those offsets to new records.

use std::fs::File;

use redrive_testkit::kafka::{Kafka, Resource, Transaction, dev_kafka};

use crate::command::redrive;
use crate::orders::Orders;
use crate::plain_console::Console;

/// Removes the broker when it is dropped.
struct SingleBroker {
    address: String,
}

impl Drop for SingleBroker {
    fn drop(&mut self) {
        dev_kafka(&["other", "down"]);
    }
}

fn open_segment(topic: &str) -> File {
    let path = format!("{}/{topic}-0/{:020}.log", dev_kafka(&["other", "data"]), 0);
    File::options().write(true).open(path).unwrap()
}

/// Leaves five records, of which the first was replayed. The last three are new, and the console has not seen them.
async fn lose_tail(orders: &Orders, version: &str) -> Console {
    orders.dead_letter(&["replayed", "waiting"]).await;
    let segment = open_segment(&orders.dlt);
    let flushed = segment.metadata().unwrap().len();
    // The console remembers that the offset of the transaction's marker has no record.
    orders.kafka.produce_in_transaction(&orders.dlt, &[orders.failed("lost")], Transaction::Commit).await;
    orders.replay(&["--ledger-file=file", "--message-id=0:0", "--message-id=0:2"]).succeeds();
    let console = Console::spawn(redrive(&["console", "--broker", &orders.kafka.uri()])).await;
    console.page_with(&format!("/queues/-/{}", orders.dlt), "1 record read").await;

    dev_kafka(&["other", "kill"]);
    segment.set_len(flushed).unwrap();
    dev_kafka(&["other", "up", version]);
    orders.dead_letter(&["a", "b", "c"]).await;

    assert_eq!(orders.kafka.records(&orders.dlt).await[2].offset, 2);
    console
}

#[tokio::test]
async fn loss_without_a_new_epoch_hides_nothing_and_forbids_replays_until_the_ledger_is_deleted() {
    let broker = SingleBroker { address: dev_kafka(&["other", "up", "3.6"]) };
    let orders = Orders::create_on(Kafka::at(&broker.address), &[]).await;

    let console = lose_tail(&orders, "3.6").await;

    assert_eq!(orders.count(&[]), 5);
    orders.replay(&[]).fails().has("that partition 0 has lost");
    orders.kafka.delete_topic(&orders.ledger).await;
    console.page_with(&format!("/queues/-/{}", orders.dlt), "5 records read").await;
    orders.replay(&["--ledger-file=file"]).fails().has("that partition 0 has lost");
    orders.replay(&[]).succeeds();
}

#[tokio::test]
async fn ledger_hides_the_surviving_records_and_no_new_ones() {
    let version = "4.4";
    let broker = SingleBroker { address: dev_kafka(&["other", "up", version]) };
    let mut orders = Orders::create_on(Kafka::at(&broker.address), &[]).await;

    let console = lose_tail(&orders, version).await;

    assert_eq!(orders.count(&[]), 4);
    console.page_with(&format!("/queues/-/{}", orders.dlt), "4 records read").await;
    orders.replay(&[]).succeeds();
    assert_eq!(orders.replayed().await, ["replayed", "lost", "waiting", "a", "b", "c"]);

    // An election without a loss changes nothing.
    dev_kafka(&["other", "kill"]);
    dev_kafka(&["other", "up", version]);
    assert_eq!(orders.count(&[]), 0);

    // This user sees only the file, which lists the first replay.
    let user = orders.log_in().await;
    orders.kafka.allow(&user, Resource::Topic(&orders.dlt), &["READ"]).await;
    assert_eq!(orders.count(&["--ledger-file=file"]), 4);
}

#[tokio::test]
async fn running_console_reads_the_entries_that_follow_a_loss_in_the_ledger() {
    let broker = SingleBroker { address: dev_kafka(&["other", "up", "3.6"]) };
    let orders = Orders::create_on(Kafka::at(&broker.address), &[]).await;
    let page = format!("/queues/-/{}", orders.dlt);
    orders.dead_letter(&["a", "b", "c", "d", "e"]).await;
    orders.replay(&["--message-id=0:0"]).succeeds();
    let segment = open_segment(&orders.ledger);
    let flushed = segment.metadata().unwrap().len();
    orders.replay(&["--message-id=0:1"]).succeeds();
    orders.replay(&["--message-id=0:2"]).succeeds();
    let console = Console::spawn(redrive(&["console", "--broker", &orders.kafka.uri()])).await;
    console.page_with(&page, "2 records read").await;

    dev_kafka(&["other", "kill"]);
    segment.set_len(flushed).unwrap();
    dev_kafka(&["other", "up", "3.6"]);
    orders.replay(&["--message-id=0:3"]).succeeds();

    console.page_with(&page, "1 record read").await;
}
