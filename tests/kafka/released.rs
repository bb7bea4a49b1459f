//! The ledgers and the archive that 3b39ebf has written.

use redrive_testkit::kafka::TestRecord;
use serde_json::Value;

use crate::orders::Orders;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/3b39ebf/kafka");

fn read(file: &str) -> String {
    std::fs::read_to_string(format!("{FOLDER}/{file}")).unwrap()
}

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn read_records(file: &str) -> Vec<TestRecord> {
    parse_lines(&read(file)).iter().map(TestRecord::from_json).collect()
}

fn export(orders: &Orders, flags: &[&str]) -> Vec<Value> {
    parse_lines(&orders.run("export", flags).succeeds().lacks("warning").out)
}

/// The parts of exported records that don't depend on their topic.
fn contents(lines: &[Value]) -> Vec<[&Value; 4]> {
    let pointers = ["/body", "/record/key", "/record/earlierHeaders", "/headers"];
    lines.iter().map(|line| pointers.map(|pointer| line.pointer(pointer).unwrap())).collect()
}

#[tokio::test]
async fn released_ledger_hides_its_records_as_a_file_and_as_a_topic() {
    let orders = Orders::create(&[]).await;
    orders.kafka.produce(&orders.dlt, &read_records("dead-letter-topic.jsonl")).await;
    let all = export(&orders, &[]);
    let left = parse_lines(&read("export.jsonl"));
    assert_eq!((all.len(), left.len()), (5, 3));
    // A ledger has the name and the id of its dead-letter topic.
    let [new_id, old_id] = [&all, &left].map(|lines| lines[0]["record"]["topicId"].as_str().unwrap());
    let rename = |text: &str| text.replace("released-orders-dlt", &orders.dlt).replace(old_id, new_id);

    std::fs::write(orders.directory.path().join("ledger"), rename(&read("ledger-file.jsonl"))).unwrap();
    assert_eq!(contents(&export(&orders, &["--ledger=ledger"])), contents(&all[1..]));

    let mut entries = read_records("ledger-topic.jsonl");
    for bytes in entries.iter_mut().flat_map(|entry| [&mut entry.key, &mut entry.value]).flatten() {
        *bytes = rename(str::from_utf8(bytes).unwrap()).into_bytes();
    }
    orders.kafka.create_topic(&orders.ledger, 1, &[("cleanup.policy", "compact")]).await;
    orders.kafka.produce(&orders.ledger, &entries).await;
    assert_eq!(contents(&export(&orders, &[])), contents(&left));

    orders.replay(&["--to", &format!("topic:{}", orders.topic)]).succeeds();
    assert_eq!((orders.replayed().await.len(), orders.count(&[])), (3, 0));
}

#[tokio::test]
async fn released_archive_restores_its_record() {
    let orders = Orders::create(&[]).await;

    orders.run("restore", &[&format!("{FOLDER}/replay.archive.jsonl")]).succeeds();

    let restored = orders.kafka.records(&orders.dlt).await.remove(0);
    let original = read_records("dead-letter-topic.jsonl").remove(0);
    assert!(restored.headers.starts_with(&original.headers), "{restored:?}");
    assert_eq!((restored.key, restored.value), (original.key, original.value));
}
