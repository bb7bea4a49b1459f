//! The settings with which a stream of NATS JetStream loses messages, and the collector's ledger.

pub mod backlog;
pub mod ledger;
pub mod losses;
pub mod rewinds;
pub mod target;
