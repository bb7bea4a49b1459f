//! The stream that keeps the audit records of all replays.

use futures::future::BoxFuture;
use redrive_topology::finding::Finding;

use super::error::{BrokerError, ErrorSource};

/// The key with which a read gets all records.
pub const ALL_KEYS: &str = "";

/// Each record has a key by which a reader can filter.
pub trait RecordStream: Send + Sync {
    /// Declares the stream if it is missing, and returns when the broker has confirmed all records.
    fn append<'a>(
        &'a self,
        key: &'a str,
        records: Vec<Vec<u8>>,
    ) -> BoxFuture<'a, Result<(), RecordStreamError>>;

    /// Passes the records with this key to `visit`, the oldest first. It may pass other records too.
    fn read<'a>(
        &'a self,
        key: &'a str,
        visit: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>>;

    /// Whether the stream takes records.
    fn check(&self) -> BoxFuture<'_, Result<(), RecordStreamError>> {
        Box::pin(async move { self.append("", Vec::new()).await })
    }

    /// Whether the existing stream survives fewer failures than the dead letters on its broker.
    fn compare_durability(&self) -> BoxFuture<'_, Result<Option<Finding>, RecordStreamError>> {
        Box::pin(async { Ok(None) })
    }
}

#[derive(Debug, thiserror::Error)]
pub enum RecordStreamError {
    #[error(transparent)]
    Connection(#[from] BrokerError),
    #[error(transparent)]
    Client(ErrorSource),
    #[error("the broker refused a record")]
    Refused,
    #[error("the broker did not confirm them in time")]
    Unconfirmed,
    #[cfg(feature = "sqs")]
    #[error("SQS can't keep audit records: read them in the worker's log, or keep them on another broker")]
    Unsupported,
    #[error("there is no stream {stream:?} in the vhost {vhost:?}")]
    Missing { stream: &'static str, vhost: String },
}
