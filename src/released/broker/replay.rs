//! Reads and replays of RabbitMQ's queues.

mod run;

pub use self::run::{Assignment, Journal, run};
pub use crate::brokers::rabbitmq::convert;
pub use crate::brokers::rabbitmq::replay::{ReplayedQueue, ReplayedQueue as ReplaySource, lock, preflight};
pub use crate::replay::classifier::MessageClassifier;
pub use crate::replay::run::ReplayControls;
pub use crate::replay_worker::transfer::{MovedMessage, RunReport};

/// The read of a queue, without its lock and its checks.
pub mod queue_read {
    pub use crate::brokers::interface::ScanError;
    pub use crate::brokers::rabbitmq::replay::queue_read::QueueRead;
}

#[doc(hidden)]
pub mod examine {
    pub use super::queue_read::{QueueRead as Examination, ScanError as ExamineError};
    pub use super::scanner::CONSUMER_TIMEOUT as HOLD;
}

pub mod returns;
pub mod scanner;
