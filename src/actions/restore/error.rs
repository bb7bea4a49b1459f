//! Why a restore does not start, or ends early.

use std::io;

use redrive_brokers::interface::{
    BrokerError, ContentRefusal, QueueWriteError, ScanError, UnpublishableMessage,
};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::ExportLineError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    #[error("the audit file of the restore can't be written: {0}")]
    Journal(#[source] std::io::Error),
    #[error("the export can't be read: {0}")]
    Unreadable(#[from] io::Error),
    #[error("line {0}: {1}")]
    InvalidLine(u64, #[source] ExportLineError),
    #[error("line {0}: {1}, and add --allow-edited; or add the line to --skip-lines")]
    Unpublishable(u64, #[source] UnpublishableMessage),
    #[error("line {0}: {1}. To restore the others, add the line to --skip-lines")]
    Unsendable(u64, #[source] ContentRefusal),
    #[error(
        "line {0}: the message has failed in another or an unknown work queue: restore it to its own pipeline"
    )]
    OtherWorkQueue(u64),
    #[error("line {0} was not exported from {1}: restore it to a broker of its own kind")]
    OtherProduct(u64, &'static str),
    #[error(transparent)]
    Incomplete(ExportLineError),
    #[error("the export has no message at or after line {0}")]
    Empty(u64),
    #[error("the file has no message with the fingerprint {0}, or its replay has not removed that message")]
    NoSuchFingerprint(Fingerprint),
    #[error("the justification is too long: write at most {} characters", super::MAX_JUSTIFICATION)]
    LongJustification,
    #[error("the file has become shorter")]
    Shortened,
    #[error("the vhost {vhost:?} has no queue {queue:?}")]
    MissingQueue { vhost: String, queue: String },
    #[error("{added} more messages may not fit. {limit}")]
    NoRoom { added: u64, limit: String },
    #[error("{0}")]
    Exit(String),
    #[error("a replay or another reader still has the queue's lock: wait until it has ended")]
    Locked,
    #[error("the connection with the queue's lock was lost")]
    LockLost,
    #[error("the restore was interrupted")]
    Interrupted,
    #[error(
        "line {0}: the body exceeds the broker's max_message_size: raise that limit, or add the line to --skip-lines"
    )]
    LargeBody(u64),
    #[error(transparent)]
    Write(QueueWriteError),
    #[error(transparent)]
    Broker(ScanError),
}

impl RestoreError {
    /// Whether its remedy is a flag of `redrive restore`.
    pub(crate) fn needs_flag(&self) -> bool {
        match self {
            Self::InvalidLine(_, error) | Self::Incomplete(error) => error.needs_flag(),
            Self::Unpublishable(..) | Self::Unsendable(..) | Self::LargeBody(_) => true,
            _ => false,
        }
    }
}

impl From<ScanError> for RestoreError {
    fn from(error: ScanError) -> Self {
        match error {
            ScanError::Cancelled => Self::Interrupted,
            ScanError::Broker(BrokerError::InUse { .. }) => Self::Locked,
            error => Self::Broker(error),
        }
    }
}

impl From<BrokerError> for RestoreError {
    fn from(error: BrokerError) -> Self {
        ScanError::Broker(error).into()
    }
}
