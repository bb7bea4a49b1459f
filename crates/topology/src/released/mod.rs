//! Released items that were replaced. Only `redrive`'s re-exports and tests use them.

pub mod drift;
pub mod queue_troubles;
mod renamed;
