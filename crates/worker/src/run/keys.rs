//! Reads the history of the planned records' keys before a run.

use std::sync::Arc;

use redrive_replay::kafka::record::RecordPosition;
use redrive_replay::keys::{KeySequence, LetterRole, OutdatedSelector};
use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::settings::RunFence;
use tokio_util::sync::CancellationToken;

use super::task::ReplayTask;
use crate::brokers::interface::ScanError;
use crate::replay_worker::keys::{HistoryRead, HistoryUpdates};
use crate::replay_worker::plan::WorkerPlan;
use crate::resources::ReplayOperation;

impl ReplayTask {
    /// The plan of a released version has no counts, so its records may share their keys.
    fn has_shared_keys(&self) -> bool {
        let shown = &self.plan.shown;
        shown.keys.as_ref().map_or(shown.end_offsets.is_some(), |keys| keys.following > 0)
    }

    fn needs_history(&self) -> bool {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let has_concerns = self.has_shared_keys() || shown.keys.is_some() && run.criteria.recovery.is_some();
        run.outdated != OutdatedSelector::Include
            || has_concerns && ReplayOperation::of(run) == ReplayOperation::Replay
    }

    /// In the adaptive pace, the last record of a key must wait for those that an earlier worker has moved.
    pub(super) fn key_sequences(&self) -> Vec<KeySequence> {
        let with_singles = self.plan.run.is_adaptive && self.has_shared_keys();
        let to_sequences = |updates: &Arc<HistoryUpdates>| updates.history.read().to_sequences(with_singles);
        self.discovered.history.as_ref().map(to_sequences).unwrap_or_default()
    }

    pub(super) async fn read_history(&mut self, stop: &CancellationToken) -> Result<(), ScanError> {
        self.discovered.history = None;
        if !self.needs_history() {
            return Ok(());
        }
        let has_traced = self.plan.shown.keys.as_ref().is_some_and(|keys| keys.traced > 0);
        let read = HistoryRead {
            // Recovery reports how many outdated records it has moved.
            reads_work_topics: has_traced || self.plan.run.criteria.recovery.is_some(),
            protects_compacted: false,
            ..self.to_history_read()?
        };
        let WorkerPlan { broker, run, .. } = &self.plan;
        let queue = broker.open(&run.vhost, &run.from, self.check_options()).await?;
        let history = read.run(&*queue, stop).await;
        let logs = queue.record_logs();
        queue.close().await;
        self.discovered.history =
            history?.zip(logs).map(|(history, logs)| Arc::new(HistoryUpdates::new(history, logs)));
        Ok(())
    }

    /// Must follow the last publish.
    pub(super) async fn read_last_records(&self, stop: &CancellationToken) {
        if let Some(updates) = &self.discovered.history {
            stop.run_until_cancelled(updates.finish()).await;
        }
    }

    /// One position for each moved record that has followed a newer one.
    pub(super) fn overwritten_records(&self) -> Vec<RecordPosition> {
        let list = |updates: &Arc<HistoryUpdates>| updates.history.read().overwritten_records().to_vec();
        self.discovered.history.as_ref().map(list).unwrap_or_default()
    }

    fn to_history_read(&self) -> Result<HistoryRead, ScanError> {
        let run = self.effective_settings();
        let Some(checklist) = self.checklist.as_ref().map(|shared| shared.lock().to_recount()) else {
            let fence = RunFence::at(0, self.plan.shown.made.0);
            return Ok(HistoryRead::of_selection(&run, self.classifier(None)?, fence));
        };
        Ok(HistoryRead::of_run(&run, move |message: &mut Message| {
            let fingerprint = Fingerprint::of(message);
            match checklist.may_move(fingerprint) {
                true => LetterRole::Selected(fingerprint),
                false => LetterRole::Other,
            }
        }))
    }
}
