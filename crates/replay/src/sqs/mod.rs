//! The settings with which a queue of Amazon SQS loses messages.

pub mod checks;
pub mod routes;
