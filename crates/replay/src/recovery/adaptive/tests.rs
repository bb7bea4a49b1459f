//! Tests of the order in which causes are tested. `tests/internal/recovery` simulates rates and outages.

use std::collections::{BTreeMap, BTreeSet};

use redrive_dead_letter::time::from_epoch_millis;
use rstest::rstest;

use super::*;

/// The consumer accepts only this cause.
const REPAIRED: u64 = 0;
const LIMIT: RunPace = RunPace { per_second: 100, batch: 50, pause: Duration::ZERO, ramp: None, window: 500 };

#[derive(Default)]
struct TestQueue {
    messages: Vec<PacedMessage>,
    /// The number of the last replay of each moved message, by its id.
    replay_times: BTreeMap<u64, u64>,
    replays: u64,
    /// Whether the selection leaves out replayed messages, as a selection by age does.
    selects_only_new: bool,
    /// Whether moved messages stay in the target.
    is_consumer_stuck: bool,
}

struct TestResult {
    moved: Vec<PacedMessage>,
    remaining: RemainingCauses,
}

impl TestResult {
    fn causes(&self) -> BTreeSet<u64> {
        self.moved.iter().map(|message| message.group.cause).collect()
    }
}

fn manual() -> AdaptivePace {
    AdaptivePace::new(AdaptiveSettings::default(), &LIMIT).testing_every_cause(true)
}

fn recovery() -> AdaptivePace {
    AdaptivePace::new(AdaptiveSettings::default(), &LIMIT)
}

impl TestQueue {
    /// The repaired cause is the oldest, and would be tested last.
    fn new(broken_causes: u64, messages_per_cause: u64) -> Self {
        let message = |id| {
            let group = GroupKey { cause: id / messages_per_cause, is_reported: true, ..GroupKey::default() };
            PacedMessage { id, return_key: id, replays: 0, group }
        };
        let messages = (0..(broken_causes + 1) * messages_per_cause).map(message).collect();
        Self { messages, ..Self::default() }
    }

    fn replay(&mut self, mut pace: AdaptivePace) -> TestResult {
        self.replays += 1;
        let mut moved = Vec::new();
        let mut returns = Vec::new();
        let mut now = Duration::ZERO;
        loop {
            self.read(&mut pace, &returns, now);
            let in_target = if self.is_consumer_stuck { moved.len() as u64 } else { 0 };
            let target = TargetCounts { depth: Some(in_target), ready: in_target, delivered: 0 };
            let certain = moved.len() as u64 - in_target;
            let finished = FinishedMessages { certain, presumed: certain };
            match pace.next_step(
                TargetSample { counts: target, held: 0, finished, ..TargetSample::default() },
                &LIMIT,
                now,
            ) {
                AdaptiveStep::Wait(time) => now += time,
                AdaptiveStep::Move(round) => {
                    for mut message in self.messages.extract_if(.., |one| round.messages.contains(&one.id)) {
                        moved.push(message);
                        self.replay_times.insert(message.id, self.replays);
                        message.replays += 1;
                        message.group.was_replayed = true;
                        if message.group.cause != REPAIRED && !self.is_consumer_stuck {
                            returns.push(message);
                        }
                    }
                    now += pace.on_moved(round.messages.len() as u64, &LIMIT, now);
                }
                AdaptiveStep::End { .. } => break,
            }
        }
        self.messages.extend(returns);
        TestResult { moved, remaining: pace.remaining_causes() }
    }

    fn read(&self, pace: &mut AdaptivePace, returns: &[PacedMessage], now: Duration) {
        pace.begin_read(now);
        for message in &self.messages {
            if let Some(time) = self.replay_times.get(&message.id) {
                pace.add_replay_time(message.group.cause, from_epoch_millis(*time));
            }
            if !(self.selects_only_new && message.group.was_replayed) {
                pace.add_waiting(*message);
            }
        }
        returns.iter().for_each(|message| pace.add_return(*message));
    }

    fn has_repaired_messages(&self) -> bool {
        self.messages.iter().any(|message| message.group.cause == REPAIRED)
    }
}

#[rstest]
fn manual_replay_reaches_the_repaired_cause_behind_failing_ones(#[values(4, 19)] broken: u64) {
    let mut queue = TestQueue::new(broken, 30);
    let result = queue.replay(manual());
    assert!(!queue.has_repaired_messages());
    assert_eq!(result.moved.len() as u64, 30 + 5 * broken);
    assert_eq!(result.remaining, RemainingCauses { tested: broken, untested: 0, has_results: true });
}

#[rstest]
#[case::manual(manual, 20)]
#[case::recovery(recovery, 4)]
fn causes_left_untested_are_counted_and_tested_first_by_the_next_replay(
    #[case] pace: fn() -> AdaptivePace,
    #[case] causes_per_replay: u64,
    #[values(false, true)] selects_only_new: bool,
) {
    let mut queue = TestQueue { selects_only_new, ..TestQueue::new(2 * causes_per_replay, 30) };
    let first = queue.replay(pace());
    assert_eq!(first.moved.len() as u64, 5 * causes_per_replay);
    assert_eq!(first.remaining.tested, causes_per_replay);
    assert_eq!(first.remaining.untested, causes_per_replay + 1);

    let second = queue.replay(pace());
    assert!(second.causes().is_disjoint(&first.causes()));
    queue.replay(pace());
    assert!(!queue.has_repaired_messages());
}

#[test]
fn cause_with_only_replayed_messages_is_tested_before_new_messages_of_tested_causes() {
    let mut queue = TestQueue::new(4, 100);
    queue.messages.retain(|message| message.group.cause != REPAIRED || message.id < 3);
    for message in &mut queue.messages[..3] {
        message.replays = 1;
        message.group.was_replayed = true;
        queue.replay_times.insert(message.id, 0);
    }
    queue.replay(recovery());
    queue.replay(recovery());
    assert!(!queue.has_repaired_messages());
}

#[test]
fn failed_cause_is_not_tested_again_with_its_replayed_messages() {
    let mut queue = TestQueue::new(8, 30);
    queue.messages.retain(|message| message.group.cause != REPAIRED);
    queue.replay(manual());
    let second = queue.replay(manual());
    assert_eq!(second.moved.len(), 8 * 5);
    assert!(second.moved.iter().all(|message| message.replays == 0));
}

#[test]
fn stuck_consumer_gets_only_the_first_round() {
    let result = TestQueue { is_consumer_stuck: true, ..TestQueue::new(9, 30) }.replay(manual());
    assert_eq!(result.moved.len() as u64, MAX_TESTS);
    assert_eq!(result.remaining, RemainingCauses { tested: 4, untested: 6, has_results: false });
}

#[test]
fn causes_that_share_the_last_group_are_counted_one_by_one() {
    let result = TestQueue::new(1_099, 6).replay(recovery());
    assert_eq!(result.remaining.tested, result.causes().len() as u64);
    assert_eq!(result.remaining.tested + result.remaining.untested, 1_100);
}

#[rstest]
#[case(4, 0, true, "some causes still fail: repair")]
#[case(4, 0, false, "the remaining messages have causes whose test messages have shown no success: repair")]
#[case(20, 1, true, "20 causes still fail, and 1 cause was not tested: create a new replay")]
#[case(1, 2, false, "1 cause has shown no success, and 2 causes were not tested: create a new replay")]
#[case(0, 3, true, "3 causes were not tested, because the tests of other causes have shown no success")]
fn result_reports_only_tested_causes_as_failing(
    #[case] tested: u64,
    #[case] untested: u64,
    #[case] has_results: bool,
    #[case] beginning: &str,
) {
    let text = RemainingCauses { tested, untested, has_results }.describe(true, false, Default::default());
    assert!(text.starts_with(beginning), "{text}");
}

/// Consumers finish the last four messages of each round after 30 seconds. Only the first message can fail.
#[rstest]
#[case::causes_with_few_messages(11, 2, false)]
#[case::one_failure_among_the_tests(2, 7, true)]
fn unfinished_test_messages_are_no_failures(
    #[case] causes: u64,
    #[case] messages_per_cause: u64,
    #[case] has_failure: bool,
) {
    let mut queue = TestQueue::new(causes - 1, messages_per_cause);
    let mut pace = recovery();
    let (mut now, mut finished_at) = (Duration::ZERO, Duration::ZERO);
    let mut returns = Vec::new();
    loop {
        queue.read(&mut pace, &returns, now);
        let in_target = if now < finished_at { pace.moved.min(4) } else { 0 };
        let counts = TargetCounts { depth: Some(in_target), ready: 0, delivered: 0 };
        let certain = pace.moved - in_target;
        let finished = FinishedMessages { certain, presumed: certain };
        match pace.next_step(
            TargetSample { counts, held: 0, finished, ..TargetSample::default() },
            &LIMIT,
            now,
        ) {
            AdaptiveStep::Wait(time) => now += time,
            AdaptiveStep::Move(round) => {
                let moved = queue.messages.extract_if(.., |one| round.messages.contains(&one.id));
                returns.extend(moved.filter(|one| has_failure && one.id == 0));
                now += pace.on_moved(round.messages.len() as u64, &LIMIT, now);
                finished_at = now + Duration::from_secs(30);
            }
            AdaptiveStep::End { .. } => break,
        }
    }
    assert_eq!(queue.messages.len(), 0, "{:?}", pace.remaining_causes());
}
