//! The test with a few messages that follows a pause, and begins the run from a leased queue.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::leased::LeasedGuard;
use super::window::{MAX_SILENT_WAIT, describe_wait};
use super::{FailureGuard, GuardState};
use crate::engine::ReturnCount;
use crate::policy::{Allowance, Permit, Situation, Wait};
use crate::results::progress::LEASED_COUNT_DELAY;
use crate::results::replay_guard::{DepthCheck, GuardCheck, exceeds, returned};

/// How long a run that waits for no evidence watches its test messages at most.
const MAX_WATCH: Duration = Duration::from_secs(30);

/// One test. While there is no evidence, it grows by further passes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TestRun {
    /// The totals when its first pass began.
    pub(super) start: Option<GuardCheck>,
    /// The messages of its first pass, whose results end it.
    first_messages: u64,
    pub(super) messages: u64,
    /// When its last pass ended.
    sent: Timestamp,
    /// Its end, if the run waits for no evidence.
    pub(super) until: Timestamp,
    /// Whether its first messages can no longer fail.
    pub(super) is_over: bool,
    pub(super) was_counted: bool,
    /// The unusual arrivals since it began.
    arrived: u64,
    /// The arrivals that a count has shown to be other dead letters.
    others: u64,
}

impl FailureGuard {
    pub(super) fn is_testing(&self) -> bool {
        matches!(self.state, GuardState::Testing { .. } | GuardState::Watching | GuardState::AwaitingDepth(_))
    }

    pub(super) fn begin_test(&mut self, situation: &Situation<'_>) {
        self.test = TestRun::default();
        self.leased.iter_mut().for_each(LeasedGuard::begin_test);
        self.send_test_messages(situation.controls.guard.canary.messages.max(1).into());
    }

    fn send_test_messages(&mut self, unsent: u64) {
        self.state = GuardState::Testing { unsent };
        self.begun_groups.begin_test();
    }

    /// A test leases few messages, because each lease has a price.
    pub(super) fn permit_test(&self, unsent: u64, situation: &Situation<'_>) -> Permit {
        if unsent == 0 && situation.unsettled == 0 {
            return Permit::Wait(Wait { is_test: true, ..Wait::for_consumers(describe_wait(situation)) });
        }
        let read_window = self.leased.as_ref().map(|_| situation.controls.guard.canary.messages);
        let messages = if self.moves_groups() { u64::MAX } else { unsent };
        Permit::Move(Allowance { is_test: true, read_window, ..Allowance::of(messages) })
    }

    /// Begins to watch a test whose messages have all moved.
    pub(super) fn watch_test(&mut self, Situation { now, controls, facts, pass, .. }: &Situation<'_>) {
        let watch = match facts.leased.and_then(|run| run.failure_time) {
            Some(time) => time + controls.guard.wait_for_returns,
            None => controls.guard.canary.after.min(MAX_WATCH),
        };
        if self.test.messages == 0 {
            self.test.first_messages = pass.acknowledged;
            self.test.until = now.plus(watch);
        }
        self.test.messages += pass.acknowledged;
        self.test.sent = *now;
        self.state = GuardState::Watching;
    }

    /// Without evidence, only the depth of the locked queue judges the test.
    pub(super) fn wait_for_test(&self, situation: &Situation<'_>) -> Wait {
        let delay = if self.leased.is_some() { LEASED_COUNT_DELAY } else { Duration::ZERO };
        let (until, releases_at) = match self.state {
            GuardState::AwaitingDepth(until) => (Some(until), Timestamp::MAX),
            _ if self.finished.is_none() => (Some(self.test.until), Timestamp::MAX),
            _ => (None, self.test.sent.plus(delay).plus(MAX_SILENT_WAIT)),
        };
        Wait { is_test: true, until, releases_at, ..Wait::for_consumers(describe_wait(situation)) }
    }

    /// Repeats a test that is not sent yet, or that only the depth of the released queue would judge.
    pub(super) fn on_suspended(&mut self, situation: &Situation<'_>) {
        let ends_with_count = self.finished.is_some() && self.state == GuardState::Watching;
        if self.is_testing() && !ends_with_count {
            self.repeat_test(situation);
        }
    }

    pub(super) fn repeat_test(&mut self, situation: &Situation<'_>) {
        let messages = situation.facts.words().messages;
        let why = format!("the test with a few {messages} was interrupted, and is repeated");
        self.state = GuardState::Paused { until: situation.now, why };
    }

    pub(super) fn check_test(&mut self, check: DepthCheck, situation: &Situation<'_>) {
        self.arrivals.record_depth(check);
        let Some(start) = self.test.start.filter(|_| self.state == GuardState::Watching) else { return };
        let arrived = self.arrivals.total() - start.arrived;
        self.test.arrived = returned(arrived, self.usual, situation.now.elapsed_since(start.time));
        self.test.is_over = self.is_test_over(check);
        let is_suspect = self.fails_test(self.test.arrived.saturating_sub(self.test.others), situation);
        let needs_count = match self.finished {
            Some(_) => self.test.is_over || (is_suspect && !self.test.was_counted),
            None => is_suspect,
        };
        if needs_count {
            self.state = GuardState::CountingTest;
        } else if self.test.is_over {
            self.on_test_passed();
        } else {
            self.grow_test(situation);
        }
    }

    pub(super) fn is_test_over(&self, check: DepthCheck) -> bool {
        let later_messages = self.test.messages - self.test.first_messages;
        self.finished
            .map_or(check.time >= self.test.until, |finished| finished + later_messages >= check.moved)
    }

    /// Sends more messages if the evidence is missing. Only the messages of this test are doubled.
    pub(super) fn grow_test(&mut self, Situation { evidence, controls, replayed, .. }: &Situation<'_>) {
        let room = evidence.unverified_limit(controls.guard.sample.into()).saturating_sub(*replayed);
        if room > 0 && evidence.has_waited_for(*replayed) {
            self.send_test_messages(room.min(self.test.messages.max(1)));
        }
    }

    /// The test messages that can have failed.
    fn tested(&self) -> u64 {
        if self.test.is_over { self.test.first_messages } else { self.test.messages }
    }

    pub(super) fn fails_test(&self, returned: u64, situation: &Situation<'_>) -> bool {
        returned > 0 && exceeds(returned, situation.controls.guard.stop_on_return_percent, self.tested())
    }

    pub(super) fn judge_test(&mut self, count: ReturnCount, situation: &Situation<'_>) {
        let returned = self.record_count(count).unwrap_or(self.test.arrived).min(self.test.messages);
        if self.fails_test(returned, situation) {
            return self.on_test_failed(returned, situation);
        }
        self.test.others = self.test.arrived.saturating_sub(returned);
        self.test.was_counted = true;
        self.state = GuardState::Watching;
        if self.test.is_over {
            self.on_test_passed();
        }
    }

    pub(super) fn on_test_passed(&mut self) {
        self.state = GuardState::Open;
        self.failed_tests = 0;
        self.samples = None;
        self.judged_failures = self.returned.saturating_add(self.arrivals.uncollected);
    }

    pub(super) fn on_test_failed(&mut self, returned: u64, situation: &Situation<'_>) {
        let messages = situation.facts.words().messages;
        let canary = &situation.controls.guard.canary;
        self.failed_tests += 1;
        let tested = self.test.messages;
        // The test fails as soon as enough messages are back.
        let so_far = if returned < tested { "at least " } else { "" };
        let why = match self.is_estimate {
            true => format!("up to {tested} test {messages} have failed again"),
            false => format!("{so_far}{returned} of {tested} test {messages} failed again"),
        };
        if self.failed_tests < canary.tries {
            return self.pause_until(situation.now.plus(canary.after), why, situation.now);
        }
        let tests = match self.failed_tests {
            1 => "1 test".to_owned(),
            failed => format!("{failed} tests"),
        };
        self.state = GuardState::Stopped(format!(
            "{why}, after {tests}: repair the consumers, then create a new replay"
        ));
    }
}
