use std::time::Duration;

use proptest::prelude::*;
use redrive_dead_letter::time::{from_epoch_millis, from_epoch_seconds, to_epoch_millis};

use super::*;
use crate::settings::RunRamp;

const START: Timestamp = Timestamp::UNIX_EPOCH;

fn pace(per_second: u32, batch: u32) -> RunPace {
    RunPace { per_second, batch, pause: Duration::ZERO, ramp: None, window: 500 }
}

/// Simulates a millisecond timer whose delays cycle through `late`. Returns the time of each message.
fn run(rate: &mut RateLimit, until: Duration, late: &[u64]) -> Vec<Duration> {
    let mut now = START;
    let mut sent = Vec::new();
    let mut delays = late.iter().cycle();
    while now < START + until {
        while rate.open_batch(now) && rate.take(now) {
            sent.push(now.elapsed_since(START));
        }
        let due = rate.due(now).max(now);
        let millis = to_epoch_millis(due) + 1 + delays.next().unwrap();
        now = from_epoch_millis(millis);
    }
    sent
}

#[test]
fn a_rate_is_kept_within_three_percent_over_a_minute() {
    for per_second in [1, 20, 200, 2_000] {
        let mut rate = RateLimit::new(pace(per_second, 50), START);
        let sent = run(&mut rate, Duration::from_secs(60), &[0, 3, 1]).len();
        let wanted = 60.0 * f64::from(per_second);
        let off = (sent as f64 - wanted).abs();
        assert!(off <= (wanted * 0.03).max(1.0), "{sent} messages at {per_second} per second");
    }
}

#[test]
fn slow_rate_makes_up_for_late_timers() {
    let mut rate = RateLimit::new(pace(10, 50), START);
    assert_eq!(run(&mut rate, Duration::from_secs(60), &[20]).len(), 600);
}

#[test]
fn pause_follows_each_batch_without_a_burst_afterwards() {
    let mut paced = pace(100, 10);
    paced.pause = Duration::from_secs(5);
    let mut rate = RateLimit::new(paced, START);
    let sent = run(&mut rate, Duration::from_secs(11), &[0]);
    let in_first: Vec<_> = sent.iter().filter(|time| **time < Duration::from_secs(4)).collect();
    assert_eq!(in_first.len(), 10);
    assert!(sent[10] >= sent[9] + Duration::from_secs(5));
    assert!(sent[19] >= sent[10] + Duration::from_millis(80), "no burst after the pause: {sent:?}");
}

#[test]
fn ramp_multiplies_the_rate_at_each_step_up_to_the_limit() {
    let mut paced = pace(20, 50);
    paced.ramp = Some(RunRamp { from: 1, every: Duration::from_secs(30), factor: 2 });
    let rate = RateLimit::new(paced, START);
    let at = |seconds| rate.per_second(from_epoch_seconds(seconds));
    assert_eq!((at(0), at(29), at(30), at(95), at(10_000)), (1.0, 1.0, 2.0, 8.0, 20.0));
}

#[test]
fn changed_pace_applies_immediately_and_ends_the_batch() {
    let mut rate = RateLimit::new(pace(10, 50), START);
    assert!(rate.open_batch(START) && rate.take(START));
    rate.edit(pace(1_000, 7), from_epoch_millis(1));
    assert!(rate.between_batches());
    let mut sent = 0;
    assert!(rate.open_batch(from_epoch_seconds(1)));
    while rate.take(from_epoch_seconds(1)) {
        sent += 1;
    }
    assert_eq!(sent, 7, "the new batch");
}

proptest! {
    /// After any wait, the burst is at most a batch, or the messages within the timers' resolution.
    #[test]
    fn no_burst_exceeds_a_batch(per_second in 1u32..100_000, batch in 1u32..2_000, idle in 0u64..100_000) {
        let mut rate = RateLimit::new(pace(per_second, batch), START);
        let now = from_epoch_millis(idle);
        let mut burst = 0;
        while rate.open_batch(now) && rate.take(now) {
            burst += 1;
        }
        prop_assert!(burst <= batch.max(per_second.div_ceil(500)).max(1));
    }

    #[test]
    fn token_is_available_at_the_due_time(per_second in 1u32..100_000, batch in 1u32..100) {
        let mut rate = RateLimit::new(pace(per_second, batch), START);
        let mut now = START;
        for _ in 0..200 {
            now = rate.due(now).max(now);
            prop_assert!(rate.open_batch(now) && rate.take(now));
        }
    }
}

#[test]
fn the_meter_shows_the_last_ten_seconds() {
    let mut meter = RateMeter::default();
    for second in 0..60 {
        let moved = if second < 30 { second * 100 } else { 3_000 + (second - 30) * 10 };
        meter.mark(moved, from_epoch_seconds(second));
    }
    let shown = meter.per_second(3_290, from_epoch_seconds(59));
    assert!((shown - 10.0).abs() < 0.1, "{shown}");
}

#[test]
fn edit_ends_the_pause_that_has_begun() {
    let mut limit = RateLimit::new(RunPace { pause: Duration::from_mins(10), ..pace(10, 1) }, START);
    assert!(limit.open_batch(START) && limit.take(START));

    let now = from_epoch_seconds(5);
    limit.edit(pace(10, 1), now);

    assert!(limit.due(now) < from_epoch_seconds(6), "{:?}", limit.due(now));
}
