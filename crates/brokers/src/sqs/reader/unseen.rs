//! Compares what a reader holds with the counts of its queue, once the polls are empty. Pure.
//!
//! The counts can be a minute old, so the count of hidden messages may be that of an earlier read. Their total does not
//! change when messages are hidden or released: a reader that holds as many has seen them all.

use redrive_dead_letter::sqs::format::queue_settings::QueueCounts;
use redrive_replay::inspection::coverage::LeaseGap;

pub(super) fn list_gaps(counts: Option<QueueCounts>, held: u64, is_fifo: bool) -> Vec<LeaseGap> {
    let Some(counts) = counts else { return vec![LeaseGap::Uncounted] };
    let unseen = counts.total().saturating_sub(held);
    let delayed = unseen.min(counts.delayed);
    let blocks_groups = is_fifo && held > 0;
    let hidden = if blocks_groups { counts.hidden.saturating_sub(held) } else { unseen - delayed };
    let behind = (unseen - delayed).saturating_sub(hidden);
    let gaps = [
        (hidden > 0).then_some(LeaseGap::Hidden(hidden)),
        (delayed > 0).then_some(LeaseGap::Delayed(delayed)),
        (behind > 0).then_some(LeaseGap::BehindGroup(Some(behind))),
        // Empty polls prove nothing about a blocked group, and neither does a count that is known to be late.
        (blocks_groups && counts.total() < held).then_some(LeaseGap::BehindGroup(None)),
    ];
    gaps.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::LeaseGap::{BehindGroup, Delayed, Hidden, Uncounted};
    use super::*;

    #[rstest]
    #[case::current([0, 60, 0], 60, false, &[])]
    #[case::count_from_an_earlier_read([25, 35, 0], 60, false, &[])]
    #[case::count_from_before_the_arrivals([0, 0, 0], 60, false, &[])]
    #[case::other_reader([0, 60, 0], 28, false, &[Hidden(32)])]
    #[case::other_reader_that_is_not_counted_yet([60, 0, 0], 28, false, &[Hidden(32)])]
    #[case::delayed([0, 60, 3], 60, false, &[Delayed(3)])]
    #[case::delay_has_ended([57, 0, 3], 60, false, &[])]
    #[case::short_groups([0, 20, 0], 20, true, &[])]
    #[case::long_groups([40, 20, 0], 20, true, &[BehindGroup(Some(40))])]
    #[case::groups_with_late_count([0, 0, 0], 20, true, &[BehindGroup(None)])]
    #[case::group_of_another_reader([30, 30, 0], 20, true, &[Hidden(10), BehindGroup(Some(30))])]
    #[case::all_groups_of_another_reader([50, 10, 0], 0, true, &[Hidden(60)])]
    fn counted_messages_that_the_reader_lacks_are_gaps(
        #[case] counts: [u64; 3],
        #[case] held: u64,
        #[case] is_fifo: bool,
        #[case] expected: &[LeaseGap],
    ) {
        let [visible, hidden, delayed] = counts;
        assert_eq!(list_gaps(Some(QueueCounts { visible, hidden, delayed }), held, is_fifo), expected);
    }

    #[test]
    fn missing_counts_are_not_zero() {
        assert_eq!(list_gaps(None, 5, false), [Uncounted]);
    }
}
