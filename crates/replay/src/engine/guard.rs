//! Pauses a run whose messages return, that is, fail again and are dead letters once more.
//!
//! The replay guard sees only how many messages arrive in the replayed queue. If too many arrive, the run pauses and
//! counts its own messages among them. If too many of its own have returned, it waits, and then tests with a few
//! messages (canary). It also holds the run while consumers have not finished enough of its messages.

mod arrivals;
mod begun_groups;
mod leased;

use std::time::Duration;

use self::arrivals::DeadLetterArrivals;
use self::begun_groups::BegunGroups;
use self::leased::LeasedGuard;
use super::event::{CommandNumber, EngineCommand, ReturnCount};
use super::options::{ConsumerEvidence, PendingTest, TargetObservation};
use super::outbox::Outbox;
use super::pass::Pass;
use crate::results::progress::LEASED_COUNT_DELAY;
use crate::results::replay_guard::{DepthCheck, FailedSample, GuardCheck, ReplayGuard, exceeds, returned};
use crate::settings::{RunFence, RunGuard};
use crate::words::BrokerWords;

/// How long a run that waits for no evidence watches its test messages at most.
const MAX_WATCH: Duration = Duration::from_secs(30);

/// How long a run waits for its consumers before it reports a pause and releases its queue. A broker's statistics show a
/// healthy consumer within this time.
pub const MAX_SILENT_WAIT: Duration = Duration::from_secs(20);

#[derive(Clone, Debug, PartialEq, Eq)]
enum GuardState {
    /// Messages move normally.
    Open,
    /// A whole sample is outstanding, and the run has released its queue.
    AwaitingConsumers,
    /// The replay guard has tripped. Only the groups that have begun still move, before the count.
    CompletingGroups,
    /// `request` is the count of returned messages, and its time.
    Counting {
        subject: CountSubject,
        request: Option<(CommandNumber, Duration)>,
    },
    /// The run waits for its next test.
    Waiting {
        until: Duration,
        why: String,
    },
    /// So many more test messages are to be published. A test of groups ends with its read instead.
    Testing {
        unsent: u32,
    },
    Watching(WatchedTest),
    /// An incomplete read of a leased queue may have missed test messages, which its count shows from this time on.
    AwaitingDepth(Duration),
}

impl GuardState {
    fn counting(subject: CountSubject) -> Self {
        Self::Counting { subject, request: None }
    }
}

/// A test whose messages have moved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct WatchedTest {
    sent: Duration,
    /// Its end, if the run waits for no evidence.
    until: Duration,
    /// Whether its messages can no longer fail.
    is_over: bool,
    was_counted: bool,
    /// The unusual arrivals since it began.
    arrived: u64,
    /// The arrivals that a count has shown to be other dead letters.
    others: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CountSubject {
    Sample,
    Test(WatchedTest),
}

/// What the replay guard requires of a run that holds no messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GuardDemand {
    /// Begin the next pass.
    Move,
    /// Keep the lock for a count, now or later.
    Count,
    /// Check the queues.
    Watch,
    Wait,
}

/// The consequence of a count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CountVerdict {
    /// The arrivals were other dead letters: the run continues at its previous rate.
    FalseAlarm,
    /// The last test has failed.
    Stop(String),
}

/// The steps that follow when the [`ReplayGuard`] trips: count, wait, test and watch.
#[derive(Debug)]
pub(super) struct GuardStateMachine {
    state: GuardState,
    /// `None` until the first check, and again after a successful test.
    replay_guard: Option<ReplayGuard>,
    /// Dead letters per second before the run.
    usual: f64,
    arrivals: DeadLetterArrivals,
    /// The totals when the current pass began.
    pass_start: GuardCheck,
    evidence: Option<ConsumerEvidence>,
    /// Since when the run has had messages to move, and too little evidence.
    held_since: Option<Duration>,
    /// Whether messages may have returned while no worker had the queue.
    has_unseen_returns: bool,
    /// The failures that earlier samples and tests have judged.
    judged_failures: u64,
    /// The number of consecutive failed tests.
    failed_tests: u32,
    /// Returned messages at the last count.
    returned: u64,
    /// Returned messages of all counts.
    pub(super) total_returned: u64,
    /// Only messages that moved from this time on are counted. Earlier ones may have been taken by other replays while
    /// the run waited for a test.
    count_since: Duration,
    /// Whether the last count includes messages that may be other failures.
    is_estimate: bool,
    leased: Option<LeasedGuard>,
    begun_groups: BegunGroups,
    words: BrokerWords,
}

impl GuardStateMachine {
    pub(super) fn new(words: BrokerWords) -> Self {
        Self {
            words,
            state: GuardState::Open,
            replay_guard: None,
            usual: 0.0,
            arrivals: DeadLetterArrivals::default(),
            pass_start: GuardCheck::default(),
            evidence: None,
            held_since: None,
            has_unseen_returns: true,
            judged_failures: 0,
            failed_tests: 0,
            returned: 0,
            total_returned: 0,
            count_since: Duration::ZERO,
            is_estimate: false,
            leased: None,
            begun_groups: BegunGroups::default(),
        }
    }

    /// Sets the usual rate of dead letters, from two counts before any message has moved.
    pub(super) fn set_usual_arrivals(&mut self, planned: RunFence, fence: RunFence) {
        let arrived = fence.count.saturating_sub(planned.count);
        let millis = fence.time.saturating_sub(planned.time);
        if millis > 0 {
            self.usual = arrived as f64 * 1_000.0 / millis as f64;
        }
    }

    /// Why the replay guard pauses the run.
    pub(super) fn pause(&self) -> Option<String> {
        match &self.state {
            GuardState::Counting { subject: CountSubject::Sample, .. } => {
                Some(format!("the replay counts the {} that failed again", self.words.messages))
            }
            GuardState::Waiting { why, .. } => Some(why.clone()),
            _ => None,
        }
    }

    pub(super) fn restore_pause(&mut self, PendingTest { at, returned }: PendingTest, now: Duration) {
        let why = format!("too many of the moved {} failed again", self.words.messages);
        self.state = GuardState::Waiting { until: at.as_duration().unsigned_abs(), why };
        self.count_since = now;
        self.total_returned = returned;
        self.has_unseen_returns = false;
        self.on_failures();
    }

    pub(super) fn next_test(&self) -> Option<Duration> {
        if let GuardState::Waiting { until, .. } = self.state { Some(until) } else { None }
    }

    pub(super) fn test_now(&mut self, now: Duration) {
        if let GuardState::Waiting { until, .. } = &mut self.state {
            *until = now.min(*until);
        }
    }

    pub(super) fn is_testing(&self) -> bool {
        matches!(
            self.state,
            GuardState::Testing { .. }
                | GuardState::Watching(_)
                | GuardState::AwaitingDepth(_)
                | GuardState::Counting { subject: CountSubject::Test(_), .. }
        )
    }

    /// Whether the run has waited for its consumers for longer than healthy ones take.
    pub(super) fn awaits_consumers(&self, now: Duration) -> bool {
        let delay = if self.leased.is_some() { LEASED_COUNT_DELAY } else { Duration::ZERO };
        match self.state {
            GuardState::AwaitingConsumers => true,
            GuardState::Watching(test) => {
                self.evidence.is_some() && now >= test.sent + delay + MAX_SILENT_WAIT
            }
            _ => false,
        }
    }

    /// The number of replayed messages up to which the evidence permits the run.
    pub(super) fn permitted(&self, guard: &RunGuard) -> u64 {
        let is_limited = !self.is_testing() && self.evidence.is_some_and(|evidence| !evidence.is_out_of_time);
        self.replay_guard.as_ref().filter(|_| is_limited).map_or(u64::MAX, |judge| judge.permitted(guard))
    }

    /// Returns whether a run that `is_held` for lack of evidence must end its pass now.
    pub(super) fn has_held_too_long(&mut self, is_held: bool, now: Duration) -> bool {
        self.held_since = is_held.then(|| self.held_since.unwrap_or(now));
        let is_overdue = self.held_since.is_some_and(|since| now >= since + MAX_SILENT_WAIT);
        if is_overdue {
            self.state = GuardState::AwaitingConsumers;
        }
        is_overdue
    }

    pub(super) fn is_test_sent(&self) -> bool {
        self.state == GuardState::Testing { unsent: 0 }
    }

    /// Whether the driver is scanning the queue for the replay guard.
    pub(super) fn is_scanning(&self) -> bool {
        matches!(self.state, GuardState::Counting { request: Some(_), .. })
    }

    /// `since_last_pass` compares the queue with the numbers of the previous pass.
    pub(super) fn begin_pass(&mut self, since_last_pass: Option<DepthCheck>, moved: u64, now: Duration) {
        if let Some(leased) = &mut self.leased {
            leased.begin_pass();
            self.begun_groups.begin_pass();
            // Late counts show no usual rate of arrivals, and can't be compared between passes.
            self.usual = 0.0;
        } else if let Some(check) = since_last_pass {
            self.arrivals.record_depth(check);
        }
        self.arrivals.begin_pass();
        self.held_since = None;
        self.pass_start = GuardCheck { moved, finished: None, arrived: self.arrivals.total(), time: now };
    }

    pub(super) fn observe_target(&mut self, target: &TargetObservation) {
        self.arrivals.record_target(target);
        self.evidence = target.consumers;
    }

    /// Returns whether the replay guard needs a count.
    fn record_check(&mut self, check: DepthCheck, guard: &RunGuard) -> bool {
        self.arrivals.record_depth(check);
        // The evidence from a leased queue is so late that only tests wait for it.
        let finished = self.evidence.filter(|_| self.leased.is_none()).map(|evidence| evidence.finished);
        let start = GuardCheck { finished, ..self.pass_start };
        let judge = self.replay_guard.get_or_insert_with(|| ReplayGuard::new(start, self.usual));
        let arrived = self.arrivals.total();
        judge.record_check(GuardCheck { moved: check.moved, finished, arrived, time: check.time }, guard);
        judge.needs_count(guard)
    }

    pub(super) fn on_publish(&mut self) {
        self.leased.iter_mut().for_each(LeasedGuard::on_publish);
        if !self.moves_groups()
            && let GuardState::Testing { unsent } = &mut self.state
        {
            *unsent -= 1;
        }
    }

    /// Evaluates a check while messages move, and returns whether the run must pause for a count.
    pub(super) fn trips(&mut self, check: DepthCheck, guard: &RunGuard) -> bool {
        let resumes = std::mem::take(&mut self.has_unseen_returns) && self.pass_start.moved > 0;
        // A run that has moved more has passed its first sample.
        let resumes_first_sample = resumes
            && self.evidence.is_some()
            && self.leased.is_none()
            && check.moved < 2 * u64::from(guard.sample);
        if resumes_first_sample {
            self.replay_guard =
                Some(ReplayGuard::new(GuardCheck { moved: 0, ..self.pass_start }, self.usual));
        } else if resumes {
            self.count_since = self.pass_start.time;
        }
        let trips =
            (self.record_check(check, guard) || resumes_first_sample) && self.state == GuardState::Open;
        if trips {
            self.state = match self.moves_groups() {
                true => GuardState::CompletingGroups,
                false => GuardState::counting(CountSubject::Sample),
            };
        }
        trips
    }

    /// Begins to watch a test whose messages have all moved.
    pub(super) fn end_pass(&mut self, guard: &RunGuard, now: Duration) {
        if self.is_test_sent() {
            let watch = match self.leased.as_ref().and_then(|leased| leased.failure_time) {
                Some(time) => time + guard.wait_for_returns,
                None => guard.canary.after.min(MAX_WATCH),
            };
            self.state =
                GuardState::Watching(WatchedTest { sent: now, until: now + watch, ..WatchedTest::default() });
        }
    }

    /// Only a new pass connects again, so a test is repeated.
    pub(super) fn on_connection_lost(&mut self, now: Duration) {
        if self.state == GuardState::AwaitingConsumers {
            self.state = GuardState::Open;
        } else if self.is_testing() && !self.is_scanning() {
            self.repeat_test(now);
        }
    }

    /// Repeats a test that is not sent yet, or that only the depth of the released queue would judge.
    pub(super) fn on_suspended(&mut self, now: Duration) {
        let ends_with_count = self.evidence.is_some() && matches!(self.state, GuardState::Watching(_));
        if self.is_testing() && !ends_with_count {
            self.repeat_test(now);
        }
    }

    fn wait_for_test(&mut self, why: String, guard: &RunGuard, now: Duration) {
        self.state = GuardState::Waiting { until: now + guard.canary.after, why };
        self.count_since = now;
        self.returned = 0;
        self.judged_failures = self.arrivals.uncollected;
        self.on_failures();
    }

    fn repeat_test(&mut self, now: Duration) {
        let why = format!("the test with a few {} was interrupted, and is repeated", self.words.messages);
        self.state = GuardState::Waiting { until: now, why };
    }

    /// Takes the next step while the run holds no messages.
    pub(super) fn advance(&mut self, guard: &RunGuard, outbox: &mut Outbox, now: Duration) -> GuardDemand {
        let since = self.count_since;
        match &mut self.state {
            GuardState::Open | GuardState::CompletingGroups | GuardState::Testing { .. } => {}
            GuardState::AwaitingConsumers | GuardState::Watching(_) | GuardState::AwaitingDepth(_) => {
                return GuardDemand::Watch;
            }
            GuardState::Counting { request, .. } => {
                request.get_or_insert_with(|| {
                    (outbox.request(|number| EngineCommand::CountReturns { number, since }), now)
                });
                return GuardDemand::Count;
            }
            GuardState::Waiting { until, .. } => {
                if !outbox.is_due(*until, now) {
                    return GuardDemand::Wait;
                }
                self.state = GuardState::Testing { unsent: guard.canary.messages.max(1) };
                self.leased.iter_mut().for_each(LeasedGuard::begin_test);
                self.begun_groups.begin_test();
            }
        }
        GuardDemand::Move
    }

    /// Evaluates a check while the run holds no messages.
    pub(super) fn watch(&mut self, check: DepthCheck, pass: &Pass, guard: &RunGuard, now: Duration) {
        if self.state != GuardState::AwaitingConsumers {
            self.arrivals.record_depth(check);
            return self.watch_test(check, pass, guard, now);
        }
        let needs_count = self.record_check(check, guard);
        // Each pass reads the queue again, so it waits for room for half a sample. Another replay may have changed the
        // depth meanwhile, so a count precedes it.
        if needs_count || self.permitted(guard) >= check.moved + u64::from(guard.sample.div_ceil(2)) {
            self.state = GuardState::counting(CountSubject::Sample);
        }
    }

    fn watch_test(&mut self, check: DepthCheck, pass: &Pass, guard: &RunGuard, now: Duration) {
        let GuardState::Watching(mut test) = self.state else { return };
        let arrived = self.arrivals.total() - self.pass_start.arrived;
        test.arrived = returned(arrived, self.usual, now.saturating_sub(pass.began));
        test.is_over = self.is_test_over(test, check);
        let is_suspect = fails_test(test.arrived.saturating_sub(test.others), pass, guard);
        let needs_count = match self.evidence {
            Some(_) => test.is_over || (is_suspect && !test.was_counted),
            None => is_suspect,
        };
        if needs_count {
            self.state = GuardState::counting(CountSubject::Test(test));
        } else if test.is_over {
            self.on_test_passed();
        }
    }

    fn is_test_over(&self, test: WatchedTest, check: DepthCheck) -> bool {
        self.evidence.map_or(check.time >= test.until, |evidence| evidence.finished >= check.moved)
    }

    pub(super) fn on_counted(
        &mut self,
        (number, count): (CommandNumber, ReturnCount),
        moved: u64,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let GuardState::Counting { subject, request: Some((requested, since)) } = self.state else {
            return None;
        };
        if requested != number {
            return None;
        }
        // The run moves for at least as long as it has counted.
        let next_count = now + now.saturating_sub(since);
        self.is_estimate = count == ReturnCount::TooMany || self.arrivals.uncollected > 0;
        match subject {
            // The same arrivals trip the replay guard again over the next connection.
            CountSubject::Sample if count == ReturnCount::Lost => self.state = GuardState::Open,
            CountSubject::Test(_) if count == ReturnCount::Lost => self.repeat_test(now),
            CountSubject::Sample if self.leased.is_some() => {
                return self.judge_sample_by_read(moved, guard, next_count, now);
            }
            CountSubject::Test(test) if self.leased.is_some() => {
                return self.judge_test_by_read(test, pass, guard, now);
            }
            CountSubject::Sample => {
                let failures = self.record_count(count);
                let judge = self.replay_guard.as_mut();
                let failed = judge.and_then(|judge| judge.on_counted(failures, guard, next_count));
                return self.on_sample_judged(failed, guard, now);
            }
            CountSubject::Test(test) => {
                let returned = self.record_count(count).unwrap_or(test.arrived).min(pass.counts.acked);
                if fails_test(returned, pass, guard) {
                    return self.on_test_failed(returned, pass, guard, now);
                }
                let others = test.arrived.saturating_sub(returned);
                self.state = GuardState::Watching(WatchedTest { others, was_counted: true, ..test });
                if test.is_over {
                    self.on_test_passed();
                }
            }
        }
        None
    }

    /// The failures that are not judged yet, if the count is complete.
    fn record_count(&mut self, count: ReturnCount) -> Option<u64> {
        let ReturnCount::Returned(total) = count else { return None };
        let new = total.saturating_sub(std::mem::replace(&mut self.returned, total));
        self.total_returned = self.total_returned.saturating_add(new);
        Some(total.saturating_add(self.arrivals.uncollected).saturating_sub(self.judged_failures))
    }

    fn on_sample_judged(
        &mut self,
        failed: Option<FailedSample>,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let words = self.words;
        let Some(FailedSample { failed, size }) = failed else {
            self.state = GuardState::Open;
            return Some(CountVerdict::FalseAlarm);
        };
        let why = match self.is_estimate {
            true => format!("up to {failed} of the last {size} {} have failed again", words.messages),
            false => format!("{failed} of the last {size} {} failed again", words.messages),
        };
        self.failed_tests = 0;
        self.wait_for_test(format!("{why}, the limit is {} %", guard.stop_on_return_percent), guard, now);
        None
    }

    fn on_test_passed(&mut self) {
        self.state = GuardState::Open;
        self.failed_tests = 0;
        self.replay_guard = None;
        self.judged_failures = self.returned.saturating_add(self.arrivals.uncollected);
    }

    fn on_test_failed(
        &mut self,
        returned: u64,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let words = self.words;
        self.failed_tests += 1;
        // The test fails as soon as enough messages are back.
        let so_far = if returned < pass.counts.acked { "at least " } else { "" };
        let tested = pass.counts.acked;
        let why = match self.is_estimate {
            true => format!("up to {tested} test {} have failed again", words.messages),
            false => format!("{so_far}{returned} of {tested} test {} failed again", words.messages),
        };
        if self.failed_tests < guard.canary.tries {
            self.wait_for_test(why, guard, now);
            return None;
        }
        self.state = GuardState::Open;
        let tests = match self.failed_tests {
            1 => "1 test".to_owned(),
            failed => format!("{failed} tests"),
        };
        Some(CountVerdict::Stop(format!(
            "{why}, after {tests}: repair the consumers, then create a new replay"
        )))
    }
}

fn fails_test(returned: u64, pass: &Pass, guard: &RunGuard) -> bool {
    returned > 0 && exceeds(returned, guard.stop_on_return_percent, pass.counts.acked)
}
