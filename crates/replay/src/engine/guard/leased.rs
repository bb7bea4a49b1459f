//! The replay guard on a leased queue, where a failure takes minutes to return and counts are late.
//!
//! Test messages go first, and a read judges them once consumers have finished them. Later, the guard judges the returns that
//! the pass itself receives, and a growing depth causes another read. The depth decides only if a read is incomplete.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::{CountSubject, CountVerdict, GuardState, GuardStateMachine, WatchedTest, fails_test};
use crate::engine::options::LeasedRun;
use crate::engine::pass::Pass;
use crate::results::progress::LEASED_COUNT_DELAY;
use crate::results::replay_guard::{DepthCheck, FailedSample, are_too_many};
use crate::settings::RunGuard;

#[derive(Debug, Default)]
pub(super) struct LeasedGuard {
    pub(super) failure_time: Option<Duration>,
    /// Whether no failure has caused the current test, so that the user may skip it.
    is_precaution: bool,
    publishes: u64,
    /// The publishes before the last test. Their returns are already judged.
    judged: u64,
    /// The numbers of the publishes that have returned.
    returns: BTreeSet<u64>,
    /// The highest count that may be from before this pass.
    depth_before: u64,
    /// The acknowledgements of this pass at each check, for [`LEASED_COUNT_DELAY`].
    recent_acks: VecDeque<(Duration, u64)>,
    /// The acknowledgements that every count reflects by now.
    counted_acks: u64,
}

impl LeasedGuard {
    pub(super) fn on_publish(&mut self) {
        self.publishes += 1;
    }

    pub(super) fn begin_test(&mut self) {
        self.judged = self.publishes;
    }

    pub(super) fn begin_pass(&mut self) {
        self.depth_before = 0;
        self.recent_acks.clear();
        self.counted_acks = 0;
    }

    /// The highest number of returns among `sample` consecutive publishes. Returns are found late and in any order.
    fn most_returns_in(&self, sample: u32) -> u64 {
        let returns = Vec::from_iter(self.returns.range(self.judged + 1..).copied());
        let in_sample = |(index, first): (usize, &u64)| {
            returns[index..].partition_point(|number| number - first < sample.into())
        };
        returns.iter().enumerate().map(in_sample).max().unwrap_or_default() as u64
    }

    /// The check with the highest depth that a late count can show without arrivals.
    fn allow_for_delay(&mut self, check: DepthCheck, pass: &Pass, now: Duration) -> DepthCheck {
        if check.time <= pass.began + LEASED_COUNT_DELAY {
            self.depth_before = self.depth_before.max(check.ready);
        }
        self.recent_acks.push_back((now, pass.counts.acked));
        while let Some(&(time, acks)) = self.recent_acks.front()
            && time + LEASED_COUNT_DELAY < check.time
        {
            self.counted_acks = acks;
            self.recent_acks.pop_front();
        }
        let expected = self.depth_before.max(pass.ready).saturating_sub(self.counted_acks);
        DepthCheck { held: 0, expected, ..check }
    }
}

impl GuardStateMachine {
    pub(in crate::engine) fn use_leases(&mut self, run: LeasedRun, guard: &RunGuard) {
        let LeasedRun { failure_time, tests_first } = run;
        self.leased =
            Some(LeasedGuard { failure_time, is_precaution: tests_first, ..LeasedGuard::default() });
        if tests_first {
            self.state = GuardState::Testing { unsent: guard.canary.messages.max(1) };
        }
    }

    pub(in crate::engine) fn add_returns(&mut self, publishes: impl IntoIterator<Item = u64>) {
        let Some(leased) = &mut self.leased else { return };
        for publish in publishes {
            self.total_returned += u64::from(leased.returns.insert(publish));
        }
    }

    fn most_returns_in(&self, sample: u32) -> u64 {
        self.leased.as_ref().map_or(0, |leased| leased.most_returns_in(sample))
    }

    /// A refused message tests nothing.
    pub(in crate::engine) fn on_refused(&mut self) {
        if self.leased.is_some()
            && let GuardState::Testing { unsent } = &mut self.state
        {
            *unsent += 1;
        }
    }

    pub(super) fn on_failures(&mut self) {
        self.leased.iter_mut().for_each(|leased| leased.is_precaution = false);
    }

    pub(super) fn judge_test_by_read(
        &mut self,
        test: WatchedTest,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let returned = self.most_returns_in(u32::MAX);
        if fails_test(returned, pass, guard) {
            self.is_estimate = false;
            return self.on_test_failed(returned, pass, guard, now);
        }
        if !test.is_over {
            self.state = GuardState::Watching(WatchedTest { was_counted: true, ..test });
        } else if self.is_estimate {
            self.state = GuardState::AwaitingDepth(now + LEASED_COUNT_DELAY);
        } else {
            self.on_test_passed();
        }
        None
    }

    /// As [`Self::watch`]. Each read has a price, so only one can precede the end of a test.
    pub(in crate::engine) fn watch_leased(
        &mut self,
        check: DepthCheck,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let is_skipped = self.leased.as_ref()?.is_precaution
            && self.evidence.is_none_or(|evidence| evidence.is_out_of_time);
        let arrived = check.arrivals();
        match self.state {
            GuardState::Watching(test) => {
                let is_over = self.is_test_over(test, check);
                let seems_back = check.time >= test.until && arrived >= pass.counts.acked;
                if is_over || (seems_back && !test.was_counted) {
                    self.state = GuardState::counting(CountSubject::Test(WatchedTest { is_over, ..test }));
                } else if is_skipped {
                    self.on_test_passed();
                }
            }
            GuardState::AwaitingDepth(until) if check.time >= until => {
                if fails_test(arrived, pass, guard) {
                    return self.on_test_failed(arrived, pass, guard, now);
                }
                self.on_test_passed();
            }
            _ => {}
        }
        None
    }

    /// As [`Self::trips`]. If the pass has received too many returns, a run without groups needs no other read.
    pub(in crate::engine) fn trips_on_leases(
        &mut self,
        check: DepthCheck,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> bool {
        let Some(leased) = &mut self.leased else { return false };
        let check = leased.allow_for_delay(check, pass, now);
        if self.state == GuardState::Open && are_too_many(self.most_returns_in(guard.sample), guard) {
            if self.moves_groups() {
                self.state = GuardState::CompletingGroups;
            } else {
                self.judge_sample_by_read(check.moved, guard, now, now);
            }
            return true;
        }
        self.trips(check, guard)
    }

    pub(super) fn judge_sample_by_read(
        &mut self,
        moved: u64,
        guard: &RunGuard,
        next_count: Duration,
        now: Duration,
    ) -> Option<CountVerdict> {
        let failed = self.most_returns_in(guard.sample);
        let found = FailedSample { failed, size: moved.min(guard.sample.into()).max(failed) };
        let found = are_too_many(failed, guard).then_some(found);
        self.is_estimate &= found.is_none();
        // The numbers of the publishes have already judged the returns that the read has found.
        let unseen = (!self.is_estimate).then_some(0);
        let estimated =
            self.replay_guard.as_mut().and_then(|judge| judge.on_counted(unseen, guard, next_count));
        self.on_sample_judged(found.or(estimated), guard, now)
    }
}
