//! Exported messages in a file, with an index by which they are copied without being parsed.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read as _, Seek as _, Write as _};
use std::path::Path;
use std::sync::Arc;

use serde::Serialize;
use tokio_util::sync::CancellationToken;

use crate::replay::export::UnfinishedDiscard;
use crate::replay::fingerprint::Fingerprint;

const BUFFER_BYTES: usize = 256 << 10;

/// The position of a message's JSON object, without its closing brace and without its [`LineEnd`].
#[derive(Clone, Copy)]
struct SavedMessage {
    fingerprint: Fingerprint,
    offset: u64,
    length: usize,
}

/// The keys of an archive's line that change when the archive is reduced.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LineEnd<'a> {
    sequence: u64,
    last: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    unfinished_discard: Option<&'a UnfinishedDiscard>,
}

/// The messages of one file, in its order.
#[derive(Clone)]
pub(super) struct SavedMessageIndex(Arc<Vec<SavedMessage>>);

pub(super) struct SavedMessages {
    pub(super) file: Arc<File>,
    pub(super) index: SavedMessageIndex,
}

impl SavedMessageIndex {
    pub(super) fn count(&self) -> u64 {
        self.0.len() as u64
    }
}

impl SavedMessages {
    pub(super) fn count(&self) -> u64 {
        self.index.count()
    }

    /// The messages with these fingerprints, each as often as it is listed.
    pub(super) fn select(&self, fingerprints: impl IntoIterator<Item = Fingerprint>) -> Self {
        let mut wanted = Vec::from_iter(fingerprints);
        wanted.sort_unstable();
        // At the first entry of each fingerprint: how many of its entries have a message.
        let mut used = vec![0_u32; wanted.len() + 1];
        let is_wanted = Vec::from_iter(self.index.0.iter().map(|message| {
            let first = wanted.partition_point(|other| *other < message.fingerprint);
            let is_wanted = wanted.get(first + used[first] as usize) == Some(&message.fingerprint);
            used[first] += u32::from(is_wanted);
            is_wanted
        }));
        let mut index = self.index.clone();
        if is_wanted.contains(&false) {
            let kept = self.index.0.iter().zip(is_wanted).filter(|(_, is_wanted)| *is_wanted);
            index = SavedMessageIndex(Arc::new(kept.map(|(message, _)| *message).collect()));
        }
        Self { file: self.file.clone(), index }
    }

    /// Writes the messages to an empty file as a complete export, and syncs it. Returns the copy.
    pub(super) fn export_to(
        &self,
        file: Arc<File>,
        marker: Option<&UnfinishedDiscard>,
        stop: &CancellationToken,
    ) -> io::Result<Self> {
        let mut input = BufReader::with_capacity(BUFFER_BYTES, &*self.file);
        input.rewind()?;
        let mut position = 0;
        let mut output = SavedMessageWriter::new(file);
        output.index.reserve_exact(self.index.0.len());
        let mut line = Vec::new();
        for (sequence, message) in (1..).zip(self.index.0.iter()) {
            if stop.is_cancelled() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            input.seek_relative((message.offset - position).cast_signed())?;
            line.resize(message.length, 0);
            input.read_exact(&mut line)?;
            position = message.offset + message.length as u64;
            let end = LineEnd { sequence, last: sequence == self.count(), unfinished_discard: marker };
            serde_json::to_writer(&mut line, &end)?;
            // Replaces the opening brace, which joins the two objects.
            line[message.length] = b',';
            line.push(b'\n');
            output.append(message.fingerprint, &line, message.length)?;
        }
        let copy = output.finish()?;
        copy.file.sync_all()?;
        Ok(copy)
    }
}

pub(super) struct SavedMessageWriter {
    output: BufWriter<Arc<File>>,
    index: Vec<SavedMessage>,
    position: u64,
}

impl SavedMessageWriter {
    /// Writes to a file without a name, which the system deletes even if the process is killed.
    pub(super) fn temporary(directory: &Path) -> io::Result<Self> {
        // The parent of a bare file name is the empty path, which can't be opened.
        Ok(Self::new(Arc::new(tempfile::tempfile_in(directory.join("."))?)))
    }

    fn new(file: Arc<File>) -> Self {
        Self { output: BufWriter::with_capacity(BUFFER_BYTES, file), index: Vec::new(), position: 0 }
    }

    /// `json` is an object with at least one key.
    pub(super) fn add(&mut self, fingerprint: Fingerprint, json: &[u8]) -> io::Result<()> {
        self.append(fingerprint, json, json.len() - "}".len())
    }

    fn append(&mut self, fingerprint: Fingerprint, line: &[u8], length: usize) -> io::Result<()> {
        self.output.write_all(line)?;
        self.index.push(SavedMessage { fingerprint, offset: self.position, length });
        self.position += line.len() as u64;
        Ok(())
    }

    pub(super) fn finish(self) -> io::Result<SavedMessages> {
        Ok(SavedMessages { file: self.output.into_inner()?, index: SavedMessageIndex(self.index.into()) })
    }
}
