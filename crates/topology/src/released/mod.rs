//! Released items that were replaced. Only `redrive`'s re-exports and tests use them.

pub mod changes;
pub mod drift;
pub mod mismatch;
pub mod queue_troubles;
mod renamed;
