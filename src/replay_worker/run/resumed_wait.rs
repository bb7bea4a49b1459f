//! A worker that starts after the last move of its replay. Another replay may have the queue by now.

use redrive_replay::engine::outcome::ReplayOutcome;

use super::{WorkResult, Worker, WorkerGroup};
use crate::replay_worker::report::outcome::at_end;

impl Worker {
    /// Continues the wait for results without another transfer. `None` if the replay needs a transfer.
    pub(super) async fn resume_final_wait(&self) -> Option<WorkResult> {
        let plan = &self.task.plan;
        // The progress does not record whether whole groups have reached their end.
        if plan.shown.moves_groups() || !self.progress.update(|progress| progress.awaits_results()) {
            return None;
        }
        let reached = self.progress.update(|progress| {
            let ended = match progress.failed + progress.skipped {
                0 => ReplayOutcome::Completed,
                _ => ReplayOutcome::CompletedWithFailures,
            };
            at_end(ended, plan, progress)
        });
        WorkerGroup(&[self]).with_returns(vec![reached]).await.pop()
    }
}
