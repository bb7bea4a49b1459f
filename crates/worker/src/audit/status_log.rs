//! Audit records in the status of their replay, for installations without an audit stream.
//!
//! The format is one JSON object per line, compressed with raw deflate. Every version of the data ends with an empty
//! final block, so that a later worker can remove that block and append to it.

use std::io::{BufRead, BufReader, Read, Write};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use redrive_resources::MAX_AUDIT_BYTES;

use super::record::AuditRecord;

const FINAL_BLOCK: [u8; 2] = [3, 0];

/// Room for the headers of blocks, if data can't be compressed.
const OVERHEAD: usize = 256;

/// The limit for decompression. Deflate compresses by a factor of at most 1,032.
const MAX_PLAIN_BYTES: u64 = 1_032 * MAX_AUDIT_BYTES as u64;

/// Collects the first records of a replay, up to [`MAX_AUDIT_BYTES`].
pub(crate) struct StatusLog {
    encoder: DeflateEncoder<Vec<u8>>,
    /// The input bytes since the last flush. Their compressed size is unknown, but hardly larger.
    unflushed: usize,
    is_full: bool,
}

impl StatusLog {
    /// Continues the records of an earlier worker.
    pub(crate) fn new(stored: &[u8]) -> Self {
        let earlier = stored.strip_suffix(&FINAL_BLOCK).unwrap_or_default().to_vec();
        Self { encoder: DeflateEncoder::new(earlier, Compression::default()), unflushed: 0, is_full: false }
    }

    /// Adds a record, unless the log is full.
    pub(crate) fn add(&mut self, record: &AuditRecord) {
        if self.is_full {
            return;
        }
        let mut line = serde_json::to_vec(record).unwrap_or_default();
        line.push(b'\n');
        if !self.has_room_for(&line) {
            self.flush();
            self.is_full = !self.has_room_for(&line);
        }
        if !self.is_full && self.encoder.write_all(&line).is_ok() {
            self.unflushed += line.len();
        }
    }

    fn has_room_for(&self, line: &[u8]) -> bool {
        self.encoder.get_ref().len() + self.unflushed + line.len() + OVERHEAD <= MAX_AUDIT_BYTES
    }

    fn flush(&mut self) {
        if std::mem::take(&mut self.unflushed) > 0 {
            // Writing to memory never fails.
            let _ = self.encoder.flush();
        }
    }

    /// The data for the status; `None` without records.
    pub(crate) fn bytes(&mut self) -> Option<Vec<u8>> {
        self.flush();
        let blocks = self.encoder.get_ref();
        (!blocks.is_empty()).then(|| [blocks.as_slice(), &FINAL_BLOCK].concat())
    }
}

/// The records of a status, the oldest first. Damaged data ends them early.
pub fn stored_records(stored: &[u8]) -> impl Iterator<Item = AuditRecord> {
    let lines = BufReader::new(DeflateDecoder::new(stored).take(MAX_PLAIN_BYTES)).lines();
    lines.map_while(|line| serde_json::from_str(&line.ok()?).ok())
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::Message;
    use redrive_dead_letter::time::from_epoch_millis;
    use sha2::{Digest, Sha256};

    use super::super::record::AuditSubject;
    use super::*;
    use crate::transfer::{AuditedPast, MovedMessage};

    /// A record with two random ids.
    fn record(number: u64) -> AuditRecord {
        let random = format!("{:x}", Sha256::digest(number.to_be_bytes()));
        let mut message = Message::default();
        message.properties.message_id = Some(random[..32].to_owned());
        let moved = MovedMessage {
            fingerprint: None,
            edit: None,
            message: message.into(),
            past: AuditedPast::default(),
            target: None,
            replay_id: Some(random[32..].to_owned()),
            time: from_epoch_millis(number),
        };
        AuditRecord::new(AuditSubject::default(), &moved)
    }

    #[test]
    fn the_first_records_of_all_workers_are_kept_up_to_the_limit() {
        let mut stored = Vec::new();
        for worker in 0..4 {
            let mut log = StatusLog::new(&stored);
            for number in worker * 2_000..(worker + 1) * 2_000 {
                log.add(&record(number));
                if number % 50 == 49 {
                    stored = log.bytes().unwrap();
                    assert!(stored.len() <= MAX_AUDIT_BYTES);
                }
            }
        }
        let kept: Vec<AuditRecord> = stored_records(&stored).collect();
        assert!((5_000..8_000).contains(&kept.len()), "{}", kept.len());
        assert!(kept.iter().zip(0..).all(|(kept, number)| *kept == record(number)));
    }

    #[test]
    fn a_log_without_new_records_does_not_change() {
        let mut log = StatusLog::new(&[]);
        assert_eq!(log.bytes(), None);
        log.add(&record(1));
        let stored = log.bytes();
        assert_eq!(log.bytes(), stored);
        assert_eq!(StatusLog::new(stored.as_ref().unwrap()).bytes(), stored);
    }
}
