//! What recovery must achieve, for every seed. Times are simulated seconds.

use super::{Consumer, HOUR, MINUTE, Mode, PLAIN, Scenario};

/// One message per second, and no poison.
const SMALL: Scenario =
    Scenario { per_hour: HOUR, poison_percent: 0, backlog: (0, 0), runs_on: 30 * MINUTE, ..PLAIN };

#[test]
fn plain_outage_is_recovered_within_45_seconds_and_its_tests_cost_no_attempt() {
    for has_breaker in [false, true] {
        Scenario { has_breaker, ..PLAIN }.assert(|run| run.recovery_time <= 45 && run.most_attempts == 1);
    }
}

#[test]
fn outage_of_any_length_is_recovered_soon_in_every_mode() {
    for mode in Mode::ALL {
        Scenario { mode, ..PLAIN }.assert(|run| run.recovery_time <= 100);
        Scenario { mode, outage: 30..20 * MINUTE, ..SMALL }
            .assert(|run| run.recovery_time <= 30 + run.backlog / 5);
    }
}

#[test]
fn limited_dependency_is_drained_at_half_of_its_spare_capacity_or_better() {
    for (pipelines, rate, capacity, backlog) in [
        (1, 1, 2, 220),
        (1, 1, 4, 1_000),
        (1, 20, 40, 1_000),
        (1, 20, 80, 1_000),
        (10, 1, 20, 250),
        (10, 1, 40, 600),
    ] {
        let spare = (capacity - pipelines as u64 * rate).min(pipelines as u64 * (2 * rate).max(10));
        Scenario {
            pipelines,
            per_hour: rate * HOUR,
            capacity,
            backlog: (backlog, 0),
            runs_on: 15 * MINUTE,
            ..SMALL
        }
        .assert(|run| run.recovery_time <= 30 + 2 * run.backlog / spare && run.most_attempts == 1);
    }
}

#[test]
fn messages_that_fail_from_overload_are_recovered_despite_poison() {
    // The backlog includes the retry queues: it is 45 seconds of traffic, or of spare capacity.
    Scenario { capacity: 40, ..PLAIN }.assert(|run| run.recovery_time <= 30 + 2 * 45);
}

#[test]
fn fragile_dependency_does_not_collapse_again() {
    for mode in Mode::ALL {
        Scenario { mode, retries: &[1], collapses_above: 65, ..PLAIN }
            .assert(|run| run.collapses == 0 && run.recovery_time <= 2 * MINUTE);
    }
}

#[test]
fn dependency_that_is_down_gets_only_test_messages_in_every_mode() {
    for (mode, per_hour) in Mode::ALL.into_iter().flat_map(|mode| [(mode, 0), (mode, HOUR)]) {
        Scenario {
            mode,
            per_hour,
            retries: &[5, 30],
            backlog: (500, 0),
            outage: 30..10 * MINUTE,
            runs_on: 0,
            ..SMALL
        }
        .assert(|run| run.replays >= 3 && run.moved <= 15 * run.replays && run.replays <= 10);
    }
}

#[test]
fn test_messages_queued_behind_a_shrinking_backlog_do_not_count_as_succeeded() {
    let busy = Scenario { consumer: Consumer::Slow(5), retries: &[], burst: 400, backlog: (300, 0), ..SMALL };
    Scenario { outage: 30..5 * MINUTE, runs_on: 0, ..busy.clone() }
        .assert(|run| run.moved <= 15 * run.replays);
    busy.assert(|run| run.recovery_time <= 6 * MINUTE);
}

#[test]
fn outage_without_traffic_is_recovered_at_the_next_test() {
    for mode in Mode::ALL {
        Scenario { mode, per_hour: 0, backlog: (100, 0), outage: 30..10 * MINUTE, ..SMALL }
            .assert(|run| run.recovery_time <= 7 * MINUTE);
    }
}

#[test]
fn flapping_dependency_costs_no_message() {
    // At this period every replay of a message can meet an outage, until the message has no excuse left.
    Scenario { flaps_every: 10, per_hour: 4 * HOUR, outage: 30..20 * MINUTE, ..SMALL }
        .assert(|run| run.good_dead_letters <= 5);
    for (flaps_every, has_breaker) in [(30, false), (30, true), (120, true)] {
        Scenario { flaps_every, has_breaker, per_hour: 4 * HOUR, outage: 30..20 * MINUTE, ..SMALL }
            .assert(|run| run.recovery_time <= 3 * MINUTE && run.most_attempts == 1);
    }
}

#[test]
fn outage_of_one_tenant_is_recovered_soon_after_its_end() {
    Scenario { affected_percent: 20, ..PLAIN }.assert(|run| run.recovery_time <= 90);
    Scenario { affected_percent: 50, outage: 30..2 * HOUR, ..SMALL }
        .assert(|run| run.recovery_time <= 10 * MINUTE);
}

#[test]
fn slow_failures_are_recovered() {
    Scenario { failure_time: 30, retries: &[], backlog: (300, 0), outage: 30..5 * MINUTE, ..SMALL }
        .assert(|run| run.recovery_time <= 3 * MINUTE && run.most_attempts == 1);
}

#[test]
fn poison_does_not_block_good_messages() {
    for mode in [Mode::Broker, Mode::ReportsErrors] {
        Scenario { mode, backlog: (1_000, 100), ..SMALL }.assert(|run| run.recovery_time <= 6 * MINUTE);
        Scenario { mode, backlog: (1_000, 95), ..SMALL }.assert(|run| run.recovery_time <= 10 * MINUTE);
        Scenario { mode, poison_percent: 20, ..PLAIN }.assert(|run| run.recovery_time <= 2 * MINUTE);
    }
}

#[test]
fn good_messages_among_poison_are_found_without_any_traffic() {
    for mode in Mode::ALL {
        Scenario { mode, per_hour: 0, backlog: (500, 99), runs_on: 3 * HOUR, ..SMALL }
            .assert(|run| run.recovery_time <= 2 * HOUR);
    }
}

#[test]
fn consumers_that_poll_or_scale_to_zero_get_all_messages() {
    for consumer in [Consumer::Polls(3), Consumer::Polls(60), Consumer::StartsAfter(40)] {
        for per_hour in [0, HOUR] {
            Scenario { consumer, per_hour, retries: &[], backlog: (300, 0), ..SMALL }
                .assert(|run| run.recovery_time <= 20 * MINUTE);
        }
    }
}

#[test]
fn live_messages_of_a_slow_consumer_wait_behind_few_replayed_ones() {
    Scenario { consumer: Consumer::Slow(3), retries: &[], backlog: (1_000, 0), ..SMALL }
        .assert(|run| run.longest_live_wait <= 8 && run.recovery_time <= 30 + run.backlog);
}

#[test]
fn breaker_saves_half_of_the_failed_calls_in_a_plain_outage() {
    let without = PLAIN.run(0).failed_calls;
    Scenario { has_breaker: true, ..PLAIN }
        .assert(|run| run.openings == 1 && run.failed_calls <= without / 2);
    // The moment of the opening depends on the phase of the broker's statistics, so the goal applies to the median.
    let runs = (0..41).map(|seed| Scenario { has_breaker: true, runs_on: 0, ..PLAIN }.run(seed));
    assert!(runs.filter(|run| run.failed_calls <= 1_273).count() > 20);
}

#[test]
fn acknowledged_copies_of_test_messages_do_not_close_the_breaker() {
    for mode in [Mode::ReportsErrors, Mode::ReportsLastAttempt] {
        for (per_hour, close_after) in [(2 * HOUR, 5), (20 * HOUR, 5), (4 * HOUR, 30)] {
            // A replay that started with the outage moves more than test messages, and can close the breaker once.
            Scenario { mode, per_hour, close_after, has_breaker: true, outage: 30..5 * MINUTE, ..PLAIN }
                .assert(|run| run.openings <= 2 && (1..=close_after + 30).contains(&run.closing_time));
        }
    }
}

#[test]
fn breaker_stays_closed_without_failures() {
    for consumer in [Consumer::Subscribed, Consumer::Polls(60), Consumer::StartsAfter(40), Consumer::Slow(1)]
    {
        Scenario {
            consumer,
            has_breaker: true,
            affected_percent: 0,
            per_hour: 2 * HOUR,
            runs_on: 10 * MINUTE,
            ..SMALL
        }
        .assert(|run| run.openings == 0);
    }
}

#[test]
fn half_failing_dependency_gets_all_messages_with_and_without_the_breaker() {
    for has_breaker in [false, true] {
        Scenario { has_breaker, failure_percent: 50, per_hour: 4 * HOUR, ..SMALL }
            .assert(|run| run.recovery_time <= 20 * MINUTE && run.good_dead_letters <= 60);
        Scenario { has_breaker, failure_percent: 50, runs_on: 20 * MINUTE, ..PLAIN }
            .assert(|run| run.recovery_time <= 20 * MINUTE);
    }
}

#[test]
fn outage_of_34_hours_is_survived_even_with_restarts_and_a_limited_dependency() {
    let long = Scenario { outage: 30..34 * HOUR, runs_on: 25 * HOUR, capacity: 2, backlog: (30, 0), ..SMALL };
    for (per_hour, restarts_every) in [(0, u64::MAX), (10, 17 * MINUTE)] {
        Scenario { per_hour, restarts_every, ..long.clone() }.assert(|run| run.good_dead_letters == 0);
    }
}

#[test]
fn outage_of_72_hours_ends_with_messages_given_up() {
    Scenario { per_hour: 0, backlog: (5, 0), outage: 30..72 * HOUR, ..SMALL }
        .assert(|run| run.good_given_up > 0 && run.replays <= 15 && run.counts <= 40);
}

#[test]
fn poison_is_quarantined_after_its_last_delay() {
    let healthy = Scenario { affected_percent: 0, per_hour: HOUR / 2, backlog: (2, 100), ..SMALL };
    Scenario { runs_on: 34 * HOUR, ..healthy.clone() }
        .assert(|run| run.quarantined == 0 && run.moved == 2 * 5);
    Scenario { runs_on: 35 * HOUR, ..healthy }.assert(|run| run.quarantined == 2 && run.moved == 2 * 6);
}

#[test]
fn steady_poison_is_replayed_in_batches() {
    for (per_hour, poison_percent) in [(HOUR, 2), (3 * HOUR, 20), (60, 10)] {
        Scenario { affected_percent: 0, per_hour, poison_percent, runs_on: 2 * HOUR, ..SMALL }
            .assert(|run| run.replays <= 2 * 24);
    }
}

#[test]
fn day_without_failures_needs_no_replay_and_one_count() {
    Scenario { affected_percent: 0, per_hour: 60, runs_on: 24 * HOUR, ..SMALL }
        .assert(|run| (run.replays, run.counts) == (0, 1));
}
