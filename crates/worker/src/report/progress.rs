//! The progress of a run, and when it is written to the store: with each checkpoint, and otherwise only if it differs.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use redrive_brokers::interface::Transfer;
use redrive_replay::run::PartState;
use redrive_resources::conditions::{now, shortened};
use redrive_resources::{ByteString, ProgressOutcome, ReplayProgress};
use tokio::time::Instant;

use super::state::{Conclusion, StatusPlan, WorkerState};
use crate::audit::AuditRecord;
use crate::store::{ReplayStore, StoreError};
use crate::transfer::SharedChecklist;

/// The age of the last write after which changes are written without a checkpoint.
const WRITE_INTERVAL: Duration = Duration::from_millis(1_500);

/// The progress that a worker has to report, and what it has already reported.
pub(crate) struct Progress {
    store: Arc<dyn ReplayStore>,
    checklist: Option<SharedChecklist>,
    plan: StatusPlan,
    state: Mutex<WorkerState>,
    /// The records that the next write passes to the store.
    records: Mutex<Vec<AuditRecord>>,
    /// Only from earlier versions: the records that the status has.
    released_records: Option<ByteString>,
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
    pub(crate) fn new(
        store: Arc<dyn ReplayStore>,
        plan: StatusPlan,
        checklist: Option<SharedChecklist>,
    ) -> Self {
        let progress = store.saved_progress();
        Self {
            store,
            checklist,
            records: Mutex::default(),
            released_records: progress.audit_records.clone(),
            state: Mutex::new(WorkerState::from_status(&progress, &plan)),
            plan,
            transfer: OnceLock::new(),
            written: tokio::sync::Mutex::new(WrittenProgress {
                progress: Some(progress),
                at: Instant::now(),
                checklist: None,
            }),
        }
    }

    /// From now on, each write names the stopped nodes that this transfer sees.
    pub(crate) fn report_outages_of(&self, transfer: Arc<dyn Transfer>) {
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

    /// Changes the state for the next write.
    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut WorkerState) -> T) -> T {
        change(&mut self.state.lock())
    }

    pub(crate) fn conclude(&self, change: impl FnOnce(&mut Conclusion)) {
        change(&mut self.state.lock().conclusion);
    }

    /// As the run has last reported it, or else as an earlier worker has saved it.
    pub(crate) fn part(&self) -> PartState {
        self.state.lock().part.clone()
    }

    pub(crate) fn to_status(&self) -> ReplayProgress {
        self.state.lock().to_status(&self.plan)
    }

    /// Adds audit records to the next write.
    pub(crate) fn keep_records(&self, records: Vec<AuditRecord>) {
        self.records.lock().extend(records);
    }

    /// Writes the progress if it has changed and the write interval has passed.
    pub(crate) async fn write_if_changed(&self) -> Result<(), StoreError> {
        let mut written = self.written.lock().await;
        if written.at.elapsed() < WRITE_INTERVAL {
            return Ok(());
        }
        self.write(&mut written).await
    }

    /// Writes the progress if it has changed, and returns once it is durable.
    pub(crate) async fn write_now(&self) -> Result<(), StoreError> {
        self.write(&mut *self.written.lock().await).await
    }

    /// Saves the state with the checkpoint that the run has reported, and returns once it is durable.
    pub(crate) async fn checkpoint(&self) -> Result<(), StoreError> {
        self.update(|state| state.last_checkpoint = Some(now()));
        self.write_now().await
    }

    /// Records the outcome, and writes it.
    pub(crate) async fn end(&self, outcome: &ProgressOutcome) -> Result<(), StoreError> {
        self.update(|state| state.outcome = Some(outcome.clone()));
        self.write_now().await
    }

    async fn save_records(&self) -> Result<(), StoreError> {
        let records = std::mem::take(&mut *self.records.lock());
        if records.is_empty() {
            return Ok(());
        }
        match self.store.save_records(&records).await {
            Ok(None) => self.update(|state| *state.audit.recorded.get_or_insert(0) += records.len() as i64),
            Ok(Some(why)) => self.update(|state| state.audit.error = Some(shortened(why))),
            Err(error) => {
                self.records.lock().splice(..0, records);
                return Err(error);
            }
        }
        Ok(())
    }

    async fn write(&self, written: &mut WrittenProgress) -> Result<(), StoreError> {
        let mut progress = self.to_status();
        self.explain_outage(&mut progress);
        // After the counts are read, so that each counted message has its record.
        self.save_records().await?;
        let audit = self.update(|state| state.audit.clone());
        (progress.recorded, progress.audit_error) = (audit.recorded, audit.error);
        progress.audit_records.clone_from(&self.released_records);
        let checklist = self
            .checklist
            .as_ref()
            .filter(|_| progress.checkpoint().fence.is_some() && progress.outcome.is_none());
        progress.checkpoint_mut().moved_positions = checklist.map(|checklist| {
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
