//! Exported messages in a file, which are copied without being parsed.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::os::unix::fs::FileExt;

use memchr::memmem;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::export::UnfinishedDiscard;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

const BUFFER_BYTES: usize = 256 << 10;

/// Only ids precede this key in a line, and only a [`LineEnd`] follows the other. No message can imitate them.
const FINGERPRINT_KEY: &[u8] = br#""fingerprint":""#;
const SEQUENCE_KEY: &[u8] = br#","sequence":"#;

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

/// The extent of the messages in one file.
#[derive(Clone, Copy, Default)]
pub(super) struct SavedMessages {
    pub(super) count: u64,
    /// The offset of the last [`LineEnd`].
    last_end: u64,
}

impl SavedMessages {
    /// Copies the messages with the `wanted` fingerprints to an empty file, each as often as it is listed.
    pub(super) fn copy(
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
        let mut line = Vec::new();
        while output.saved.count < wanted.len() as u64 && input.read_until(b'\n', &mut line)? > 0 {
            if stop.is_cancelled() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            let (fingerprint, unclosed) =
                split_line(&line).ok_or_else(|| io::Error::other("another program has changed it"))?;
            let first = wanted.partition_point(|other| *other < fingerprint);
            if wanted.get(first + used[first] as usize) == Some(&fingerprint) {
                used[first] += 1;
                output.add(unclosed)?;
            }
            line.clear();
        }
        Ok(output.finish()?.1)
    }

    /// Makes the file a complete export by replacing the end of its last line, and syncs it.
    pub(super) fn end_export(self, file: &File, marker: Option<&UnfinishedDiscard>) -> io::Result<()> {
        if self.count == 0 {
            return Ok(());
        }
        let mut end = LineEnd { sequence: self.count, last: true, unfinished_discard: marker }.to_bytes()?;
        let length = self.last_end + end.len() as u64;
        // Blanks cover a longer end, so that the file is valid even if it is never truncated.
        let surplus = file.metadata()?.len().saturating_sub(length);
        io::repeat(b' ').take(surplus).read_to_end(&mut end)?;
        file.write_all_at(&end, self.last_end)?;
        file.set_len(length)?;
        file.sync_all()
    }
}

/// The fingerprint of a line, and the line without its [`LineEnd`].
fn split_line(line: &[u8]) -> Option<(Fingerprint, &[u8])> {
    let after_key = &line[memmem::find(line, FINGERPRINT_KEY)? + FINGERPRINT_KEY.len()..];
    let letters = after_key.split(|byte| *byte == b'"').next()?;
    let fingerprint = str::from_utf8(letters).ok()?.parse().ok()?;
    Some((fingerprint, &line[..memmem::rfind(line, SEQUENCE_KEY)?]))
}

pub(super) struct SavedMessageWriter {
    output: BufWriter<File>,
    saved: SavedMessages,
    bytes: u64,
}

impl SavedMessageWriter {
    pub(super) fn new(file: File) -> Self {
        Self {
            output: BufWriter::with_capacity(BUFFER_BYTES, file),
            saved: SavedMessages::default(),
            bytes: 0,
        }
    }

    /// `unclosed` is the line of a message with its fingerprint, and without its closing brace.
    pub(super) fn add(&mut self, unclosed: &[u8]) -> io::Result<()> {
        self.saved =
            SavedMessages { count: self.saved.count + 1, last_end: self.bytes + unclosed.len() as u64 };
        let end = LineEnd { sequence: self.saved.count, last: false, unfinished_discard: None }.to_bytes()?;
        self.bytes = self.saved.last_end + end.len() as u64;
        self.output.write_all(unclosed)?;
        self.output.write_all(&end)
    }

    pub(super) fn finish(self) -> io::Result<(File, SavedMessages)> {
        Ok((self.output.into_inner()?, self.saved))
    }
}
