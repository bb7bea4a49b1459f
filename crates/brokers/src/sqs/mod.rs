//! Amazon SQS. It has no peek and no lock: a read hides each message with a lease, and releases all at its end.
//!
//! A client reaches the queues of one account in one region, by their names. Only [`client`] uses the SDK of AWS.
//! `replay::sqs` has the formats of messages and the checks of queues.

pub(super) mod audit;
mod broker;
pub(crate) mod client;
pub mod credentials;
mod discovery;
pub mod endpoint;
mod kept_read;
mod leases;
mod plan_check;
mod queue;
mod reader;
mod session;
mod target_exits;
mod target_watch;
mod transfer;
mod writer;

pub use self::broker::Sqs;
