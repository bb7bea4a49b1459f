//! The differences between the versions of RabbitMQ. No other module compares version numbers.

use super::model::QueueType;
use super::observed::BrokerFacts;

/// Major, minor, patch.
pub type VersionNumbers = (u32, u32, u32);

/// Earlier releases choose a quorum queue's policy by other rules, and those before 3.8.10 report no alarms.
const OLDEST: VersionNumbers = (3, 8, 13);

/// 3.13.0 added the headers `x-last-death-*`, and 3.13.7 the Raft states of a queue in the management API.
const OLDEST_MANAGED: VersionNumbers = (3, 13, 7);

/// The version of a product that is not based on RabbitMQ.
pub const NOT_RABBITMQ: VersionNumbers = (0, 0, 0);

const DELAYED_RETRY: VersionNumbers = (4, 3, 1);

/// A delivery limit that no message reaches. It fits the 32-bit integers of client libraries.
pub(crate) const UNREACHABLE_LIMIT: i64 = 2_000_000_000;

/// The release that represents a series such as 4.3: its first release with all features that Redrive uses.
pub fn release_of_series(major: u32, minor: u32) -> VersionNumbers {
    let mut releases = [OLDEST, OLDEST_MANAGED, DELAYED_RETRY].into_iter();
    releases.find(|release| (release.0, release.1) == (major, minor)).unwrap_or((major, minor, 0))
}

/// Whether the management API has the Raft states of a quorum queue.
pub fn reports_raft_states(version: VersionNumbers) -> bool {
    version >= OLDEST_MANAGED
}

pub(crate) fn is_mirroring_key(key: &str) -> bool {
    key.starts_with("ha-")
}

/// Whether a queue ignores every policy with this key (`capabilities/0` of `rabbit_quorum_queue` and
/// `rabbit_classic_queue`).
pub(crate) fn skips_policy_with(version: VersionNumbers, kind: QueueType, key: &str) -> bool {
    use QueueType::{Classic, Quorum};
    match (kind, key) {
        (Classic | Quorum, "max-age" | "stream-max-segment-size-bytes" | "initial-cluster-size")
        | (Classic | Quorum, "selector-fields" | "selector-field-max-bytes")
        | (Quorum, "queue-mode" | "max-priority" | "queue-master-locator") => true,
        (Quorum, "message-ttl" | "queue-leader-locator") => version < (3, 10, 0),
        (Quorum, key) => is_mirroring_key(key),
        (Classic, "delivery-limit" | "dead-letter-strategy") => version >= (3, 10, 0),
        (Classic, "max-in-memory-length" | "max-in-memory-bytes" | "target-group-size") => {
            version >= (3, 12, 7)
        }
        (Classic, "queue-leader-locator") => version < (4, 0, 0),
        _ => false,
    }
}

/// Whether a new queue may get a policy that it would otherwise ignore. `rabbit_policy:set/1` of 3.9.9 looks up the
/// type of a queue that does not exist yet, and that of 3.10.8 doesn't.
pub(crate) fn may_declare_with_any_policy(version: VersionNumbers) -> bool {
    version < (3, 10, 8)
}

impl BrokerFacts {
    /// Why the broker is too old for a pipeline, if it is.
    pub(crate) fn why_too_old(&self, is_external: bool) -> Option<String> {
        let text = |(major, minor, patch): VersionNumbers| format!("{major}.{minor}.{patch}");
        let oldest = if is_external { OLDEST } else { OLDEST_MANAGED };
        let lack = match self.version {
            NOT_RABBITMQ => return (!is_external).then(|| "managed pipelines need RabbitMQ".to_owned()),
            version if version >= oldest => return None,
            version if version < OLDEST => {
                return Some(format!("RabbitMQ {} is too old: use {} or newer", text(version), text(oldest)));
            }
            (3, 13, _) => "does not report whether a new quorum queue works",
            _ => "does not write the headers x-last-death-*, by which Redrive routes failed messages",
        };
        Some(format!(
            "RabbitMQ {} {lack}: upgrade it to {} or newer, or use an existing dead-letter queue with \
             deadLetter.ownership External",
            text(self.version),
            text(oldest)
        ))
    }

    /// The feature flag without which 3.13 may mistake a retry for a dead-letter cycle. The upgrade to 4 requires it
    /// anyway.
    pub fn required_feature_flag(&self) -> Option<&'static str> {
        (OLDEST_MANAGED..(4, 0, 0)).contains(&self.version).then_some("message_containers_deaths_v2")
    }

    /// Whether quorum queues have a delivery limit by default, which a negative limit switches off. Before 4.0 a
    /// negative limit acts like 0.
    pub(crate) fn limits_deliveries_by_default(&self) -> bool {
        self.version >= (4, 0, 0)
    }

    /// The delivery limit of a queue that must keep its messages. Without one it would get 20 in the upgrade to 4.
    pub(crate) fn unlimited_deliveries(&self) -> i64 {
        if self.limits_deliveries_by_default() { -1 } else { UNREACHABLE_LIMIT }
    }

    /// Whether policies can mirror classic queues.
    pub(crate) fn has_mirrored_queues(&self) -> bool {
        self.version < (4, 0, 0)
    }

    /// Whether a message's delivery count carries over between queues (4.3 and newer) instead of restarting in
    /// each.
    #[must_use]
    pub fn counts_deliveries_across_queues(&self) -> bool {
        self.version >= (4, 3, 0)
    }

    /// Whether the broker may store its objects in Mnesia, which 4.3 has removed.
    #[must_use]
    pub fn may_use_mnesia(&self) -> bool {
        self.version < (4, 3, 0)
    }

    /// Whether classic queues have a consumer timeout. See the release notes of 4.3.0, and
    /// `rabbit_classic_queue:capabilities/0`.
    pub(crate) fn has_classic_consumer_timeout(&self) -> bool {
        self.version < (4, 3, 0)
    }

    /// Whether `max-length-bytes` of a quorum queue covers properties and headers, in addition to bodies.
    pub fn limits_header_bytes(&self) -> bool {
        self.version >= (4, 3, 0)
    }

    /// Whether policies may carry delayed-retry keys (4.3.1 and newer).
    #[must_use]
    pub fn has_delayed_retry(&self) -> bool {
        self.version >= DELAYED_RETRY
    }
}

/// Differences that matter to a read.
impl BrokerFacts {
    /// Whether the effects of a read are known for this version.
    pub(crate) fn has_known_reads(&self) -> bool {
        (OLDEST..(5, 0, 0)).contains(&self.version)
    }

    /// Whether it is newer than the versions whose arguments `read_safety` lists.
    pub(crate) fn may_have_new_arguments(&self) -> bool {
        self.version >= (4, 4, 0)
    }

    /// Whether quorum queues support `overflow`. Otherwise they always drop their oldest messages.
    pub(crate) fn has_quorum_overflow(&self) -> bool {
        self.version >= (3, 8, 10)
    }

    /// Whether quorum queues have a delayed retry, at least by arguments.
    pub(crate) fn can_delay_requeues(&self) -> bool {
        self.version >= (4, 3, 0)
    }

    /// Whether the consumer of a quorum queue may set its own timeout.
    pub fn has_timeout_per_consumer(&self) -> bool {
        self.version >= (4, 3, 0)
    }
}
