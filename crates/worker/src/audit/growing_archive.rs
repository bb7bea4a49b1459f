//! The archive of a run whose plan has not seen all messages. It gets each message before its audit record.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Write as _};
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::export::MessageLine;
use redrive_replay::plan::settings::RunSettings;

/// Each batch is a complete export, so the file can be restored whenever the run ends.
pub struct GrowingArchive {
    file: Arc<File>,
    queues: PipelineQueues,
    frameworks: FrameworkTable,
    /// A message is recorded again if its record or its deletion has failed.
    saved: Mutex<HashSet<Fingerprint>>,
}

impl GrowingArchive {
    /// `file` is open for appending.
    pub fn new(file: Arc<File>, run: &RunSettings) -> Self {
        Self {
            file,
            queues: run.criteria.queues.clone(),
            frameworks: run.frameworks.clone(),
            saved: Mutex::default(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.file.metadata().is_ok_and(|file| file.len() == 0)
    }

    /// Appends and syncs. The file is unchanged after an error.
    pub(super) fn add(&self, messages: &[Arc<Message>]) -> io::Result<()> {
        let mut saved = self.saved.lock();
        let all = messages.iter().map(|message| (Fingerprint::of(message), message));
        let new = Vec::from_iter(all.filter(|(fingerprint, _)| !saved.contains(fingerprint)));
        let context = FailureContext { queues: &self.queues, frameworks: &self.frameworks };
        let mut lines = Vec::new();
        for (sequence, (fingerprint, message)) in (1..).zip(&new) {
            let variant = CauseVariant::read(message, &Cause::read(message, context), &self.frameworks);
            let mut line = MessageLine::whole(message, &variant.id, Some(*fingerprint));
            line.sequence = Some(sequence);
            line.last = sequence == new.len() as u64;
            serde_json::to_writer(&mut lines, &line)?;
            lines.push(b'\n');
        }
        let mut file = &*self.file;
        let length = file.metadata()?.len();
        file.write_all(&lines).and_then(|()| file.sync_data()).inspect_err(|_| drop(file.set_len(length)))?;
        saved.extend(new.iter().map(|(fingerprint, _)| *fingerprint));
        Ok(())
    }
}
