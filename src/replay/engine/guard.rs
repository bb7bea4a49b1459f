//! Pauses a run whose messages return, that is, fail again and are dead letters once more.
//!
//! The replay guard sees only how many messages arrive in the replayed queue. If too many arrive, the run pauses and
//! counts its own messages among them. If too many of its own have returned, it waits, and then tests with a few
//! messages (canary).

mod begun_groups;
mod leased;
mod sent_test;

use std::collections::VecDeque;
use std::time::Duration;

use self::begun_groups::BegunGroups;
use self::leased::LeasedGuard;
use self::sent_test::SentTest;
use super::event::{CommandNumber, EngineCommand, ReturnCount};
use super::options::{PendingTest, TargetObservation};
use super::outbox::Outbox;
use super::pass::Pass;
use crate::replay::replay_guard::{DepthCheck, ReplayGuard, are_too_many, exceeds, returned};
use crate::replay::run::{RunFence, RunGuard};

/// The maximum time to wait for test messages to return, unless the target reports that they can still fail.
const MAX_WATCH: Duration = Duration::from_secs(30);

/// Two periodic checks: the first finds that the target has finished its messages, and the second sees their returns.
const WATCH_EXTENSION: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, PartialEq, Eq)]
enum GuardState {
    /// Messages move normally.
    Open,
    /// The replay guard has tripped on so many arrivals. Only the groups that have begun still move, before the count.
    CompletingGroups(u64),
    /// Arrivals suggest failures. `request` is the count of returned messages, and its time.
    Counting {
        arrivals: SuspectArrivals,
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
    /// The test messages from a leased queue have moved, and can still fail.
    AwaitingReturns(SentTest),
}

/// A test whose messages have moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct WatchedTest {
    delivery: TestDelivery,
    until: Duration,
    /// When the last answered check was requested. Only one from `until` on has seen all returns.
    checked: Duration,
    /// Arrivals that a count has shown to be other dead letters.
    others: u64,
    /// Test messages that a count has found.
    returned: u64,
}

/// Whether a consumer has received the test messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TestDelivery {
    Unchecked,
    /// They wait in the target, up to this position. Later messages are other traffic.
    InBacklog(u64),
    ReceivedBy(Duration),
}

impl WatchedTest {
    fn new(sent: Duration, until: Duration) -> Self {
        Self { delivery: TestDelivery::Unchecked, until, checked: sent, others: 0, returned: 0 }
    }

    /// The `watch` and the failure time both count from the delivery.
    fn prolong(&mut self, target: &TargetObservation, watch: Duration, now: Duration) {
        let earlier = self.delivery;
        self.delivery = match (earlier, &target.backlog) {
            (TestDelivery::ReceivedBy(_), _) => earlier,
            (TestDelivery::Unchecked, Some(backlog)) => TestDelivery::InBacklog(backlog.end),
            (TestDelivery::InBacklog(last), Some(backlog)) if backlog.start < last => earlier,
            _ => TestDelivery::ReceivedBy(now),
        };
        if matches!(earlier, TestDelivery::InBacklog(_)) {
            self.until = self.until.max(now + watch.max(WATCH_EXTENSION));
        }
        let can_fail = match self.delivery {
            TestDelivery::ReceivedBy(received) => {
                target.pending_failure_time.is_some_and(|time| now.saturating_sub(received) <= time)
            }
            TestDelivery::Unchecked | TestDelivery::InBacklog(_) => true,
        };
        if can_fail {
            self.until = self.until.max(now + WATCH_EXTENSION);
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SuspectArrivals {
    DuringSample(u64),
    DuringTest(u64, WatchedTest),
}

/// What the replay guard requires of a run that holds no messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GuardDemand {
    /// Begin the next pass.
    Move,
    /// Keep the lock for a count, now or later.
    Count,
    /// Keep the lock, and check the depth of the queue.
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
    replay_guard: ReplayGuard,
    /// The number of consecutive failed tests.
    failed_tests: u32,
    /// Returned messages at the last count.
    returned: u64,
    /// Returned messages of all counts.
    pub(super) total_returned: u64,
    /// Only messages that moved from this time on are counted. Earlier ones may have been taken by other replays while
    /// the run waited for a test.
    count_since: Duration,
    /// For the counts within the last sample: the moved messages, and the newly returned ones.
    recent_counts: VecDeque<(u64, u64)>,
    /// The number of moved messages and the time that must both be reached before the next count. Otherwise a steady
    /// flow of other dead letters would leave the run no time to move.
    next_count: (u64, Duration),
    /// Whether the last count includes messages that may be other failures.
    is_estimate: bool,
    leased: Option<LeasedGuard>,
    begun_groups: BegunGroups,
}

impl GuardStateMachine {
    pub(super) fn new() -> Self {
        Self {
            state: GuardState::Open,
            replay_guard: ReplayGuard::new(0.0),
            failed_tests: 0,
            returned: 0,
            total_returned: 0,
            count_since: Duration::ZERO,
            recent_counts: VecDeque::new(),
            next_count: (0, Duration::ZERO),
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
            self.replay_guard = ReplayGuard::new(arrived as f64 * 1_000.0 / millis as f64);
        }
    }

    /// Why the replay guard pauses the run.
    pub(super) fn pause(&self) -> Option<&str> {
        match &self.state {
            GuardState::Counting { .. } if !self.is_judging_leased_test() => {
                Some("the replay counts the messages that came back")
            }
            GuardState::Waiting { why, .. } => Some(why),
            _ => None,
        }
    }

    pub(super) fn restore_pause(&mut self, PendingTest { at, returned }: PendingTest, now: Duration) {
        let why = "too many of the moved messages came back".to_owned();
        self.state = GuardState::Waiting { until: at.as_duration().unsigned_abs(), why };
        self.count_since = now;
        self.total_returned = returned;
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
        matches!(self.state, GuardState::Testing { .. } | GuardState::Watching(_))
            || self.is_judging_leased_test()
    }

    pub(super) fn is_test_sent(&self) -> bool {
        self.state == GuardState::Testing { unsent: 0 }
    }

    /// Whether the driver is scanning the queue for the replay guard.
    pub(super) fn is_scanning(&self) -> bool {
        matches!(self.state, GuardState::Counting { request: Some(_), .. })
    }

    pub(super) fn begin_pass(&mut self, moved: u64, now: Duration) {
        if let Some(leased) = &mut self.leased {
            leased.begin_pass();
            self.begun_groups.begin_pass();
            // Late counts show no usual rate of arrivals, and can't be compared between passes.
            self.replay_guard = ReplayGuard::new(0.0);
        }
        self.replay_guard.begin_pass(moved, now);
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
    pub(super) fn trips(&mut self, check: DepthCheck, guard: &RunGuard, now: Duration) -> bool {
        self.replay_guard.record_check(check);
        let (moved, time) = self.next_count;
        // No more messages can have returned than have moved.
        let is_due = check.moved >= moved.max(guard.min_returns.into()) && now >= time;
        if self.state == GuardState::Open
            && is_due
            && let Some(arrivals) = self.replay_guard.trips(guard)
        {
            self.state = match self.moves_groups() {
                true => GuardState::CompletingGroups(arrivals),
                false => {
                    GuardState::Counting { arrivals: SuspectArrivals::DuringSample(arrivals), request: None }
                }
            };
            return true;
        }
        false
    }

    /// Begins to watch a test whose messages have all moved.
    pub(super) fn end_pass(&mut self, guard: &RunGuard, now: Duration) {
        if self.is_test_sent() && self.leased.is_some() {
            self.state = GuardState::AwaitingReturns(SentTest::new(now));
        } else if self.is_test_sent() {
            let until = now + guard.canary.after.min(MAX_WATCH);
            self.state = GuardState::Watching(WatchedTest::new(now, until));
        }
    }

    /// Repeats a test that can't be evaluated, because the run has lost its connection or released its lock.
    pub(super) fn interrupt_test(&mut self, now: Duration) {
        if self.is_testing() && !self.is_scanning() {
            self.repeat_test(now);
        }
    }

    fn wait_for_test(&mut self, why: String, guard: &RunGuard, now: Duration) {
        self.state = GuardState::Waiting { until: now + guard.canary.after, why };
        self.count_since = now;
        self.returned = 0;
        self.on_failures();
    }

    fn repeat_test(&mut self, now: Duration) {
        let why = "the test with a few messages was interrupted, and is repeated".to_owned();
        self.state = GuardState::Waiting { until: now, why };
    }

    /// Takes the next step while the run holds no messages.
    pub(super) fn advance(&mut self, guard: &RunGuard, outbox: &mut Outbox, now: Duration) -> GuardDemand {
        self.await_returns(guard, outbox, now);
        let since = self.count_since;
        match &mut self.state {
            GuardState::Open | GuardState::CompletingGroups(_) | GuardState::Testing { .. } => {}
            GuardState::AwaitingReturns(test) if test.needs_checks => return GuardDemand::Watch,
            GuardState::AwaitingReturns(_) => return GuardDemand::Count,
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
            GuardState::Watching(test) => {
                if test.checked < test.until {
                    return GuardDemand::Watch;
                }
                self.state = GuardState::Open;
                self.failed_tests = 0;
                self.replay_guard.forget();
                self.recent_counts.clear();
            }
        }
        GuardDemand::Move
    }

    /// A test must not pass while its messages can still fail.
    pub(super) fn prolong_watch(&mut self, target: &TargetObservation, guard: &RunGuard, now: Duration) {
        if let GuardState::Watching(test) = &mut self.state {
            test.prolong(target, guard.canary.after.min(MAX_WATCH), now);
        }
    }

    /// Evaluates a check while a test is watched, by the arrivals since its pass began.
    pub(super) fn watch(&mut self, check: DepthCheck, pass: &Pass, guard: &RunGuard, now: Duration) {
        let GuardState::Watching(test) = &mut self.state else { return };
        test.checked = check.time;
        let test = *test;
        let arrived = check.ready.saturating_sub(check.expected);
        let unusual = returned(arrived, self.replay_guard.usual(), now.saturating_sub(pass.began));
        let suspect = unusual.saturating_sub(test.others);
        if fails_test(suspect, pass, guard) {
            self.state =
                GuardState::Counting { arrivals: SuspectArrivals::DuringTest(suspect, test), request: None };
        }
    }

    /// `delayed` messages have reached the application's delay queues, where they can't be identified.
    pub(super) fn on_counted(
        &mut self,
        (number, count): (CommandNumber, ReturnCount),
        delayed: u64,
        moved: u64,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        let GuardState::Counting { arrivals, request: Some((requested, since)) } = self.state else {
            return None;
        };
        if requested != number {
            return None;
        }
        if self.leased.is_some() && count != ReturnCount::Lost {
            self.is_estimate = count == ReturnCount::TooMany;
            return match arrivals {
                SuspectArrivals::DuringSample(arrived) => {
                    self.judge_sample_by_read(arrived, moved, guard, now.saturating_sub(since), now)
                }
                SuspectArrivals::DuringTest(..) => self.judge_test_by_read(pass, guard, now),
            };
        }
        let new = match count {
            ReturnCount::Returned(total) => {
                let new = total.saturating_sub(std::mem::replace(&mut self.returned, total));
                self.total_returned = self.total_returned.saturating_add(new);
                new + delayed
            }
            ReturnCount::TooMany | ReturnCount::Lost => u64::MAX,
        };
        self.is_estimate = delayed > 0 || count == ReturnCount::TooMany;
        match arrivals {
            // The same arrivals trip the replay guard again over the next connection.
            SuspectArrivals::DuringSample(_) if count == ReturnCount::Lost => self.state = GuardState::Open,
            SuspectArrivals::DuringTest(..) if count == ReturnCount::Lost => self.repeat_test(now),
            SuspectArrivals::DuringSample(arrived) => {
                return self.evaluate_sample(new.min(arrived), moved, guard, now.saturating_sub(since), now);
            }
            SuspectArrivals::DuringTest(arrived, test) => {
                let returned = arrived.min(test.returned.saturating_add(new));
                if fails_test(returned, pass, guard) {
                    return self.on_test_failed(returned, pass, guard, now);
                }
                let others = test.others + arrived - returned;
                self.state = GuardState::Watching(WatchedTest { others, returned, ..test });
            }
        }
        None
    }

    fn evaluate_sample(
        &mut self,
        new: u64,
        moved: u64,
        guard: &RunGuard,
        took: Duration,
        now: Duration,
    ) -> Option<CountVerdict> {
        let RunGuard { sample, stop_on_return_percent: percent, .. } = *guard;
        self.recent_counts.push_back((moved, new));
        self.recent_counts.retain(|(at, _)| at + u64::from(sample) > moved);
        let returned = self.recent_counts.iter().map(|(_, new)| new).sum();
        if are_too_many(returned, guard) {
            let returned = if self.is_estimate { returned.min(moved) } else { returned };
            let sample = moved.min(sample.into()).max(returned);
            let why = match self.is_estimate {
                true => format!("up to {returned} of the last {sample} messages have failed again"),
                false => format!("{returned} of the last {sample} messages came back"),
            };
            let why = format!("{why}, the limit is {percent} %");
            self.failed_tests = 0;
            self.wait_for_test(why, guard, now);
            return None;
        }
        self.state = GuardState::Open;
        self.replay_guard.forget();
        // The run moves for at least as long as it has counted.
        let messages = if new == 0 { sample } else { guard.min_returns };
        self.next_count = (moved + u64::from(messages), now + took);
        Some(CountVerdict::FalseAlarm)
    }

    fn on_test_failed(
        &mut self,
        returned: u64,
        pass: &Pass,
        guard: &RunGuard,
        now: Duration,
    ) -> Option<CountVerdict> {
        self.failed_tests += 1;
        // The test fails as soon as enough messages are back.
        let so_far = if returned < pass.counts.acked { "at least " } else { "" };
        let tested = pass.counts.acked;
        let why = match self.is_estimate {
            true => format!("up to {tested} test messages have failed again"),
            false => format!("{so_far}{returned} of {tested} test messages came back"),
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

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::replay::exits::TargetPermit;

    #[rstest]
    #[case::failure_time(Some(20), 123)]
    #[case::unlimited_deliveries(None, 106)]
    fn watch_counts_from_the_delivery_and_ends_despite_later_traffic(
        #[case] failure_time: Option<u64>,
        #[case] end: u64,
    ) {
        let watch = Duration::from_secs(5);
        let mut test = WatchedTest::new(Duration::ZERO, watch);
        let passed = (1..1_000).find(|&second| {
            let target = TargetObservation {
                pending_failure_time: failure_time.map(Duration::from_secs),
                backlog: Some(second..second + 100),
                ..TargetObservation::new(TargetPermit::Allows(1), None)
            };
            let now = Duration::from_secs(second);
            test.prolong(&target, watch, now);
            now >= test.until
        });
        assert_eq!(passed, Some(end));
    }
}
