//! Exponential backoff with jitter, per resource.
//!
//! The delays are kept by UID, so that a recreated resource starts without one. The first success resets them.

use std::collections::HashMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::time::Duration;

use parking_lot::Mutex;

const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(120);

/// The interval between checks of a failure that no retry can fix.
pub(crate) const SLOW_RECHECK: Duration = Duration::from_secs(300);

/// Failures in a row, by UID.
#[derive(Debug, Default)]
pub(crate) struct ReconcileBackoff(Mutex<HashMap<String, u32>>);

impl ReconcileBackoff {
    /// Counts a failure and returns the delay before the next attempt.
    pub(crate) fn next(&self, uid: &str) -> Duration {
        let mut failures = self.0.lock();
        let count = failures.entry(uid.to_owned()).or_default();
        *count += 1;
        jittered(delay(*count))
    }

    /// Resets the backoff of a resource that was reconciled or deleted.
    pub(crate) fn reset(&self, uid: &str) {
        self.0.lock().remove(uid);
    }
}

fn delay(failures: u32) -> Duration {
    let doublings = failures.saturating_sub(1).min(16);
    FIRST.saturating_mul(1 << doublings).min(LONGEST)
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
        assert_eq!(delay(1), FIRST);
        assert_eq!(delay(4), Duration::from_secs(8));
        assert_eq!(delay(u32::MAX), LONGEST);
        let backoff = ReconcileBackoff::default();
        for _ in 0..20 {
            backoff.next("a");
        }
        assert!(backoff.next("a") >= LONGEST.mul_f64(0.8));
        backoff.reset("a");
        assert!(backoff.next("a") <= FIRST.mul_f64(1.2));
    }
}
