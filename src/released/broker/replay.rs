//! Reads and replays of RabbitMQ's queues.

mod run;

pub use redrive_replay::selection::classifier::MessageClassifier;
pub use redrive_replay::settings::ReplayControls;

#[allow(deprecated, reason = "the released path of the wrapper")]
pub use self::run::{Assignment, Journal, RunReport, run};
pub use crate::brokers::rabbitmq::convert;
pub use crate::brokers::rabbitmq::replay::{ReplayedQueue, ReplayedQueue as ReplaySource, lock, preflight};
pub use crate::replay_worker::transfer::MovedMessage;

#[doc(hidden)]
pub mod examine {
    pub use super::queue_read::{QueueRead as Examination, ScanError as ExamineError};
    pub use super::scanner::CONSUMER_TIMEOUT as HOLD;
}

pub mod queue_read;
pub mod returns;
pub mod scanner;
