//! The replay guard on a leased queue, where a failure takes minutes to return and counts are late.
//!
//! Test messages go first, and a read judges them once consumers have finished them. Later, the guard judges the returns that
//! the pass itself receives, and a growing depth causes another read. The depth decides only if a read is incomplete.

use std::collections::{BTreeSet, VecDeque};

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::{FailureGuard, GuardState};
use crate::policy::{LeasedRun, Situation};
use crate::results::progress::LEASED_COUNT_DELAY;
use crate::results::replay_guard::{DepthCheck, FailedSample, are_too_many};

#[derive(Debug, Default)]
pub(super) struct LeasedGuard {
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
    recent_acks: VecDeque<(Timestamp, u64)>,
    /// The acknowledgements that every count reflects by now.
    counted_acks: u64,
}

impl LeasedGuard {
    pub(super) fn new(run: LeasedRun) -> Self {
        Self { is_precaution: run.tests_first, ..Self::default() }
    }

    pub(super) fn on_failures(&mut self) {
        self.is_precaution = false;
    }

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

    fn unjudged_returns(&self) -> u64 {
        self.returns.range(self.judged + 1..).count() as u64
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
    fn allow_for_delay(
        &mut self,
        check: DepthCheck,
        Situation { pass, now, .. }: &Situation<'_>,
    ) -> DepthCheck {
        if check.time <= pass.began.plus(LEASED_COUNT_DELAY) {
            self.depth_before = self.depth_before.max(check.ready);
        }
        self.recent_acks.push_back((*now, pass.acknowledged));
        while let Some(&(time, acks)) = self.recent_acks.front()
            && time.plus(LEASED_COUNT_DELAY) < check.time
        {
            self.counted_acks = acks;
            self.recent_acks.pop_front();
        }
        let expected = self.depth_before.max(pass.ready).saturating_sub(self.counted_acks);
        DepthCheck { held: 0, expected, ..check }
    }
}

impl FailureGuard {
    pub(super) fn add_returns(&mut self, publishes: &[u64]) {
        let Some(leased) = &mut self.leased else { return };
        for publish in publishes {
            self.findings.returned += u64::from(leased.returns.insert(*publish));
        }
    }

    fn most_returns_in(&self, sample: u32) -> u64 {
        self.leased.as_ref().map_or(0, |leased| leased.most_returns_in(sample))
    }

    fn returns_of_test(&self) -> u64 {
        self.leased.as_ref().map_or(0, LeasedGuard::unjudged_returns)
    }

    /// A refused message tests nothing.
    pub(super) fn on_refused(&mut self) {
        if self.leased.is_some()
            && !self.moves_groups()
            && let GuardState::Testing { unsent } = &mut self.state
        {
            *unsent += 1;
        }
    }

    /// Whether enough messages can come back to pause the run before its waiting messages have moved.
    pub(super) fn can_pause_for_returns(&self, situation: &Situation<'_>) -> bool {
        let Situation { facts, controls, pass, replayed, unsettled, .. } = situation;
        facts.leased.is_some_and(|run| run.failure_time.is_some())
            && are_too_many(replayed + unsettled + pass.waiting, &controls.guard)
    }

    pub(super) fn judge_test_by_read(&mut self, situation: &Situation<'_>) {
        let returned = self.returns_of_test();
        if self.fails_test(returned, situation) {
            self.is_estimate = false;
            self.on_test_failed(returned, situation);
        } else if !self.test.is_over {
            self.test.was_counted = true;
            self.state = GuardState::Watching;
        } else if self.is_estimate {
            self.state = GuardState::AwaitingDepth(situation.now.plus(LEASED_COUNT_DELAY));
        } else {
            self.on_test_passed();
        }
    }

    /// Each read has a price, so only one can precede the end of a test.
    pub(super) fn check_leased_test(&mut self, check: DepthCheck, situation: &Situation<'_>) {
        let is_skipped =
            self.finished.is_none() && self.leased.as_ref().is_some_and(|leased| leased.is_precaution);
        let arrived = check.arrivals();
        match self.state {
            GuardState::Watching => {
                self.test.is_over = self.is_test_over(check);
                let seems_back = check.time >= self.test.until && arrived >= self.test.messages;
                if self.test.is_over || (seems_back && !self.test.was_counted) {
                    self.state = GuardState::CountingTest;
                } else if is_skipped {
                    self.on_test_passed();
                } else if self.returns_of_test() == 0 {
                    self.grow_test(situation);
                }
            }
            GuardState::AwaitingDepth(until) if check.time >= until => {
                match self.fails_test(arrived, situation) {
                    true => self.on_test_failed(arrived, situation),
                    false => self.on_test_passed(),
                }
            }
            _ => {}
        }
    }

    /// If the pass has received too many returns, a run without groups needs no other read.
    pub(super) fn check_leased_sample(&mut self, check: DepthCheck, situation: &Situation<'_>) {
        let Some(leased) = &mut self.leased else { return };
        let check = leased.allow_for_delay(check, situation);
        let guard = &situation.controls.guard;
        if self.state != GuardState::Open || !are_too_many(self.most_returns_in(guard.sample), guard) {
            self.check_sample(check, guard);
        } else if self.moves_groups() {
            self.state = GuardState::CompletingGroups;
        } else {
            self.judge_sample_by_read(check.moved, situation.now, situation);
        }
    }

    pub(super) fn judge_sample_by_read(
        &mut self,
        moved: u64,
        next_count: Timestamp,
        situation: &Situation<'_>,
    ) {
        let guard = &situation.controls.guard;
        let failed = self.most_returns_in(guard.sample);
        let found = FailedSample { failed, size: moved.min(guard.sample.into()).max(failed) };
        let found = are_too_many(failed, guard).then_some(found);
        self.is_estimate &= found.is_none();
        // The numbers of the publishes have already judged the returns that the read has found.
        let unseen = (!self.is_estimate).then_some(0);
        let estimated =
            self.samples.as_mut().and_then(|samples| samples.on_counted(unseen, guard, next_count));
        self.on_sample_judged(found.or(estimated), situation);
    }
}
