//! The seven promises of `docs/guides/recovery.md`, in their order.

use std::collections::HashSet;

use redrive_resources::RecoveryState;
use rstest::rstest;

use super::operator::OperatorLog;
use super::scenario::Capacity::{CollapsesAbove, DisplacesAbove, QuotaPerMinute, RefusesAbove};
use super::scenario::Event::{self, *};
use super::scenario::Framework::{self, *};
use super::scenario::{BREAKER, Capacity, Consumer, DAY, HOUR, MINUTE, PLAIN, SMALL, Scenario};
use super::seeds;
use super::service::{Service, number_of};

/// No message is lost, repeats are bounded, and each status explains itself.
pub(super) fn check_every_run(service: &Service, log: &OperatorLog) {
    let rule = service.scenario.to_pipeline().spec.recovery.unwrap();
    let early_repeats = 1 + rule.circuit_breaker.as_ref().map_or(0, |_| service.scenario.retries.len());
    let stored = service.queues().into_iter().flat_map(|queue| service.broker.messages(&queue));
    let stored: HashSet<usize> = stored.map(|message| number_of(&message)).collect();
    let has_prompt_consumer =
        matches!(service.scenario.consumer, Consumer::Subscribed) && service.scenario.timeout == 0;
    for (number, entry) in service.ledger.lock().unwrap().iter().enumerate() {
        assert!(entry.handled.is_some() || stored.contains(&number), "lost: {entry:?}");
        assert!(entry.replays.len() <= 1 + rule.delays().len() + early_repeats, "{entry:?}");
        let mut delays = rule.delays().into_iter().peekable();
        let is_early =
            |pair: &&[u64]| delays.next_if(|delay| pair[1] - pair[0] >= delay.to_std().as_secs()).is_none();
        let early = entry.replays.windows(2).filter(is_early).count();
        assert!(early <= early_repeats || !has_prompt_consumer, "{entry:?}");
    }
    for (_, status) in &log.statuses {
        let explained: i64 = status.given_up_because.iter().map(|entry| entry.count).sum();
        assert_eq!(status.given_up.unwrap_or_default(), explained);
        assert!(explained == 0 || status.state != RecoveryState::Idle, "{status:?}");
        assert!(
            status.next_attempt.iter().all(|time| status.message.contains(&time.0.to_string())),
            "{status:?}"
        );
        let is_slowed = status.overload.iter().all(|overload| status.rate_limit < Some(overload.rate));
        assert!(is_slowed || status.state != RecoveryState::Replaying, "{status:?}");
    }
}

mod repeats_are_bounded {
    use super::*;

    #[rstest]
    fn brief_failures_of_other_messages_repeat_poison_only_once(
        #[values(Rejects, Application)] framework: Framework,
    ) {
        let blips = Scenario { outage: 30..33, repeats: (15, 17), retries: &[1], runs_on: 0, ..SMALL };
        Scenario { framework, events: &[(20, PoisonDeadLetters(1))], ..blips }
            .assert(|run| run.most_replays() == 2);
    }

    #[rstest]
    #[case::one_success(Rejects, &[(30, PoisonDeadLetters(40)), (150, GoodDeadLetters(1))], 40 + 5)]
    #[case::another_error(ReportsErrors, &[(30, PoisonDeadLetters(15)), (200, GoodDeadLetters(9))], 15 + 5)]
    fn unrelated_successes_repeat_only_few_poison_messages(
        #[case] framework: Framework,
        #[case] events: &'static [(u64, Event)],
        #[case] most: usize,
    ) {
        Scenario { affected_percent: 0, framework, events, ..SMALL }
            .assert(|run| run.failed_replays() <= most);
    }

    #[test]
    fn undated_poison_that_loses_its_count_runs_once() {
        let healthy = Scenario { affected_percent: 0, retries: &[], ..SMALL };
        Scenario { framework: DropsHeaders, events: &[(30, PoisonDeadLetters(2))], ..healthy }
            .assert(|run| run.most_replays() == 1 && run.given_up() == [("UnknownAge", 2)]);
    }

    #[test]
    fn poison_runs_once_for_each_delay() {
        let healthy = Scenario { affected_percent: 0, retries: &[], runs_on: 20 * MINUTE, ..SMALL };
        Scenario { rule: "delays: [1m, 2m, 10m]", events: &[(30, PoisonDeadLetters(12))], ..healthy }
            .assert(|run| run.most_replays() == 4 && run.given_up() == [("Poison", 12)]);
    }

    #[rstest]
    fn tests_rotate_during_an_outage(
        #[values(Rejects, ReportsErrors, Native, Application)] framework: Framework,
    ) {
        let down = Scenario { outage: 0..12 * MINUTE, per_hour: 360, retries: &[5, 30], runs_on: 0, ..SMALL };
        Scenario { framework, events: &[(30, GoodDeadLetters(40))], ..down }.assert(|run| {
            run.most_replays() == 1 && (30..=5 * run.log.replays).contains(&run.moved_into_outage())
        });
    }
}

mod no_harm_twice {
    use super::*;

    const BACKLOG: Scenario =
        Scenario { retries: &[1], events: &[(50, Batch(150))], runs_on: 8 * MINUTE, ..SMALL };

    #[test]
    fn small_dependency_bears_the_default_limit() {
        Scenario { capacity: CollapsesAbove(6), ..BACKLOG }
            .assert(|run| run.collapses == 0 && run.status().rate_limit == Some(2) && run.unhandled() == 0);
    }

    #[rstest]
    fn second_outage_is_drained_without_harm_even_after_a_restart(
        #[values(CollapsesAbove(9), RefusesAbove(9), DisplacesAbove(9))] capacity: Capacity,
    ) {
        let events = &[(550, OperatorStops(10))];
        let rule = "pace: {messagesPerSecond: 10}";
        Scenario {
            rule,
            capacity,
            events,
            per_hour: 3 * HOUR,
            retries: &[],
            outage: 30..90,
            repeats: (600, 1),
            ..SMALL
        }
        .assert(|run| {
            run.collapses <= 1 && run.harmed() == 0 && run.unhandled() == 0 && run.status().overload.is_some()
        });
    }

    #[rstest]
    #[case::in_the_last_round(4, 50)]
    #[case::few_slower_messages(5, 70)]
    fn slight_overload_by_a_small_replay_is_remembered(#[case] capacity: u32, #[case] outage_end: u64) {
        let small = Scenario { per_hour: 2 * HOUR, retries: &[], outage: 30..outage_end, ..SMALL };
        Scenario { capacity: RefusesAbove(capacity), ..small }
            .assert(|run| run.status().overload.is_some() && run.unhandled() == 0);
    }

    #[test]
    fn pace_far_above_the_capacity_harms_few_messages() {
        Scenario {
            rule: "pace: {messagesPerSecond: 50}",
            capacity: RefusesAbove(5),
            runs_on: 150,
            ..BACKLOG
        }
        .assert(|run| {
            run.failed_replays() <= 30 && run.unhandled() == 0 && run.status().rate_limit <= Some(4)
        });
    }

    #[test]
    fn overload_is_found_although_retries_absorb_it() {
        let healthy =
            Scenario { affected_percent: 0, events: &[(30, GoodDeadLetters(250))], retries: &[30], ..SMALL };
        Scenario {
            framework: Application,
            rule: "pace: {messagesPerSecond: 12}",
            capacity: RefusesAbove(8),
            ..healthy
        }
        .assert(|run| run.status().overload.is_some());
    }

    #[test]
    fn rate_waits_for_hidden_failures_before_it_rises() {
        let hidden = Scenario {
            framework: HiddenDelay,
            events: &[(30, GoodDeadLetters(150))],
            retries: &[60],
            ..SMALL
        };
        Scenario {
            rule: "{pace: {messagesPerSecond: 20}, failureTime: 1m}",
            outage: 70..300,
            runs_on: 0,
            ..hidden
        }
        .assert(|run| run.failed_replays() <= 40);
    }

    #[test]
    fn failures_of_the_last_round_count() {
        let slow = Scenario {
            timeout: 3,
            retries: &[],
            affected_percent: 0,
            events: &[(30, GoodDeadLetters(65))],
            ..SMALL
        };
        Scenario { rule: "pace: {messagesPerSecond: 20}", capacity: CollapsesAbove(12), ..slow }
            .assert(|run| run.status().overload.is_some());
    }

    #[rstest]
    fn second_outage_ends_a_running_replay(#[values(0, 60)] timeout: u64) {
        let relapse = Scenario { outage: 75..200, retries: &[], prefetch: 500, runs_on: 0, ..SMALL };
        Scenario { timeout, events: &[(30, GoodDeadLetters(180))], ..relapse }
            .assert(|run| run.failed_replays() <= 50);
    }

    #[test]
    fn quota_lowers_the_limit() {
        Scenario { rule: "pace: {messagesPerSecond: 8}", capacity: QuotaPerMinute(130), ..BACKLOG }
            .assert(|run| run.unhandled() == 0 && run.status().rate_limit <= Some(4));
    }

    #[test]
    fn failures_at_any_rate_do_not_lower_the_limit() {
        let busy = Scenario { per_hour: 5 * HOUR, runs_on: 2 * MINUTE, ..SMALL };
        Scenario { failure_percent: 50, ..busy.clone() }.assert(|run| run.status().overload.is_none());
        Scenario { poison_percent: 20, ..busy.clone() }.assert(|run| run.status().overload.is_none());
        Scenario { events: &[(60, PoisonDeadLetters(60))], ..busy }
            .assert(|run| run.status().overload.is_none());
    }

    #[test]
    fn nightly_batch_is_replayed_at_the_rate_of_the_night_before() {
        let events = &[(70, Batch(1_500)), (DAY + 10, Batch(200))];
        Scenario { per_hour: 0, retries: &[], events, outage: DAY..DAY + MINUTE, ..SMALL }
            .assert(|run| run.status().rate_limit > Some(20) && run.recovery_time() <= 100);
    }

    #[test]
    fn live_messages_wait_behind_few_replayed_ones() {
        let slow = Scenario { consumer: Consumer::Slow(3), retries: &[], ..SMALL };
        Scenario { rule: "pace: {messagesPerSecond: 10}", events: &[(60, GoodDeadLetters(150))], ..slow }
            .assert(|run| run.longest_live_wait() <= 8 && run.unhandled() == 0);
    }
}

mod only_evidence_counts {
    use super::*;

    const DOWN: Scenario = Scenario {
        outage: 30..5 * MINUTE,
        per_hour: HOUR / 2,
        events: &[(30, GoodDeadLetters(40))],
        runs_on: 11 * MINUTE,
        ..SMALL
    };

    #[rstest]
    #[case::own_delay_queue(Scenario { framework: OwnDelayQueue, retries: &[60], ..DOWN })]
    #[case::per_message_ttl(Scenario { framework: PerMessageTtl, retries: &[60], per_hour: 0, ..DOWN })]
    #[case::hidden_delay(Scenario { framework: HiddenDelay, retries: &[60], rule: "failureTime: 1m", ..DOWN })]
    #[case::held_by_the_consumer(Scenario { framework: ReportsErrors, retries: &[], timeout: 60, ..DOWN })]
    #[case::behind_a_backlog(Scenario { consumer: Consumer::Slow(2), retries: &[], events: &[(30, Batch(150))], ..DOWN })]
    fn slow_failure_is_no_success(#[case] scenario: Scenario) {
        scenario.assert(|run| {
            run.moved_into_outage() <= 25 && run.unhandled() == 0 && run.status().overload.is_none()
        });
    }

    #[test]
    fn test_that_no_consumer_takes_has_an_unknown_result() {
        Scenario { consumer: Consumer::Polls(DAY), per_hour: 0, events: &[(30, GoodDeadLetters(8))], ..DOWN }
            .assert(|run| run.has_shown("Unknown"));
    }
}

mod nothing_is_given_up_silently {
    use super::*;

    #[test]
    fn undated_messages_are_replayed_unless_they_were_there_before() {
        let spring = Scenario { framework: Undated, retries: &[], ..SMALL };
        spring.assert(|run| run.recovery_time() <= 80 && run.status().reason == "NothingToReplay");
        Scenario { events: &[(0, GoodDeadLetters(7)), (60, OperatorStops(30))], ..spring }.assert(|run| {
            run.unhandled() == 7
                && run.given_up() == [("UnknownAge", 7)]
                && run.status().message.contains("includeUnknownAge")
        });
    }

    #[test]
    fn outage_of_34_hours_is_survived_with_restarts() {
        let events = &[(30, GoodDeadLetters(12)), (HOUR, OperatorStops(600)), (DAY, BrokerStops(600))];
        Scenario { per_hour: 0, retries: &[], events, outage: 0..34 * HOUR, runs_on: HOUR, ..SMALL }
            .assert(|run| run.unhandled() == 0 && run.has_shown("BrokerError"));
    }

    #[test]
    fn outage_beyond_the_delays_ends_with_its_reason() {
        let quiet = Scenario { per_hour: 0, retries: &[], outage: 0..HOUR, ..SMALL };
        Scenario { rule: "delays: [5m, 30m]", events: &[(30, GoodDeadLetters(5))], ..quiet }
            .assert(|run| run.given_up() == [("NoAttemptLeft", 5)] && run.status().reason == "GivenUp");
    }
}

mod breaker_is_never_worse {
    use super::*;

    const BUSY: Scenario = Scenario { per_hour: 4 * HOUR, ..SMALL };

    /// The messages that would have been in retry queues at the end of the outage take some seconds to replay.
    #[rstest]
    #[case::plain(BUSY)]
    #[case::reported_errors(Scenario { framework: ReportsErrors, ..BUSY })]
    #[case::long_retries(Scenario { retries: &[5, 30, 120], ..BUSY })]
    #[case::half_keep_failing(Scenario { failure_percent: 50, ..BUSY })]
    fn breaker_saves_calls_and_leaves_no_more_messages(#[case] scenario: Scenario) {
        for seed in seeds() {
            let without = scenario.run(seed);
            let with = Scenario { rule: BREAKER, ..scenario.clone() }.run(seed);
            assert!(with.failed_calls() < without.failed_calls());
            assert!(with.unhandled() <= without.unhandled());
            assert!(with.recovery_time() <= without.recovery_time().saturating_add(10));
            assert!(matches!(with.switches()[..], [30..=60, 75..=125]));
        }
    }

    /// With little traffic and a small backlog, each replay is as small as a test, and one follows another.
    #[rstest]
    #[case(Rejects, 1)]
    #[case(Rejects, 2)]
    #[case(Rejects, 3)]
    #[case(ReportsErrors, 2)]
    fn breaker_closes_after_a_brief_outage_although_half_keep_failing(
        #[case] framework: Framework,
        #[case] per_second: u64,
    ) {
        let brief = Scenario {
            framework,
            per_hour: per_second * HOUR,
            retries: &[1, 2, 3, 4],
            outage: 30..45 + 20 / per_second,
            failure_percent: 50,
            runs_on: 200,
            ..SMALL
        };
        for seed in seeds() {
            let without = brief.run(seed);
            let with = Scenario { rule: BREAKER, ..brief.clone() }.run(seed);
            assert!(matches!(with.switches()[..], [_, closed] if closed <= brief.outage.end + MINUTE));
            // Some new dead letters always wait for the next replay, which begins at another time in each run.
            assert!(with.unhandled() <= without.unhandled() + 5);
        }
    }

    #[test]
    fn breaker_opens_within_two_updates_of_the_statistics() {
        Scenario { rule: BREAKER, runs_on: 0, ..PLAIN }
            .assert(|run| matches!(run.switches()[..], [30..=41]) && run.failed_calls() <= 1_500);
    }

    #[test]
    fn breaker_opens_if_calls_time_out() {
        Scenario { rule: BREAKER, timeout: 30, per_hour: 2 * HOUR, outage: 30..230, ..SMALL }
            .assert(|run| matches!(run.switches()[..], [60..=140, 230..=320]) && run.unhandled() == 0);
    }

    #[test]
    fn acknowledged_copies_of_test_messages_do_not_close_the_breaker() {
        Scenario {
            rule: "circuitBreaker: {closeAfter: 5s}",
            framework: ReportsErrors,
            outage: 30..200,
            ..SMALL
        }
        .assert(|run| matches!(run.switches()[..], [_, 200..=250]));
    }

    /// With short delays, one test follows another, so every window of the counters has their acknowledgements. The
    /// operator starts when the first messages have used up their retries.
    #[rstest]
    fn acknowledged_copies_of_test_messages_do_not_keep_the_breaker_closed(#[values(2, 5)] per_second: u64) {
        Scenario {
            rule: "{delays: [5s, 10s, 30s], circuitBreaker: {}}",
            retries: &[1, 2, 4, 8],
            framework: ReportsErrors,
            per_hour: per_second * HOUR,
            events: &[(0, GoodDeadLetters(60)), (0, PoisonDeadLetters(20)), (1, OperatorStops(8))],
            outage: 0..60,
            runs_on: 0,
            ..SMALL
        }
        .assert(|run| matches!(run.switches()[..], [10..=30]));
    }

    #[rstest]
    fn breaker_stays_closed_if_a_few_messages_succeed_between_failing_tests(
        #[values(Rejects, ReportsErrors)] framework: Framework,
    ) {
        Scenario {
            rule: "{delays: [5s, 10s, 30s], circuitBreaker: {}}",
            framework,
            per_hour: 3 * HOUR,
            affected_percent: 70,
            outage: 10..130,
            runs_on: 0,
            ..SMALL
        }
        .assert(|run| run.switches().is_empty());
    }

    #[rstest]
    fn breaker_stays_closed_without_failures(
        #[values(Consumer::Polls(60), Consumer::Slow(1))] consumer: Consumer,
    ) {
        Scenario { rule: BREAKER, consumer, affected_percent: 0, ..BUSY }
            .assert(|run| run.switches().is_empty());
    }
}

mod only_the_same_messages_wait {
    use super::*;

    #[test]
    fn unapproved_discard_keeps_only_its_own_messages() {
        Scenario { rule: BREAKER, events: &[(45, DiscardRequested(3))], ..SMALL }.assert(|run| {
            run.unhandled() == 3 && run.switches().len() == 2 && run.status().reason == "ManualReplay"
        });
    }

    #[test]
    fn running_replay_yields_the_messages_of_a_new_discard() {
        Scenario { outage: 30..200, events: &[(220, DiscardRequested(3))], ..SMALL }
            .assert(|run| run.unhandled() == 3);
    }

    #[test]
    fn messages_of_a_cancelled_discard_are_recovered() {
        Scenario { events: &[(45, DiscardRequested(3)), (200, DiscardCancelled)], ..SMALL }
            .assert(|run| (125..=200).contains(&run.recovery_time()));
    }
}

mod status_is_current {
    use super::*;

    #[test]
    fn status_with_a_next_step_expires_without_an_operator() {
        let events = &[(60, OperatorStops(130)), (215, OperatorStops(70)), (500, OperatorStops(130))];
        Scenario { events, runs_on: 10 * MINUTE, ..SMALL }
            .assert(|run| run.log.stale_statuses == 2 && run.unhandled() == 0);
    }

    #[test]
    fn failed_creation_delays_recovery_only_as_long_as_the_status_says() {
        Scenario { events: &[(70, ApiError)], ..SMALL }
            .assert(|run| run.has_shown("ReplayFailed") && run.recovery_time() <= 70);
    }

    #[test]
    fn hours_without_failures_need_one_read_and_no_further_write() {
        Scenario { affected_percent: 0, per_hour: 60, runs_on: 3 * HOUR, ..SMALL }
            .assert(|run| run.log.replays == 0 && run.log.counts == 1 && run.log.statuses.len() == 2);
    }
}
