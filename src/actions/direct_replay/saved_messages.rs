//! Exported messages in a file, with an index by which they are copied without being parsed.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::os::unix::fs::FileExt;

use redrive_replay::inspection::export::UnfinishedDiscard;
use redrive_replay::message::fingerprint::Fingerprint;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

const BUFFER_BYTES: usize = 256 << 10;

/// The keys of a line that depend on its file.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LineEnd<'a> {
    sequence: u64,
    last: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    unfinished_discard: Option<&'a UnfinishedDiscard>,
}

impl LineEnd<'_> {
    /// The keys after a comma, with the closing brace and the line break.
    fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let mut bytes = serde_json::to_vec(self)?;
        bytes[0] = b',';
        bytes.push(b'\n');
        Ok(bytes)
    }
}

/// The messages of one file, in its order.
#[derive(Default)]
pub(super) struct SavedMessages {
    fingerprints: Vec<Fingerprint>,
    /// The length of each line without its [`LineEnd`], and the length of that end.
    lengths: Vec<u32>,
    end_lengths: Vec<u8>,
}

impl SavedMessages {
    pub(super) fn count(&self) -> u64 {
        self.lengths.len() as u64
    }

    pub(super) fn has_exactly(&self, fingerprints: impl Iterator<Item = Fingerprint>) -> bool {
        fingerprints.eq(self.fingerprints.iter().copied())
    }

    /// Copies the messages with the `wanted` fingerprints to an empty file, each as often as it is listed.
    pub(super) fn copy(
        &self,
        from: &File,
        mut wanted: Vec<Fingerprint>,
        to: &File,
        stop: &CancellationToken,
    ) -> io::Result<Self> {
        let mut input = BufReader::with_capacity(BUFFER_BYTES, from);
        input.rewind()?;
        let mut output = SavedMessageWriter::new(to.try_clone()?);
        wanted.sort_unstable();
        // At the first entry of each fingerprint: how many of its entries have a message.
        let mut used = vec![0_u32; wanted.len() + 1];
        let mut skipped_bytes = 0;
        let mut line = Vec::new();
        for (position, fingerprint) in self.fingerprints.iter().enumerate() {
            let first = wanted.partition_point(|other| other < fingerprint);
            if wanted.get(first + used[first] as usize) == Some(fingerprint) {
                if stop.is_cancelled() {
                    return Err(io::ErrorKind::Interrupted.into());
                }
                used[first] += 1;
                input.seek_relative(std::mem::take(&mut skipped_bytes))?;
                line.resize(self.lengths[position] as usize, 0);
                input.read_exact(&mut line)?;
                output.add(*fingerprint, &line)?;
            } else {
                skipped_bytes += i64::from(self.lengths[position]);
            }
            skipped_bytes += i64::from(self.end_lengths[position]);
        }
        Ok(output.finish()?.1)
    }

    /// Makes the file a complete export by replacing the end of its last line, and syncs it.
    pub(super) fn end_export(&self, file: &File, marker: Option<&UnfinishedDiscard>) -> io::Result<()> {
        let Some((_, earlier_ends)) = self.end_lengths.split_last() else { return Ok(()) };
        let start = self
            .lengths
            .iter()
            .copied()
            .map(u64::from)
            .chain(earlier_ends.iter().copied().map(u64::from))
            .sum();
        let mut end =
            LineEnd { sequence: self.count(), last: true, unfinished_discard: marker }.to_bytes()?;
        let length = start + end.len() as u64;
        // Blanks cover a longer end, so that the file is valid even if it is never truncated.
        let surplus = file.metadata()?.len().saturating_sub(length);
        io::repeat(b' ').take(surplus).read_to_end(&mut end)?;
        file.write_all_at(&end, start)?;
        file.set_len(length)?;
        file.sync_all()
    }
}

pub(super) struct SavedMessageWriter {
    output: BufWriter<File>,
    saved: SavedMessages,
}

impl SavedMessageWriter {
    pub(super) fn new(file: File) -> Self {
        Self { output: BufWriter::with_capacity(BUFFER_BYTES, file), saved: SavedMessages::default() }
    }

    /// `unclosed` is a JSON object in one line, without its closing brace.
    pub(super) fn add(&mut self, fingerprint: Fingerprint, unclosed: &[u8]) -> io::Result<()> {
        let end =
            LineEnd { sequence: self.saved.count() + 1, last: false, unfinished_discard: None }.to_bytes()?;
        self.saved.fingerprints.push(fingerprint);
        self.saved.lengths.push(unclosed.len().try_into().map_err(io::Error::other)?);
        self.saved.end_lengths.push(end.len().try_into().map_err(io::Error::other)?);
        self.output.write_all(unclosed)?;
        self.output.write_all(&end)
    }

    pub(super) fn finish(self) -> io::Result<(File, SavedMessages)> {
        Ok((self.output.into_inner()?, self.saved))
    }
}
