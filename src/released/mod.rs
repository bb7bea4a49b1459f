//! The public names of released versions that have moved or were replaced. Each leads to today's code.
//!
//! Nothing in the crate calls them. Where a released path lies in another module, that module has one hidden re-export.

pub(crate) mod aliases;
pub mod broker;
pub(crate) mod built_in_frameworks;
mod circuit_breaker;
pub mod drain;
pub(crate) mod drift;
mod engine;
pub(crate) mod preflight;
pub(crate) mod queue_troubles;
pub(crate) mod recovery;
mod renamed;
pub(crate) mod replay_run;
pub(crate) mod retry_counters;
