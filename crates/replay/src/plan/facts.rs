//! The facts about the broker that the preflight checks need.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_topology::read_safety::ReadFacts;

/// How long a consumer may hold a message by default.
const DEFAULT_CONSUMER_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// The type of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueKind {
    /// A quorum queue.
    Quorum,
    /// A classic queue.
    Classic,
    /// A stream.
    Stream,
}

/// A queue with its effective settings, from arguments and policies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueFacts {
    /// Its name.
    pub name: String,
    /// Its type.
    pub kind: QueueKind,
    /// Whether it is available.
    pub available: bool,
    /// Whether it is exclusive to one connection.
    pub exclusive: bool,
    /// Whether one consumer at a time is active.
    pub single_active_consumer: bool,
    /// Its delivery limit; `None` for the broker's default, a negative number for no limit. A classic queue has none.
    pub delivery_limit: Option<i64>,
    /// How to lift that limit, as the end of a sentence.
    pub delivery_limit_remedy: String,
    /// Its consumers; `None` if the broker did not report them.
    pub consumers: Option<u64>,
    /// Ready messages; `None` if the broker did not report them.
    pub ready: Option<u64>,
    /// The maximum number of messages.
    pub max_length: Option<i64>,
    /// The maximum size in bytes.
    pub max_length_bytes: Option<i64>,
    /// Whether it refuses publishes when it is full, instead of dropping the oldest messages.
    pub rejects: bool,
    /// Its message TTL in milliseconds.
    pub message_ttl: Option<i64>,
    /// How long a consumer may hold a message; `None` for the broker's default.
    pub consumer_timeout: Option<Duration>,
}

impl QueueFacts {
    /// Lists of queues show an unknown type as a stream, so that Redrive declares nothing on it. A reader treats it as
    /// a classic queue.
    pub fn correct_unknown_type(&mut self, read: &ReadFacts) {
        if self.kind == QueueKind::Stream && !read.is_stream {
            self.kind = QueueKind::Classic;
        }
    }
}

/// An exchange that a run publishes to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExchangeFacts {
    /// Its name.
    pub name: String,
    /// Whether it is internal, so that clients can't publish to it.
    pub internal: bool,
    /// Its alternate exchange.
    pub alternate: Option<String>,
}

/// The queues that a publish reaches.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Routes {
    /// The queues by name; `None` for a queue that no longer exists.
    pub queues: BTreeMap<String, Option<QueueFacts>>,
    /// Why there may be other queues, such as an exchange that routes by headers or differently for each message.
    pub unknown: Option<String>,
}

/// The facts about a run's target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetFacts {
    /// A queue, through the default exchange; `None` where it does not exist.
    Queue(String, Option<QueueFacts>),
    /// An exchange; `None` where it does not exist.
    Exchange(String, Option<ExchangeFacts>, Routes),
    /// The origin exchanges that messages may be published to; only those that exist.
    Origin(Vec<ExchangeFacts>),
    /// No target: the messages are discarded.
    Discard,
}

impl TargetFacts {
    /// The queues that are reached, as far as they are known.
    #[must_use]
    pub fn reached(&self) -> Vec<&QueueFacts> {
        match self {
            Self::Queue(_, queue) => queue.iter().collect(),
            Self::Exchange(_, _, routes) => routes.queues.values().flatten().collect(),
            Self::Origin(_) | Self::Discard => Vec::new(),
        }
    }

    /// The names of the queues that are reached.
    #[must_use]
    pub fn routes(&self) -> Vec<String> {
        match self {
            Self::Queue(name, queue) => queue.iter().map(|_| name.clone()).collect(),
            Self::Exchange(_, _, routes) => routes.queues.keys().cloned().collect(),
            Self::Origin(_) | Self::Discard => Vec::new(),
        }
    }
}

/// The facts that the preflight checks evaluate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightFacts {
    /// The replayed queue's name.
    pub from: String,
    /// The replayed queue; `None` if it does not exist.
    pub from_queue: Option<QueueFacts>,
    /// The target.
    pub target: TargetFacts,
    /// The queue for messages replayed too often, if one is configured.
    pub limit_queue: Option<(String, Option<QueueFacts>)>,
    /// The alarms in effect.
    pub alarms: Vec<String>,
    /// Whether consumers of quorum queues may set their own timeout (4.3 and newer).
    pub own_timeout: bool,
    /// The largest frame of a connection; zero for no limit.
    pub frame_max: u32,
    /// Whether clients with AMQP 1.0 are connected to the vhost, as far as Redrive's user can see.
    pub has_amqp10_clients: bool,
}

impl PreflightFacts {
    /// Whether the consumer of the replayed queue may set its own consumer timeout: a classic queue refuses that.
    #[must_use]
    pub fn takes_timeout(&self) -> bool {
        self.own_timeout && self.from_queue.as_ref().is_some_and(|queue| queue.kind == QueueKind::Quorum)
    }

    /// The first queue of the run that is unavailable. It may recover.
    #[must_use]
    pub fn unavailable_queue(&self) -> Option<&str> {
        let mut queues = self.from_queue.iter().chain(self.target.reached());
        queues.find(|queue| !queue.available).map(|queue| queue.name.as_str())
    }

    /// The consumer timeout of the replayed queue, as far as it is visible. `None` from 4.3 on, where the consumer of a
    /// quorum queue sets its own timeout, and classic queues have no timeout (release notes of 4.3.0). A timeout in the
    /// broker's configuration file is not visible: if it is shorter, the broker closes the channel, and the run starts
    /// to read again.
    #[must_use]
    pub fn consumer_timeout(&self) -> Option<Duration> {
        let set = self.from_queue.as_ref().and_then(|queue| queue.consumer_timeout);
        (!self.own_timeout).then(|| set.unwrap_or(DEFAULT_CONSUMER_TIMEOUT))
    }
}
