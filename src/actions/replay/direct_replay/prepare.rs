//! Everything that must succeed between the user's consent and the first move.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::files::{check_writable, open_durable};
use super::{DirectReplay, DirectReplayError};

impl DirectReplay {
    /// Fails if [`Self::prepare`] could not open its files. It leaves no file.
    pub(crate) fn check_files(audit: &Path, archive: Option<&Path>) -> Result<(), DirectReplayError> {
        check_writable(audit).map_err(|error| unwritable_audit_file(audit, &error))?;
        let Some(path) = archive else { return Ok(()) };
        check_writable(path).map_err(|source| DirectReplayError::Archive { path: path.to_owned(), source })
    }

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
        let audit_file = open_durable(audit, false).map_err(|error| unwritable_audit_file(audit, &error))?;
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

fn unwritable_audit_file(path: &Path, error: &io::Error) -> DirectReplayError {
    DirectReplayError::Unprepared(format!("the audit file {path:?} can't be written: {error}"))
}
