//! Exponential backoff with jitter, per resource.
//!
//! The delays are kept by UID, so that a recreated resource starts without one. The first success resets them.

use std::collections::HashMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use parking_lot::Mutex;

const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(120);

/// The interval between checks of a failure that no retry can fix.
pub(crate) const SLOW_RECHECK: Duration = Duration::from_secs(300);

/// The remaining delays of each failing resource, by UID.
#[derive(Debug, Default)]
pub(crate) struct ReconcileBackoff(Mutex<HashMap<String, ExponentialBackoff>>);

impl ReconcileBackoff {
    /// Counts a failure and returns the delay before the next attempt.
    pub(crate) fn next(&self, uid: &str) -> Duration {
        let mut failing = self.0.lock();
        let delays = failing.entry(uid.to_owned()).or_insert_with(|| doubling_up_to(LONGEST).build());
        jittered(delays.next().unwrap_or(LONGEST))
    }

    /// Resets the backoff of a resource that was reconciled or deleted.
    pub(crate) fn reset(&self, uid: &str) {
        self.0.lock().remove(uid);
    }
}

/// Delays that never end. They have no jitter, because that of `backon` can double the longest delay: use [`jittered`].
pub(crate) const fn doubling_up_to(longest: Duration) -> ExponentialBuilder {
    ExponentialBuilder::new().with_min_delay(FIRST).with_max_delay(longest).without_max_times()
}

/// Spreads a wait over ± 20 %, so that resources which failed together are not retried together.
pub(crate) fn jittered(wait: Duration) -> Duration {
    // Each RandomState has random keys, which is enough randomness here.
    let draw = RandomState::new().hash_one(0) % 401;
    wait.mul_f64(0.8 + f64::from(u32::try_from(draw).unwrap_or(200)) / 1_000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_to_a_limit_and_resets_after_a_success() {
        let seconds = doubling_up_to(LONGEST).build().map(|delay| delay.as_secs());
        assert_eq!(Vec::from_iter(seconds.take(9)), [1, 2, 4, 8, 16, 32, 64, 120, 120]);
        let backoff = ReconcileBackoff::default();
        for _ in 0..20 {
            backoff.next("a");
        }
        assert!(backoff.next("a") >= LONGEST.mul_f64(0.8));
        backoff.reset("a");
        assert!(backoff.next("a") <= FIRST.mul_f64(1.2));
    }
}
