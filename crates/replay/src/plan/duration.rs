//! The expected duration of a run at its pace, without unplanned pauses.

use std::time::Duration;

use redrive_dead_letter::message::broker::BrokerKind;

use crate::results::progress::LEASED_COUNT_DELAY;
use crate::settings::thresholds::STATISTICS_INTERVAL;
use crate::settings::{RunGuard, RunPace};

/// The default of the usual Kafka clients.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
const MIN_DEADLINE_RESERVE: Duration = Duration::from_secs(20);

/// The time for that many messages: the ramp, then the full rate, and a pause after each batch
/// but the last. The ramp grows while messages move, not in pauses.
#[must_use]
pub fn expected(messages: u64, pace: &RunPace) -> Duration {
    if messages == 0 {
        return Duration::ZERO;
    }
    let pauses = (messages - 1) / u64::from(pace.batch.max(1));
    moving(messages, pace).saturating_add(times(pace.pause, pauses))
}

/// The waits of the replay guard with quick consumers: until it trusts them, and after the last message. `units` are the
/// messages that move, or their groups if a test takes whole groups.
pub fn guard_waits(units: u64, pace: &RunPace, guard: &RunGuard, broker: BrokerKind) -> Duration {
    if units == 0 || !guard.waits_for_evidence() {
        return Duration::ZERO;
    }
    let sample = u64::from(guard.sample);
    // A sample's results arrive while its later messages move.
    let for_sample = |delay: Duration, samples: u64| {
        times(delay.saturating_sub(expected(sample, pace)), samples.min((units - 1) / sample.max(1)))
    };
    let (delay, first_waits) = match broker {
        BrokerKind::RabbitMq => (STATISTICS_INTERVAL, for_sample(STATISTICS_INTERVAL, 1)),
        BrokerKind::Kafka => (COMMIT_INTERVAL, for_sample(COMMIT_INTERVAL, 2)),
        BrokerKind::Nats => (Duration::ZERO, Duration::ZERO),
        BrokerKind::Sqs if units > u64::from(guard.canary.messages) => {
            (LEASED_COUNT_DELAY, LEASED_COUNT_DELAY)
        }
        BrokerKind::Sqs => (LEASED_COUNT_DELAY, Duration::ZERO),
    };
    first_waits + delay.max(guard.wait_for_returns)
}

/// Whether the `remaining` messages can still move before the deadline, but only if they wait for no further results.
pub fn leaves_no_time_to_wait(
    remaining: u64,
    pace: &RunPace,
    time_left: Duration,
    deadline: Duration,
) -> bool {
    let needed = expected(remaining, pace);
    // The run has to read its queue again, and may not reach its rate.
    let reserve = (deadline / 20).max(MIN_DEADLINE_RESERVE.min(deadline / 2));
    (needed..needed.saturating_add(reserve)).contains(&time_left)
}

fn moving(messages: u64, pace: &RunPace) -> Duration {
    let full = u64::from(pace.per_second.max(1));
    let Some(ramp) = pace.ramp.as_ref().filter(|ramp| !ramp.every.is_zero() && ramp.factor > 1) else {
        return at_rate(messages, full);
    };
    let mut rate = u64::from(ramp.from.max(1));
    let mut left = messages;
    let mut time = Duration::ZERO;
    while rate < full {
        let most = per_step(rate, ramp.every);
        if left <= most {
            return time.saturating_add(at_rate(left, rate));
        }
        left -= most;
        time = time.saturating_add(ramp.every);
        rate = rate.saturating_mul(ramp.factor.into());
    }
    time.saturating_add(at_rate(left, full))
}

/// Messages that a step of the ramp moves.
fn per_step(rate: u64, every: Duration) -> u64 {
    let messages = u128::from(rate) * every.as_millis() / 1_000;
    u64::try_from(messages).unwrap_or(u64::MAX)
}

fn at_rate(messages: u64, rate: u64) -> Duration {
    let millis = (u128::from(messages) * 1_000).div_ceil(u128::from(rate));
    Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))
}

fn times(span: Duration, count: u64) -> Duration {
    let millis = span.as_millis().saturating_mul(count.into());
    Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::settings::{RunCanary, RunRamp};

    fn pace(per_second: u32, batch: u32, pause: u64, ramp: Option<(u32, u64, u32)>) -> RunPace {
        let ramp =
            ramp.map(|(from, every, factor)| RunRamp { from, every: Duration::from_secs(every), factor });
        RunPace { per_second, batch, pause: Duration::from_secs(pause), ramp, window: 500 }
    }

    #[test]
    fn duration_follows_the_rate_and_adds_pauses_between_batches() {
        let cases = [
            (0, pace(10, 50, 10, None), 0),
            (1, pace(10, 50, 10, None), 100),
            (50, pace(10, 50, 10, None), 5_000),
            (51, pace(10, 50, 10, None), 15_100),
            (500, pace(20, 50, 10, None), 25_000 + 90_000),
        ];
        for (messages, pace, millis) in cases {
            assert_eq!(expected(messages, &pace).as_millis(), millis, "{messages} {pace:?}");
        }
    }

    #[test]
    fn duration_includes_the_steps_of_the_ramp() {
        // 1/s for 30 s, 2/s for 30 s, 4/s for 30 s, then 5/s.
        let slow = pace(5, 1_000, 0, Some((1, 30, 2)));
        for (messages, seconds) in [(10, 10), (30, 30), (50, 40), (210, 90), (260, 100)] {
            assert_eq!(expected(messages, &slow).as_secs(), seconds, "{messages}");
        }
        // A ramp that starts at or above the full rate has no effect.
        assert_eq!(expected(100, &pace(5, 1_000, 0, Some((9, 30, 2)))).as_secs(), 20);
    }

    #[test]
    fn extreme_values_do_not_overflow() {
        let longest = pace(1, 1, u64::MAX / 1_000, Some((1, u64::MAX / 1_000, 2)));
        assert!(expected(u64::MAX, &longest) > Duration::from_secs(1));
        assert!(expected(u64::MAX, &pace(0, 0, 1, None)) > Duration::from_secs(1));
    }

    #[rstest]
    #[case::test_and_end(BrokerKind::Sqs, 6, 1, 120)]
    #[case::too_few_for_a_test(BrokerKind::Sqs, 5, 1, 60)]
    #[case::requested_wait(BrokerKind::Sqs, 5, 100, 100)]
    #[case::no_wait_for_returns(BrokerKind::Sqs, 6, 0, 0)]
    #[case::nothing_moves(BrokerKind::Sqs, 0, 1, 0)]
    #[case::one_sample(BrokerKind::RabbitMq, 50, 1, 5)]
    #[case::statistics_twice(BrokerKind::RabbitMq, 500, 1, 9)]
    #[case::three_commits(BrokerKind::Kafka, 500, 1, 13)]
    fn guard_waits_for_the_evidence_of_its_broker(
        #[case] broker: BrokerKind,
        #[case] units: u64,
        #[case] wait_for_returns: u64,
        #[case] wanted: u64,
    ) {
        let guard = RunGuard {
            stop_on_return_percent: 20,
            sample: 50,
            min_returns: 10,
            canary: RunCanary { messages: 5, after: Duration::ZERO, tries: 1 },
            pause_above_target_depth: None,
            require_consumers: true,
            max_unroutable: 1,
            wait_for_returns: Duration::from_secs(wait_for_returns),
        };
        let waits = guard_waits(units, &pace(50, 50, 0, None), &guard, broker);
        assert_eq!(waits.as_secs(), wanted);
    }
}
