//! Exported messages in a file, with an index by which they are copied without being parsed.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Seek as _, Write as _};
use std::path::Path;
use std::sync::Arc;

use redrive_replay::inspection::export::UnfinishedDiscard;
use redrive_replay::message::fingerprint::Fingerprint;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

const BUFFER_BYTES: usize = 256 << 10;

/// The keys of an archive's line that change when the archive is reduced.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LineEnd<'a> {
    sequence: u64,
    last: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    unfinished_discard: Option<&'a UnfinishedDiscard>,
}

/// The messages of one file, in its order. It has no offsets, so a copy of all messages shares it.
#[derive(Default)]
pub(super) struct SavedMessageIndex {
    fingerprints: Vec<Fingerprint>,
    /// The length of each JSON object, without its closing brace and without its [`LineEnd`].
    lengths: Vec<u32>,
}

impl SavedMessageIndex {
    pub(super) fn count(&self) -> u64 {
        self.lengths.len() as u64
    }

    fn push(&mut self, fingerprint: Fingerprint, length: u32) {
        self.fingerprints.push(fingerprint);
        self.lengths.push(length);
    }
}

#[derive(Clone)]
pub(super) struct SavedMessages {
    pub(super) file: Arc<File>,
    pub(super) index: Arc<SavedMessageIndex>,
    /// True for an archive. A draft has nothing between its messages.
    pub(super) has_line_ends: bool,
}

impl SavedMessages {
    /// The messages with these fingerprints, each as often as it is listed.
    pub(super) fn select(&self, fingerprints: impl IntoIterator<Item = Fingerprint>) -> SelectedMessages {
        let mut wanted = Vec::from_iter(fingerprints);
        if wanted == self.index.fingerprints {
            return SelectedMessages { all: self.clone(), is_selected: vec![true; wanted.len()] };
        }
        wanted.sort_unstable();
        // At the first entry of each fingerprint: how many of its entries have a message.
        let mut used = vec![0_u32; wanted.len() + 1];
        let is_selected = Vec::from_iter(self.index.fingerprints.iter().map(|fingerprint| {
            let first = wanted.partition_point(|other| other < fingerprint);
            let is_wanted = wanted.get(first + used[first] as usize) == Some(fingerprint);
            used[first] += u32::from(is_wanted);
            is_wanted
        }));
        SelectedMessages { all: self.clone(), is_selected }
    }
}

pub(super) struct SelectedMessages {
    all: SavedMessages,
    is_selected: Vec<bool>,
}

impl SelectedMessages {
    pub(super) fn count(&self) -> u64 {
        self.is_selected.iter().filter(|is_selected| **is_selected).count() as u64
    }

    /// The index of a file with only these messages.
    pub(super) fn to_index(&self) -> Arc<SavedMessageIndex> {
        let all = &self.all.index;
        if self.count() == all.count() {
            return all.clone();
        }
        let mut index = SavedMessageIndex::default();
        for position in (0..self.is_selected.len()).filter(|position| self.is_selected[*position]) {
            index.push(all.fingerprints[position], all.lengths[position]);
        }
        Arc::new(index)
    }

    /// Writes the messages to an empty file as a complete export, and syncs it.
    pub(super) fn export_to(
        &self,
        file: &File,
        marker: Option<&UnfinishedDiscard>,
        stop: &CancellationToken,
    ) -> io::Result<()> {
        let mut input = BufReader::with_capacity(BUFFER_BYTES, &*self.all.file);
        input.rewind()?;
        let mut output = BufWriter::with_capacity(BUFFER_BYTES, file);
        let count = self.count();
        let mut sequence = 0;
        let mut skipped_bytes = 0;
        let mut line = Vec::new();
        for (&length, &is_selected) in self.all.index.lengths.iter().zip(&self.is_selected) {
            if is_selected {
                if stop.is_cancelled() {
                    return Err(io::ErrorKind::Interrupted.into());
                }
                input.seek_relative(std::mem::take(&mut skipped_bytes))?;
                line.resize(length as usize, 0);
                input.read_exact(&mut line)?;
                sequence += 1;
                let end = LineEnd { sequence, last: sequence == count, unfinished_discard: marker };
                serde_json::to_writer(&mut line, &end)?;
                // Replaces the opening brace, which joins the two objects.
                line[length as usize] = b',';
                line.push(b'\n');
                output.write_all(&line)?;
            }
            if self.all.has_line_ends {
                input.skip_until(b'\n')?;
            } else if !is_selected {
                skipped_bytes += i64::from(length);
            }
        }
        output.flush()?;
        file.sync_all()
    }
}

pub(super) struct SavedMessageWriter {
    output: BufWriter<Arc<File>>,
    index: SavedMessageIndex,
}

impl SavedMessageWriter {
    /// Writes to a file without a name, which the system deletes even if the process is killed.
    pub(super) fn temporary(directory: &Path) -> io::Result<Self> {
        // The parent of a bare file name is the empty path, which can't be opened.
        let file = Arc::new(tempfile::tempfile_in(directory.join("."))?);
        Ok(Self { output: BufWriter::with_capacity(BUFFER_BYTES, file), index: SavedMessageIndex::default() })
    }

    /// `json` is an object in one line, with at least one key.
    pub(super) fn add(&mut self, fingerprint: Fingerprint, json: &[u8]) -> io::Result<()> {
        let unclosed = &json[..json.len() - "}".len()];
        self.index.push(fingerprint, unclosed.len().try_into().map_err(io::Error::other)?);
        self.output.write_all(unclosed)
    }

    pub(super) fn finish(self) -> io::Result<SavedMessages> {
        Ok(SavedMessages { file: self.output.into_inner()?, index: self.index.into(), has_line_ends: false })
    }
}
