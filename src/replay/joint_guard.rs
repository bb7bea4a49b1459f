//! The replay guard of a part that moves together with other parts.
//!
//! The depth of the shared queue does not show whose messages return. Each part therefore takes all arrivals for its own
//! returns, until a read has counted them.

use super::replay_guard::{are_too_many, exceeds};
use super::run::RunGuard;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct JointGuard {
    /// The part's returns at the last count.
    returned: u64,
    /// The returns that the last count has attributed to the part's last sample.
    recent: u64,
    /// Whether that sample had none. The part may then move a whole sample before the next count.
    has_passed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JointVerdict {
    Continue,
    /// It has enough returns to fail a sample, but they may be spread over many samples.
    ContinueAlone,
    /// It must pause, and then test with a few messages.
    Pause,
}

/// What the checks of a transfer have seen for one part.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SeenFailures {
    /// The dead letters of all parts that arrived before this part's last sample.
    pub(crate) before_sample: u64,
    /// The messages in the application's delay queues, which count as returns.
    pub(crate) delayed: u64,
}

impl JointGuard {
    /// Whether the part needs a count. It has `moved` messages since the last count, and dead letters have `arrived`
    /// during its last sample.
    pub(crate) fn trips(self, moved: u64, arrived: u64, guard: &RunGuard) -> bool {
        let interval = if self.has_passed { guard.sample } else { guard.min_returns };
        moved >= u64::from(interval) && are_too_many(self.recent + arrived.min(moved), guard)
    }

    /// `moved` is the number since the last count, and `returned` the part's total.
    pub(crate) fn on_counted(
        &mut self,
        moved: u64,
        returned: u64,
        seen: SeenFailures,
        guard: &RunGuard,
    ) -> JointVerdict {
        let new = returned.saturating_sub(std::mem::replace(&mut self.returned, returned));
        if new > 0 && exceeds(new, guard.stop_on_return_percent, moved) {
            self.recent += new;
            self.has_passed = false;
        } else if moved >= u64::from(guard.min_returns.max(1)) {
            self.recent = new.saturating_sub(seen.before_sample);
            self.has_passed = self.recent == 0;
        }
        if are_too_many(self.recent + seen.delayed, guard) {
            JointVerdict::Pause
        } else if are_too_many(new, guard) {
            JointVerdict::ContinueAlone
        } else {
            JointVerdict::Continue
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::replay::run::RunCanary;

    /// Trips at 40 returns.
    const GUARD: RunGuard = RunGuard {
        stop_on_return_percent: 20,
        sample: 200,
        min_returns: 10,
        canary: RunCanary { messages: 1, after: Duration::ZERO, tries: 1 },
        pause_above_target_depth: None,
        require_consumers: true,
        max_unroutable: 1,
        wait_for_returns: Duration::ZERO,
    };

    const MANY_EARLIER: SeenFailures = SeenFailures { before_sample: 100, delayed: 0 };

    #[test]
    fn part_pauses_if_its_returns_can_only_belong_to_its_last_sample() {
        let seen = SeenFailures { before_sample: 5, delayed: 0 };
        assert_eq!(JointGuard::default().on_counted(5_000, 45, seen, &GUARD), JointVerdict::Pause);
    }

    #[test]
    fn part_pauses_if_its_messages_wait_in_delay_queues() {
        let seen = SeenFailures { before_sample: 0, delayed: 40 };
        assert_eq!(JointGuard::default().on_counted(50, 0, seen, &GUARD), JointVerdict::Pause);
    }

    #[test]
    fn guard_trips_only_if_enough_arrivals_can_be_its_own() {
        assert!(JointGuard::default().trips(40, 40, &GUARD));
        assert!(!JointGuard::default().trips(39, 1_000, &GUARD));
        assert!(!JointGuard::default().trips(1_000, 39, &GUARD));
    }

    #[test]
    fn returns_of_consecutive_counts_add_up_to_a_pause() {
        let mut guard = JointGuard::default();
        assert_eq!(guard.on_counted(30, 30, MANY_EARLIER, &GUARD), JointVerdict::Continue);
        assert!(guard.trips(10, 10, &GUARD));
        assert_eq!(guard.on_counted(10, 40, MANY_EARLIER, &GUARD), JointVerdict::Pause);
    }

    #[test]
    fn only_a_part_whose_messages_have_succeeded_moves_a_sample_before_the_next_count() {
        let mut guard = JointGuard::default();
        guard.on_counted(0, 0, MANY_EARLIER, &GUARD);
        assert!(guard.trips(40, 1_000, &GUARD));
        guard.on_counted(40, 1, MANY_EARLIER, &GUARD);
        assert!(!guard.trips(199, 1_000, &GUARD));
        assert!(guard.trips(200, 1_000, &GUARD));
    }

    #[test]
    fn part_with_many_returns_among_many_more_successes_continues_alone() {
        assert_eq!(
            JointGuard::default().on_counted(5_000, 40, MANY_EARLIER, &GUARD),
            JointVerdict::ContinueAlone
        );
    }
}
