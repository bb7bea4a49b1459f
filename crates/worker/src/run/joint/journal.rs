//! Writes the audit records of all parts with one sync, each under the name of its part.

use futures::future::BoxFuture;
use redrive_replay::engine::outcome::Checkpoint;

use super::JointMember;
use crate::audit::{AuditFile, AuditSubject};
use crate::transfer::{JournalError, MovedMessage, TransferJournal};

pub(super) struct JointJournal<'a> {
    file: &'a AuditFile,
    members: Vec<&'a JointMember>,
}

impl<'a> JointJournal<'a> {
    pub(super) fn new(file: &'a AuditFile, members: impl Iterator<Item = &'a JointMember>) -> Self {
        Self { file, members: members.collect() }
    }

    /// Equal messages name the same work queue, so a fingerprint belongs to one part.
    fn subject_of(&self, entry: &MovedMessage) -> &AuditSubject {
        let is_listed = |member: &&&JointMember| {
            let checklist = member.worker.task.checklist.as_ref();
            entry.fingerprint.zip(checklist).is_some_and(|(one, checklist)| checklist.lock().contains(one))
        };
        &self.members.iter().find(is_listed).expect("only planned messages move").subject
    }
}

impl TransferJournal for JointJournal<'_> {
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move { Ok(self.file.record(&entries, |entry| self.subject_of(entry)).await?) })
    }

    fn checkpoint(&self, _: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}
