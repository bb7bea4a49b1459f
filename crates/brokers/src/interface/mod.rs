//! What every broker provides. Replays, surveys, recovery, restores, the commands and the console use nothing else.
//!
//! An implementation reads, publishes, settles and counts, and knows which settings of its product lose messages.
//! Selection, plans, pace, the replay guard, archives and audit records are written once, above this interface. The
//! tests in `tests/internal/contract` state the guarantees that each implementation must give.
//!
//! Declaring retry queues is not part of it: the topology is RabbitMQ's.
//!
//! Methods return a `BoxFuture`. With the lifetime bounds that `async_trait` adds, the compiler would prove again for each
//! method that the types of a broker's client are `Send`, which slows every build.

mod append;
#[cfg_attr(not(feature = "nats"), allow(dead_code))]
mod collector;
mod error;
mod leased_queues;
mod ledger;
mod plan_check;
mod queue;
mod record_logs;
mod record_stream;
mod run_marks;
mod scan;
mod scan_error;
mod session;
mod storage;
mod topics;
mod transfer;

use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::originals::OriginalsState;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
pub use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::message::Message;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;
use redrive_topology::outage::QueueOutage;
use redrive_topology::routes::roles::QueueRoutes;
use serde::{Deserialize, Serialize};

pub use self::append::{
    AppendedMessage, BatchReceipt, ContentRefusal, QueueLock, QueueRoom, QueueWriteError, QueueWriter,
    UnpublishableMessage, WriteOutcome,
};
pub use self::collector::{
    CollectorCounts, CollectorSpec, DeadLetterCollector, StreamAction, StreamChange, StreamComparison,
    StreamDeletion, StreamDeletionMode,
};
#[cfg(feature = "nats")]
pub(crate) use self::collector::{CollectorReport, StreamReservation};
pub use self::error::{BrokerError, ErrorSource, RefusedLogin, ReplyCode};
pub use self::leased_queues::LeasedQueues;
#[cfg(feature = "kafka")]
pub(crate) use self::ledger::LoggedEvent;
pub use self::ledger::{LedgerState, LoggedMessage, ReopenOutcome};
pub use self::plan_check::{PlanCheck, PlanFacts, PlanFindings};
pub(crate) use self::queue::PeekedMessages;
pub use self::queue::{
    DeadLetterQueue, LockPolicy, MAX_PEEK_BYTES, MAX_PEEK_MESSAGES, OpenOptions, PipelineClaim,
    PipelineOwner, QueueState, QueueSurroundings,
};
pub use self::record_logs::{RecordLogs, RecordVisitor};
pub use self::record_stream::{ALL_KEYS, RecordStream, RecordStreamError};
pub use self::run_marks::{RunMarkPlace, RunMarks};
pub use self::scan::{CoveredScan, MessageVisitor, ReadResult, ScanSink};
pub use self::scan_error::ScanError;
pub use self::session::{
    CountedQueue, Delivered, PendingPublish, Published, ReadCommand, Requeue, SessionEnded, SessionOutput,
    SessionSignal, TransferSession,
};
pub use self::storage::BrokerStorage;
pub use self::topics::DeadLetterTopics;
pub use self::transfer::{ExitWatch, TargetCheck, TargetReport, Transfer, TransferFacts};

pub(crate) const ORIGINALS_CONNECTION: &str = "redrive originals";

/// One broker, as one user reaches it. It connects when a method needs that.
///
/// A queue is named by its vhost and its name. A broker without vhosts has a single one with an empty name.
pub trait Broker: QueueObserver {
    fn capabilities(&self) -> Capabilities;

    fn storage(&self) -> BrokerStorage<'_>;

    /// An id that another broker behind the same address would not have; `None` if the user may not read it.
    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>>;

    /// The name by which the broker knows the user.
    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>>;

    /// The vhosts in which the user has a permission.
    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>>;

    /// The queues of all those vhosts, without their routes.
    fn list_queues(&self) -> BoxFuture<'_, Result<Vec<ListedQueue>, BrokerError>> {
        Box::pin(async move {
            let discovered = self.discover("").await?.into_iter();
            Ok(discovered
                .map(|queue| ListedQueue { vhost: queue.vhost, name: queue.name, messages: queue.messages })
                .collect())
        })
    }

    /// The queues of a vhost, with their roles and routes.
    fn discover<'a>(&'a self, vhost: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>>;

    /// As [`Self::discover`], for one queue. `None` if it does not exist.
    fn discover_queue<'a>(
        &'a self,
        vhost: &'a str,
        name: &'a str,
    ) -> BoxFuture<'a, Result<Option<DiscoveredQueue>, BrokerError>> {
        Box::pin(async move { Ok(self.discover(vhost).await?.into_iter().find(|queue| queue.name == name)) })
    }

    /// The depth of each queue of a vhost whose depth is known. It can be much cheaper than [`Self::discover`].
    fn count_queues<'a>(
        &'a self,
        vhost: &'a str,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        Box::pin(async move {
            let discovered = self.discover(vhost).await?.into_iter();
            Ok(discovered.filter_map(|queue| Some((queue.name, queue.messages?.try_into().ok()?))).collect())
        })
    }

    /// As [`Self::count_queues`], but it may leave out all other queues. A topic is counted by reading it.
    fn count_named_queues<'a>(
        &'a self,
        vhost: &'a str,
        _names: Vec<String>,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        self.count_queues(vhost)
    }

    /// The depths of a queue in the last ten minutes, the oldest first. Empty if the broker keeps none.
    fn depth_history<'a>(
        &'a self,
        _vhost: &'a str,
        _queue: &'a str,
    ) -> BoxFuture<'a, Result<Vec<EarlierDepth>, BrokerError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn has_queue<'a>(&'a self, vhost: &'a str, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>>;

    /// False only if the queue is known to exist without a consumer.
    fn may_have_consumers<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<bool, BrokerError>>;

    /// How far the consumers of a queue have got. `None` if it can't be counted for now.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing queue.
    fn read_position<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>>;

    /// The ready messages of a queue that no replay reads, or 0 if it was deleted. Waits some seconds for `expected`
    /// messages, which a reader may just have requeued.
    fn count_remaining<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        expected: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>>;

    /// Takes the lock on a queue, in order to read it. Safe to cancel.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] if another reader keeps the lock. A missing queue is no error.
    fn open<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>>;

    /// Repeats the checks of the plan, right before a worker moves its first message.
    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>>;

    /// Declares the exchange through which replayed messages reach `queue` with their routing key. Returns why the
    /// exchange still can't be used.
    fn declare_replay_exchange<'a>(
        &'a self,
        _vhost: &'a str,
        _exchange: &'a str,
        _queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, BrokerError>> {
        Box::pin(async move { Ok(Some(format!("{} has no exchanges", self.capabilities().words.product))) })
    }

    /// The samples in the queue of recent errors. No check protects them, so the read waits for no statistics.
    fn read_recent_errors<'a>(
        &'a self,
        _vhost: &'a str,
        _name: &'a str,
        _options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Vec<Message>, ScanError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Connects in order to append messages to a queue. The broker shows the connection as `purpose`.
    fn open_writer<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        purpose: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>>;

    /// Checks that this user can keep originals of the dead letters of `dlq` in a queue, and measures it. With `declares`,
    /// it first declares what Redrive's own place lacks, except objects of a pipeline's topology.
    fn check_originals<'a>(
        &'a self,
        vhost: &'a str,
        dlq: &'a str,
        place: &'a OriginalsPlace,
        declares: bool,
    ) -> BoxFuture<'a, Result<OriginalsState, BrokerError>>;

    /// As [`Self::open_writer`], for a place that has passed [`Self::check_originals`].
    fn open_originals<'a>(
        &'a self,
        vhost: &'a str,
        place: &'a OriginalsPlace,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        self.open_writer(vhost, &place.queue, ORIGINALS_CONNECTION)
    }

    /// The finished replays that the broker remembers for a pipeline.
    fn read_run_marks<'a>(&'a self, place: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>>;

    /// Replaces them.
    fn write_run_marks<'a>(
        &'a self,
        place: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>>;

    /// As [`Self::open`], for a writer that must keep readers out and does not read.
    fn lock<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>>;
}

/// Counts that need no lock and no permission to read messages. They can be some seconds old.
pub trait QueueObserver: Send + Sync {
    /// The ready and unacknowledged messages; `None` if the broker does not report them.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] for a missing queue.
    fn count_messages<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>>;

    /// What the consumers and publishers of a queue have done.
    fn read_activity<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>>;

    /// The sum of [`Self::count_messages`] for the queues that exist; `None` if one count is unknown.
    fn count_all<'a>(
        &'a self,
        vhost: &'a str,
        queues: &'a BTreeSet<String>,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(async move {
            let counts =
                futures::future::join_all(queues.iter().map(|queue| self.count_messages(vhost, queue)));
            let mut total = Some(0);
            for count in counts.await {
                if let Some(count) = unless_missing(count)? {
                    total = total.zip(count).map(|(total, count)| total + count);
                }
            }
            Ok(total)
        })
    }
}

/// `None` if the object of a call does not exist.
pub fn unless_missing<T>(result: Result<T, BrokerError>) -> Result<Option<T>, BrokerError> {
    match result {
        Err(BrokerError::NotFound { .. }) => Ok(None),
        result => result.map(Some),
    }
}

/// The counters of a queue. They start again when the broker restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ClientActivity {
    pub ready: u64,
    /// The messages that consumers hold unacknowledged.
    pub held: u64,
    pub delivered: u64,
    pub acknowledged: u64,
    pub published_per_second: f64,
}

/// A queue and its depth.
#[derive(Clone, Debug, Deserialize)]
pub struct ListedQueue {
    /// Its vhost.
    pub vhost: String,
    /// Its name.
    pub name: String,
    /// Ready and unacknowledged messages; `None` if the broker doesn't report them.
    pub messages: Option<i64>,
}

/// A sample of a queue's depth. It has an age and no time, because the broker's clock can differ.
pub struct EarlierDepth {
    pub age: Duration,
    pub depth: u64,
}

/// A queue and its role.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DiscoveredQueue {
    pub vhost: String,
    pub name: String,
    /// `None` if the queue is unavailable.
    pub messages: Option<i64>,
    /// The stopped nodes that make it unavailable.
    #[serde(skip)]
    pub outage: Option<QueueOutage>,
    pub is_dead_letter_queue: bool,
    /// Whether the broker shows that an operator's pipeline uses it, in any namespace or cluster.
    #[serde(skip)]
    pub has_pipeline: bool,
    /// The depth at which it is full. For a limit in bytes, this is an estimate.
    #[serde(skip)]
    pub capacity: Option<i64>,
    /// The age at which the broker deletes every message, if it always sets one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retention_seconds: Option<u64>,
    #[serde(flatten)]
    pub routes: QueueRoutes,
}
