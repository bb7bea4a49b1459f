//! The audit trail: one record for each message that a replay has moved or deleted, written
//! before the message leaves its queue.
//!
//! A record never holds a body, and of the headers only those that the pipeline lists. Fields are
//! only ever added within a version of the schema; docs/reference/audit-records.md describes it.

mod batches;
mod growing_archive;
mod record;
mod record_sets;
mod trail;

pub use batches::stored_records;
pub use growing_archive::GrowingArchive;
pub use record::{AuditRecord, AuditSubject, AuditedResource, AuditedResult};
pub use record_sets::{records_of_set, to_set_lines};
pub use trail::{AuditFile, AuditTrail, Recorded, read_stream};
