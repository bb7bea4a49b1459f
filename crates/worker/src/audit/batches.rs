//! Compressed batches of audit records: one JSON object per line, with raw deflate. An `AuditRecordSet` has several, and
//! the status of an earlier version's replay has one.

use std::io::{BufRead, BufReader, Read, Write};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;

use super::AuditRecord;

/// A batch ends with the record that exceeds this size before compression.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// The limit for decompression. Deflate compresses by a factor of at most 1,032, and no stored batch exceeds 256 KiB by much.
const MAX_PLAIN_BYTES: u64 = 1_032 * MAX_BATCH_BYTES as u64;

pub(super) fn to_batches(records: &[AuditRecord]) -> std::io::Result<Vec<Vec<u8>>> {
    let mut batches = Vec::new();
    let mut lines = Vec::new();
    for (count, record) in (1..).zip(records) {
        serde_json::to_writer(&mut lines, record)?;
        lines.push(b'\n');
        if lines.len() >= MAX_BATCH_BYTES || count == records.len() {
            let mut encoder = DeflateEncoder::new(Vec::new(), Compression::new(3));
            encoder.write_all(&lines)?;
            batches.push(encoder.finish()?);
            lines.clear();
        }
    }
    Ok(batches)
}

/// The records of a batch, the oldest first. Damaged data ends them early.
pub fn stored_records(batch: &[u8]) -> impl Iterator<Item = AuditRecord> {
    let lines = BufReader::new(DeflateDecoder::new(batch).take(MAX_PLAIN_BYTES)).lines();
    lines.map_while(|line| serde_json::from_str(&line.ok()?).ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn many_records_are_split_into_batches_that_keep_their_order() {
        let resource = json!({"namespace": "shop", "name": "fix", "uid": "1"});
        let record = |number: usize| {
            serde_json::from_value(json!({
                "version": 1, "run": resource, "pipeline": resource, "vhost": "", "queue": "dlq", "justification": "x".repeat(500),
                "messageId": number.to_string(), "origin": {"exchange": "", "routingKey": ""}, "outcome": "Replayed", "time": "",
            }))
        };
        let records: Vec<AuditRecord> = (0..1_000).map(|number| record(number).unwrap()).collect();
        let batches = to_batches(&records).unwrap();
        assert_eq!(batches.len(), 3);
        assert_eq!(Vec::from_iter(batches.iter().flat_map(|batch| stored_records(batch))), records);
    }
}
