//! A snapshot of a vhost, for listing exits.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::QueueType;
use redrive_topology::observed::{BrokerFacts, Observed, ObservedQueue};
use redrive_topology::queue_settings::QueueSettings;
use redrive_topology::routes::DeadLetterRoute;

/// The broker's statistics of a queue, which are some seconds old. `None` is a value that it has not reported.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueueStatistics {
    /// Ready and unacknowledged messages.
    pub messages: Option<u64>,
    /// The size of those messages.
    pub bytes: Option<u64>,
    pub ready: Option<u64>,
    pub unacknowledged: Option<u64>,
    pub consumers: Option<u64>,
    /// The maximum number of messages that the active consumers hold.
    pub prefetch: Option<u64>,
    /// Whether a consumer, or a client that polls, takes messages without acknowledging them.
    pub has_auto_acknowledgement: bool,
    /// The messages that consumers have finished since the broker started.
    pub handled: Option<u64>,
    /// The counters of all deliveries, and of the repeated ones. They stay at 0 without statistics.
    pub delivered: u64,
    pub redelivered: u64,
    /// The messages that consumers finish per second.
    pub handled_per_second: f64,
    /// The messages that they receive per second.
    pub delivered_per_second: f64,
    /// Whether a client polls the queue with `basic.get`.
    pub is_polled: bool,
    /// Whether the queue hides a requeued message for a while.
    pub has_delayed_retries: bool,
}

/// The declarations of a vhost, and the statistics of some of its queues.
#[derive(Clone, Debug)]
pub struct VhostState {
    pub(super) observed: Observed,
    pub(super) policies: PolicyIndex,
    /// `None` stands for any version from 4.0 on.
    broker: Option<BrokerFacts>,
    pub statistics: BTreeMap<String, QueueStatistics>,
}

impl VhostState {
    pub fn new(observed: Observed, broker: Option<BrokerFacts>) -> Self {
        Self { policies: PolicyIndex::of(&observed), observed, broker, statistics: BTreeMap::new() }
    }

    pub(super) fn is_quorum_queue(&self, name: &str) -> bool {
        self.observed.queues.get(name).is_some_and(|found| found.kind == QueueType::Quorum)
    }

    pub fn message_ttl(&self, queue: &str) -> Option<std::time::Duration> {
        self.queue(queue)?.message_ttl()
    }

    pub(super) fn queue<'a>(&'a self, name: &str) -> Option<VhostQueue<'a>> {
        let (name, declared) = self.observed.queues.get_key_value(name)?;
        Some(VhostQueue {
            name,
            declared,
            settings: QueueSettings::new(name, declared, &self.policies, self.broker.as_ref()),
            dead_letter_route: DeadLetterRoute::of(name, declared, &self.policies),
            counts_header_bytes: declared.kind == QueueType::Quorum
                && self.broker.as_ref().is_none_or(BrokerFacts::limits_header_bytes),
        })
    }

    /// The number of consumers, if the statistics have it.
    pub(super) fn consumers(&self, queue: &str) -> Option<u64> {
        self.statistics.get(queue)?.consumers
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LengthLimits {
    pub messages: Option<u64>,
    pub bytes: Option<u64>,
    pub counts_header_bytes: bool,
    pub drops_head: bool,
}

/// A queue with its effective settings.
pub(super) struct VhostQueue<'a> {
    pub(super) name: &'a str,
    pub(super) declared: &'a ObservedQueue,
    pub(super) settings: QueueSettings<'a>,
    pub(super) dead_letter_route: Option<DeadLetterRoute<'a>>,
    counts_header_bytes: bool,
}

impl VhostQueue<'_> {
    pub(super) fn message_ttl(&self) -> Option<Duration> {
        self.duration("message-ttl")
    }

    /// The time without consumers after which the broker deletes the queue.
    pub(super) fn expires(&self) -> Option<Duration> {
        self.duration("expires")
    }

    fn duration(&self, key: &str) -> Option<Duration> {
        self.settings.lowest(key).map(|millis| Duration::from_millis(millis.unsigned_abs()))
    }

    pub(super) fn limits(&self) -> Option<LengthLimits> {
        let messages = self.settings.lowest("max-length").map(i64::unsigned_abs);
        let bytes = self.settings.lowest("max-length-bytes").map(i64::unsigned_abs);
        messages.or(bytes)?;
        Some(LengthLimits {
            messages,
            bytes,
            counts_header_bytes: self.counts_header_bytes,
            drops_head: !self.settings.rejects(),
        })
    }
}
