//! Errors of reading a queue.

use redrive_replay::selection::ExpressionError;

use super::error::BrokerError;

/// Why a queue can't be scanned.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ScanError {
    /// The queue was deleted, or its node went down.
    #[error("the queue {queue:?} ended the read: it was deleted, or its node stopped")]
    Ended {
        /// The queue.
        queue: String,
    },
    /// Another client has an exclusive consumer.
    #[error("another client consumes from {queue:?} exclusively: stop that consumer first")]
    Exclusive {
        /// The queue.
        queue: String,
    },
    /// Messages are ready, but none is delivered.
    #[error(
        "the queue {queue:?} has messages but delivers none: check for a single active consumer, or an overloaded broker"
    )]
    Stalled {
        /// The queue.
        queue: String,
    },
    /// The queue does not exist.
    #[error("there is no queue {queue:?}")]
    Missing {
        /// The queue.
        queue: String,
    },
    /// Too few of its nodes are running.
    #[error("the queue {queue:?} does not answer: wait until its nodes are running again")]
    Unavailable {
        /// The queue.
        queue: String,
    },
    /// The caller has cancelled the scan. All messages are requeued in order.
    #[error("the scan was cancelled")]
    Cancelled,
    /// The code that examines the messages has panicked, or a stream can't be read.
    #[error("{0}")]
    Failed(String),
    /// Its settings forbid reading it.
    #[error("{0}")]
    Unsafe(String),
    /// Any other broker error.
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

impl From<ExpressionError> for ScanError {
    fn from(error: ExpressionError) -> Self {
        Self::Failed(error.to_string())
    }
}

impl ScanError {
    /// The error for a panic of the code that examines messages.
    pub fn panicked() -> Self {
        Self::Failed("Redrive failed on one of the messages: please report this with its log".to_owned())
    }

    /// Whether a later scan can succeed without a change of the queue's settings or messages.
    #[must_use]
    pub fn can_pass(&self) -> bool {
        match self {
            Self::Broker(error) => error.can_pass(),
            Self::Ended { .. } | Self::Exclusive { .. } | Self::Stalled { .. } | Self::Unavailable { .. } => {
                true
            }
            Self::Missing { .. } | Self::Cancelled | Self::Failed(_) | Self::Unsafe(_) => false,
        }
    }
}
