//! How late the statistics of RabbitMQ's queues and channels are.

use std::time::Duration;

/// The default of `collect_statistics_interval`.
pub const STATISTICS_INTERVAL: Duration = Duration::from_secs(5);

/// After this time the statistics include an event.
pub const STATISTICS_DELAY: Duration = Duration::from_secs(6);

/// The same if one collection is missed.
pub const MAX_STATISTICS_DELAY: Duration = STATISTICS_INTERVAL.saturating_mul(2);
