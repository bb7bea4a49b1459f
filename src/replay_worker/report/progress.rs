//! The progress of a run, and when it is written to the store: with each checkpoint, and otherwise only if it differs.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use redrive_replay::engine::outcome::{Activity, Checkpoint, Counts};
use redrive_replay::settings::{RunFence, from_epoch_millis, to_epoch_millis};
use tokio::time::Instant;

use crate::brokers::interface::Transfer;
use crate::replay_worker::audit::{AuditRecord, StatusLog};
use crate::replay_worker::clock;
use crate::replay_worker::store::{ReplayStore, StoreError};
use crate::replay_worker::transfer::{RunReport, SharedChecklist};
use crate::resources;
use crate::resources::conditions::{cut, now, shortened};
use crate::resources::{ByteString, ProgressOutcome, ProgressState, ReplayProgress, Time};

/// The age of the last write after which changes are written without a checkpoint.
const WRITE_INTERVAL: Duration = Duration::from_millis(1_500);
/// The interval for writes that change only counts, once the audit records exceed [`LARGE_RECORDS`] and make each write
/// expensive.
const LARGE_WRITE_INTERVAL: Duration = Duration::from_secs(6);
const LARGE_RECORDS: usize = 64 << 10;

/// The progress that a worker has to report, and what it has already reported.
pub(in crate::replay_worker) struct Progress {
    store: Arc<dyn ReplayStore>,
    checklist: Option<SharedChecklist>,
    /// The number of messages to move, for the estimate of the remaining time.
    total: i64,
    current: Mutex<ReplayProgress>,
    records: Mutex<StatusLog>,
    transfer: OnceLock<Arc<dyn Transfer>>,
    written: tokio::sync::Mutex<WrittenProgress>,
}

struct WrittenProgress {
    /// `None` after a failed write, which the store may have carried out.
    progress: Option<ReplayProgress>,
    at: Instant,
    /// The moved messages of the checklist, and its compressed form. A waiting replay does not compress it again.
    checklist: Option<(u64, ByteString)>,
}

impl Progress {
    /// Resumes from the saved progress.
    pub(in crate::replay_worker) fn new(
        store: Arc<dyn ReplayStore>,
        total: i64,
        checklist: Option<SharedChecklist>,
    ) -> Self {
        let progress = store.saved_progress();
        Self {
            store,
            checklist,
            total,
            records: Mutex::new(StatusLog::new(
                progress.audit_records.as_ref().map_or(&[], |stored| &stored.0),
            )),
            current: Mutex::new(progress.clone()),
            transfer: OnceLock::new(),
            written: tokio::sync::Mutex::new(WrittenProgress {
                progress: Some(progress),
                at: Instant::now(),
                checklist: None,
            }),
        }
    }

    /// From now on, each write names the stopped nodes that this transfer sees.
    pub(in crate::replay_worker) fn report_outages_of(&self, transfer: Arc<dyn Transfer>) {
        self.transfer.get_or_init(|| transfer);
    }

    /// A stopped node shows as a refusal, a timeout or silence, depending on the call that meets it first.
    fn explain_outage(&self, progress: &mut ReplayProgress) {
        let watch = self.transfer.get().and_then(|transfer| transfer.exits());
        let explained = watch.and_then(|watch| watch.outages().explain(progress.message.as_deref()));
        if let Some(why) = explained.filter(|_| progress.outcome.is_none()) {
            progress.message = Some(shortened(why));
            progress.rate = None;
            progress.eta = None;
        }
    }

    /// Changes the progress for the next write.
    pub(in crate::replay_worker) fn update<T>(&self, change: impl FnOnce(&mut ReplayProgress) -> T) -> T {
        change(&mut self.current.lock())
    }

    /// Records a count of the messages that have failed again, unless an earlier count was higher.
    pub(in crate::replay_worker) fn raise_returned(&self, count: u64) {
        self.update(|progress| {
            progress.returned = progress.returned.max((count > 0).then_some(count.cast_signed()))
        });
    }

    /// The rest of a deadline that counts from the first moved message. `None` before that message.
    pub(in crate::replay_worker) fn time_left(&self, deadline: Duration) -> Option<Duration> {
        let started = self.update(|progress| progress.started.clone())?;
        Some(deadline.saturating_sub(clock::elapsed_since(started.0)))
    }

    /// Adds audit records to the next write.
    pub(in crate::replay_worker) fn keep_records(&self, records: &[AuditRecord]) {
        let mut log = self.records.lock();
        records.iter().for_each(|record| log.add(record));
    }

    /// Applies a report of the run to the progress.
    pub(in crate::replay_worker) fn show(&self, report: &RunReport) {
        // Keeps the reason for which an earlier attempt has failed, until this attempt has connected.
        if report.is_connecting && !matches!(report.activity, Activity::Paused(_)) {
            return;
        }
        let total = self.total;
        self.raise_returned(report.returned);
        self.update(|progress| {
            let (state, message) = match &report.activity {
                Activity::Running => (ProgressState::Running, None),
                Activity::Paused(why) => (ProgressState::Paused, Some(shortened(why))),
                Activity::Canary => (ProgressState::Canary, None),
            };
            progress.state = Some(state);
            progress.message = message;
            progress.next_test = report.next_test.map(second);
            progress.queue_released = report.has_released_queue && state == ProgressState::Paused;
            if let Some(fence) = report.fence {
                progress.fence = Some(fence_status(fence));
            }
            // Messages that are counted by now no longer belong to `under_way`.
            let before = progress.moved();
            self.set_engine_counts(progress, &report.counts);
            progress.under_way = (progress.under_way - (progress.moved() - before)).max(0);
            progress.in_flight = progress.in_flight.min(progress.under_way);
            let moves = report.rate > 0.05 && state != ProgressState::Paused;
            progress.rate = moves.then(|| format!("{:.1}", report.rate));
            progress.eta = moves.then(|| time_left(total - progress.replayed, report.rate)).flatten();
        });
    }

    /// The engine infers missing messages from the depth of the queue, which includes messages outside an exact plan.
    fn set_engine_counts(&self, progress: &mut ReplayProgress, counts: &Counts) {
        set_counts(progress, counts);
        if self.checklist.is_some() {
            progress.disappeared = None;
            progress.uncounted = None;
            progress.stayed_because.clear();
        }
    }

    /// Writes the progress if it has changed and the write interval has passed.
    pub(in crate::replay_worker) async fn write_if_changed(&self) -> Result<(), StoreError> {
        let mut written = self.written.lock().await;
        let can_wait = written.progress.as_ref().is_some_and(|last| {
            last.audit_records.as_ref().is_some_and(|records| records.0.len() > LARGE_RECORDS)
                && self.update(|current| {
                    (current.state, &current.message, current.queue_released)
                        == (last.state, &last.message, last.queue_released)
                })
        });
        if written.at.elapsed() < if can_wait { LARGE_WRITE_INTERVAL } else { WRITE_INTERVAL } {
            return Ok(());
        }
        self.write(&mut written).await
    }

    /// Writes the progress if it has changed, and returns once it is durable.
    pub(in crate::replay_worker) async fn write_now(&self) -> Result<(), StoreError> {
        self.write(&mut *self.written.lock().await).await
    }

    /// Saves a checkpoint, and returns once it is durable.
    pub(in crate::replay_worker) async fn checkpoint(
        &self,
        checkpoint: &Checkpoint,
    ) -> Result<(), StoreError> {
        self.update(|progress| {
            progress.fence = Some(fence_status(checkpoint.fence));
            self.set_engine_counts(progress, &checkpoint.counts);
            progress.started = checkpoint.started.map(from_epoch_millis).map(second);
            progress.under_way = i64::try_from(checkpoint.under_way).unwrap_or(i64::MAX);
            progress.in_flight = i64::try_from(checkpoint.in_flight).unwrap_or(i64::MAX);
            progress.last_checkpoint = Some(now());
        });
        self.write_now().await
    }

    /// The current checkpoint, from this worker or an earlier one; `None` if the run has not begun.
    pub(in crate::replay_worker) fn checkpoint_so_far(&self) -> Option<Checkpoint> {
        checkpoint_of(&self.current.lock())
    }

    /// Replaces the counts for the next write.
    pub(in crate::replay_worker) fn set_counts(&self, counts: &Counts) {
        self.update(|progress| set_counts(progress, counts));
    }

    /// Records the outcome, and writes it.
    pub(in crate::replay_worker) async fn end(&self, outcome: &ProgressOutcome) -> Result<(), StoreError> {
        self.update(|progress| {
            progress.outcome = Some(outcome.clone());
            progress.message = None;
            progress.next_test = None;
            progress.queue_released = false;
            progress.rate = None;
            progress.eta = None;
        });
        self.write_now().await
    }

    async fn write(&self, written: &mut WrittenProgress) -> Result<(), StoreError> {
        let mut progress = self.update(|progress| progress.clone());
        self.explain_outage(&mut progress);
        // Read after the counts, so that each counted message has its record.
        progress.audit_records = self.records.lock().bytes().map(ByteString);
        let checklist =
            self.checklist.as_ref().filter(|_| progress.fence.is_some() && progress.outcome.is_none());
        progress.moved_positions = checklist.map(|checklist| {
            let checklist = checklist.lock();
            let moved = checklist.count_moved();
            written.checklist.take_if(|(earlier, _)| *earlier != moved);
            written.checklist.get_or_insert_with(|| (moved, ByteString(checklist.save()))).1.clone()
        });
        if Some(&progress) == written.progress.as_ref() {
            return Ok(());
        }
        written.at = Instant::now();
        written.progress = None;
        self.store.save_progress(&progress).await?;
        written.progress = Some(progress);
        Ok(())
    }
}

/// The checkpoint of an earlier worker of the same run.
fn checkpoint_of(progress: &ReplayProgress) -> Option<Checkpoint> {
    let fence = progress.fence.as_ref()?;
    let fence = RunFence::at(fence.count.max(0).unsigned_abs(), fence.time.0);
    let number = |value: i64| value.max(0).unsigned_abs();
    let counts = Counts {
        examined: number(progress.examined),
        matched: number(progress.matched),
        replayed: number(progress.replayed),
        unroutable: number(progress.unroutable),
        nacked: number(progress.nacked),
        quarantined: number(progress.quarantined),
        unmovable: number(progress.unmovable),
        unmovable_messages: progress.unmovable_messages.clone(),
        skipped: number(progress.skipped),
        duplicates_possible: number(progress.duplicates_possible),
        beyond_fence: number(progress.beyond_fence),
        uncounted: number(progress.uncounted.unwrap_or_default()),
        disappeared: number(progress.disappeared.unwrap_or_default()),
    };
    let started = progress.started.as_ref().map(|time| to_epoch_millis(time.0));
    let under_way = number(progress.under_way);
    let in_flight = number(progress.in_flight);
    Some(Checkpoint { fence, counts, started, under_way, in_flight })
}

fn set_counts(progress: &mut ReplayProgress, counts: &Counts) {
    let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
    progress.examined = number(counts.examined);
    progress.matched = number(counts.matched);
    progress.replayed = number(counts.replayed);
    progress.failed = number(counts.unroutable.saturating_add(counts.unmovable));
    progress.unroutable = number(counts.unroutable);
    progress.nacked = number(counts.nacked);
    progress.quarantined = number(counts.quarantined);
    progress.unmovable = number(counts.unmovable);
    progress.unmovable_messages =
        counts.unmovable_messages.iter().take(10).map(|text| cut(text, 255)).collect();
    progress.skipped = number(counts.skipped);
    progress.duplicates_possible = number(counts.duplicates_possible);
    progress.beyond_fence = number(counts.beyond_fence);
    progress.uncounted = (counts.uncounted > 0).then(|| number(counts.uncounted));
    progress.disappeared = (counts.disappeared > 0).then(|| number(counts.disappeared));
}

/// Truncates the time to seconds. `x-death` has whole seconds too, so the same deaths stay after the fence.
fn fence_status(fence: RunFence) -> resources::Fence {
    resources::Fence {
        count: i64::try_from(fence.count).unwrap_or(i64::MAX),
        time: second(fence.timestamp()),
    }
}

/// A time in the precision of the status.
pub(in crate::replay_worker) fn second(time: Timestamp) -> Time {
    Time(Timestamp::from_second(time.as_second()).unwrap_or(time))
}

/// How long the remaining messages take at this rate, in whole seconds.
fn time_left(messages: i64, rate: f64) -> Option<resources::Duration> {
    let messages = u32::try_from(messages.max(0)).ok()?;
    let seconds = (f64::from(messages) / rate).ceil().max(1.0);
    // An estimate of more than ten years is useless.
    (seconds < 86_400.0 * 3_650.0).then(|| resources::Duration::from_secs(seconds as i64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts() -> Counts {
        Counts {
            examined: 1,
            matched: 2,
            replayed: 3,
            unroutable: 4,
            nacked: 5,
            quarantined: 6,
            unmovable: 7,
            unmovable_messages: vec!["m-1".to_owned()],
            skipped: 8,
            duplicates_possible: 9,
            beyond_fence: 10,
            disappeared: 11,
            uncounted: 12,
        }
    }

    #[test]
    fn checkpoint_survives_a_round_trip_through_the_status() {
        let fence = RunFence { count: 11, time: 1_800_000_000_000 };
        let mut progress = ReplayProgress {
            fence: Some(fence_status(fence)),
            started: Some(second(from_epoch_millis(1_800_000_001_000))),
            under_way: 12,
            in_flight: 13,
            ..ReplayProgress::default()
        };
        set_counts(&mut progress, &counts());
        let json = serde_json::to_value(&progress).unwrap();
        let back: ReplayProgress = serde_json::from_value(json).unwrap();
        let started = Some(1_800_000_001_000);
        let under_way = 12;
        let in_flight = 13;
        let checkpoint = Checkpoint { fence, counts: counts(), started, under_way, in_flight };
        assert_eq!(checkpoint_of(&back), Some(checkpoint));
        assert_eq!(back.failed, 11);
    }

    #[test]
    fn progress_without_a_fence_has_no_checkpoint() {
        assert_eq!(checkpoint_of(&ReplayProgress::default()), None);
    }

    #[test]
    fn time_left_is_the_remaining_messages_divided_by_the_rate() {
        assert_eq!(time_left(100, 20.0), Some(resources::Duration::from_secs(5)));
        assert_eq!(time_left(0, 20.0), Some(resources::Duration::from_secs(1)));
        assert_eq!(time_left(i64::MAX, 0.1), None);
    }
}
