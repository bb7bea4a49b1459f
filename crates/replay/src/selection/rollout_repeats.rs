//! The replays that a message gets because its consumer has a new release.
//!
//! They use none of its delays. After the first few, each needs twice the pause of the one before, so that their number
//! does not follow the number of deploys.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::time::TimestampExt;

const MAX_REPEATS: u64 = 10;
const REPEATS_WITHOUT_PAUSE: u64 = 3;
const FIRST_PAUSE: Duration = Duration::from_hours(1);
/// An old order can do more harm than a missing one.
const MAX_IDLE_TIME: Duration = Duration::from_hours(7 * 24);

pub(super) fn count(message: &Message) -> u64 {
    message.properties.header(header::ROLLOUT_REPEATS).and_then(read_integer).unwrap_or_default()
}

/// Whether a message with this many `repeats` gets another one.
pub(super) fn is_due(repeats: u64, last_replay: Timestamp, rollout_end: Timestamp) -> bool {
    let pause = match repeats.checked_sub(REPEATS_WITHOUT_PAUSE) {
        _ if repeats >= MAX_REPEATS => return false,
        Some(doublings) => FIRST_PAUSE * (1_u32 << doublings),
        None => Duration::ZERO,
    };
    (last_replay.plus(pause)..=last_replay.plus(MAX_IDLE_TIME)).contains(&rollout_end)
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_millis;
    use rstest::rstest;

    const DAY: u64 = 86_400_000;

    fn is_due(repeats: u64, last_replay: u64, rollout_end: u64) -> bool {
        super::is_due(repeats, from_epoch_millis(last_replay), from_epoch_millis(rollout_end))
    }

    #[rstest]
    #[case(1, 7)]
    #[case(365, 10)]
    fn message_that_fails_after_each_of_fifty_deploys_a_day_has_few_repeats(
        #[case] days: u64,
        #[case] expected: u64,
    ) {
        let rollouts = (1..=50 * days).map(|number| number * DAY / 50);

        let (repeats, _) = rollouts.fold((0, 0), |(repeats, last), end| {
            if is_due(repeats, last, end) { (repeats + 1, end) } else { (repeats, last) }
        });

        assert_eq!(repeats, expected);
    }

    #[test]
    fn message_gets_no_repeat_after_its_test_of_this_release_or_after_a_week() {
        assert!(!is_due(0, DAY + 1, DAY) && !is_due(0, 0, 8 * DAY) && is_due(0, 0, 7 * DAY));
    }
}
