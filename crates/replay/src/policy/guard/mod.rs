//! The replay guard: pauses a run whose messages return, that is, fail again and are dead letters once more.
//!
//! It sees only how many messages arrive in the replayed queue. If too many arrive, the run counts its own messages among
//! them. If too many of its own have returned, it pauses, and then tests with a few messages (canary). It also holds the
//! run while consumers have not finished enough of its messages.

mod arrivals;
mod begun_groups;
mod canary;
mod leased;
mod window;

use jiff::Timestamp;
use redrive_dead_letter::time::{TimestampExt, millis};

use self::arrivals::DeadLetterArrivals;
use self::begun_groups::BegunGroups;
use self::canary::TestRun;
use self::leased::LeasedGuard;
pub(crate) use self::window::MAX_SILENT_WAIT;
use super::{Notice, Permit, Policy, PolicyFindings, QueueRead, Situation, Wait};
use crate::engine::outcome::ReplayOutcome;
use crate::engine::{DeliveredMessage, PassEnd, ReturnCount};
use crate::results::replay_guard::{DepthCheck, FailedSample, GuardCheck, ReplayGuard};
use crate::selection::message_groups::GroupKey;
use crate::settings::{RunFence, RunGuard};

#[derive(Clone, Debug, PartialEq, Eq)]
enum GuardState {
    /// Messages move normally.
    Open,
    /// A whole sample is outstanding, and the run has released its queue.
    AwaitingConsumers,
    /// The replay guard has tripped. Only the groups that have begun still move, before the count.
    CompletingGroups,
    CountingSample,
    /// The run waits for its next test.
    Paused {
        until: Timestamp,
        why: String,
    },
    /// So many more test messages are to be published. A test of groups ends with its read instead.
    Testing {
        unsent: u64,
    },
    /// The test messages have moved.
    Watching,
    CountingTest,
    /// An incomplete read of a leased queue may have missed test messages, which its count shows from this time on.
    AwaitingDepth(Timestamp),
    /// The last test has failed.
    Stopped(String),
}

#[derive(Debug)]
pub(super) struct FailureGuard {
    state: GuardState,
    /// `None` until the first check, and again after a successful test.
    samples: Option<ReplayGuard>,
    test: TestRun,
    /// Dead letters per second before the run.
    usual: f64,
    arrivals: DeadLetterArrivals,
    /// The totals when the current pass began.
    pass_start: GuardCheck,
    /// The finished messages at the last check. `None` if the run waits for no evidence.
    finished: Option<u64>,
    /// Since when the run has had messages to move, and too little evidence.
    held_since: Option<Timestamp>,
    /// Whether the deadline leaves no time to wait for more evidence.
    is_out_of_time: bool,
    /// Whether messages may have returned while no worker had the queue.
    has_unseen_returns: bool,
    /// The failures that earlier samples and tests have judged.
    judged_failures: u64,
    /// The number of consecutive failed tests.
    failed_tests: u32,
    /// Returned messages at the last count.
    returned: u64,
    /// Only messages that moved from this time on are counted. Earlier ones may have been taken by other replays while
    /// the run waited for a test.
    count_since: Timestamp,
    /// Whether the last count includes messages that may be other failures.
    is_estimate: bool,
    needs_another_pass: bool,
    leased: Option<LeasedGuard>,
    begun_groups: BegunGroups,
    findings: PolicyFindings,
}

impl FailureGuard {
    pub(super) fn new(situation: &Situation<'_>, earlier: &PolicyFindings) -> Self {
        let mut guard = Self {
            state: GuardState::Open,
            samples: None,
            test: TestRun::default(),
            usual: 0.0,
            arrivals: DeadLetterArrivals::default(),
            pass_start: GuardCheck::default(),
            finished: None,
            held_since: None,
            is_out_of_time: false,
            has_unseen_returns: true,
            judged_failures: 0,
            failed_tests: 0,
            returned: 0,
            count_since: Timestamp::UNIX_EPOCH,
            is_estimate: false,
            needs_another_pass: false,
            leased: situation.facts.leased.map(LeasedGuard::new),
            begun_groups: BegunGroups::default(),
            findings: PolicyFindings { returned: 0, ..*earlier },
        };
        if let Some(fence) = situation.fence {
            guard.set_usual_arrivals(fence, situation);
        }
        if situation.facts.leased.is_some_and(|run| run.tests_first) {
            guard.begin_test(situation);
        }
        if let Some(until) = earlier.next_test {
            let why = format!("too many of the moved {} failed again", situation.facts.words().messages);
            guard.pause_until(until, why, situation.now);
            guard.findings.returned = earlier.returned;
            guard.has_unseen_returns = false;
        }
        guard
    }

    /// Sets the usual rate of dead letters, from two counts before any message has moved. Late counts show none, and a
    /// small part's returns could hide among those of a shared queue.
    fn set_usual_arrivals(&mut self, start: RunFence, situation: &Situation<'_>) {
        let planned = situation.facts.depth_at_plan.unwrap_or(start);
        let millis = millis(start.time.elapsed_since(planned.time));
        if millis > 0 && self.leased.is_none() && !situation.shares_queue {
            self.usual = start.count.saturating_sub(planned.count) as f64 * 1_000.0 / millis as f64;
        }
    }

    fn begin_pass(&mut self, since_last_pass: Option<DepthCheck>, situation: &Situation<'_>) {
        if let Some(leased) = &mut self.leased {
            leased.begin_pass();
            self.begun_groups.begin_pass();
        } else if let Some(check) = since_last_pass {
            self.arrivals.record_depth(check);
        }
        self.arrivals.begin_pass();
        self.held_since = None;
        let arrived = self.arrivals.total();
        self.pass_start =
            GuardCheck { moved: situation.replayed, finished: None, arrived, time: situation.now };
        if matches!(self.state, GuardState::Testing { .. }) {
            self.test.start.get_or_insert(self.pass_start);
        }
    }

    fn end_pass(&mut self, end: &PassEnd, situation: &Situation<'_>) {
        let is_complete = matches!(end, PassEnd::Complete { .. });
        let has_deferred =
            matches!(end, PassEnd::Complete { is_at_limit: false, .. }) && self.complete_groups();
        let is_test_sent = self.state == GuardState::Testing { unsent: 0 };
        // Each read of a leased queue has a price, so the count at the end replaces that of a test of its last messages.
        self.needs_another_pass = has_deferred || (is_test_sent && !(is_complete && self.leased.is_some()));
        if is_test_sent {
            self.watch_test(situation);
        }
    }

    fn on_checked(&mut self, check: DepthCheck, situation: &Situation<'_>) {
        let Situation { pass, controls, .. } = situation;
        self.is_out_of_time |= self.finished.is_some() && window::is_out_of_time(situation);
        if pass.is_moving && self.leased.is_some() {
            self.check_leased_sample(check, situation);
        } else if pass.is_moving {
            self.check_sample(check, &controls.guard);
        } else if pass.is_idle && self.state == GuardState::AwaitingConsumers {
            self.check_window(check, situation);
        } else if pass.is_idle && self.leased.is_some() {
            self.check_leased_test(check, situation);
        } else if pass.is_idle {
            self.check_test(check, situation);
        }
    }

    /// Returns whether the arrivals need a count.
    fn record_check(&mut self, check: DepthCheck, guard: &RunGuard) -> bool {
        self.arrivals.record_depth(check);
        // The evidence from a leased queue is so late that only tests wait for it.
        let finished = self.finished.filter(|_| self.leased.is_none());
        let start = GuardCheck { finished, ..self.pass_start };
        let samples = self.samples.get_or_insert_with(|| ReplayGuard::new(start, self.usual));
        let arrived = self.arrivals.total();
        samples.record_check(GuardCheck { moved: check.moved, finished, arrived, time: check.time }, guard);
        samples.needs_count(guard)
    }

    /// Evaluates a check while messages move.
    fn check_sample(&mut self, check: DepthCheck, guard: &RunGuard) {
        let resumes = std::mem::take(&mut self.has_unseen_returns) && self.pass_start.moved > 0;
        // A run that has moved more has passed its first sample.
        let resumes_first_sample = resumes
            && self.finished.is_some()
            && self.leased.is_none()
            && check.moved < 2 * u64::from(guard.sample);
        if resumes_first_sample {
            self.samples = Some(ReplayGuard::new(GuardCheck { moved: 0, ..self.pass_start }, self.usual));
        } else if resumes {
            self.count_since = self.pass_start.time;
        }
        if (self.record_check(check, guard) || resumes_first_sample) && self.state == GuardState::Open {
            self.state =
                if self.moves_groups() { GuardState::CompletingGroups } else { GuardState::CountingSample };
        }
    }

    /// A part also gets the counts that another part has requested.
    fn on_counted(&mut self, count: ReturnCount, began: Timestamp, situation: &Situation<'_>) {
        // The run moves for at least as long as it has counted.
        let next_count = situation.now.plus(situation.now.elapsed_since(began));
        self.is_estimate = count == ReturnCount::TooMany || self.arrivals.uncollected > 0;
        match self.state {
            GuardState::CountingTest if count == ReturnCount::Lost => self.repeat_test(situation),
            GuardState::CountingTest if self.leased.is_some() => self.judge_test_by_read(situation),
            GuardState::CountingTest => self.judge_test(count, situation),
            // The same arrivals trip the replay guard again over the next connection.
            GuardState::CountingSample if count == ReturnCount::Lost => self.state = GuardState::Open,
            GuardState::CountingSample if self.leased.is_some() => {
                self.judge_sample_by_read(situation.replayed, next_count, situation)
            }
            GuardState::CountingSample | GuardState::Open => {
                let failures = self.record_count(count);
                let guard = &situation.controls.guard;
                let failed =
                    self.samples.as_mut().and_then(|samples| samples.on_counted(failures, guard, next_count));
                self.on_sample_judged(failed, situation);
            }
            _ => {}
        }
    }

    /// The failures that are not judged yet, if the count is complete.
    fn record_count(&mut self, count: ReturnCount) -> Option<u64> {
        let ReturnCount::Returned(total) = count else { return None };
        let new = total.saturating_sub(std::mem::replace(&mut self.returned, total));
        self.findings.returned = self.findings.returned.saturating_add(new);
        Some(total.saturating_add(self.arrivals.uncollected).saturating_sub(self.judged_failures))
    }

    fn on_sample_judged(&mut self, failed: Option<FailedSample>, situation: &Situation<'_>) {
        let Some(FailedSample { failed, size }) = failed else {
            self.state = GuardState::Open;
            return;
        };
        let messages = situation.facts.words().messages;
        let why = match self.is_estimate {
            true => format!("up to {failed} of the last {size} {messages} have failed again"),
            false => format!("{failed} of the last {size} {messages} failed again"),
        };
        self.failed_tests = 0;
        let guard = &situation.controls.guard;
        let why = format!("{why}, the limit is {} %", guard.stop_on_return_percent);
        self.pause_until(situation.now.plus(guard.canary.after), why, situation.now);
    }

    fn pause_until(&mut self, until: Timestamp, why: String, now: Timestamp) {
        self.state = GuardState::Paused { until, why };
        self.count_since = now;
        self.returned = 0;
        self.judged_failures = self.arrivals.uncollected;
        self.leased.iter_mut().for_each(LeasedGuard::on_failures);
    }
}

impl Policy for FailureGuard {
    fn permit(&mut self, situation: &Situation<'_>) -> Permit {
        if situation.pass.is_idle && situation.controls.pause.is_some() {
            self.on_suspended(situation);
        } else if situation.pass.is_idle
            && matches!(self.state, GuardState::Paused { until, .. } if until <= situation.now)
        {
            self.begin_test(situation);
        }
        let count = |is_test| Permit::Read(QueueRead::Returns { since: self.count_since, is_test });
        match &self.state {
            GuardState::Open | GuardState::CompletingGroups | GuardState::AwaitingConsumers => {
                self.permit_within_window(situation)
            }
            GuardState::CountingSample => count(false),
            GuardState::CountingTest => count(true),
            GuardState::Paused { until, why } => Permit::Wait(Wait::pause(why, Some(*until))),
            GuardState::Testing { unsent } => self.permit_test(*unsent, situation),
            GuardState::Watching | GuardState::AwaitingDepth(_) => {
                Permit::Wait(self.wait_for_test(situation))
            }
            GuardState::Stopped(why) => Permit::End(ReplayOutcome::Stopped(why.clone())),
        }
    }

    fn on_notice(&mut self, notice: &Notice<'_>, situation: &Situation<'_>) {
        match *notice {
            Notice::PassBegan { first_count, since_last_pass } => {
                first_count.inspect(|start| self.set_usual_arrivals(*start, situation));
                self.begin_pass(since_last_pass, situation);
            }
            Notice::Published(group) => {
                self.leased.iter_mut().for_each(LeasedGuard::on_publish);
                self.begun_groups.extend(group);
                self.on_published(situation);
            }
            Notice::Refused => self.on_refused(),
            Notice::Checked { depth, report, finished, .. } => {
                let waits = situation.facts.is_observed && situation.controls.guard.waits_for_evidence();
                self.finished = waits.then_some(finished);
                self.arrivals.record_target(report, situation.evidence);
                self.on_checked(depth, situation);
            }
            Notice::PassEnded(end) => self.end_pass(end, situation),
            Notice::ConnectionLost if self.state == GuardState::AwaitingConsumers => {
                self.state = GuardState::Open
            }
            // Only a new pass connects again.
            Notice::ConnectionLost if self.is_testing() => self.repeat_test(situation),
            Notice::ReturnsSeen(publishes) => self.add_returns(publishes),
            Notice::Counted { count, began } => self.on_counted(count, began, situation),
            Notice::TestRequested => {
                if let GuardState::Paused { until, .. } = &mut self.state {
                    *until = situation.now.min(*until);
                }
            }
            _ => {}
        }
    }

    /// A test takes only the groups of its first messages.
    fn admits(&mut self, message: &DeliveredMessage, _: &Situation<'_>) -> bool {
        message.group.is_none_or(|group| match self.state {
            GuardState::Testing { unsent } => self.begun_groups.admit(group, unsent),
            GuardState::CompletingGroups => self.begun_groups.admit(group, 0),
            _ => true,
        })
    }

    fn defers(&mut self, group: GroupKey) -> bool {
        self.state == GuardState::CompletingGroups && !self.begun_groups.admit(group, 0)
    }

    fn needs_another_pass(&self) -> bool {
        self.needs_another_pass
    }

    fn report(&self, findings: &mut PolicyFindings) {
        findings.next_test =
            if let GuardState::Paused { until, .. } = self.state { Some(until) } else { None };
        findings.returned = findings.returned.max(self.findings.returned);
        findings.moved_for_deadline = self.findings.moved_for_deadline;
    }
}
