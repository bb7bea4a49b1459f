//! The time of a run.

use std::time::Duration;

use jiff::Timestamp;
use redrive_replay::settings::to_epoch_millis;
use tokio::time::Instant;

#[cfg(not(test))]
pub(crate) fn now() -> Timestamp {
    Timestamp::now()
}

/// Follows the runtime's clock, which a test can pause.
#[cfg(test)]
pub(crate) fn now() -> Timestamp {
    static ORIGIN: std::sync::LazyLock<(Timestamp, std::time::Instant)> =
        std::sync::LazyLock::new(|| (Timestamp::now(), std::time::Instant::now()));
    let now = Instant::now().into_std();
    ORIGIN.0 + now.saturating_duration_since(ORIGIN.1) - ORIGIN.1.saturating_duration_since(now)
}

pub(super) fn elapsed_since(time: Timestamp) -> Duration {
    now().duration_since(time).try_into().unwrap_or_default()
}

/// The time since 1970, as a run counts it.
pub(crate) fn since_epoch() -> Duration {
    now().as_duration().unsigned_abs()
}

/// Milliseconds since 1970.
pub(crate) fn epoch_millis() -> u64 {
    to_epoch_millis(now())
}

/// A monotonic wall clock: it reads the system time once, and counts from there.
#[derive(Clone, Copy)]
pub(super) struct WallClock {
    began: Duration,
    at: Instant,
}

impl WallClock {
    /// Starts at the current system time.
    pub(super) fn start() -> Self {
        Self { began: since_epoch(), at: Instant::now() }
    }

    /// The time since 1970.
    pub(super) fn now(&self) -> Duration {
        self.began + self.at.elapsed()
    }

    /// Converts a time of this clock to an `Instant`, for timers.
    pub(super) fn instant(&self, moment: Duration) -> Instant {
        self.at + moment.saturating_sub(self.began)
    }
}
