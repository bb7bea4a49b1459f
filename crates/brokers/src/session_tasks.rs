//! The background tasks of a transfer session, and how their errors reach the driver.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::interface::{ScanError, SessionOutput, SessionSignal};

/// How long a session waits for its driver's reaction to an error.
const REACTION_TIMEOUT: Duration = Duration::from_secs(5);
const SIGNAL_INTERVAL: Duration = Duration::from_secs(2);

/// Dropping it ends all tasks.
pub(super) struct SessionTasks {
    pub(super) output: SessionOutput,
    pub(super) closed: CancellationToken,
    to_signal: fn(ScanError) -> SessionSignal,
}

impl SessionTasks {
    pub(super) fn new(output: SessionOutput, to_signal: fn(ScanError) -> SessionSignal) -> Self {
        Self { output, closed: CancellationToken::new(), to_signal }
    }

    /// Runs a task whose error ends the session. `stop` is [`Self::closed`], or a child of it.
    pub(super) fn spawn(&self, stop: &CancellationToken, task: BoxFuture<'static, Result<(), ScanError>>) {
        let output = self.output.clone();
        let to_signal = self.to_signal;
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            let Err(error) = task.await else { return };
            tracing::warn!(%error, "the session has ended");
            // The driver ignores a session while it opens it, so the signal is repeated.
            while output.signal(to_signal(error.clone())).await.is_ok() {
                sleep(SIGNAL_INTERVAL).await;
            }
        }));
    }

    /// The driver takes every error of a call for a lost connection, so it gets the reason as a signal first.
    pub(super) async fn end_with(&self, signal: SessionSignal) {
        if self.output.signal(signal).await.is_ok() {
            let _ = timeout(REACTION_TIMEOUT, self.closed.cancelled()).await;
        }
    }
}

impl Drop for SessionTasks {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}
