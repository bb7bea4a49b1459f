//! Change lists, on a model of RabbitMQ.

#![allow(clippy::unwrap_used)] // a test fails by panicking

mod auxiliary;
mod blocked;
mod cases;
mod changes;
mod damage;
mod drift;
mod edits;
mod golden;
mod import;
mod ownership;
mod properties;
mod rights;
mod rules;
mod scale;
mod source;
mod takeover;
mod unlisted_bindings;
mod validation;
mod versions;
