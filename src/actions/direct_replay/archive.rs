//! The archive of a part. It has all planned messages during the run, and afterwards those that have left the queue.

use std::fs::{self, File};
use std::io;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;

use redrive_replay::inspection::export::UnfinishedDiscard;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::words::BrokerWords;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::files::open_durable;
use super::saved_messages::{SavedMessageIndex, SavedMessages, SelectedMessages};
use super::{DirectReplay, DirectReplayError, DirectReplayPart};
use crate::api::ReplayOperation;
use crate::replay_worker::audit::GrowingArchive;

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
    index: Arc<SavedMessageIndex>,
}

impl Archive {
    /// Writes and syncs a new file. An error leaves no file.
    fn create(
        path: PathBuf,
        messages: &SelectedMessages,
        marker: Option<&UnfinishedDiscard>,
        stop: &CancellationToken,
    ) -> io::Result<Self> {
        let file = open_durable(&path, true)?;
        messages.export_to(&file, marker, stop).inspect_err(|_| drop(fs::remove_file(&path)))?;
        Ok(Self { path, index: messages.to_index() })
    }

    /// Keeps one line for each audit record, so that a restore does not duplicate the other messages. A message is
    /// recorded before it is `removed`. The file is unchanged after an error. Returns the number of lines.
    fn reduce(&self, recorded: Vec<Fingerprint>, removed: u64) -> io::Result<u64> {
        let file = Arc::new(File::open(&self.path)?);
        let kept = SavedMessages { file, index: self.index.clone(), has_line_ends: true }.select(recorded);
        if kept.count() < removed {
            return Err(io::Error::other("it does not match the audit records"));
        }
        if kept.count() == 0 {
            return fs::remove_file(&self.path).map(|()| 0);
        }
        let reduced =
            Self::create(self.path.with_added_extension("new"), &kept, None, &CancellationToken::new())?;
        fs::rename(&reduced.path, &self.path).inspect_err(|_| drop(fs::remove_file(&reduced.path)))?;
        Ok(kept.count())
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
        let draft = draft.map_err(|source| DirectReplayError::Archive { path: first.to_owned(), source })?;
        for (path, part) in self.archives(first).into_iter().zip(&mut self.parts) {
            let written = part.write_archive(&draft, path.clone(), audit, stop.clone(), words).await;
            part.archive = Some(written.map_err(|source| DirectReplayError::Archive { path, source })?);
        }
        Ok(())
    }
}

impl DirectReplayPart {
    async fn write_archive(
        &self,
        draft: &SavedMessages,
        path: PathBuf,
        audit: &Path,
        stop: CancellationToken,
        words: BrokerWords,
    ) -> io::Result<PartArchive> {
        if self.plan.shown.moves_groups() {
            let writer = Arc::new(GrowingArchive::new(open_durable(&path, true)?, &self.run));
            return Ok(PartArchive::Growing { path, writer });
        }
        let planned = || self.plan.messages.iter().flat_map(|all| all.within(self.run.limits.messages));
        let messages = draft.select(planned());
        if messages.count() < planned().count() as u64 {
            return Err(io::Error::other(format!(
                "the {} has changed during the plan, so plan again",
                words.queue
            )));
        }
        let audit_file = path::absolute(audit)?.display().to_string();
        let marker = UnfinishedDiscard { uid: self.run.rewriting.run.clone(), audit_file };
        spawn_blocking(move || Archive::create(path, &messages, Some(&marker), &stop))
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
        recorded: Vec<Fingerprint>,
        removed: u64,
        words: BrokerWords,
    ) -> String {
        if self.growing_archive().is_some_and(|archive| archive.is_empty()) {
            self.remove_unused_archive();
        }
        let Some(PartArchive::Planned(archive)) = self.archive.clone() else { return String::new() };
        let planned = archive.index.count();
        let gone = ReplayOperation::of(&self.run).participle(words);
        let reduced = spawn_blocking(move || archive.reduce(recorded, removed)).await;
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
    use super::super::saved_messages::SavedMessageWriter;
    use super::*;

    /// Its second message has the fingerprint 2, and the other three have 1. The draft has further messages.
    fn unfinished_archive(directory: &Path) -> Archive {
        let mut draft = SavedMessageWriter::temporary(directory).unwrap();
        for (number, fingerprint) in [1, 2, 1, 1].into_iter().enumerate() {
            draft.add(Fingerprint(9), br#"{"body":"of another part"}"#).unwrap();
            draft.add(Fingerprint(fingerprint), format!(r#"{{"body":{number}}}"#).as_bytes()).unwrap();
        }
        let marker = UnfinishedDiscard { uid: "u1".to_owned(), audit_file: "audit".to_owned() };
        Archive::create(
            directory.join("archive"),
            &draft.finish().unwrap().select([1, 1, 1, 2].map(Fingerprint)),
            Some(&marker),
            &CancellationToken::new(),
        )
        .unwrap()
    }

    #[test]
    fn reduced_archive_has_a_numbered_line_for_each_record_and_no_marker() {
        let directory = tempfile::tempdir().unwrap();
        let archive = unfinished_archive(directory.path());

        assert_eq!(archive.reduce(vec![Fingerprint(1); 2], 2).unwrap(), 2);

        assert_eq!(
            Vec::from_iter(fs::read_to_string(&archive.path).unwrap().lines()),
            [r#"{"body":0,"sequence":1,"last":false}"#, r#"{"body":2,"sequence":2,"last":true}"#]
        );
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
    }

    #[test]
    fn archive_keeps_all_lines_and_their_markers_if_records_are_missing() {
        let directory = tempfile::tempdir().unwrap();
        let archive = unfinished_archive(directory.path());

        assert!(archive.reduce(vec![Fingerprint(1); 2], 3).is_err());

        let marker = r#""unfinishedDiscard":{"uid":"u1","auditFile":"audit"}"#;
        assert_eq!(fs::read_to_string(&archive.path).unwrap().matches(marker).count(), 4);
    }
}
