//! Writes the audit records of all parts with one sync, each under the name of its part.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::future::BoxFuture;
use redrive_replay::engine::outcome::Checkpoint;

use super::member::JointMember;
use crate::replay_worker::audit::{AuditFile, AuditSubject};
use crate::replay_worker::transfer::{JournalError, MovedMessage, SharedChecklist, TransferJournal};

pub(super) struct JointJournal {
    file: Arc<AuditFile>,
    parts: Vec<AuditedPart>,
    under_way: AtomicU64,
}

struct AuditedPart {
    checklist: SharedChecklist,
    subject: AuditSubject,
}

impl JointJournal {
    pub(super) fn new(file: Arc<AuditFile>, members: &[&JointMember]) -> Self {
        let parts = members.iter().map(|member| AuditedPart {
            checklist: member.checklist.clone(),
            subject: member.subject.clone(),
        });
        Self { file, parts: parts.collect(), under_way: AtomicU64::new(0) }
    }

    /// The messages that may have moved without being counted, by the last checkpoint.
    pub(super) fn under_way(&self) -> u64 {
        self.under_way.load(Ordering::Relaxed)
    }

    /// Equal messages name the same work queue, so a fingerprint belongs to one part.
    fn subject_of(&self, entry: &MovedMessage) -> &AuditSubject {
        let is_listed =
            |part: &&AuditedPart| entry.fingerprint.is_some_and(|one| part.checklist.lock().contains(one));
        &self.parts.iter().find(is_listed).expect("only planned messages move").subject
    }
}

impl TransferJournal for JointJournal {
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move { Ok(self.file.record(&entries, |entry| self.subject_of(entry)).await?) })
    }

    fn checkpoint(&self, checkpoint: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move {
            self.under_way.store(checkpoint.under_way, Ordering::Relaxed);
            Ok(())
        })
    }
}
