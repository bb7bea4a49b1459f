//! A broker's part of a run that moves messages.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::exits::{RouteOutages, RunDepth, TargetExits, UnverifiedExits};
use redrive_replay::nats::target::DeliveredSubject;
use redrive_replay::plan::full_queue::FullQueueRisk;
pub use redrive_replay::policy::TargetReport;
use redrive_replay::results::progress::QueuePosition;

use super::error::BrokerError;
use super::session::{SessionOutput, TransferSession};

/// A checked route from the replayed queue to the target. It outlasts lost connections.
pub trait Transfer: TargetCheck {
    fn facts(&self) -> &TransferFacts;

    /// `None` for a discard.
    fn exits(&self) -> Option<&dyn ExitWatch>;

    /// How long a message that fails on every attempt takes to be a dead letter again, if the target's settings say so.
    /// A failure that never reaches the replayed queue gives `None` too.
    fn failure_time(&self) -> Option<Duration> {
        None
    }

    /// Reports that an earlier worker of the run may have moved messages.
    fn resume(&self) {}

    /// How far consumers have got with the messages of this run, in the target or in one of its retry queues. `None` if
    /// the transfer knows no more than `Broker::read_position`.
    fn read_position<'a>(
        &'a self,
        _queue: &'a str,
    ) -> Option<BoxFuture<'a, Result<QueuePosition, BrokerError>>> {
        None
    }

    /// Whether the broker would accept this message, as far as is known by now.
    fn can_publish(&self, message: &Outgoing) -> bool;

    /// Connects. The session reports its deliveries, confirms and its end to `output`.
    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>>;
}

/// The check that a run repeats while its messages move.
pub trait TargetCheck: Send + Sync {
    /// Counts the target, and finds out how many messages its exits permit. The session can belong to another transfer
    /// from the same queue.
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>>;
}

/// The result of the checks before the start.
#[derive(Clone, Debug, Default)]
pub struct TransferFacts {
    /// Why an object forbids the start, with the remedy.
    pub refusal: Option<String>,
    pub full_queue: Option<FullQueueRisk>,
    /// Whether duplicates can push out only their own originals, if the run skips no message.
    pub is_safe_from_head: bool,
    /// The queues that the target reaches now.
    pub routes: Vec<String>,
    /// The subject with which the consumer would get the messages now. `None` on a broker without subjects.
    pub subject: Option<DeliveredSubject>,
    /// The queues of the settings, with the current routes.
    pub queues: PipelineQueues,
    /// The maximum size of a message's properties and headers, in bytes; 0 for no limit.
    pub max_header_size: u32,
    /// The time after which the broker takes unacknowledged messages back.
    pub consumer_timeout: Option<Duration>,
    /// Whether requeued messages line up behind earlier requeued ones, so that only a read of all of them keeps the order.
    pub appends_requeued: bool,
    /// How many consumers of one session may hold messages.
    pub channels: u16,
    /// The exchange through which messages keep their routing key, if they can.
    pub replay_exchange: Option<String>,
}

/// Keeps the exits of a target current while messages move.
pub trait ExitWatch: Send + Sync {
    /// The exits by the last read.
    fn current(&self) -> TargetExits;

    /// The exits that moved messages may have taken unseen. Call it only after a move.
    fn unverified(&self) -> UnverifiedExits;

    /// The queues of the run that are down, by the last read.
    fn outages(&self) -> RouteOutages {
        RouteOutages::default()
    }

    /// Whether the replayed queue may have brought back the originals of any moved messages.
    fn may_have_leftovers(&self) -> bool {
        false
    }

    /// Adds a message that is about to move to the target.
    fn add(&self, message: &Outgoing);

    /// Adds a message that is about to move to the queue for messages that were replayed too often.
    fn add_over_limit(&self);

    /// From now on, permits only as many messages as the replayed queue has room for.
    fn reserve_duplicate_room(&self);

    /// Changes when a message is added that earlier permits don't cover.
    fn revision(&self) -> u64;

    /// Reads the settings of the target again.
    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>>;
}
