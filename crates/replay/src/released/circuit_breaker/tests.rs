use std::time::Duration;

use super::*;
use crate::settings::RunCanary;

fn guard() -> RunGuard {
    RunGuard {
        stop_on_return_percent: 20,
        sample: 50,
        min_returns: 10,
        canary: RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 },
        pause_above_target_depth: None,
        require_consumers: true,
        max_unroutable: 1,
        wait_for_returns: Duration::ZERO,
    }
}

/// A check of a queue of 1,000 messages, of which `moved` were moved and `back` returned.
fn look(moved: u64, back: u64, held: u64, second: u64) -> DepthCheck {
    DepthCheck {
        ready: 1_000 - moved - held + back,
        held,
        expected: 1_000 - moved,
        moved,
        time: Duration::from_secs(second),
    }
}

fn started(usual: f64) -> CircuitBreaker {
    let mut replay_guard = CircuitBreaker::new(usual);
    replay_guard.begin_pass(0, Duration::ZERO);
    replay_guard
}

#[test]
fn guard_trips_when_returns_reach_the_percentage_of_the_sample() {
    let mut replay_guard = started(0.0);
    replay_guard.record_check(look(50, 9, 20, 1));
    assert_eq!(replay_guard.trips(&guard()), None);
    replay_guard.record_check(look(60, 10, 20, 1));
    assert_eq!(replay_guard.trips(&guard()), Some(10));
}

#[test]
fn guard_does_not_trip_below_min_returns() {
    let mut replay_guard = started(0.0);
    let mut strict = guard();
    strict.stop_on_return_percent = 1;
    replay_guard.record_check(look(50, 9, 0, 1));
    assert_eq!(replay_guard.trips(&strict), None);
}

#[test]
fn only_the_last_sample_counts() {
    let mut replay_guard = started(0.0);
    replay_guard.record_check(look(50, 8, 0, 1));
    replay_guard.record_check(look(100, 8, 0, 2));
    replay_guard.record_check(look(150, 16, 0, 3));
    assert_eq!(replay_guard.returns(50), 8);
    assert_eq!(replay_guard.trips(&guard()), None);
}

#[test]
fn usual_arrivals_do_not_count_as_returns() {
    let mut replay_guard = started(10.0);
    replay_guard.record_check(look(50, 50, 0, 5));
    assert_eq!(replay_guard.trips(&guard()), None);
    replay_guard.record_check(look(60, 70, 0, 6));
    assert_eq!(replay_guard.returns(60), 10);
}

#[test]
fn deliveries_in_transit_do_not_count_as_returns_once_received() {
    let mut replay_guard = started(0.0);
    // 54 were delivered and not processed yet: neither ready nor held.
    replay_guard.record_check(DepthCheck { ready: 846, held: 50, ..look(50, 0, 0, 1) });
    replay_guard.record_check(look(100, 0, 100, 2));
    assert_eq!(replay_guard.returns(50), 0);
}

#[test]
fn new_pass_keeps_the_returns_of_earlier_passes() {
    let mut replay_guard = started(0.0);
    replay_guard.record_check(look(20, 8, 0, 1));
    replay_guard.begin_pass(20, Duration::from_secs(2));
    let in_pass = DepthCheck { ready: 980, held: 0, expected: 978, moved: 30, time: Duration::from_secs(3) };
    replay_guard.record_check(in_pass);
    assert_eq!(replay_guard.returns(50), 10);
    replay_guard.forget();
    assert_eq!(replay_guard.returns(50), 0);
}
