//! All queue arguments and policy keys that RabbitMQ 3.8 to 4.3, the draft of 4.4, and their bundled plugins act on.
//!
//! The lists are the union of the registered `policy_validator`s, of `rabbit_amqqueue:declare_args/0` and of each queue
//! type's `capabilities/0`. An argument is a key with the prefix `x-`. `versions` has the differences between versions.

pub(super) const QUEUE_TYPES: [&str; 3] = ["classic", "quorum", "stream"];

/// Keys whose values `ReadFacts` examines.
const EXAMINED: &[&str] = &[
    "delayed-retry-max",
    "delayed-retry-min",
    "delayed-retry-type",
    "delivery-limit",
    "max-length",
    "max-length-bytes",
    "overflow",
    "single-active-consumer",
];

/// Keys for which every value is safe: a read removes no message.
const HARMLESS: &[&str] = &[
    // A requeued message keeps its expiry time, and a read only postpones the expiry of the queue.
    "expires",
    "max-age",
    "message-ttl",
    // A timeout requeues the held messages.
    "consumer-disconnected-timeout",
    "consumer-timeout",
    // A read rejects nothing.
    "dead-letter-exchange",
    "dead-letter-routing-key",
    "dead-letter-strategy",
    // Order and storage.
    "max-in-memory-bytes",
    "max-in-memory-length",
    "max-priority",
    "queue-mode",
    "queue-version",
    "stream-filter-size-bytes",
    "stream-max-segment-size-bytes",
    // Replication.
    "ha-mode",
    "ha-params",
    "ha-promote-on-failure",
    "ha-promote-on-shutdown",
    "ha-sync-batch-size",
    "ha-sync-mode",
    "initial-cluster-size",
    "member-placement-tag",
    "queue-leader-locator",
    "queue-master-locator",
    "quorum-initial-group-size",
    "quorum-target-group-size",
    "target-group-size",
    // Only exchanges act on these.
    "alternate-exchange",
    "routing-key",
    "shards-per-node",
    // A consumer of an empty queue draws messages from its upstream queues. They are added, and none is lost.
    "federation-upstream",
    "federation-upstream-pattern",
    "federation-upstream-set",
];

pub(super) fn is_known_key(key: &str) -> bool {
    EXAMINED.contains(&key) || HARMLESS.contains(&key)
}
