//! The messages and streams of NATS JetStream.

pub mod format;
pub mod outgoing;
pub(crate) mod timeline;
