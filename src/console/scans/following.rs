//! Decides whether the console reads a changing queue again by itself, and what is known between two reads. Pure.

use jiff::{SignedDuration, Timestamp};
use redrive_brokers::interface::{CoveredScan, QueueState};
use redrive_dead_letter::cause::activity::CauseActivity;
use redrive_replay::inspection::fill_level::FillLevel;

use super::{MAX_KEPT_BYTES, QueueChange, SCAN_LIMIT, ScanProgress};
use crate::actions::read::retries::{RetryCount, count_retries};

/// The pause after a scan that does not fit into memory twice. Its pages have no buttons while it is repeated.
const LARGE_SCAN_PAUSE: SignedDuration = SignedDuration::from_mins(5);
/// Replayed messages can return without a change of the depth. So an equal depth confirms a read only for this long,
/// and only if the checks have no longer gap than `MAX_CHECK_GAP`.
const MAX_READ_AGE: SignedDuration = SignedDuration::from_mins(5);
const MAX_CHECK_GAP: SignedDuration = SignedDuration::from_secs(30);

/// Why a scan has started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScanTrigger {
    /// A page needs rows, or a replay has outdated them.
    Page,
    /// The user has chosen Read again.
    Request,
    /// The depth has changed, or no longer confirms the read. Pages keep working with the previous rows meanwhile.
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
            _ if queue.room == FillLevel::Full => Some("is full"),
            _ if queue.is_stream => Some("is a stream"),
            _ if !has_lock => {
                Some("can't be locked by this user, so a read could hide messages from a replay")
            }
            Self::DepthChange => None,
        }
    }
}

impl ScanProgress {
    /// The broker's counts are late and approximate, so they neither confirm the read nor cause another.
    pub(super) fn end_leased_read<V>(&mut self, scan: &CoveredScan<V>, queue: QueueState) {
        self.why_not_followed = Some("hides its messages during a read, and bills for it");
        self.hides_arrivals = true;
        self.in_queue = scan.counts.read + scan.coverage.missed();
        self.release_warning = scan.counts.requeue_warning();
        let oldest = self.index.as_ref().map(|index| index.oldest_send).unwrap_or_default();
        self.next_expiry = oldest.to_expiry(queue.retention, scan.coverage.is_complete());
    }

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

    /// Applies the last check to a scan that began at `started`.
    pub(super) fn confirm_unchanged(&mut self, started: Timestamp, now: Timestamp) {
        let is_unchanged = self.result.is_some() && self.change.is_none() && self.depth_change().is_none();
        let is_recent = now.duration_since(started) <= MAX_READ_AGE
            && now.duration_since(self.known_until) <= MAX_CHECK_GAP;
        if is_unchanged && is_recent && !self.hides_arrivals {
            self.known_until = now;
        }
    }

    /// An open replay is reported instead of a change of the depth, so the console does not compete for its lock.
    pub(super) fn needs_following(&self, now: Timestamp) -> bool {
        let Some(index) = &self.index else { return false };
        let is_due = match &self.change {
            Some(change) => matches!(change, QueueChange::Depth { .. }),
            None => {
                index.read > 0
                    && index.bytes() <= MAX_KEPT_BYTES
                    && now.duration_since(self.known_until) > MAX_CHECK_GAP
            }
        };
        is_due && self.why_not_followed.is_none() && self.next_read.is_some_and(|time| time <= now)
    }

    /// Whether these causes or variants still fail.
    pub(in crate::console) fn activity(&self, ids: &[&str], now: Timestamp) -> CauseActivity {
        let evidence = self.index.as_ref().and_then(|index| {
            index.failure_times.evidence(
                ids,
                index.is_complete && self.room != FillLevel::Full,
                self.known_until,
            )
        });
        evidence.map_or(CauseActivity::Unknown, |evidence| CauseActivity::of(&evidence, now))
    }

    /// The messages that have failed, and wait for another attempt.
    pub(in crate::console) fn retries(&self) -> RetryCount {
        let pipeline = self.index.as_ref().and_then(|index| index.queue.pipeline.as_deref());
        let depths = self.depths.iter().map(|(name, depth)| (name.clone(), depth.unsigned_abs())).collect();
        count_retries(pipeline, &depths, || self.application_retries.count)
    }

    /// The time after which failures were not read, in seconds since 1970.
    pub(in crate::console) fn read_until(&self) -> u64 {
        match &self.index {
            Some(index) if !index.is_complete || self.room == FillLevel::Full => {
                index.rows.iter().filter_map(|row| row.time).max().unwrap_or_default()
            }
            _ => self.known_until.as_second().unsigned_abs(),
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::message::{HeaderValue, Message};
    use rstest::rstest;

    use super::*;
    use crate::actions::access::readable_queue::ReadableQueue;
    use crate::console::index::MessageIndex;

    const READ: Timestamp = Timestamp::constant(1_800_000_000, 0);

    #[rstest]
    #[case::watched(5, 120, true)]
    #[case::gap(120, 120, false)]
    #[case::old(5, 600, false)]
    fn equal_depth_confirms_only_a_recent_read_of_a_watched_queue(
        #[case] step: usize,
        #[case] seconds: i64,
        #[case] is_confirmed: bool,
    ) {
        let mut index = MessageIndex::new(
            ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()),
            Timestamp::UNIX_EPOCH,
        );
        let mut message = Message::default();
        message.properties.headers = Some(
            [("x-error-time".to_owned(), HeaderValue::from("2026-01-01T00:00:00Z"))].into_iter().collect(),
        );
        index.add(message);
        index.is_complete = true;
        let mut progress = ScanProgress {
            index: Some(index),
            result: Some(Ok(())),
            depths: [("q".to_owned(), 1)].into(),
            known_until: READ,
            next_read: Some(READ),
            ..ScanProgress::default()
        };
        let after = |seconds| READ + SignedDuration::from_secs(seconds);
        (0..=seconds).step_by(step).for_each(|second| progress.confirm_unchanged(READ, after(second)));
        assert_eq!(progress.known_until == after(seconds), is_confirmed);
        assert_eq!(progress.needs_following(after(seconds)), !is_confirmed);
    }

    #[rstest]
    #[case(QueueState::default(), true, [true, true, true])]
    #[case(QueueState::default(), false, [true, true, false])]
    #[case(QueueState { has_limited_reads: true, ..QueueState::default() }, true, [true, true, false])]
    #[case(QueueState { consumers: Some(1), ..QueueState::default() }, true, [true, false, false])]
    #[case(QueueState { room: FillLevel::Full, ..QueueState::default() }, true, [true, true, false])]
    #[case(QueueState { is_stream: true, ..QueueState::default() }, true, [true, true, false])]
    #[case(QueueState { ready: Some(SCAN_LIMIT), ..QueueState::default() }, true, [true, true, true])]
    #[case(QueueState { ready: Some(SCAN_LIMIT + 1), ..QueueState::default() }, true, [true, false, false])]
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
        let index = MessageIndex::new(
            ReadableQueue::without_pipeline("/".to_owned(), "q".to_owned()),
            Timestamp::UNIX_EPOCH,
        );
        let progress = ScanProgress {
            index: Some(index),
            change,
            next_read: Some(Timestamp::constant(10, 0)),
            ..ScanProgress::default()
        };
        assert_eq!(progress.needs_following(Timestamp::constant(now, 0)), is_read);
    }
}
