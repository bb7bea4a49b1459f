//! The time of a run.

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;
use tokio::time::Instant;

/// The time at which [`follow_runtime`] was first called.
#[cfg(feature = "test-util")]
static ORIGIN: std::sync::OnceLock<(Timestamp, std::time::Instant)> = std::sync::OnceLock::new();

/// Lets [`now`] follow the runtime's clock, which a test can pause, for the rest of this process.
#[cfg(feature = "test-util")]
pub fn follow_runtime() {
    ORIGIN.get_or_init(|| (Timestamp::now(), std::time::Instant::now()));
}

pub fn now() -> Timestamp {
    #[cfg(feature = "test-util")]
    if let Some(&(time, instant)) = ORIGIN.get() {
        let now = Instant::now().into_std();
        return time + now.saturating_duration_since(instant) - instant.saturating_duration_since(now);
    }
    Timestamp::now()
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
