use redrive_dead_letter::time::from_epoch_seconds;
use rstest::rstest;

use super::*;
use crate::settings::RunCanary;

const GUARD: RunGuard = RunGuard {
    stop_on_return_percent: 20,
    sample: 50,
    min_returns: 10,
    canary: RunCanary { messages: 5, after: Duration::ZERO, tries: 3 },
    pause_above_target_depth: None,
    require_consumers: true,
    max_unroutable: 1,
    wait_for_returns: Duration::from_secs(1),
};

/// Each check has the moved, finished and arrived messages. They are one second apart.
fn after(checks: &[(u64, u64, u64)]) -> ReplayGuard {
    let mut guard = ReplayGuard::new(GuardCheck::default(), 0.0);
    for (second, &(moved, finished, arrived)) in (1..).zip(checks) {
        let time = from_epoch_seconds(second);
        guard.record_check(GuardCheck { moved, finished: Some(finished), arrived, time }, &GUARD);
    }
    guard
}

#[rstest]
#[case::nothing_finished(&[(50, 0, 0)], 50, false)]
#[case::some_finished(&[(50, 7, 0)], 57, false)]
#[case::sample_succeeded(&[(50, 50, 1)], u64::MAX, false)]
#[case::sample_failed(&[(50, 50, 50)], 50, true)]
#[case::failures_before_the_evidence(&[(50, 0, 10)], 50, true)]
#[case::rare_failures_before_the_evidence(&[(50, 50, 0), (5_000, 50, 49)], u64::MAX, false)]
#[case::slow_failures_later(&[(50, 50, 0), (100, 100, 0), (300, 115, 15)], 150, false)]
#[case::enough_slow_failures(&[(50, 50, 0), (100, 100, 0), (300, 140, 40)], 150, true)]
fn results_decide_the_window_and_the_count(
    #[case] checks: &[(u64, u64, u64)],
    #[case] permitted: u64,
    #[case] needs_count: bool,
) {
    let guard = after(checks);
    assert_eq!((guard.permitted(&GUARD), guard.needs_count(&GUARD)), (permitted, needs_count));
}

#[rstest]
#[case::own(Some(30), true)]
#[case::other_dead_letters(Some(1), false)]
#[case::incomplete_read(None, true)]
fn count_pauses_the_run_or_opens_its_window(#[case] returned: Option<u64>, #[case] pauses: bool) {
    let mut guard = after(&[(50, 50, 30)]);
    let failed = guard.on_counted(returned, &GUARD, Timestamp::UNIX_EPOCH);
    assert_eq!(failed, pauses.then_some(FailedSample { failed: 30, size: 50 }));
    assert_eq!(guard.permitted(&GUARD) == u64::MAX, !pauses);
}

#[test]
fn burst_of_other_dead_letters_does_not_turn_rare_failures_into_a_failed_sample() {
    let mut guard = after(&[(4_900, 4_900, 49), (4_950, 4_950, 49), (5_000, 5_000, 90)]);
    assert!(guard.needs_count(&GUARD));
    assert_eq!(guard.on_counted(Some(50), &GUARD, Timestamp::UNIX_EPOCH), None);
}

#[test]
fn window_closes_when_consumers_stop_finishing_messages() {
    let mut checks = vec![(50, 50, 0)];
    checks.extend([(900, 50, 0); 125]);
    assert_eq!(after(&checks).permitted(&GUARD), 100);
}
