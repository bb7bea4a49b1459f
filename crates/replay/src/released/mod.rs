//! Released items that were replaced, and wrappers that have only the released members of a type.
//! Only `redrive`'s re-exports and tests use them.

pub mod adaptive;
pub mod built_in_frameworks;
pub mod circuit_breaker;
pub mod drain;
pub mod engine;
pub mod export;
pub mod preflight;
pub mod recovery;
pub mod recovery_timing;
mod renamed;
pub mod retry_counters;
pub mod selection;
pub mod statistics;
