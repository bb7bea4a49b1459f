//! The fuzz target for the entries of a ledger.

use super::entry::{LedgerEntry, LedgerEvent, TopicIdentity};
use super::state::LedgerContents;

/// Each line is a record. An accepted entry can be written again, and a reopening never settles a record.
pub fn ledger(input: &[u8]) {
    let mut contents =
        LedgerContents::new(TopicIdentity { topic: "dlt".to_owned(), topic_id: "id".to_owned() });
    for (offset, line) in (0_i64..).zip(input.split(|byte| *byte == b'\n')) {
        let key = offset.to_be_bytes().to_vec();
        let settled_before = contents.settled.count();
        contents.add_record(offset, key.clone(), Some(line));
        if contents.foreign_keys.contains(&key) {
            continue;
        }
        let entry: LedgerEntry = serde_json::from_slice(line).expect("an accepted entry");
        assert_eq!(serde_json::from_slice::<LedgerEntry>(&entry.to_json()).expect("a written entry"), entry);
        if matches!(entry.event, LedgerEvent::Reopened(_)) {
            assert!(contents.settled.count() <= settled_before);
        }
    }
}
