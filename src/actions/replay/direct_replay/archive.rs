//! The archive of a part. It has all planned messages during the run, and afterwards those that have left the queue.
//!
//! The plan's read writes an unnamed file, which gets its name when the user confirms. The messages are copied instead
//! if there are several parts, if some planned messages stay, or if the file system lacks `O_TMPFILE`.

use std::fs::{self, File};
use std::io;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::UnfinishedDiscard;
use redrive_resources::ReplayOperation;
use redrive_worker::audit::{AuditFile, GrowingArchive};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::draft::FinishedDraft;
use super::files::{create_new, link_unnamed, open_durable, sync_directory_entry};
use super::saved_messages::SavedMessages;
use super::{DirectReplay, DirectReplayError, DirectReplayPart};

#[derive(Clone)]
pub(super) enum PartArchive {
    Planned(Archive),
    /// The plan of a FIFO queue has not seen all messages, so the run saves them.
    Growing {
        path: PathBuf,
        writer: Arc<GrowingArchive>,
    },
}

#[derive(Clone)]
pub(super) struct Archive {
    path: PathBuf,
    messages: SavedMessages,
}

impl Archive {
    /// Writes and syncs a new file. A draft with exactly the planned messages becomes that file. An error leaves no file.
    fn create(
        path: PathBuf,
        draft: &FinishedDraft,
        planned: impl Iterator<Item = Fingerprint> + Clone,
        marker: &UnfinishedDiscard,
        stop: &CancellationToken,
    ) -> io::Result<Self> {
        let is_linked = draft.messages.count > 0
            && planned.clone().eq(draft.fingerprints.iter().copied())
            && link_unnamed(&draft.file, &path)
                .inspect_err(|error| tracing::debug!(%error, "the draft of the archive is copied"))
                .is_ok();
        let file = if is_linked { &draft.file } else { &create_new(&path)? };
        let write = || {
            let messages = match is_linked {
                true => draft.messages,
                false => SavedMessages::copy(&draft.file, planned.clone().collect(), file, stop)?,
            };
            if messages.count < planned.count() as u64 {
                return Err(io::Error::other("the dead letters have changed during the plan, so plan again"));
            }
            messages.end_export(file, Some(marker))?;
            sync_directory_entry(&path)?;
            Ok(messages)
        };
        let messages = write().inspect_err(|_| drop(fs::remove_file(&path)))?;
        Ok(Self { path, messages })
    }

    /// Keeps one line for each audit record, so that a restore does not duplicate the other messages. A message is
    /// recorded before it is `removed`. The file is unchanged after an error. Returns the number of lines.
    fn reduce(&self, recorded: impl FnOnce() -> Vec<Fingerprint>, removed: u64) -> io::Result<u64> {
        let file = File::options().read(true).write(true).open(&self.path)?;
        if removed > 0 && removed == self.messages.count {
            return self.messages.end_export(&file, None).map(|()| removed);
        }
        let reduced_path = self.path.with_added_extension("new");
        let reduced = create_new(&reduced_path)?;
        let replace = || {
            let kept = SavedMessages::copy(&file, recorded(), &reduced, &CancellationToken::new())?;
            if kept.count < removed {
                return Err(io::Error::other("it does not match the audit records"));
            }
            kept.end_export(&reduced, None)?;
            fs::rename(&reduced_path, &self.path).map(|()| kept.count)
        };
        let kept = replace().inspect_err(|_| drop(fs::remove_file(&reduced_path)))?;
        if kept == 0 {
            fs::remove_file(&self.path)?;
        }
        Ok(kept)
    }
}

impl DirectReplay {
    /// Writes one new file for each part, from the draft of the plan.
    pub(super) async fn write_archives(
        &mut self,
        first: &Path,
        audit: &Path,
        stop: &CancellationToken,
    ) -> Result<(), DirectReplayError> {
        let words = self.capabilities().words;
        let draft = self
            .draft
            .take()
            .unwrap_or_else(|| Err(io::Error::other(format!("the plan has saved no {}", words.messages))));
        let draft = draft
            .map(Arc::new)
            .map_err(|source| DirectReplayError::Archive { path: first.to_owned(), source })?;
        for (path, part) in self.archives(first).into_iter().zip(&mut self.parts) {
            let written = part.write_archive(draft.clone(), path.clone(), audit, stop.clone()).await;
            part.archive = Some(written.map_err(|source| DirectReplayError::Archive { path, source })?);
        }
        Ok(())
    }
}

impl DirectReplayPart {
    async fn write_archive(
        &self,
        draft: Arc<FinishedDraft>,
        path: PathBuf,
        audit: &Path,
        stop: CancellationToken,
    ) -> io::Result<PartArchive> {
        if self.plan.shown.moves_groups() {
            let writer = Arc::new(GrowingArchive::new(open_durable(&path, true)?, &self.run));
            return Ok(PartArchive::Growing { path, writer });
        }
        let planned = self.plan.messages.clone().unwrap_or_default();
        let limit = self.run.limits.messages;
        let audit_file = path::absolute(audit)?.display().to_string();
        let marker = UnfinishedDiscard { uid: self.run.rewriting.run.clone(), audit_file };
        spawn_blocking(move || Archive::create(path, &draft, planned.within(limit), &marker, &stop))
            .await?
            .map(PartArchive::Planned)
    }

    pub(super) fn growing_archive(&self) -> Option<Arc<GrowingArchive>> {
        match self.archive.as_ref()? {
            PartArchive::Growing { writer, .. } => Some(writer.clone()),
            PartArchive::Planned(_) => None,
        }
    }

    /// Reduces the archive to the messages that have left the queue. Returns a clause to append to the result message.
    pub(super) async fn finish_archive(
        &self,
        audit_file: Arc<AuditFile>,
        removed: u64,
        words: BrokerWords,
    ) -> String {
        if self.growing_archive().is_some_and(|archive| archive.is_empty()) {
            self.remove_unused_archive();
        }
        let Some(PartArchive::Planned(archive)) = self.archive.clone() else { return String::new() };
        let planned = archive.messages.count;
        let gone = ReplayOperation::of(&self.run).participle(words);
        let reduced = spawn_blocking(move || archive.reduce(|| audit_file.recorded(), removed)).await;
        match reduced.unwrap_or_else(|error| Err(error.into())) {
            Ok(kept) if kept == 0 || removed == planned => String::new(),
            Ok(kept) if kept == removed => {
                format!("; the archive now has only the {gone} {}", words.messages)
            }
            Ok(kept) => format!(
                "; the archive now has only the {} that may have been {gone} ({kept})",
                words.messages
            ),
            Err(error) => format!(
                "; the archive can't be reduced to the {gone} {} ({error}), so keep the audit file for a restore",
                words.messages
            ),
        }
    }

    /// The archive after the run. `None` if it was not wanted, or no message has left the queue.
    pub(crate) fn kept_archive(&self) -> Option<&Path> {
        let (PartArchive::Planned(Archive { path, .. }) | PartArchive::Growing { path, .. }) =
            self.archive.as_ref()?;
        path.exists().then_some(path.as_path())
    }

    /// Deletes the archive of a part that was never started.
    pub(super) fn remove_unused_archive(&self) {
        if let Some(Err(error)) = self.kept_archive().map(fs::remove_file) {
            tracing::warn!(%error, "the unused archive can't be deleted");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Seek as _;
    use std::os::unix::fs::MetadataExt;

    use redrive_dead_letter::message::{Message, Properties};
    use serde_json::{Value, json};

    use super::super::draft::ArchiveDraft;
    use super::*;

    /// Each body is the position of its message. The headers imitate the keys of a line.
    fn draft(directory: &Path, fingerprints: &[u64]) -> FinishedDraft {
        let mut draft = ArchiveDraft::create(directory);
        for (position, fingerprint) in fingerprints.iter().enumerate() {
            let headers = [("fingerprint", "b".repeat(16)), ("sequence", "\n".to_owned())];
            let headers = headers.map(|(name, text)| (name.to_owned(), text.as_str().into()));
            let properties = Properties { headers: Some(headers.into()), ..Properties::default() };
            let message =
                Message { body: position.to_string().into_bytes(), properties, ..Message::default() };
            draft.add(&message, Fingerprint(*fingerprint), "variant");
        }
        draft.finish().unwrap()
    }

    /// The body, the sequence, `last` and the marker of each line.
    fn read_lines(archive: &Archive) -> Vec<Value> {
        let text = fs::read_to_string(&archive.path).unwrap();
        let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        lines
            .map(|line| json!([line["body"], line["sequence"], line["last"], line["unfinishedDiscard"]]))
            .collect()
    }

    fn create(directory: &Path, draft: &FinishedDraft, planned: &[u64]) -> io::Result<Archive> {
        let marker = UnfinishedDiscard { uid: "u1".to_owned(), audit_file: "audit".to_owned() };
        Archive::create(
            directory.join("archive"),
            draft,
            planned.iter().copied().map(Fingerprint),
            &marker,
            &CancellationToken::new(),
        )
    }

    /// The messages with the fingerprint 9 belong to another part.
    fn unfinished_archive(directory: &Path) -> Archive {
        create(directory, &draft(directory, &[1, 9, 1, 2, 9, 1]), &[1, 1, 1, 2]).unwrap()
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn archive_of_a_complete_replay_is_the_file_of_its_draft() {
        let directory = tempfile::tempdir().unwrap();
        let draft = draft(directory.path(), &[1, 2]);
        let archive = create(directory.path(), &draft, &[1, 2]).unwrap();

        assert_eq!(archive.reduce(Vec::new, 2).unwrap(), 2);

        let file = archive.path.metadata().unwrap();
        assert_eq!((file.ino(), file.mode() & 0o777), (draft.file.metadata().unwrap().ino(), 0o600));
        assert_eq!(read_lines(&archive), [json!(["0", 1, false, null]), json!(["1", 2, true, null])]);
    }

    /// Without `O_TMPFILE`, as on macOS, a draft is a file whose name was removed.
    #[test]
    fn draft_that_cannot_be_linked_is_copied() {
        let directory = tempfile::tempdir().unwrap();
        let mut draft = draft(directory.path(), &[1, 2]);
        let mut unlinked = tempfile::NamedTempFile::new_in(&directory).unwrap().into_file();
        draft.file.rewind().unwrap();
        io::copy(&mut draft.file, &mut unlinked).unwrap();
        draft.file = unlinked;

        let archive = create(directory.path(), &draft, &[1, 2]).unwrap();

        assert_eq!(archive.reduce(Vec::new, 2).unwrap(), 2);
        assert_ne!(archive.path.metadata().unwrap().ino(), draft.file.metadata().unwrap().ino());
        assert_eq!(read_lines(&archive), [json!(["0", 1, false, null]), json!(["1", 2, true, null])]);
    }

    #[test]
    fn archive_never_replaces_a_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("archive");
        fs::write(&path, "other").unwrap();

        assert!(create(directory.path(), &draft(directory.path(), &[1]), &[1]).is_err());

        assert_eq!(fs::read_to_string(path).unwrap(), "other");
    }

    #[test]
    fn reduced_archive_has_a_numbered_line_for_each_record_and_no_marker() {
        let directory = tempfile::tempdir().unwrap();
        let archive = unfinished_archive(directory.path());

        assert_eq!(archive.reduce(|| vec![Fingerprint(1); 2], 2).unwrap(), 2);

        assert_eq!(read_lines(&archive), [json!(["0", 1, false, null]), json!(["2", 2, true, null])]);
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
    }

    #[test]
    fn archive_keeps_all_lines_and_its_marker_if_records_are_missing() {
        let directory = tempfile::tempdir().unwrap();
        let archive = unfinished_archive(directory.path());

        assert!(archive.reduce(|| vec![Fingerprint(1); 2], 3).is_err());

        let marker = r#""unfinishedDiscard":{"uid":"u1","auditFile":"audit"}"#;
        assert_eq!(fs::read_to_string(&archive.path).unwrap().matches(marker).count(), 1);
    }
}
