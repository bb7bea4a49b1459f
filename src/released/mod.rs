//! The public names of released versions that have moved or were replaced. Each leads to today's code.
//!
//! Nothing in the crate calls them. Where a released path lies in another module, that module has one hidden re-export.

pub(crate) mod aliases;
pub mod api;
pub mod broker;
pub(crate) mod cli;
mod renamed;
pub mod replay;
pub mod topology;
