//! Writes the audit records and checkpoints of a run.

use futures::future::BoxFuture;
use redrive_replay::engine::outcome::Checkpoint;
use redrive_resources::conditions::shortened;

use crate::audit::{AuditTrail, Recorded};
use crate::report::progress::Progress;
use crate::transfer::{JournalError, MovedMessage, TransferJournal};

pub(super) struct RunJournal<'a> {
    pub(super) trail: AuditTrail,
    pub(super) progress: &'a Progress,
}

impl TransferJournal for RunJournal<'_> {
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move {
            let count = i64::try_from(entries.len()).unwrap_or(i64::MAX);
            let more = |before: Option<i64>| Some(before.unwrap_or_default().saturating_add(count));
            let (records, recorded) = self.trail.record(&entries).await?;
            if !matches!(recorded, Recorded::InStream) {
                self.progress.keep_records(records);
            }
            match recorded {
                Recorded::InStream => {
                    self.progress.update(|state| state.audit.audited = more(state.audit.audited))
                }
                Recorded::Refused(error) => self.progress.update(|state| {
                    state.audit.unaudited = more(state.audit.unaudited);
                    state.audit.error = Some(shortened(error.to_string()));
                }),
                Recorded::WithoutStream => {}
            }
            Ok(())
        })
    }

    fn keeps_messages(&self) -> bool {
        self.trail.has_archive()
    }

    fn checkpoint(&self, _: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move { self.progress.checkpoint().await.map_err(|error| error.0) })
    }
}
