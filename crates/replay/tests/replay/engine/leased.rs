//! Runs from a queue without an order, a lock or exact counts.

use std::iter::repeat_n;
use std::time::Duration;

use redrive_replay::engine::EngineEvent;
use redrive_replay::engine::outcome::{Checkpoint, Counts, ReplayOutcome};
use redrive_replay::policy::LeasedRun;
use redrive_replay::settings::Limits;
use rstest::rstest;

use super::leased_model::{DeadLetter, FAILURE_TIME, FENCE, LeasedQueue, LeasedReplay};
use super::properties::{controls, unlimited};
use super::setup::{RunSetup, pause_reason};

const MINUTE: Duration = Duration::from_secs(60);
const MARGIN: Duration = Duration::from_secs(10);

fn queue(selected: usize, others: usize) -> LeasedQueue {
    let visible =
        repeat_n(DeadLetter::Selected, selected).chain(repeat_n(DeadLetter::Other, others)).collect();
    LeasedQueue { visible, count_delay: MINUTE, ..LeasedQueue::default() }
}

/// Ten messages a second, and the default replay guard.
fn setup() -> RunSetup {
    let mut controls = controls(10, 10, 20);
    controls.guard.stop_on_return_percent = 20;
    controls.guard.sample = 50;
    controls.guard.min_returns = 10;
    controls.guard.wait_for_returns = MARGIN;
    RunSetup { limits: Limits { deadline: 60 * MINUTE, ..unlimited(None) }, controls, checkpoint: None }
}

const UNTESTED: LeasedRun = LeasedRun { failure_time: Some(FAILURE_TIME), tests_first: false };
const TESTED: LeasedRun = LeasedRun { tests_first: true, ..UNTESTED };

/// A replay of the whole queue that begins with a test.
fn guarded(queue: LeasedQueue) -> LeasedReplay {
    let planned = (!queue.is_one_group).then_some(queue.visible.len() as u64);
    LeasedReplay::new(queue, setup(), TESTED, planned)
}

fn run_until_paused(replay: &mut LeasedReplay) -> String {
    replay.run_until(|replay| {
        replay.state().findings.next_test.is_some() && replay.state().activity.stage.has_released_queue()
    });
    assert!(replay.held.is_empty());
    pause_reason(&replay.run).expect("a pause")
}

#[rstest]
fn wrong_count_changes_no_result(
    #[values(0, 7, 9_000)] count: u64,
    #[values(None, Some(300))] planned: Option<u64>,
) {
    let mut queue = LeasedQueue { wrong_count: Some(count), ..queue(300, 200) };
    queue.visible.rotate_left(150);
    let mut replay = LeasedReplay::new(queue, setup(), UNTESTED, planned);
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(
        *replay.run.counts(),
        Counts { examined: 500, matched: 300, replayed: 300, ..Counts::default() }
    );
    assert_eq!(replay.deliveries, 500);
}

#[test]
fn pass_ends_with_its_last_planned_message() {
    let mut replay = LeasedReplay::new(queue(3, 1_000), setup(), UNTESTED, Some(3));
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.deliveries, 3);
}

#[test]
fn hidden_messages_have_not_disappeared() {
    let queue = LeasedQueue { has_hidden_messages: true, ..queue(6, 0) };
    let mut replay = LeasedReplay::new(queue, setup(), UNTESTED, Some(10));
    assert_eq!(replay.finish(), ReplayOutcome::CompletedWithFailures);
    assert_eq!(replay.run.counts().disappeared, 0);
}

#[test]
fn group_is_drained_only_when_no_acknowledgement_can_uncover_more() {
    let mut replay =
        LeasedReplay::new(LeasedQueue { is_one_group: true, ..queue(95, 30) }, setup(), UNTESTED, None);
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.moved(), 95);
}

#[test]
fn scan_limit_ends_a_pass_that_is_not_drained() {
    let mut setup = setup();
    setup.limits.scan = 30;
    assert_eq!(
        LeasedReplay::new(queue(5, 100), setup, UNTESTED, None).finish(),
        ReplayOutcome::ScanLimitReached
    );
}

fn restarted(replayed: u64, under_way: u64) -> RunSetup {
    let counts = Counts { replayed, ..Counts::default() };
    RunSetup {
        checkpoint: Some(Checkpoint { fence: FENCE, counts, started: None, under_way, in_flight: 0 }),
        ..setup()
    }
}

#[test]
fn restarted_worker_reads_nothing_if_the_plan_is_done() {
    let mut replay = LeasedReplay::new(queue(0, 50), restarted(10, 0), UNTESTED, Some(10));
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.deliveries, 0);
}

#[test]
fn restarted_worker_counts_uncounted_messages_against_the_limit_of_its_groups() {
    let mut setup = restarted(20, 15);
    setup.limits.messages = Some(40);
    let mut replay = LeasedReplay::new(queue(100, 0), setup, UNTESTED, None);
    replay.finish();
    assert_eq!(replay.moved(), 25);
}

#[rstest]
fn test_messages_go_first_and_nothing_is_held_while_they_can_fail(#[values(0, 5)] refusals: u64) {
    let mut replay = guarded(LeasedQueue { refusals, ..queue(100, 0) });
    replay.run_until(LeasedReplay::has_sent_test);
    let sent = replay.now;
    assert!(replay.state().activity.stage.is_testing());
    assert!(replay.held.is_empty());
    replay.run_until(|replay| replay.scans == 1);
    assert!((sent + MINUTE..sent + FAILURE_TIME).contains(&replay.now));
    assert_eq!(replay.moved(), 5);
    assert!(replay.deliveries <= 15);
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.scans, 1);
}

#[test]
fn test_waits_for_a_stopped_consumer() {
    let mut replay = guarded(LeasedQueue { is_consumer_stopped: true, ..queue(100, 0) });
    let start = replay.now + 10 * MINUTE;
    replay.run_until(|replay| replay.now >= start);
    assert!(replay.state().activity.why.as_ref().is_some_and(|why| why.contains("waiting for the results")));
    assert_eq!(replay.moved(), 5);
    replay.queue.is_consumer_stopped = false;
    replay.run_until(|replay| replay.scans == 1);
    assert!(replay.now >= start + MINUTE);
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
}

#[test]
fn lost_session_repeats_the_test() {
    let mut replay = guarded(LeasedQueue { fails: Some(|_| true), ..queue(100, 0) });
    replay.run_until(LeasedReplay::has_sent_test);
    replay.events.push_back(EngineEvent::Lost.into());
    assert_eq!(run_until_paused(&mut replay), "5 of 5 test messages failed again");
    assert_eq!(replay.moved(), 10);
}

#[rstest]
#[case(false, "5 of 5 test messages failed again, after 3 tests")]
#[case::returns_are_behind_their_group(true, "up to 5 test messages have failed again, after 3 tests")]
fn broken_consumer_gets_only_test_messages(#[case] is_one_group: bool, #[case] wanted: &str) {
    let mut replay = guarded(LeasedQueue { is_one_group, fails: Some(|_| true), ..queue(100, 0) });
    let outcome = replay.finish();
    assert!(matches!(&outcome, ReplayOutcome::Stopped(why) if why.starts_with(wanted)), "{outcome:?}");
    assert_eq!(replay.moved(), 15);
}

#[test]
fn returns_of_an_earlier_test_do_not_fail_the_next() {
    let mut replay = guarded(LeasedQueue { fails: Some(|publish| publish <= 10), ..queue(100, 0) });
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.state().findings.returned, 10);
}

#[rstest]
fn late_counts_and_rare_failures_cause_no_further_read(
    #[values(0, 30, 60)] delay: u64,
    #[values(false, true)] is_one_group: bool,
) {
    let count_delay = Duration::from_secs(delay);
    let mut replay = guarded(LeasedQueue {
        count_delay,
        is_one_group,
        fails: Some(|publish| publish % 50 == 0),
        ..queue(3_000, 0)
    });
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.scans, 1);
}

#[rstest]
#[case::by_the_pass(true, 1, 1_100)]
#[case::by_the_depth(false, 2, 1_700)]
fn failures_after_the_test_pause_the_run(
    #[case] delivers_returns_first: bool,
    #[case] scans: u64,
    #[case] most: u64,
    #[values(0, 60)] delay: u64,
) {
    let count_delay = Duration::from_secs(delay);
    let mut replay = guarded(LeasedQueue {
        delivers_returns_first,
        count_delay,
        fails: Some(|publish| publish > 100),
        ..queue(3_000, 0)
    });
    let why = run_until_paused(&mut replay);
    assert!(why.contains("of the last 50 messages failed again"), "{why}");
    assert!(replay.moved() < most, "{}", replay.moved());
    assert_eq!(replay.scans, scans);
}

#[test]
fn other_dead_letters_cause_a_read_but_no_pause() {
    let mut replay = guarded(LeasedQueue { fails: Some(|publish| publish % 20 == 0), ..queue(3_000, 0) });
    replay.run_until(|replay| replay.moved() > 1_500);
    replay.queue.visible.extend([DeadLetter::Other; 200]);
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
    assert_eq!(replay.scans, 2);
}

#[test]
fn pass_that_holds_all_planned_messages_pauses_at_the_first_returns() {
    let mut setup = setup();
    setup.controls.pace.window = 1_000;
    let queue = LeasedQueue { fails: Some(|_| true), ..queue(1_200, 0) };
    let mut replay = LeasedReplay::new(queue, setup, UNTESTED, Some(1_200));
    run_until_paused(&mut replay);
    // 900 messages move before the first one has failed.
    assert!(replay.moved() < 950, "{}", replay.moved());
    assert_eq!(replay.scans, 0);
}

fn guarded_groups(groups: usize, size: usize) -> LeasedReplay {
    let visible = (0..groups).flat_map(|group| repeat_n(DeadLetter::InGroup(group), size)).collect();
    let queue = LeasedQueue { visible, ..queue(0, 0) };
    LeasedReplay::new(queue, setup(), TESTED, None)
}

#[rstest]
fn pause_splits_no_group(#[values(false, true)] delivers_returns_first: bool, #[values(7, 131)] size: usize) {
    let mut replay = guarded_groups(3_000 / size, size);
    replay.queue.delivers_returns_first = delivers_returns_first;
    replay.queue.fails = Some(|publish| publish > 200);
    let why = run_until_paused(&mut replay);
    assert!(why.contains("of the last 50 messages failed again"), "{why}");
    assert_eq!(replay.moved() % size as u64, 0);

    replay.queue.fails = None;
    assert_eq!(replay.finish(), ReplayOutcome::Completed);
}

#[rstest]
fn test_of_groups_waits_while_they_fail_batch_after_batch(#[values(10, 20)] failures: u64) {
    let mut replay = guarded_groups(2, 100);
    replay.queue.is_consumer_stopped = true;
    replay.run_until(LeasedReplay::has_sent_test);
    for publish in 1..=failures {
        let next = replay.now + FAILURE_TIME;
        replay.run_until(|replay| replay.now >= next);
        replay.queue.visible.push_back(DeadLetter::ReturnOf(publish));
    }
    assert_eq!(replay.moved(), 100);
    replay.queue.is_consumer_stopped = false;

    match failures {
        20 => assert_eq!(run_until_paused(&mut replay), "at least 20 of 100 test messages failed again"),
        _ => assert_eq!(replay.finish(), ReplayOutcome::Completed),
    }
}
