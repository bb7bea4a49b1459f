//! Errors of the ledger.

use std::io;
use std::path::PathBuf;

use super::offset_set::TooManyOffsets;
use crate::interface::{BrokerError, ScanError};

#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error(transparent)]
    TooLarge(#[from] TooManyOffsets),
    #[error("the ledger file {path:?} can't be used: {source}")]
    File { path: PathBuf, source: io::Error },
    /// With the refusal of the ledger's status.
    #[error("{0}")]
    Unusable(String),
    #[error(
        "the ledger {0:?} was deleted or replaced since the plan was made, so records could be replayed twice: make a new replay"
    )]
    LedgerReplaced(String),
    #[error("the topic {0:?} was deleted and created again since the plan was made: make a new replay")]
    TopicReplaced(String),
}

impl LedgerError {
    pub fn in_use(topic: &str) -> Self {
        BrokerError::InUse { action: format!("claim the topic {topic:?} for this replay") }.into()
    }
}

impl From<LedgerError> for BrokerError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Broker(error) => error,
            // The one variant that waits for an administrator, and adds no words of its own.
            other => Self::QuotaExceeded { action: "use the ledger".to_owned(), reason: other.to_string() },
        }
    }
}

impl From<LedgerError> for ScanError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Broker(_) | LedgerError::Unusable(_) => Self::Broker(error.into()),
            lasting => Self::Failed(lasting.to_string()),
        }
    }
}
