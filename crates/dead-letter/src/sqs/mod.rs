//! The messages of Amazon SQS.

pub mod format;
pub mod named_target;
pub(crate) mod outgoing;
