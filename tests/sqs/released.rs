//! The archives that released versions have written.

use redrive_testkit::sqs::TestMessage;
use rstest::rstest;
use serde_json::Value;

use crate::orders::Orders;

#[rstest]
#[tokio::test]
async fn released_archive_restores_its_message_with_typed_attributes(
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
) {
    let archive = format!("{}/tests/released/{commit}/sqs/replay.archive.jsonl", env!("CARGO_MANIFEST_DIR"));
    let orders = Orders::create().await;
    let line: Value = serde_json::from_str(&std::fs::read_to_string(&archive).unwrap()).unwrap();
    let original = TestMessage::new(line["body"].as_str().unwrap())
        .typed("price", "Number.euro", "1.5")
        .typed("seal", "Binary.gzip", [0, 255]);

    orders.run("restore", &[&archive]).succeeds();

    let mut restored = orders.sqs.take(orders.dlq).await.remove(0);
    restored.attributes.remove("x-redrive");
    assert_eq!((restored.body, restored.attributes), (original.body, original.attributes));
}
