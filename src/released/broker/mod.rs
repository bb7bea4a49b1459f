//! The client for RabbitMQ.

pub mod replay;

pub use crate::brokers::address_guard::AddressGuard;
pub use crate::brokers::interface::{BrokerError, ListedQueue};
pub use crate::brokers::rabbitmq::*;

/// Errors of calls to a broker.
pub mod error {
    pub use crate::brokers::interface::{BrokerError, ErrorSource, ErrorSource as Cause};
}

/// The client of the management API.
pub mod management {
    pub use crate::brokers::rabbitmq::WriteSupervision;
    pub use crate::brokers::rabbitmq::management::*;
}

/// The addresses to which Redrive may connect.
pub mod guard {
    pub use crate::brokers::address_guard::*;
}
