//! Follows a broker's quota for fetches. Above it, the broker answers without records, and mutes the connection.

use std::time::Duration;

use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};

/// The longest time for which a quota may delay one fetch or one record.
pub(super) const MAX_QUOTA_WAIT: Duration = Duration::from_mins(10);

/// Fetches return to their full size and run in parallel after this time without a throttle.
const MEMORY: Duration = Duration::from_mins(1);

#[derive(Default)]
pub(super) struct FetchQuota {
    throttled_until: parking_lot::Mutex<Option<Instant>>,
    turn: Mutex<()>,
}

impl FetchQuota {
    pub(super) fn on_throttled(&self, time: Duration) {
        *self.throttled_until.lock() = Some(Instant::now() + time);
    }

    pub(super) fn applies(&self) -> bool {
        self.throttled_until.lock().is_some_and(|until| Instant::now() < until + MEMORY)
    }

    /// Under a quota one fetch runs at a time, because a request would time out behind a throttled one.
    pub(super) async fn wait_for_turn(&self) -> Option<MutexGuard<'_, ()>> {
        if !self.applies() {
            return None;
        }
        let turn = self.turn.lock().await;
        let until = (*self.throttled_until.lock())?;
        tracing::debug!("waiting for the broker's quota");
        sleep_until(until).await;
        Some(turn)
    }
}
