//! Exponential backoff for publishes, audit records and checkpoints.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

const FIRST_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct RetryBackoff {
    /// Why the last attempt failed.
    pub(super) why: Option<String>,
    /// The earliest time of the next attempt.
    pub(super) at: Timestamp,
    delay: Duration,
}

impl RetryBackoff {
    pub(super) fn fail(&mut self, why: String, now: Timestamp) {
        self.delay = (self.delay * 2).clamp(FIRST_DELAY, MAX_DELAY);
        self.at = now.plus(self.delay);
        self.why = Some(why);
    }

    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }
}
