//! Reads, declares and deletes the streams of one pipeline.

pub(super) mod declaration;
pub(super) mod deletion;
mod mirror;
pub(super) mod snapshot;
