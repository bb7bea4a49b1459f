//! Dead letters on RabbitMQ: reads, the checks of a plan, and the connections of a transfer.
//!
//! [`scanner`] reads a queue without changing it. A transfer's `session` has one connection that reads and another one
//! that publishes, because an alarm blocks only publishers. Each has a task, and both are closed if one is lost.

mod channels;
mod confirms;
mod exit_check;
pub mod lock;
pub(super) mod originals;
mod other_clients;
mod pass_end;
mod plan_check;
pub mod preflight;
mod publisher;
mod queue_counter;
pub mod queue_read;
mod read_check;
mod reader;
mod recent_acks;
pub(super) mod recent_errors;
mod replay_exchange;
mod replayed_queue;
pub(crate) mod scanner;
mod session;
mod size_limit;
mod surroundings;
mod target_watch;
mod transfer;
mod unproven_acks;
mod vhost_routes;
mod writer_lock;

pub(super) use self::queue_counter::count_remaining;
pub use self::replayed_queue::ReplayedQueue;
pub(super) use self::surroundings::{declare_replay_exchange, has_pipeline};
pub(crate) use self::transfer::AmqpTransfer;
pub(super) use self::writer_lock::WriterLock;
