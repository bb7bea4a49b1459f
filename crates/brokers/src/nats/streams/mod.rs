//! Reads, declares and deletes the streams of one pipeline.

pub(super) mod declaration;
pub(super) mod deletion;
pub(super) mod sizes;
pub(super) mod snapshot;
