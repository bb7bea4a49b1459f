//! Recovery: replays that the operator creates by itself, and the circuit breaker that pauses retries meanwhile.
//!
//! All times are milliseconds since 1970.

pub mod count;
pub mod retry_breaker;
pub mod signs;
pub mod timing;
pub mod traffic;
