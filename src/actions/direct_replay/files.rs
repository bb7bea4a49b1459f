//! The audit file and the archives of a replay without a cluster. Only their owner can read them.

use std::collections::HashMap;
use std::fmt::Display;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{self, Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::{DirectReplay, DirectReplayError, DirectReplayPart};
use crate::actions::export::MessageExport;
use crate::actions::port_forward::ReachedBroker;
use crate::actions::readable_queue::ReadableQueue;
use crate::api::Selection;
use crate::replay::export::{ExportedMessage, UnfinishedDiscard};
use crate::replay::fingerprint::Fingerprint;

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

/// Opens a file for appending, and syncs its directory entry. It fails for a pipe or a device, which can't be synced.
pub(super) fn open_durable(path: &Path, must_be_new: bool) -> io::Result<Arc<File>> {
    let file = OpenOptions::new().append(true).create(true).create_new(must_be_new).mode(0o600).open(path)?;
    file.sync_all()?;
    File::open(path::absolute(path)?.parent().unwrap_or(path))?.sync_all()?;
    Ok(Arc::new(file))
}

impl DirectReplay {
    /// One file for each part: `first`, and then `first` with the suffixes `.2`, `.3` and so on.
    pub(crate) fn archives(&self, first: &Path) -> Vec<PathBuf> {
        let further = (2_usize..).map(|number| first.with_added_extension(number.to_string()));
        std::iter::once(first.to_owned()).chain(further).take(self.parts.len()).collect()
    }

    pub(crate) fn default_audit_file(&self) -> PathBuf {
        format!("{}.audit.jsonl", self.name).into()
    }

    /// An archive path that does not exist yet. Replays that start in the same second have the same name.
    pub(crate) fn default_archive(&self, directory: &Path) -> PathBuf {
        let mut path = directory.join(format!("{}.archive.jsonl", self.name));
        let mut number = 1;
        while path.symlink_metadata().is_ok() {
            number += 1;
            path = directory.join(format!("{}-{number}.archive.jsonl", self.name));
        }
        path
    }

    /// Does everything that must succeed before the first message moves, and returns the audit file. Without
    /// `archive`, no copy is kept.
    pub(crate) async fn prepare(
        &self,
        audit: &Path,
        archive: Option<&Path>,
        queue: &ReadableQueue,
        broker: &ReachedBroker,
        stop: &CancellationToken,
    ) -> Result<Arc<File>, DirectReplayError> {
        let is_new = audit.symlink_metadata().is_err();
        // The archive must be new, so it can't be the audit file under another name.
        let audit_file = open_durable(audit, false).map_err(|error| {
            DirectReplayError::Unprepared(format!("the audit file {audit:?} can't be written: {error}"))
        })?;
        let prepare = async {
            let archives = archive.map(|first| self.archives(first)).unwrap_or_default();
            for (part, archive) in self.parts.iter().zip(archives) {
                let written = part.write_archive(&archive, audit, queue, broker, stop).await?;
                part.archive.get_or_init(|| written);
            }
            self.declare_exchanges().await
        };
        let prepared = prepare.await;
        if prepared.is_err() && is_new && audit_file.metadata().is_ok_and(|file| file.len() == 0) {
            drop(fs::remove_file(audit));
        }
        for archive in self.parts.iter().filter_map(|part| part.archive.get()).filter(|_| prepared.is_err()) {
            drop(fs::remove_file(&archive.path));
        }
        prepared.map(|()| audit_file)
    }
}

impl DirectReplayPart {
    /// Exports every message that the part can touch to a new file, and syncs it. An error leaves no file.
    async fn write_archive(
        &self,
        path: &Path,
        audit: &Path,
        queue: &ReadableQueue,
        broker: &ReachedBroker,
        stop: &CancellationToken,
    ) -> Result<WrittenArchive, DirectReplayError> {
        let failed = |why: &dyn Display| {
            DirectReplayError::Unprepared(format!("the archive {path:?} can't be written: {why}"))
        };
        let audit_file = path::absolute(audit).map_err(|error| failed(&error))?.display().to_string();
        let discard = UnfinishedDiscard { uid: self.run.rewriting.run.clone(), audit_file };
        let file = open_durable(path, true).map_err(|error| failed(&error))?;
        let planned =
            Vec::from_iter(self.plan.messages.iter().flat_map(|all| all.within(self.run.limits.messages)));
        let select = Selection {
            fingerprints: planned.iter().map(ToString::to_string).collect(),
            ..Selection::default()
        };
        let mut missing = HashMap::new();
        planned.into_iter().for_each(|fingerprint| *missing.entry(fingerprint).or_insert(0_u64) += 1);
        let missing = Arc::new(Mutex::new(missing));
        let write = {
            let mut file = file.clone();
            let missing = missing.clone();
            move |message: &ExportedMessage| {
                let mut missing = missing.lock().unwrap_or_else(PoisonError::into_inner);
                if let Some(count) =
                    message.fingerprint().and_then(|fingerprint| missing.get_mut(&fingerprint))
                {
                    *count = count.saturating_sub(1);
                }
                let line = NewArchiveLine { message, unfinished_discard: &discard };
                file.write_all((serde_json::to_string(&line)? + "\n").as_bytes())
            }
        };
        let gone = || {
            let noun = self.run.operation().noun();
            DirectReplayError::Unprepared(format!(
                "the planned messages are no longer in the queue, so plan the {noun} again"
            ))
        };
        let export = async {
            // An empty list would select all messages.
            if select.fingerprints.is_empty() {
                return Err(gone());
            }
            let export = MessageExport::new(queue, &select, write).map_err(|error| failed(&error))?;
            let summary = export
                .run(queue, self.run.limits.scan, broker, stop)
                .await
                .map_err(|error| failed(&error))?;
            if summary.exported == 0 {
                return Err(gone());
            }
            file.sync_all().map_err(|error| failed(&error))?;
            let missing = std::mem::take(&mut *missing.lock().unwrap_or_else(PoisonError::into_inner));
            Ok(WrittenArchive { path: path.to_owned(), messages: summary.exported, missing })
        };
        export.await.inspect_err(|_| drop(fs::remove_file(path)))
    }
}
