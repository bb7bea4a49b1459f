//! The rules for each kind of evidence. `tests/internal/worker/simulation` draws whole replays.

use redrive_dead_letter::time::from_epoch_seconds;
use rstest::rstest;

use super::*;

const MOVED: u64 = 5;

/// Five messages move right after second 0. Returns the second at which the wait for them ends, and how many are
/// then certain to be finished.
fn follow(failure_time: u64, sample_at: impl Fn(u64) -> ProgressSample) -> Option<(u64, u64)> {
    let mut progress =
        ConsumerProgress::new(sample_at(0), FailureTime::InQueues(Duration::from_secs(failure_time)));
    (1..3_600).find_map(|second| {
        progress.record(MOVED, &sample_at(second), from_epoch_seconds(second));
        let finished = progress.finished();
        (finished.presumed == MOVED).then_some((second, finished.certain))
    })
}

fn sample(ready: u64, held: u64, order: QueueOrder) -> ProgressSample {
    let delay = if order == QueueOrder::Unordered { LEASED_COUNT_DELAY } else { Duration::ZERO };
    ProgressSample {
        target: QueuePosition { ready, held, delay, order, ..QueuePosition::default() },
        retry_queues: Vec::new(),
    }
}

/// The moved messages, while they are in the queue.
fn moved_during(seconds: std::ops::Range<u64>, second: u64) -> u64 {
    if seconds.contains(&second) { MOVED } else { 0 }
}

#[test]
fn commits_finish_records_despite_live_traffic_and_a_stuck_partition() {
    let end = follow(0, |second| {
        let busy = second / 30 * 300..1_000 + 10 * second;
        sample(busy.end - busy.start + 7, 0, QueueOrder::Offsets([(0, busy), (1, 3..10)].into()))
    });
    assert_eq!(end, Some((121, MOVED)));
}

#[test]
fn retry_of_an_earlier_message_does_not_prolong_the_wait_for_an_ack_floor() {
    let end = follow(150, |second| {
        let stored = if second == 0 { 10 } else { 15 };
        let order = QueueOrder::Sequences { acknowledged: 3, delivered: stored, stored };
        sample(0, 1 + moved_during(1..20, second), order)
    });
    assert_eq!(end, Some((21, 4)));
}

#[rstest]
#[case::live_retries(0, Some((92, 4)))]
#[case::long_delays_of_the_moved_messages(MOVED, None)]
fn stuck_ack_floor_prolongs_the_wait_only_by_the_failure_time(
    #[case] own: u64,
    #[case] expected: Option<(u64, u64)>,
) {
    let end = follow(90, |second| {
        let stored = 10 * second;
        let order = QueueOrder::Sequences { acknowledged: second.min(1), delivered: stored, stored };
        sample(0, if second == 0 { 0 } else { own + 1 + second % 2 }, order)
    });
    assert_eq!(end, expected);
}

#[test]
fn steady_backlog_is_passed_by_the_counter_of_deliveries() {
    let end = follow(0, |second| sample(100, 1, QueueOrder::Deliveries(Some(second / 5 * 5))));
    assert_eq!(end, Some((111, 4)));
}

#[test]
fn steady_backlog_without_counters_shows_nothing() {
    assert_eq!(follow(0, |_| sample(100, 1, QueueOrder::Deliveries(None))), None);
}

#[test]
fn live_messages_that_overtake_slow_ones_do_not_finish_them() {
    let end = follow(0, |second| {
        sample(0, moved_during(1..180, second), QueueOrder::Deliveries(Some(100 * second)))
    });
    assert_eq!(end, Some((181, MOVED)));
}

#[test]
fn earlier_messages_that_time_out_do_not_hide_the_moved_ones() {
    let end = follow(0, |second| {
        let held = 30_u64.saturating_sub(second / 2) + moved_during(1..60, second);
        sample(0, held, QueueOrder::Deliveries(Some(second)))
    });
    assert_eq!(end, Some((61, MOVED)));
}

#[rstest]
#[case::healthy_consumer(0, 1..2, 62)]
#[case::late_counts_of_a_backoff(0, 60..600, 601)]
#[case::other_messages_in_flight(3, 1..10, 71)]
fn quiet_unordered_queue_ends_the_wait_by_its_total(
    #[case] others: u64,
    #[case] counted: std::ops::Range<u64>,
    #[case] expected: u64,
    #[values(15, 4_500)] failure_time: u64,
) {
    let end = follow(failure_time, |second| {
        sample(0, others + moved_during(counted.clone(), second), QueueOrder::Unordered)
    });
    assert_eq!(end, Some((expected, MOVED - others)), "any message in flight may be a moved one");
}

#[rstest]
#[case::healthy_consumer(2, 200..210)]
#[case::backoff(900, 900..970)]
fn busy_unordered_queue_ends_the_wait_by_time_and_proves_nothing(
    #[case] finished: u64,
    #[case] expected: std::ops::Range<u64>,
) {
    let end = follow(200, |second| {
        sample(9 + second % 3, 2 + moved_during(1..finished, second), QueueOrder::Unordered)
    });
    assert!(matches!(end, Some((second, 0)) if expected.contains(&second)), "{end:?}");
}

#[test]
fn hidden_target_ends_the_wait_by_time_and_proves_nothing() {
    assert_eq!(follow(240, |_| ProgressSample::default()), Some((242, 0)));
}

#[rstest]
#[case::unused(|_| 0, (2, MOVED))]
#[case::scheduled_for_tomorrow(|_| 1_000, (2, 0))]
#[case::several_passes(|second| moved_during(1..200, second), (201, MOVED))]
#[case::filling_with_live_retries(|second: u64| second.div_ceil(5), (62, 4))]
#[case::draining_after_an_outage(|second| 9_000 - second, (62, 0))]
fn retry_queue_prolongs_the_wait_only_if_moved_messages_may_have_entered_it(
    #[case] retrying: fn(u64) -> u64,
    #[case] expected: (u64, u64),
) {
    let end = follow(60, |second| ProgressSample {
        target: QueuePosition::empty(),
        retry_queues: vec![QueuePosition { ready: retrying(second), ..QueuePosition::empty() }],
    });
    assert_eq!(end, Some(expected));
}

#[test]
fn messages_that_others_may_have_overtaken_are_never_certain() {
    let end = follow(0, |second| {
        let mut sample = sample(100, 1, QueueOrder::Deliveries(Some(second / 5 * 5)));
        sample.target.has_priorities = second == 20;
        sample
    });
    assert_eq!(end, Some((111, 0)));
}

/// As [`follow`], with the depth, the held messages and the deliveries at each second. The broker's counter changes every
/// five seconds. Returns the second at which the result is known, and the messages that have left without a delivery.
fn follow_deliveries(delay: u64, truth: fn(u64) -> (u64, u64, u64)) -> Option<(u64, u64)> {
    let sample_at = |second: u64| {
        let (depth, held, _) = truth(second.saturating_sub(delay));
        let deliveries = Some(700 + truth(second / 5 * 5).2);
        let mut sample = sample(depth - held, held, QueueOrder::Deliveries(deliveries));
        sample.target = QueuePosition { deliveries, delay: Duration::from_secs(delay), ..sample.target };
        sample
    };
    let mut progress = ConsumerProgress::new(sample_at(0), FailureTime::default());
    (1..3_600).find_map(|second| {
        progress.record(MOVED, &sample_at(second), from_epoch_seconds(second));
        let is_known = progress.finished().presumed == MOVED && !progress.awaits_deliveries();
        is_known.then_some((second, progress.undelivered()))
    })
}

#[rstest]
#[case::fast_consumer(|second: u64| (0, 0, MOVED * second.min(1)), [2, 8])]
#[case::slow_jobs(|second: u64| (moved_during(1..40, second), moved_during(1..40, second), MOVED * second.min(1)), [41, 47])]
#[case::backlog(|second: u64| (320_u64.saturating_sub(10 * second), 0, 10 * second.min(32)), [35, 38])]
fn healthy_consumer_delays_the_result_only_until_its_backlog_is_counted(
    #[case] truth: fn(u64) -> (u64, u64, u64),
    #[case] latest_ends: [u64; 2],
) {
    for (delay, latest) in [0, 6].into_iter().zip(latest_ends) {
        let end = follow_deliveries(delay, truth);
        assert!(matches!(end, Some((second, 0)) if second <= latest + 1), "{delay}: {end:?}");
    }
}

#[rstest]
#[case::purged(|second| (moved_during(1..20, second), 0, 0))]
#[case::purged_immediately(|second| (moved_during(1..2, second), 0, 0))]
#[case::expired_one_by_one(|second: u64| (moved_during(1..25, second).min(25_u64.saturating_sub(second)), 0, 0))]
#[case::dropped_from_the_head(|second| (moved_during(1..20, second).min(3), 0, if second < 20 { 0 } else { 3 }))]
#[case::purged_after_much_traffic(|second: u64| (if second < 60 { 900 } else { 0 }, 0, 15 * second.min(60)))]
fn messages_that_leave_without_a_delivery_are_reported(
    #[case] truth: fn(u64) -> (u64, u64, u64),
    #[values(0, 6)] delay: u64,
) {
    let end = follow_deliveries(delay, truth);
    assert!(matches!(end, Some((_, 1..))), "{end:?}");
}
