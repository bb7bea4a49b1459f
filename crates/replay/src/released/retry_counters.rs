//! The retry counters that released versions list.

/// Some of the retry counters that a replay removes. The replay itself uses `FRAMEWORKS`, which lists all.
pub const RETRY_COUNTERS: [&str; 7] = [
    "x-rabbitkit-retry-count",
    "x-retry-count",
    "x-retries",
    "retry-count",
    "MT-Redelivery-Count",
    "NServiceBus.Retries",
    "NServiceBus.FLRetries",
];
