//! Decides whether the console reads a changing queue again by itself, and what is known between two reads. Pure.

use jiff::{SignedDuration, Timestamp};

use super::{MAX_KEPT_BYTES, QueueChange, SCAN_LIMIT, ScanProgress};
use crate::brokers::interface::QueueState;
use crate::replay::cause::activity::CauseActivity;

/// The pause after a scan that does not fit into memory twice. Its pages have no buttons while it is repeated.
const LARGE_SCAN_PAUSE: SignedDuration = SignedDuration::from_mins(5);

/// Why a scan has started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScanTrigger {
    /// A page needs rows, or a replay has outdated them.
    Page,
    /// The user has chosen Read again.
    Request,
    /// The depth has changed while a page is open. Pages keep working with the previous rows meanwhile.
    DepthChange,
}

impl ScanTrigger {
    /// The side effect that forbids such a read, as the end of a sentence about the queue.
    pub(super) fn refusal(self, queue: QueueState, has_lock: bool) -> Option<&'static str> {
        match self {
            Self::Request => None,
            _ if queue.consumers > Some(0) => Some("has consumers, and a read delays their messages"),
            _ if queue.ready > Some(SCAN_LIMIT) => {
                Some("has too many messages to read all, and a partial read can reorder them")
            }
            Self::Page => None,
            _ if queue.has_limited_reads => Some("has a delivery limit, which repeated reads would use up"),
            _ if queue.is_stream => Some("is a stream"),
            _ if !has_lock => {
                Some("can't be locked by this user, so a read could hide messages from a replay")
            }
            Self::DepthChange => None,
        }
    }
}

impl ScanProgress {
    /// Postpones or ends the automatic reads, by what this read has found.
    pub(super) fn limit_following(&mut self, now: Timestamp) {
        let Some(index) = &self.index else { return };
        let after_large_scan = (index.bytes() > MAX_KEPT_BYTES).then(|| now + LARGE_SCAN_PAUSE);
        self.next_read = self.next_read.max(self.not_before).max(after_large_scan);
        if index.redelivery_warning.is_some() {
            self.why_not_followed = Some("has messages whose framework counts a read as a failure");
        } else if index.rows.len() as u64 + index.of_other_queues < index.read {
            self.why_not_followed = Some("has more messages than the console can list");
        }
    }

    /// An open replay is reported instead of a change of the depth, so the console does not compete for its lock.
    pub(super) fn needs_following(&self, now: Timestamp) -> bool {
        self.index.is_some()
            && self.why_not_followed.is_none()
            && self.next_read.is_some_and(|time| time <= now)
            && matches!(self.change, Some(QueueChange::Depth { .. }))
    }

    /// Whether these causes or variants still fail.
    pub(in crate::console) fn activity(&self, ids: &[&str], now: Timestamp) -> CauseActivity {
        let evidence = self
            .index
            .as_ref()
            .and_then(|index| index.failure_times.evidence(ids, index.is_complete, self.known_until));
        evidence.map_or(CauseActivity::Unknown, |evidence| CauseActivity::of(&evidence, now))
    }

    /// The time after which failures were not read, in seconds since 1970.
    pub(in crate::console) fn read_until(&self) -> u64 {
        match &self.index {
            Some(index) if !index.is_complete => {
                index.rows.iter().filter_map(|row| row.time).max().unwrap_or_default()
            }
            _ => self.known_until.as_second().unsigned_abs(),
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::actions::readable_queue::ReadableQueue;
    use crate::console::index::MessageIndex;

    #[rstest]
    #[case(QueueState::default(), true, [true, true, true])]
    #[case(QueueState::default(), false, [true, true, false])]
    #[case(QueueState { has_limited_reads: true, ..QueueState::default() }, true, [true, true, false])]
    #[case(QueueState { consumers: Some(1), ..QueueState::default() }, true, [true, false, false])]
    fn queue_is_followed_only_without_side_effects(
        #[case] queue: QueueState,
        #[case] has_lock: bool,
        #[case] is_read: [bool; 3],
    ) {
        let triggers = [ScanTrigger::Request, ScanTrigger::Page, ScanTrigger::DepthChange];
        assert_eq!(triggers.map(|trigger| trigger.refusal(queue, has_lock).is_none()), is_read);
    }

    #[rstest]
    #[case(Some(QueueChange::Depth { before: 7, now: 8 }), 10, true)]
    #[case(Some(QueueChange::Depth { before: 7, now: 8 }), 9, false)]
    #[case(Some(QueueChange::OpenReplay("fix".to_owned())), 10, false)]
    #[case(None, 10, false)]
    fn changed_queue_is_read_after_its_pause_and_never_during_a_replay(
        #[case] change: Option<QueueChange>,
        #[case] now: i64,
        #[case] is_read: bool,
    ) {
        let index = MessageIndex::new(ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()), 0);
        let progress = ScanProgress {
            index: Some(index),
            change,
            next_read: Some(Timestamp::constant(10, 0)),
            ..ScanProgress::default()
        };
        assert_eq!(progress.needs_following(Timestamp::constant(now, 0)), is_read);
    }
}
