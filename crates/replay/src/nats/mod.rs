//! The messages of NATS JetStream, and the settings with which a stream loses them.

pub mod backlog;
pub mod format;
pub(crate) mod history;
pub mod losses;
pub mod origin;
pub mod outgoing;
pub mod target;
pub(crate) mod words;
