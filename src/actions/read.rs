//! Reads dead letters and retrying messages, and leaves them in their queues.

pub(crate) mod collection;
pub(crate) mod expiry;
pub(crate) mod export;
pub(crate) mod header_names;
pub(crate) mod inspect;
pub(crate) mod missing_dlq;
pub(crate) mod notes;
pub(crate) mod retries;
pub(crate) mod retry_report;
pub(crate) mod story;
