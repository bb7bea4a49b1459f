//! Saves the selected messages during the plan's read, so that the archives need no read of their own.

use std::fs::File;
use std::io;
use std::path::Path;

use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::MessageLine;

use super::files::create_unnamed;
use super::saved_messages::{SavedMessageWriter, SavedMessages};

pub(super) struct ArchiveDraft {
    /// The first error replaces the writer, which frees its disk space. The plan can do without a draft.
    writer: io::Result<SavedMessageWriter>,
    fingerprints: Vec<Fingerprint>,
    json: Vec<u8>,
}

impl ArchiveDraft {
    pub(super) fn create(directory: &Path) -> Self {
        Self {
            writer: create_unnamed(directory).map(SavedMessageWriter::new),
            fingerprints: Vec::new(),
            json: Vec::new(),
        }
    }

    /// `variant` is the id of the message's variant.
    pub(super) fn add(&mut self, message: &Message, fingerprint: Fingerprint, variant: &str) {
        let Ok(writer) = &mut self.writer else { return };
        self.fingerprints.push(fingerprint);
        self.json.clear();
        let line = MessageLine::whole(message, variant, Some(fingerprint));
        let encoded = serde_json::to_writer(&mut self.json, &line).map_err(io::Error::from);
        // The writer closes the object.
        self.json.pop();
        if let Err(error) = encoded.and_then(|()| writer.add(&self.json)) {
            tracing::warn!(%error, "the messages can't be saved for the archive");
            self.writer = Err(error);
        }
    }

    pub(super) fn finish(self) -> io::Result<FinishedDraft> {
        let (file, messages) = self.writer?.finish()?;
        Ok(FinishedDraft { file, messages, fingerprints: self.fingerprints })
    }
}

pub(super) struct FinishedDraft {
    pub(super) file: File,
    pub(super) messages: SavedMessages,
    /// In the order of the file.
    pub(super) fingerprints: Vec<Fingerprint>,
}
