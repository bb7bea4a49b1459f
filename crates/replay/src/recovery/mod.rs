//! Recovery: replays that the operator creates by itself, and the circuit breaker that pauses retries meanwhile.
//!
//! Known limits: fewer than `TEST_MESSAGES` replayed messages that fail under load are no overload. If live messages
//! fail under load but their retries succeed, that shows only if replayed messages pass the same retry queues. Recovery
//! takes longer while half of all calls fail, or the work queue has a backlog.

pub mod adaptive;
pub mod attempt_memory;
pub mod count;
mod health;
pub mod retry_breaker;
pub mod timing;
pub mod traffic;
pub mod undated;
pub mod usual_traffic;
