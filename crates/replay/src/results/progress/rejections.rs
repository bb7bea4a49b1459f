//! Finds the messages that consumers have rejected. A queue without a dead-letter route drops them, so only the broker's
//! counters show them: as deliveries without an acknowledgement, beyond those that can still be in work.
//!
//! The counters and the depth are from different moments. A difference therefore counts only if it outlasts the delay of
//! the counters.

use jiff::Timestamp;

use super::deliveries::MAX_COUNTER_DELAY;
use super::position::QueuePosition;
use super::queue::FinishedMessages;
use super::time_series::TimeSeries;
use crate::settings::thresholds::STATISTICS_DELAY;

#[derive(Debug, Default)]
pub(super) struct RejectionCheck {
    /// The counter before the first move. `None` if the broker has none.
    start: Option<i64>,
    /// Its increase since then.
    unacknowledged: TimeSeries,
    /// An upper bound for the delivered messages that the queue still has.
    unfinished: TimeSeries,
    /// No more ready messages than this can have been requeued.
    most_held: u64,
    /// The messages that have left the queue, whether or not they were rejected.
    certainly_left: TimeSeries,
    presumably_left: TimeSeries,
    pub(super) rejected: u64,
}

impl RejectionCheck {
    pub(super) fn new(before: &QueuePosition) -> Self {
        Self { start: before.unacknowledged_deliveries, ..Self::default() }
    }

    /// Returns those of the `left` messages of which the counters show whether they were rejected.
    pub(super) fn record(
        &mut self,
        left: FinishedMessages,
        position: &QueuePosition,
        now: Timestamp,
    ) -> FinishedMessages {
        let Some(counter) = position.unacknowledged_deliveries else { return left };
        let current = (counter - *self.start.get_or_insert(counter)).max(0).unsigned_abs();
        self.unacknowledged.record(current, now);
        self.most_held = self.most_held.max(position.held);
        let unfinished = position.held + position.ready.min(self.most_held);
        self.unfinished.record(unfinished, now);
        self.certainly_left.record(left.certain, now);
        self.presumably_left.record(left.presumed, now);

        let lasting = self.unacknowledged.lowest(MAX_COUNTER_DELAY, now);
        self.rejected =
            self.rejected.max(lasting.saturating_sub(self.unfinished.highest(MAX_COUNTER_DELAY, now)));
        let doubtful = current.saturating_sub(self.rejected + unfinished);
        let judged = |left: &TimeSeries| {
            let counted = left.earlier(STATISTICS_DELAY, now).saturating_sub(doubtful);
            counted.max(left.earlier(STATISTICS_DELAY + MAX_COUNTER_DELAY, now))
        };
        FinishedMessages { certain: judged(&self.certainly_left), presumed: judged(&self.presumably_left) }
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_seconds;
    use rstest::rstest;

    use super::*;

    const MOVED: u64 = 50;

    /// All messages leave the queue in second 1. `at` gives the counter and the depth. Returns the second in which they count
    /// as finished, and the rejected messages by then.
    fn follow(at: fn(u64) -> (i64, u64)) -> Option<(u64, u64)> {
        let position = |second| {
            let (counter, held) = at(second);
            QueuePosition { unacknowledged_deliveries: Some(counter), held, ..QueuePosition::default() }
        };
        let mut check = RejectionCheck::new(&position(0));
        (1..600).find_map(|second| {
            let left = FinishedMessages { certain: MOVED, presumed: MOVED };
            let finished = check.record(left, &position(second), from_epoch_seconds(1_000 + second));
            (finished == left).then_some((second, check.rejected))
        })
    }

    #[rstest]
    #[case::all_acknowledged(|_| (7, 0), (7, 0))]
    #[case::all_rejected(|second| (if second < 5 { 7 } else { 57 }, 0), (75, 50))]
    #[case::in_work_at_one_collection(|second| (if (5..10).contains(&second) { 40 } else { 0 }, 0), (10, 0))]
    #[case::live_messages_in_work(|second| (if second < 5 { 0 } else { 20 }, 20), (7, 0))]
    #[case::counters_restart(|second| (if second < 5 { 7 } else { 0 }, 0), (7, 0))]
    #[case::live_rejections_without_end(|second: u64| (second.cast_signed(), 0), (77, 7))]
    fn message_is_finished_once_the_counters_show_its_result(
        #[case] at: fn(u64) -> (i64, u64),
        #[case] wanted: (u64, u64),
    ) {
        assert_eq!(follow(at), Some(wanted));
    }
}
