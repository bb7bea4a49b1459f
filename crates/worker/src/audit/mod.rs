//! The audit trail: one record for each message that a replay has moved or deleted, written
//! before the message leaves its queue.
//!
//! A record never holds a body, and of the headers only those that the pipeline lists. Fields are
//! only ever added within a version of the schema; docs/reference/audit-records.md describes it.

mod growing_archive;
mod record;
mod status_log;
mod trail;

pub use growing_archive::GrowingArchive;
pub use record::{AuditRecord, AuditSubject, AuditedResource, AuditedResult};
pub(crate) use status_log::StatusLog;
pub use status_log::stored_records;
pub use trail::{AuditFile, AuditTrail, Recorded, read_stream};
