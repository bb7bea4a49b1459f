//! NATS JetStream. It has no dead-letter queue, so the [`collector`] copies a consumer's failed messages to a stream.
//!
//! The dead-letter queue is named `STREAM/CONSUMER`, and its work queue `STREAM.CONSUMER`. Only [`client`] uses
//! async-nats. `replay::nats` has the names and the formats.

pub(super) mod audit_stream;
pub(crate) mod broker;
mod claim;
pub(crate) mod client;
mod collector;
mod credentials;
mod dead_letters;
mod discovery;
pub mod endpoint;
mod originals;
mod plan_check;
mod position;
mod queue;
mod reader;
mod room;
mod session;
mod streams;
mod target_watch;
mod transfer;
mod writer;

pub use self::broker::Nats;
