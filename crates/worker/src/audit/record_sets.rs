//! The text of an `AuditRecordSet`: one line of base64 for each batch.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use redrive_resources::audit_record_set::AuditRecordSet;

use super::AuditRecord;
use super::batches::{stored_records, to_batches};

/// The lines to append, each with its line break.
pub fn to_set_lines(records: &[AuditRecord]) -> std::io::Result<Vec<String>> {
    Ok(to_batches(records)?.iter().map(|batch| BASE64_STANDARD.encode(batch) + "\n").collect())
}

/// The oldest first. A damaged line yields no records.
pub fn records_of_set(set: &AuditRecordSet) -> impl Iterator<Item = AuditRecord> {
    let batches = set.spec.records.lines().filter_map(|line| BASE64_STANDARD.decode(line).ok());
    batches.flat_map(|batch| Vec::from_iter(stored_records(&batch)))
}
