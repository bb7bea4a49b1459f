//! The messages of Amazon SQS, and the settings with which a queue loses them.

pub mod checks;
pub mod format;
pub mod named_target;
pub(crate) mod outgoing;
pub mod routes;
pub(crate) mod words;
