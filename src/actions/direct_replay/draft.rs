//! Saves the selected messages during the plan's read, so that the archives need no read of their own.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;

use redrive_replay::cause::CauseVariant;
use redrive_replay::inspection::export::MessageLine;
use redrive_replay::message::Message;
use redrive_replay::message::fingerprint::Fingerprint;

use super::files::create_unnamed;
use super::saved_messages::{SavedMessageWriter, SavedMessages};

pub(super) struct ArchiveDraft {
    /// The first error replaces the writer, which frees its disk space. The plan can do without a draft.
    writer: io::Result<SavedMessageWriter>,
    json: Vec<u8>,
}

impl ArchiveDraft {
    pub(super) fn create(directory: &Path) -> Self {
        Self { writer: create_unnamed(directory).map(SavedMessageWriter::new), json: Vec::new() }
    }

    pub(super) fn add(&mut self, message: &Message, fingerprint: Fingerprint, variant: &CauseVariant) {
        let Ok(writer) = &mut self.writer else { return };
        self.json.clear();
        let line = MessageLine::whole(message, &variant.id, Some(fingerprint));
        let encoded = serde_json::to_writer(&mut self.json, &line).map_err(io::Error::from);
        // The writer closes the object.
        self.json.pop();
        if let Err(error) = encoded.and_then(|()| writer.add(fingerprint, &self.json)) {
            tracing::warn!(%error, "the messages can't be saved for the archive");
            self.writer = Err(error);
        }
    }

    pub(super) fn finish(self) -> io::Result<FinishedDraft> {
        let (file, messages) = self.writer?.finish()?;
        Ok(FinishedDraft { file, messages: Arc::new(messages) })
    }
}

pub(super) struct FinishedDraft {
    pub(super) file: File,
    pub(super) messages: Arc<SavedMessages>,
}
