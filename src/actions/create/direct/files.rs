//! The audit file and the archive of a discard or an edit. Only their owner can read them.

use std::fmt::Display;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::{DirectReplay, DirectReplayError, DirectReplayPart};
use crate::actions::export::MessageExport;
use crate::actions::port_forward::ReachedBroker;
use crate::actions::readable_queue::ReadableQueue;
use crate::api::{DlqReplaySpec, ReplayOperation, Selection};
use crate::replay::export::{ExportedMessage, UnfinishedDiscard};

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

/// Whether the messages would otherwise be lost in their present form.
pub(crate) fn needs_archive(spec: &DlqReplaySpec) -> bool {
    spec.operation() == ReplayOperation::Discard || spec.edit().is_some()
}

impl DirectReplay {
    /// One file for each part, or none: `first`, and then `first` with the suffixes `.2`, `.3` and so on.
    pub(crate) fn archives(&self, first: &Path) -> Vec<PathBuf> {
        let count = self.parts.iter().filter(|part| needs_archive(&part.replay.spec)).count();
        let further = (2_usize..).map(|number| first.with_added_extension(number.to_string()));
        std::iter::once(first.to_owned()).chain(further).take(count).collect()
    }

    /// `kind` is `audit` or `archive`.
    pub(crate) fn default_file(&self, kind: &str) -> PathBuf {
        format!("{}.{kind}.jsonl", self.name).into()
    }

    /// Does everything that must succeed before the first message moves, and returns the audit file.
    pub(crate) async fn prepare(
        &self,
        audit: &Path,
        archive: &Path,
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
            for (part, archive) in self.parts.iter().zip(self.archives(archive)) {
                part.write_archive(&archive, audit, queue, broker, stop).await?;
                part.archive.get_or_init(|| archive);
            }
            self.declare_exchanges().await
        };
        let prepared = prepare.await;
        if prepared.is_err() && is_new && audit_file.metadata().is_ok_and(|file| file.len() == 0) {
            drop(fs::remove_file(audit));
        }
        for archive in self.parts.iter().filter_map(|part| part.archive.get()).filter(|_| prepared.is_err()) {
            drop(fs::remove_file(archive));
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
    ) -> Result<(), DirectReplayError> {
        let failed = |why: &dyn Display| {
            DirectReplayError::Unprepared(format!("the archive {path:?} can't be written: {why}"))
        };
        let audit_file = path::absolute(audit).map_err(|error| failed(&error))?.display().to_string();
        let discard = UnfinishedDiscard { uid: self.run.rewriting.run.clone(), audit_file };
        let file = open_durable(path, true).map_err(|error| failed(&error))?;
        let fingerprints = self.run.criteria.fingerprints.iter().map(ToString::to_string).collect();
        let (select, mut writer) = (Selection { fingerprints, ..Selection::default() }, file.clone());
        let write = move |message: &ExportedMessage| {
            let line = NewArchiveLine { message, unfinished_discard: &discard };
            writer.write_all((serde_json::to_string(&line)? + "\n").as_bytes())
        };
        let export = async {
            let export = MessageExport::new(queue, &select, write).map_err(|error| failed(&error))?;
            let summary = export
                .run(queue, self.run.limits.scan, broker, stop)
                .await
                .map_err(|error| failed(&error))?;
            // Another reader may hold such a message, and requeue it before the discard.
            match (select.fingerprints.len() as u64).saturating_sub(summary.exported) {
                0 => file.sync_all().map_err(|error| failed(&error)),
                missing => Err(DirectReplayError::Unprepared(format!(
                    "{missing} planned messages are no longer in the queue, so plan the {} again",
                    self.run.operation().noun()
                ))),
            }
        };
        export.await.inspect_err(|_| drop(fs::remove_file(path)))
    }
}
