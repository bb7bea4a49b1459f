//! Recovery: replays that the operator creates by itself, and the circuit breaker that pauses retries meanwhile.
//!
//! All times are milliseconds since 1970.

pub mod adaptive;
pub mod count;
mod health;
pub mod retry_breaker;
pub mod timing;
pub mod traffic;
pub mod undated;
pub mod usual_traffic;
