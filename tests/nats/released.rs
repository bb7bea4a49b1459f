//! The streams and the archive that the commands of released versions have written.

use redrive_testkit::nats::{Nats, merged};
use rstest::rstest;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::orders::{Orders, STREAM};

const LEDGER_STREAM: &str = "REDRIVE_LEDGER_ORDERS_billing";

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[rstest]
#[case::without_sizes("3b39ebf", "REDRIVE_DLQ_ORDERS_billing (max_bytes)")]
#[case::with_sizes("d0c58ec", "unchanged")]
#[case::last("7f8b5ca", "unchanged")]
#[tokio::test]
async fn released_streams_keep_their_dead_letters_and_the_collector_continues(
    #[case] commit: &str,
    #[case] first_change: &str,
) {
    let folder = format!("{}/tests/released/{commit}/nats", env!("CARGO_MANIFEST_DIR"));
    let orders = Orders { nats: Nats::start().await, directory: TempDir::new().unwrap() };
    orders.nats.load_streams(&format!("{folder}/applied-streams.tar.gz"), STREAM).await;
    orders.apply(json!({})).succeeds().has(first_change);
    orders.apply(json!({})).succeeds().has("unchanged");
    // The released version has replayed one.
    assert_eq!(orders.take_replayed().await.len(), 1);

    let released = parse_lines(&std::fs::read_to_string(format!("{folder}/applied-export.jsonl")).unwrap());
    let exported = parse_lines(&orders.run("export", &[]).succeeds().out);
    assert_eq!((released.len(), exported.len()), (4, 4));
    for (released, line) in released.iter().zip(exported) {
        assert_eq!(merged(line.clone(), released), line);
    }

    orders.dead_letter(&["new"]).await;
    orders.run("restore", &[&format!("{folder}/replay.archive.jsonl")]).succeeds();
    orders.replay(&[]).succeeds();

    let replayed = orders.take_replayed().await;
    assert_eq!(replayed[0], "new");
    assert_eq!(
        replayed[1..],
        [0, 1, 2, 3, 4].map(|number| format!(r#"{{"order": {number}, "note": "Größe"}}"#))
    );
    let entry = orders.nats.messages(LEDGER_STREAM).await.pop().unwrap();
    let totals = serde_json::from_slice::<Value>(&entry.body).unwrap()["totals"].take();
    assert_eq!((&totals["collected"], &totals["hasGap"]), (&json!(6), &json!(false)));
}
