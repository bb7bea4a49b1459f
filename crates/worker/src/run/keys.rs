//! Reads the history of the planned records' keys before a run.

use std::sync::Arc;

use redrive_brokers::interface::ScanError;
use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::keys::{KeySequence, LetterRole};
use redrive_replay::settings::RunFence;
use redrive_resources::ReplayOperation;
use tokio_util::sync::CancellationToken;

use super::task::ReplayTask;
use crate::keys::{KeyRecordRead, KeyRecordUpdates};
use crate::plan::WorkerPlan;

impl ReplayTask {
    /// The plan of a released version has no counts, so its records may share their keys.
    fn has_shared_keys(&self) -> bool {
        let shown = &self.plan.shown;
        shown.keys.as_ref().map_or(shown.end_offsets.is_some(), |keys| keys.following > 0)
    }

    fn needs_work_topics(&self) -> bool {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let Some(keys) = &shown.keys else { return !run.outdated.takes_all() && shown.end_offsets.is_some() };
        // A plan that is not exact selects again, and must leave out the same records.
        let may_select_others = shown.exact.is_none() && !run.outdated.selects_all();
        let checks_keys = !run.outdated.takes_all() && (keys.keyed != Some(0) || may_select_others);
        checks_keys || keys.traced > 0 || keys.differing.is_some()
    }

    fn needs_key_records(&self) -> bool {
        let has_copies = self.plan.shown.keys.as_ref().is_some_and(|keys| keys.copies.is_some());
        let is_replay = ReplayOperation::of(&self.plan.run) == ReplayOperation::Replay;
        self.needs_work_topics() || is_replay && (self.has_shared_keys() || has_copies)
    }

    /// In the adaptive pace, the last record of a key must wait for those that an earlier worker has moved.
    pub(super) fn key_sequences(&self) -> Vec<KeySequence> {
        let with_singles = self.plan.run.is_adaptive && self.has_shared_keys();
        let to_sequences =
            |updates: &Arc<KeyRecordUpdates>| updates.key_records.read().to_sequences(with_singles);
        self.discovered.key_records.as_ref().map(to_sequences).unwrap_or_default()
    }

    pub(super) async fn read_history(&mut self, stop: &CancellationToken) -> Result<(), ScanError> {
        self.discovered.key_records = None;
        if !self.needs_key_records() {
            return Ok(());
        }
        let read = KeyRecordRead {
            reads_work_topics: self.needs_work_topics(),
            protects_compacted: false,
            ..self.to_key_record_read()?
        };
        let WorkerPlan { broker, run, .. } = &self.plan;
        let queue = broker.open(&run.vhost, &run.from, self.check_options()).await?;
        let key_records = read.run(&*queue, stop).await;
        let logs = queue.record_logs();
        queue.close().await;
        self.discovered.key_records = key_records?
            .zip(logs)
            .map(|(key_records, logs)| Arc::new(KeyRecordUpdates::new(key_records, logs)));
        Ok(())
    }

    /// Must follow the last publish.
    pub(super) async fn read_last_records(&self, stop: &CancellationToken) {
        if let Some(updates) = &self.discovered.key_records {
            stop.run_until_cancelled(updates.finish()).await;
        }
    }

    /// One position for each moved record that has followed a newer one.
    pub(super) fn overwritten_records(&self) -> Vec<RecordPosition> {
        let list = |updates: &Arc<KeyRecordUpdates>| updates.key_records.read().overwritten_records();
        self.discovered.key_records.as_ref().map(list).unwrap_or_default()
    }

    fn to_key_record_read(&self) -> Result<KeyRecordRead, ScanError> {
        let run = self.effective_settings();
        let Some(checklist) = self.checklist.as_ref().map(|shared| shared.lock().to_recount()) else {
            let fence = RunFence::at(0, self.plan.shown.made.0);
            return Ok(KeyRecordRead::of_selection(&run, self.classifier(None)?, fence));
        };
        Ok(KeyRecordRead::of_run(&run, move |message: &mut Message| {
            let fingerprint = Fingerprint::of(message);
            match checklist.may_move(fingerprint) {
                true => LetterRole::Selected(fingerprint),
                false => LetterRole::Other,
            }
        }))
    }
}
