//! Every threshold of recovery and of the adaptive pace, each with its reason.
//!
//! None is configurable. `docs/reference/recovery.md` and `docs/reference/replays.md` state the values that users
//! notice, so update those pages with a value.

use std::time::Duration;

use redrive_topology::statistics;

/// The interval between samples. The broker updates its counters this often, so more samples show nothing new.
pub const STATISTICS_INTERVAL: Duration = statistics::STATISTICS_INTERVAL;
/// The interval between samples in an outage, during a replay, and with a circuit breaker. Each second of delay then
/// costs failed calls.
pub const TICK: Duration = Duration::from_secs(1);
/// The interval between tests, the longest search in a cause whose tests fail, and the delay after an error. It bounds
/// the time until the end of a partial outage is found, and the number of Jobs.
pub const TEST_INTERVAL: Duration = Duration::from_secs(60);
/// The messages that test one cause, and the fewest failures that count as an outage or overload. Fewer would often all
/// be poison.
pub(crate) const TEST_MESSAGES: u64 = 5;
/// The test messages of one round, until messages succeed, and the messages that check a lower rate. It bounds the load
/// on a dependency that is down.
pub(crate) const MAX_TESTS: u64 = 20;
/// The failed tests that end a user's replay.
pub(crate) const MAX_FAILED_TESTS: u64 = 100;
/// How long messages wait for consumers, which may poll or have to start, and behind a cause whose tests fail.
pub(crate) const MAX_WAIT: Duration = Duration::from_secs(600);
/// How often a message may run before its delay. Without that, a test message would wait long after the outage.
pub const EARLY_REPEATS: u64 = 1;
/// A message is poison if this many replays, including its last one, have failed with one cause while other messages
/// succeeded. Fewer can be chance.
pub const POISON_REPLAYS: u64 = 3;
/// Without an age in the selection, a message that failed longer ago gets no first replay. An old order can do more
/// harm than a missing one.
pub const MAX_AGE: Duration = Duration::from_secs(48 * 3_600);
/// The step by which a rate rises and falls, and the default limit as a multiple of the usual traffic. A backlog
/// then drains in half the time of its outage.
pub(crate) const RATE_FACTOR: u32 = 2;
/// The time over which the usual traffic is measured. A burst doesn't change its median.
pub(crate) const TRAFFIC_MEMORY: Duration = Duration::from_secs(3_600);
/// The default limit without steady traffic, in messages per second. The backlog of a batch must drain, although no
/// rate was seen.
pub const QUIET_RATE_LIMIT: u32 = 10;
/// How long a harmful rate and a peak are remembered. That covers weekly batches, and lets a dependency grow. A
/// restart of the operator forgets the peak.
pub const RATE_MEMORY: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The share of failures above the usual share that does not count as overload. Most backlogs contain some poison.
pub(crate) const TOLERANCE: f64 = 0.1;
/// The standard deviations by which failures must differ between two rates. Chance must not lower a limit for days.
pub(crate) const SIGNIFICANCE: f64 = 3.0;
/// A repeated read of a deep DLQ waits for this multiple of its own duration, which protects the broker.
pub(crate) const PAUSE_PER_READ: u32 = 50;
/// The time that a user gets to act after a cancelled or failed replay, and the longest window of the circuit breaker.
pub const HOLD_TIME: Duration = Duration::from_secs(300);

/// After this time the counters include an event.
pub const STATISTICS_DELAY: Duration = statistics::STATISTICS_DELAY;
/// It covers two updates of each counter.
pub const WINDOW: Duration = STATISTICS_INTERVAL.saturating_mul(2);
