//! The circuit breaker, on counters that the broker updates every five seconds.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::from_epoch_seconds;
use redrive_replay::recovery::retry_breaker::RetryBreaker;
use redrive_replay::recovery::traffic::{TrafficSample, TrafficSamples};
use redrive_resources::CircuitBreakerSpec;
use rstest::rstest;

use super::START;

const RETRIES: u64 = 4;

#[derive(Clone, Copy, PartialEq)]
enum Consumer {
    Rejects,
    /// A consumer that publishes a copy to the DLQ after the last attempt, and acknowledges the original.
    ReportsErrors,
}

/// The seconds at which the breaker opens and closes. `traffic` returns the good and the failing messages of each
/// second.
fn switches(consumer: Consumer, seconds: u64, traffic: impl Fn(u64) -> (u64, u64)) -> Vec<u64> {
    let thresholds = CircuitBreakerSpec::default().thresholds(RETRIES as usize);
    let (mut breaker, mut history) = (RetryBreaker::new(START), TrafficSamples::default());
    let (mut real, mut shown, mut switches) =
        (TrafficSample::default(), TrafficSample::default(), Vec::new());
    for second in 0..seconds {
        let is_open = switches.len() % 2 == 1;
        // The broker updates the depth at a different time than the counters.
        match second % 5 {
            0 => shown = TrafficSample { dead_letters: shown.dead_letters, ..real },
            2 => shown.dead_letters = real.dead_letters,
            _ => {}
        }
        history.add(TrafficSample { time: START + Duration::from_secs(second), ..shown });
        if if is_open {
            breaker.closes(&history, &thresholds)
        } else {
            breaker.opens(&history, &thresholds).is_some()
        } {
            switches.push(second);
        }
        let (good, failing) = traffic(second);
        real.delivered += good + failing * if is_open { 1 } else { RETRIES + 1 };
        real.acknowledged += good + if consumer == Consumer::ReportsErrors { failing } else { 0 };
        real.dead_letters += failing;
    }
    switches
}

#[rstest]
fn breaker_opens_during_an_outage_and_closes_after_it(
    #[values(Consumer::Rejects, Consumer::ReportsErrors)] consumer: Consumer,
) {
    let found =
        switches(consumer, 1_000, |second| if (100..400).contains(&second) { (0, 20) } else { (20, 0) });
    assert!(matches!(found[..], [100..=115, 430..=450]), "{found:?}");
}

#[rstest]
fn breaker_stays_closed_if_a_fifth_of_the_messages_fail(
    #[values(Consumer::Rejects, Consumer::ReportsErrors)] consumer: Consumer,
) {
    assert_eq!(switches(consumer, 3_600, |_| (16, 4)), [0; 0]);
}

#[test]
fn breaker_opens_if_no_message_has_ever_succeeded() {
    let found = switches(Consumer::Rejects, 3_600, |_| (0, 1));
    assert!(matches!(found[..], [20..=25]), "{found:?}");
}

#[test]
fn breaker_stays_closed_after_rare_failures_without_other_traffic() {
    assert_eq!(switches(Consumer::Rejects, 3_600, |second| (0, u64::from(second % 120 == 0))), [0; 0]);
}

#[rstest]
fn breaker_does_not_flap_at_any_steady_failure_rate(
    #[values(Consumer::Rejects, Consumer::ReportsErrors)] consumer: Consumer,
) {
    for failing in 0..=20 {
        let found =
            switches(consumer, 1_800, |second| if second < 60 { (0, 20) } else { (20 - failing, failing) });
        assert!(found.len() <= 2, "{failing} of 20: {found:?}");
    }
}

#[rstest]
fn breaker_closes_although_most_messages_still_fail(
    #[values(Consumer::Rejects, Consumer::ReportsErrors)] consumer: Consumer,
) {
    let found = switches(consumer, 900, |second| if second < 60 { (0, 20) } else { (5, 15) });
    assert!(matches!(found[..], [_, 90..=110]), "{found:?}");
}

#[rstest]
#[case::slow_consumer(Some(1), 1, None)]
#[case::one_failure(Some(1), 2, None)]
#[case::depth_was_unknown(None, 41, None)]
#[case::all_rejected(Some(1), 41, Some(40))]
fn breaker_counts_unacknowledged_deliveries_as_failed_only_if_retry_queues_grow(
    #[case] before: Option<u64>,
    #[case] after: u64,
    #[case] failures: Option<u64>,
) {
    let mut history = TrafficSamples::default();
    history.add_with_retries(TrafficSample::default(), before);
    history.add_with_retries(
        TrafficSample { time: from_epoch_seconds(1), delivered: 40, ..TrafficSample::default() },
        Some(after),
    );
    let opened = RetryBreaker::new(Timestamp::UNIX_EPOCH)
        .opens(&history, &CircuitBreakerSpec::default().thresholds(1));
    assert_eq!(opened.map(|window| window.failures), failures);
}

#[test]
fn breaker_stays_open_while_a_dependency_flaps() {
    let found = switches(Consumer::Rejects, 3_600, |second| if second % 40 < 15 { (0, 20) } else { (20, 0) });
    assert_eq!(found.len(), 1, "{found:?}");
}

#[test]
fn breaker_closes_although_a_few_messages_fail_in_a_row() {
    let found = switches(Consumer::Rejects, 900, |second| match second {
        ..60 => (0, 20),
        _ if second % 25 < 10 => (1, 0),
        _ => (0, 1),
    });
    assert!(matches!(found[..], [5, 100..=120]), "{found:?}");
}

#[test]
fn breaker_closes_five_minutes_after_the_last_delivery() {
    let found = switches(Consumer::Rejects, 3_600, |second| (0, if second < 60 { 20 } else { 0 }));
    assert!(matches!(found[..], [5, 360..=380]), "{found:?}");
}

#[test]
fn breaker_does_not_reopen_for_failures_from_before_it_closed() {
    let found =
        switches(
            Consumer::Rejects,
            900,
            |second| if second < 60 { (0, 20) } else { (u64::from(second == 120), 0) },
        );
    assert!(matches!(found[..], [5, 120..=130]), "{found:?}");
}

#[test]
fn counter_reset_does_not_open_the_breaker() {
    let (mut history, thresholds) = (TrafficSamples::default(), CircuitBreakerSpec::default().thresholds(4));
    for (second, count) in [(0, 9_000), (5, 100), (10, 200)] {
        history.add(TrafficSample {
            time: from_epoch_seconds(second),
            delivered: count,
            acknowledged: count,
            ..TrafficSample::default()
        });
        assert_eq!(RetryBreaker::new(Timestamp::UNIX_EPOCH).opens(&history, &thresholds), None);
    }
}
