//! The time of a run.

use std::time::Duration;

use tokio::time::Instant;

/// A monotonic wall clock: it reads the system time once, and counts from there.
#[derive(Clone, Copy)]
pub(super) struct WallClock {
    began: Duration,
    at: Instant,
}

impl WallClock {
    /// Starts at the current system time.
    pub(super) fn start() -> Self {
        let began = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        Self { began: began.unwrap_or_default(), at: Instant::now() }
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
