//! Copies the planned messages of all parts to their archives, with one read of the queue.

use std::collections::HashMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::files::open_durable;
use super::{DirectReplay, DirectReplayError, DirectReplayPart};
use crate::actions::readable_queue::ReadableQueue;
use crate::brokers::interface::MessageVisitor;
use crate::replay::cause::Cause;
use crate::replay::export::{ExportRules, ExportedMessage, UnfinishedDiscard};
use crate::replay::fingerprint::Fingerprint;
use crate::replay::message::Message;
use crate::replay::pipeline_queues::PipelineQueues;

/// The buffer of each archive.
pub(super) const BUFFER_BYTES: usize = 64 << 10;

/// The complete archive of a part.
pub(super) struct WrittenArchive {
    pub(super) path: PathBuf,
    pub(super) messages: u64,
    /// The number of planned messages that the archive lacks, by fingerprint. Another reader may hold them, and they
    /// must not be moved.
    missing: HashMap<Fingerprint, u64>,
}

impl WrittenArchive {
    /// The selected messages, except those that the archive lacks.
    pub(super) fn restrict(&self, selected: &[Fingerprint]) -> Vec<Fingerprint> {
        let mut missing = self.missing.clone();
        let is_archived = |fingerprint: &Fingerprint| match missing.get_mut(fingerprint) {
            Some(count @ 1..) => {
                *count -= 1;
                false
            }
            _ => true,
        };
        selected.iter().copied().filter(is_archived).collect()
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NewArchiveLine<'a> {
    #[serde(flatten)]
    message: &'a ExportedMessage,
    unfinished_discard: &'a UnfinishedDiscard,
}

impl DirectReplay {
    /// Writes and syncs one new file for each part. An error leaves no file.
    pub(super) async fn write_archives(
        &self,
        first: &Path,
        audit: &Path,
        queue: &ReadableQueue,
        stop: &CancellationToken,
    ) -> Result<(), DirectReplayError> {
        let mut created = Vec::new();
        let result = self.create_and_fill(first, audit, &mut created, queue, stop).await;
        if result.is_err() {
            created.iter().for_each(|path| drop(fs::remove_file(path)));
        }
        for (part, archive) in self.parts.iter().zip(result?) {
            part.archive.get_or_init(|| archive);
        }
        Ok(())
    }

    async fn create_and_fill(
        &self,
        first: &Path,
        audit: &Path,
        created: &mut Vec<PathBuf>,
        queue: &ReadableQueue,
        stop: &CancellationToken,
    ) -> Result<Vec<WrittenArchive>, DirectReplayError> {
        let Some(first_part) = self.parts.first() else { return Ok(Vec::new()) };
        let mut files = Vec::new();
        for (part, path) in self.parts.iter().zip(self.archives(first)) {
            files.push(ArchiveFile::create(part, &path, audit).map_err(|error| unwritable(&path, error))?);
            created.push(path);
        }
        let writer =
            ArchiveWriter { files, attribution: self.attribution.clone(), rules: queue.export_rules() };
        let open = queue
            .open(&*self.broker, "redrive export", stop)
            .await
            .map_err(|error| unwritable(first, error))?;
        let scan = open.scan(first_part.run.limits.scan, stop, writer).await;
        open.close().await;
        let files = scan.map_err(|error| unwritable(first, error))?.visitor.files;
        let finish = move || files.into_iter().map(ArchiveFile::finish).collect::<Result<Vec<_>, _>>();
        let archives = spawn_blocking(finish).await.map_err(|error| unwritable(first, error))??;
        if archives.iter().any(|archive| archive.messages == 0) {
            let noun = first_part.run.operation().noun();
            return Err(DirectReplayError::Unprepared(format!(
                "the planned messages are no longer in the queue, so plan the {noun} again"
            )));
        }
        Ok(archives)
    }
}

fn unwritable(path: &Path, why: impl Display) -> DirectReplayError {
    DirectReplayError::Unprepared(format!("the archive {path:?} can't be written: {why}"))
}

struct ArchiveWriter {
    files: Vec<ArchiveFile>,
    attribution: PipelineQueues,
    rules: ExportRules,
}

impl MessageVisitor for ArchiveWriter {
    fn visit(&mut self, message: Message) {
        let fingerprint = Fingerprint::of(&message);
        let Some(file) = self.files.iter_mut().find(|file| file.wants(fingerprint)) else { return };
        let cause = Cause::of(&message, &self.attribution);
        file.add(
            fingerprint,
            ExportedMessage::new(message, &cause, &self.rules).with_fingerprint(fingerprint),
        );
    }
}

/// The archive of one part, while it is written.
struct ArchiveFile {
    archive: WrittenArchive,
    output: BufWriter<Arc<File>>,
    marker: UnfinishedDiscard,
    /// The newest message. It is written when it is known whether it is the last.
    pending: Option<ExportedMessage>,
    /// The first error. Nothing is written after it.
    error: Option<io::Error>,
}

impl ArchiveFile {
    fn create(part: &DirectReplayPart, path: &Path, audit: &Path) -> io::Result<Self> {
        let audit_file = path::absolute(audit)?.display().to_string();
        let mut missing = HashMap::new();
        for fingerprint in part.plan.messages.iter().flat_map(|all| all.within(part.run.limits.messages)) {
            *missing.entry(fingerprint).or_default() += 1;
        }
        Ok(Self {
            archive: WrittenArchive { path: path.to_owned(), messages: 0, missing },
            output: BufWriter::with_capacity(BUFFER_BYTES, open_durable(path, true)?),
            marker: UnfinishedDiscard { uid: part.run.rewriting.run.clone(), audit_file },
            pending: None,
            error: None,
        })
    }

    fn wants(&self, fingerprint: Fingerprint) -> bool {
        self.error.is_none() && self.archive.missing.contains_key(&fingerprint)
    }

    fn add(&mut self, fingerprint: Fingerprint, mut message: ExportedMessage) {
        match self.archive.missing.get_mut(&fingerprint) {
            Some(count @ 2..) => *count -= 1,
            _ => drop(self.archive.missing.remove(&fingerprint)),
        }
        self.archive.messages += 1;
        message.sequence = Some(self.archive.messages);
        if let Some(previous) = self.pending.replace(message) {
            self.error = self.write(&previous).err();
        }
    }

    fn write(&mut self, message: &ExportedMessage) -> io::Result<()> {
        serde_json::to_writer(
            &mut self.output,
            &NewArchiveLine { message, unfinished_discard: &self.marker },
        )?;
        self.output.write_all(b"\n")
    }

    fn finish(mut self) -> Result<WrittenArchive, DirectReplayError> {
        let result = self.error.take().map_or_else(|| self.write_end(), Err);
        result.map_err(|error| unwritable(&self.archive.path, error))?;
        self.archive.missing.shrink_to_fit();
        Ok(self.archive)
    }

    fn write_end(&mut self) -> io::Result<()> {
        if let Some(mut message) = self.pending.take() {
            message.last = true;
            self.write(&message)?;
        }
        self.output.flush()?;
        self.output.get_ref().sync_all()
    }
}
