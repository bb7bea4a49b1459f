//! Released items that were replaced. Only `redrive`'s re-exports and tests use them.

pub mod built_in_frameworks;
pub mod circuit_breaker;
pub mod drain;
mod engine;
pub mod preflight;
pub mod recovery;
mod renamed;
pub mod retry_counters;
