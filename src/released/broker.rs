//! The client for RabbitMQ.

pub use crate::brokers::address_guard::AddressGuard;
pub use crate::brokers::interface::BrokerError;
pub use crate::brokers::rabbitmq::*;

/// Errors of calls to a broker.
pub mod error {
    pub use crate::brokers::interface::{BrokerError, ErrorSource, ErrorSource as Cause};
}

/// The addresses to which Redrive may connect.
pub mod guard {
    pub use crate::brokers::address_guard::*;
}

/// Reads and replays of RabbitMQ's queues.
pub mod replay {
    pub use crate::brokers::rabbitmq::convert;
    pub use crate::brokers::rabbitmq::replay::{ReplayedQueue as ReplaySource, *};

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
}
