//! Writes the audit records and checkpoints of a run.

use std::sync::Arc;

use crate::api::conditions::shortened;
use crate::brokers::rabbitmq::replay::{Journal, MovedMessage};
use crate::replay::outcome::Checkpoint;
use crate::replay_worker::audit::{AuditTrail, Recorded};
use crate::replay_worker::progress::Progress;

#[derive(Clone)]
pub(super) struct RunJournal {
    pub(super) trail: Arc<AuditTrail>,
    pub(super) progress: Arc<Progress>,
}

impl Journal for RunJournal {
    async fn record(&self, entries: Vec<MovedMessage>) -> Result<(), String> {
        let count = i64::try_from(entries.len()).unwrap_or(i64::MAX);
        let more = |before: Option<i64>| Some(before.unwrap_or_default().saturating_add(count));
        let (records, recorded) = self.trail.record(&entries).await.map_err(|error| error.to_string())?;
        if !matches!(recorded, Recorded::InStream) {
            self.progress.keep_records(&records);
        }
        match recorded {
            Recorded::InStream => self.progress.update(|progress| progress.audited = more(progress.audited)),
            Recorded::Refused(error) => self.progress.update(|progress| {
                progress.unaudited = more(progress.unaudited);
                progress.audit_error = Some(shortened(error.to_string()));
            }),
            Recorded::WithoutStream => {}
        }
        Ok(())
    }

    async fn checkpoint(&self, checkpoint: Checkpoint) -> Result<(), String> {
        self.progress.checkpoint(&checkpoint).await.map_err(|error| error.0.to_string())
    }
}
