//! The stream that keeps the audit records of all replays.

use async_trait::async_trait;

use super::error::{BrokerError, ErrorSource};

/// Each record has a key by which a reader can filter.
#[async_trait]
pub(crate) trait RecordStream: Send + Sync {
    /// Declares the stream if it is missing, and returns when the broker has confirmed all records.
    async fn append(&self, key: &str, records: Vec<Vec<u8>>) -> Result<(), RecordStreamError>;

    /// Passes the records with this key to `visit`, the oldest first. It may pass other records too.
    async fn read(&self, key: &str, visit: &mut (dyn FnMut(Vec<u8>) + Send))
    -> Result<(), RecordStreamError>;

    /// Whether the stream takes records.
    async fn check(&self) -> Result<(), RecordStreamError> {
        self.append("", Vec::new()).await
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RecordStreamError {
    #[error(transparent)]
    Connection(#[from] BrokerError),
    #[error(transparent)]
    Client(ErrorSource),
    #[error("the broker refused a record")]
    Refused,
    #[error("the broker did not confirm them in time")]
    Unconfirmed,
    #[error("there is no stream {stream:?} in the vhost {vhost:?}")]
    Missing { stream: &'static str, vhost: String },
}
