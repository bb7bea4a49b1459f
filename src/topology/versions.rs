//! The differences between the versions of RabbitMQ. No other module compares version numbers.

use super::observed::BrokerFacts;

impl BrokerFacts {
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

    /// Whether policies may carry delayed-retry keys (4.3.1 and newer).
    #[must_use]
    pub fn has_delayed_retry(&self) -> bool {
        self.version >= (4, 3, 1)
    }
}
