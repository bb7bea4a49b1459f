//! The messages of NATS JetStream, and the settings with which a stream loses them.

pub mod format;
pub mod losses;
pub mod target;
