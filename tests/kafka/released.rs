//! The ledgers and the archive that released versions have written. From d0c58ec on, the last record is reopened.

use redrive_testkit::kafka::TestRecord;
use rstest::rstest;
use serde_json::Value;

use crate::orders::Orders;

fn path(commit: &str, file: &str) -> String {
    format!("{}/tests/released/{commit}/kafka/{file}", env!("CARGO_MANIFEST_DIR"))
}

fn read(commit: &str, file: &str) -> String {
    std::fs::read_to_string(path(commit, file)).unwrap()
}

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn read_records(commit: &str, file: &str) -> Vec<TestRecord> {
    parse_lines(&read(commit, file)).iter().map(TestRecord::from_json).collect()
}

fn export(orders: &Orders, flags: &[&str]) -> Vec<Value> {
    parse_lines(&orders.run("export", flags).succeeds().lacks("warning").out)
}

/// The parts of exported records that don't depend on their topic.
fn contents(lines: &[Value]) -> Vec<[&Value; 4]> {
    let pointers = ["/body", "/record/key", "/record/earlierHeaders", "/headers"];
    lines.iter().map(|line| pointers.map(|pointer| line.pointer(pointer).unwrap())).collect()
}

#[rstest]
#[tokio::test]
async fn released_ledger_hides_its_records_as_a_file_and_as_a_topic(
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
) {
    let orders = Orders::create(&[]).await;
    orders.kafka.produce(&orders.dlt, &read_records(commit, "dead-letter-topic.jsonl")).await;
    let all = export(&orders, &[]);
    let left = parse_lines(&read(commit, "export.jsonl"));
    assert_eq!((all.len(), left.len()), (5, 3));
    // A ledger has the name and the id of its dead-letter topic.
    let [new_id, old_id] = [&all, &left].map(|lines| lines[0]["record"]["topicId"].as_str().unwrap());
    let rename = |text: &str| text.replace("released-orders-dlt", &orders.dlt).replace(old_id, new_id);

    std::fs::write(orders.directory.path().join("ledger"), rename(&read(commit, "ledger-file.jsonl")))
        .unwrap();
    assert_eq!(contents(&export(&orders, &["--ledger-file=ledger"])), contents(&all[1..]));

    let mut entries = read_records(commit, "ledger-topic.jsonl");
    for bytes in entries.iter_mut().flat_map(|entry| [&mut entry.key, &mut entry.value]).flatten() {
        *bytes = rename(str::from_utf8(bytes).unwrap()).into_bytes();
    }
    orders.kafka.create_topic(&orders.ledger, 1, &[("cleanup.policy", "compact")]).await;
    orders.kafka.produce(&orders.ledger, &entries).await;
    assert_eq!(contents(&export(&orders, &[])), contents(&left));

    orders.replay(&["--to", &format!("topic:{}", orders.topic)]).succeeds();
    assert_eq!((orders.replayed().await.len(), orders.count(&[])), (3, 0));
}

#[rstest]
#[tokio::test]
async fn released_archive_restores_its_record(#[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str) {
    let orders = Orders::create(&[]).await;

    orders.run("restore", &[&path(commit, "replay.archive.jsonl")]).succeeds();

    let restored = orders.kafka.records(&orders.dlt).await.remove(0);
    let original = read_records(commit, "dead-letter-topic.jsonl").remove(0);
    assert!(restored.headers.starts_with(&original.headers), "{restored:?}");
    assert_eq!((restored.key, restored.value), (original.key, original.value));
}
