//! The time of a run.

use jiff::Timestamp;
use redrive_replay::time::TimestampExt;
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

/// A monotonic wall clock: it reads the system time once, and counts from there.
#[derive(Clone, Copy)]
pub(super) struct WallClock {
    began: Timestamp,
    at: Instant,
}

impl WallClock {
    /// Starts at the current system time.
    pub(super) fn start() -> Self {
        Self { began: now(), at: Instant::now() }
    }

    pub(super) fn now(&self) -> Timestamp {
        self.began.plus(self.at.elapsed())
    }

    /// Converts a time of this clock to an `Instant`, for timers.
    pub(super) fn instant(&self, moment: Timestamp) -> Instant {
        self.at + moment.elapsed_since(self.began)
    }
}
