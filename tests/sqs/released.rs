//! The archive that 3b39ebf has written.

use redrive_testkit::sqs::TestMessage;
use serde_json::Value;

use crate::orders::Orders;

const ARCHIVE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/3b39ebf/sqs/replay.archive.jsonl");

#[tokio::test]
async fn released_archive_restores_its_message_with_typed_attributes() {
    let orders = Orders::create().await;
    let line: Value = serde_json::from_str(&std::fs::read_to_string(ARCHIVE).unwrap()).unwrap();
    let original = TestMessage::new(line["body"].as_str().unwrap())
        .typed("price", "Number.euro", "1.5")
        .typed("seal", "Binary.gzip", [0, 255]);

    orders.run("restore", &[ARCHIVE]).succeeds();

    let mut restored = orders.sqs.take(orders.dlq).await.remove(0);
    restored.attributes.remove("x-redrive");
    assert_eq!((restored.body, restored.attributes), (original.body, original.attributes));
}
