//! What every broker provides.

mod error;
mod scan_error;

pub(in crate::brokers) use self::error::TOKEN_USER;
pub use self::error::{BrokerError, ErrorSource};
pub use self::scan_error::ScanError;
