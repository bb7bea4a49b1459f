//! The promises and the speed with Kafka's evidence: commits pass failed records too, and the lag includes the records
//! that were handled since the last commit. `tests/cluster/kafka_replays` covers the ledger.

use rstest::rstest;

use super::scenario::Capacity::{self, CollapsesAbove, DisplacesAbove};
use super::scenario::Event::*;
use super::scenario::Framework::*;
use super::scenario::{Consumer, DAY, HOUR, KafkaUse, MINUTE, SMALL, Scenario};

const PROMPT: KafkaUse = KafkaUse { commit_interval: 0, offsets_per_record: 1, has_replay_topic: false };
/// The default of Java's consumer and of librdkafka.
const AUTO_COMMIT: KafkaUse = KafkaUse { commit_interval: 5, ..PROMPT };
/// The default of Kafka Streams.
const STREAMS: KafkaUse = KafkaUse { commit_interval: 30, ..PROMPT };
const TRANSACTIONS: KafkaUse = KafkaUse { offsets_per_record: 2, ..PROMPT };
const OWN_TOPIC: KafkaUse = KafkaUse { has_replay_topic: true, ..AUTO_COMMIT };

/// A failing call blocks one of four partitions.
const TOPIC: Scenario =
    Scenario { kafka: Some(AUTO_COMMIT), framework: ReportsErrors, retries: &[], prefetch: 4, ..SMALL };
const HEALTHY: Scenario = Scenario { affected_percent: 0, ..TOPIC };
const DOWN: Scenario =
    Scenario { outage: 30..5 * MINUTE, per_hour: 360, events: &[(30, GoodDeadLetters(40))], ..TOPIC };

#[rstest]
#[case::prompt(PROMPT, 60)]
#[case::auto_commit(AUTO_COMMIT, 110)]
#[case::streams(STREAMS, 300)]
#[case::replay_topic(OWN_TOPIC, 90)]
fn outage_with_some_poison_is_recovered_in_time(#[case] kafka: KafkaUse, #[case] seconds: u64) {
    Scenario { kafka: Some(kafka), per_hour: 10 * HOUR, poison_percent: 1, runs_on: seconds, ..TOPIC }
        .assert(|run| run.recovery_time() <= seconds && run.status().overload.is_none());
}

#[test]
fn good_record_is_found_among_steady_poison_with_the_same_error() {
    let events = &[(30, PoisonDeadLetters(22)), (30, GoodDeadLetters(1)), (30, PoisonDeadLetters(100))];
    Scenario {
        framework: OneError,
        events,
        kafka: Some(PROMPT),
        per_hour: 20 * HOUR,
        poison_percent: 2,
        runs_on: 14 * MINUTE,
        ..HEALTHY
    }
    .assert(|run| run.unhandled() == 0 && !run.has_shown("Outage"));
}

#[test]
fn poison_runs_once_for_each_delay() {
    let poison = Scenario { rule: "delays: [1m, 2m, 3m]", events: &[(30, PoisonDeadLetters(4))], ..HEALTHY };
    Scenario { runs_on: 8 * MINUTE, ..poison }
        .assert(|run| run.most_replays() == 4 && run.given_up() == [("Poison", 4)]);
}

#[rstest]
fn commits_during_an_outage_are_no_success(#[values(STREAMS, TRANSACTIONS, OWN_TOPIC)] kafka: KafkaUse) {
    Scenario { kafka: Some(kafka), per_hour: 120, outage: 0..6 * MINUTE, runs_on: 0, ..DOWN }.assert(|run| {
        run.most_replays() == 1 && run.moved_into_outage() <= 30 && run.log.replays_among_successes == 0
    });
}

#[rstest]
#[case::blocking_retries(Scenario { timeout: 30, ..DOWN })]
#[case::retry_topic(Scenario { framework: OwnDelayQueue, retries: &[60], ..DOWN })]
#[case::unknown_retry_topic(Scenario { framework: HiddenDelay, retries: &[60], rule: "failureTime: 1m", ..DOWN })]
#[case::behind_a_backlog(Scenario { consumer: Consumer::Slow(2), events: &[(30, Batch(100))], ..DOWN })]
fn slow_failure_is_no_success(#[case] scenario: Scenario) {
    Scenario { runs_on: 11 * MINUTE, ..scenario }.assert(|run| {
        run.moved_into_outage() <= 25 && run.unhandled() == 0 && run.status().overload.is_none()
    });
}

#[test]
fn test_that_no_consumer_takes_has_an_unknown_result() {
    let absent = Scenario { consumer: Consumer::Polls(DAY), per_hour: 0, runs_on: 11 * MINUTE, ..TOPIC };
    Scenario { events: &[(30, GoodDeadLetters(8))], ..absent }.assert(|run| run.has_shown("Unknown"));
}

#[rstest]
fn second_outage_is_drained_without_harm(#[values(CollapsesAbove(9), DisplacesAbove(9))] capacity: Capacity) {
    let twice = Scenario { per_hour: 3 * HOUR, outage: 30..90, repeats: (600, 1), ..TOPIC };
    Scenario { rule: "pace: {messagesPerSecond: 10}", capacity, ..twice }.assert(|run| {
        run.collapses <= 1 && run.harmed() == 0 && run.unhandled() == 0 && run.status().overload.is_some()
    });
}

#[rstest]
fn second_outage_ends_a_running_replay(#[values(0, 30)] timeout: u64) {
    Scenario { timeout, outage: 75..200, events: &[(30, GoodDeadLetters(180))], runs_on: 0, ..TOPIC }
        .assert(|run| run.failed_replays() <= 50);
}

#[test]
fn live_records_wait_behind_few_replayed_ones() {
    let slow = Scenario { consumer: Consumer::Slow(3), ..TOPIC };
    Scenario { rule: "pace: {messagesPerSecond: 10}", events: &[(60, GoodDeadLetters(150))], ..slow }
        .assert(|run| run.longest_live_wait() <= 15 && run.unhandled() == 0);
}

#[test]
fn outage_beyond_the_delays_ends_with_its_reason_after_a_restart() {
    let events = &[(30, GoodDeadLetters(5)), (100, OperatorStops(130))];
    Scenario { rule: "delays: [1m, 2m]", events, per_hour: 0, outage: 0..10 * MINUTE, ..TOPIC }
        .assert(|run| run.given_up() == [("NoAttemptLeft", 5)] && run.log.stale_statuses == 1);
}

#[test]
fn unapproved_discard_keeps_only_its_own_records() {
    Scenario { events: &[(45, DiscardRequested(3))], ..TOPIC }
        .assert(|run| run.unhandled() == 3 && run.status().reason == "ManualReplay");
}
