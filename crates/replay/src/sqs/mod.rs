//! The messages of Amazon SQS, and the settings with which a queue loses them.

pub mod checks;
pub mod format;
pub mod message_groups;
pub mod routes;
