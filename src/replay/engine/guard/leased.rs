//! The replay guard on a leased queue, where a failure takes minutes to return and counts are late.
//!
//! Test messages go first, and a read judges them once they could have failed. Later, the guard judges the returns that
//! the pass itself receives, and a growing depth causes another read. The depth decides only if a read is incomplete.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::sent_test::COUNT_DELAY;
use super::{
    CountVerdict, GuardState, GuardStateMachine, MAX_WATCH, SuspectArrivals, WatchedTest, fails_test,
};
use crate::replay::engine::options::LeasedRun;
use crate::replay::engine::outbox::Outbox;
use crate::replay::engine::pass::Pass;
use crate::replay::replay_guard::{DepthCheck, are_too_many};
use crate::replay::run::RunGuard;

#[derive(Debug, Default)]
pub(super) struct LeasedGuard {
    failure_time: Option<Duration>,
    /// Whether no failure has caused the current test, so that the user may skip it.
    is_precaution: bool,
    publishes: u64,
    /// The publishes before the last test. Their returns are already judged.
    judged: u64,
    /// The ready messages of the target before the last test.
    target_before: Option<u64>,
    /// The numbers of the publishes that have returned.
    returns: BTreeSet<u64>,
    /// The highest count that may be from before this pass.
    depth_before: u64,
    /// The acknowledgements of this pass at each check, for [`COUNT_DELAY`].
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
        if check.time <= pass.began + COUNT_DELAY {
            self.depth_before = self.depth_before.max(check.ready);
        }
        self.recent_acks.push_back((now, pass.counts.acked));
        while let Some(&(time, acks)) = self.recent_acks.front()
            && time + COUNT_DELAY < check.time
        {
            self.counted_acks = acks;
            self.recent_acks.pop_front();
        }
        let expected = self.depth_before.max(pass.ready).saturating_sub(self.counted_acks);
        DepthCheck { held: 0, expected, ..check }
    }
}

impl GuardStateMachine {
    pub(in crate::replay::engine) fn use_leases(&mut self, run: LeasedRun, guard: &RunGuard) {
        let LeasedRun { failure_time, tests_first, .. } = run;
        self.leased =
            Some(LeasedGuard { failure_time, is_precaution: tests_first, ..LeasedGuard::default() });
        if tests_first {
            self.state = GuardState::Testing { unsent: guard.canary.messages.max(1) };
        }
    }

    pub(in crate::replay::engine) fn add_returns(&mut self, publishes: impl IntoIterator<Item = u64>) {
        let Some(leased) = &mut self.leased else { return };
        for publish in publishes {
            self.total_returned += u64::from(leased.returns.insert(publish));
        }
    }

    fn most_returns_in(&self, sample: u32) -> u64 {
        self.leased.as_ref().map_or(0, |leased| leased.most_returns_in(sample))
    }

    pub(super) fn is_judging_leased_test(&self) -> bool {
        self.leased.is_some()
            && matches!(
                self.state,
                GuardState::AwaitingReturns(_)
                    | GuardState::Counting { arrivals: SuspectArrivals::DuringTest(..), .. }
            )
    }

    pub(in crate::replay::engine) fn test_end(&self, guard: &RunGuard) -> Option<Duration> {
        let failure_time = self.leased.as_ref()?.failure_time.unwrap_or(guard.canary.after.min(MAX_WATCH));
        match self.state {
            GuardState::AwaitingReturns(test) => Some(test.received + failure_time + guard.wait_for_returns),
            GuardState::Watching(test) => Some(test.until),
            _ => None,
        }
    }

    /// Takes the ready messages of the target, if it is a queue.
    pub(in crate::replay::engine) fn on_target_counted(
        &mut self,
        ready: Option<u64>,
        guard: &RunGuard,
        time: Duration,
    ) {
        let Some(leased) = &mut self.leased else { return };
        if leased.publishes == leased.judged {
            leased.target_before = ready;
        } else if let GuardState::AwaitingReturns(test) = &mut self.state {
            let is_deeper = ready.zip(leased.target_before).is_some_and(|(ready, before)| ready > before);
            test.on_check(is_deeper && guard.require_consumers, time);
        }
    }

    /// Whether a test is overdue, because no consumer seems to have received its messages.
    pub(in crate::replay::engine) fn awaits_consumer(&self, guard: &RunGuard, now: Duration) -> bool {
        matches!(self.state, GuardState::AwaitingReturns(test) if test.is_in_target)
            && self.test_end(guard) <= Some(now)
    }

    /// Requires a read once the test messages could have failed.
    pub(super) fn await_returns(&mut self, guard: &RunGuard, outbox: &mut Outbox, now: Duration) {
        let Some(until) = self.test_end(guard) else { return };
        if guard.wait_for_returns.is_zero() && self.leased.as_ref().is_some_and(|leased| leased.is_precaution)
        {
            self.state = GuardState::Open;
        } else if matches!(self.state, GuardState::AwaitingReturns(test) if !test.is_in_target)
            && outbox.is_due(until, now)
        {
            let test = WatchedTest::new(now, until);
            self.state =
                GuardState::Counting { arrivals: SuspectArrivals::DuringTest(0, test), request: None };
        }
    }

    /// A refused message tests nothing.
    pub(in crate::replay::engine) fn on_refused(&mut self) {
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
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let returned = self.most_returns_in(u32::MAX);
        if fails_test(returned, pass, guard) {
            self.is_estimate = false;
            return self.on_test_failed(returned, pass, guard, now);
        }
        // An incomplete read may have missed returns, which only a current count can show.
        let counted = if self.is_estimate { now + COUNT_DELAY } else { now };
        let until = self.next_batch_counted(now).filter(|_| returned > 0).unwrap_or(counted);
        self.state = GuardState::Watching(WatchedTest { returned, ..WatchedTest::new(now, until) });
        None
    }

    /// When a count shows the next failures of a test of groups. A target fails a group batch after batch, so such a
    /// test lasts while its returns grow.
    fn next_batch_counted(&self, now: Duration) -> Option<Duration> {
        let failure_time = self.leased.as_ref()?.failure_time.unwrap_or_default();
        self.moves_groups().then(|| now + failure_time + COUNT_DELAY)
    }

    pub(in crate::replay::engine) fn judge_test_by_depth(
        &mut self,
        check: DepthCheck,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let next_batch = self.next_batch_counted(now);
        let GuardState::Watching(test) = &mut self.state else { return None };
        test.checked = check.time;
        let arrived = check.ready.saturating_sub(check.expected);
        if check.time < test.until {
            return None;
        }
        if fails_test(arrived, pass, guard) {
            self.is_estimate = true;
            return self.on_test_failed(arrived, pass, guard, now);
        }
        if let Some(until) = next_batch.filter(|_| test.returned > 0 && arrived > test.returned) {
            *test = WatchedTest { until, returned: arrived, ..*test };
        }
        None
    }

    /// As [`Self::trips`]. If the pass has received too many returns, a run without groups needs no other read.
    pub(in crate::replay::engine) fn trips_on_leases(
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
                self.state = GuardState::CompletingGroups(0);
            } else {
                self.judge_sample_by_read(0, check.moved, guard, Duration::ZERO, now);
            }
            return true;
        }
        self.trips(check, guard, now)
    }

    pub(super) fn judge_sample_by_read(
        &mut self,
        arrived: u64,
        moved: u64,
        guard: &RunGuard,
        took: Duration,
        now: Duration,
    ) -> Option<CountVerdict> {
        let found = self.most_returns_in(guard.sample);
        self.is_estimate &= !are_too_many(found, guard);
        // Each read finds the earlier returns again.
        self.recent_counts.clear();
        self.evaluate_sample(if self.is_estimate { arrived } else { found }, moved, guard, took, now)
    }
}
