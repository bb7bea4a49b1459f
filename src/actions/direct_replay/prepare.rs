//! Everything that must succeed between the user's consent and the first move.

use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::files::open_durable;
use super::{DirectReplay, DirectReplayError};

impl DirectReplay {
    /// Writes the archives, declares the replay exchanges, and returns the audit file. Without `archive`, no copy is
    /// kept. An error leaves no new file.
    pub(crate) async fn prepare(
        &mut self,
        audit: &Path,
        archive: Option<&Path>,
        stop: &CancellationToken,
    ) -> Result<Arc<File>, DirectReplayError> {
        let is_new = audit.symlink_metadata().is_err();
        // The archive must be new, so it can't be the audit file under another name.
        let audit_file = open_durable(audit, false).map_err(|error| {
            DirectReplayError::Unprepared(format!("the audit file {audit:?} can't be written: {error}"))
        })?;
        let prepare = async {
            if let Some(first) = archive {
                self.write_archives(first, audit, stop).await?;
            }
            self.declare_exchanges().await
        };
        let Err(error) = prepare.await else { return Ok(audit_file) };
        if is_new && audit_file.metadata().is_ok_and(|file| file.len() == 0) {
            drop(fs::remove_file(audit));
        }
        self.parts.iter().for_each(|part| part.remove_unused_archive());
        Err(error)
    }

    async fn declare_exchanges(&self) -> Result<(), DirectReplayError> {
        for part in &self.parts {
            let Some(exchange) = part.new_exchange() else { continue };
            let queue = &part.run.rewriting.work_queue;
            if let Some(why) = self.broker.declare_replay_exchange(&part.run.vhost, exchange, queue).await? {
                return Err(DirectReplayError::Unprepared(format!(
                    "messages need the exchange {exchange:?} to keep their routing key: {why}"
                )));
            }
        }
        Ok(())
    }
}
