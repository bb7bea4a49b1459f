//! The public names of released versions that have moved or were replaced. Each leads to today's code, and nothing in
//! the crate calls them.

pub mod broker;
mod engine;
mod renamed;
pub(crate) mod replay_run;
