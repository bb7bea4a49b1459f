//! Recovery: one task for each pipeline with a rule samples its traffic, switches its circuit breaker, and creates
//! replays. [`state::PipelineRecovery`] chooses each step.
//!
//! Each decision is written to the status before it is acted on. The reconciliation of the pipeline changes the
//! routing, and the replay is an ordinary one. A task that starts again has lost only its samples and its last count.

mod breaker;
pub(crate) mod count;
pub(crate) mod decision;
mod explanation;
mod report;
pub(crate) mod sampling;
pub(crate) mod state;
mod task;

use std::collections::HashSet;
use std::sync::Arc;

use futures::FutureExt;
use redrive_replay::settings::thresholds::TICK;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::task::{RecoveryLimits, RecoveryTask};
use super::Context;
use super::retry_pipeline::uid;

/// Runs the tasks until the shutdown.
pub(super) async fn run(context: Arc<Context>, shutdown: &CancellationToken) {
    let mut tasks = JoinSet::new();
    let mut running = HashSet::new();
    let limits = Arc::new(RecoveryLimits::default());
    while shutdown.run_until_cancelled(sleep(TICK)).await.is_some() {
        while let Some(Ok(ended)) = tasks.try_join_next() {
            running.remove(&ended);
        }
        for object in context.store.state() {
            if let Ok(pipeline) = &object.0
                && (pipeline.spec.recovery.is_some() || pipeline.recovery_status().is_some())
                && context.replays.is_listed()
                && running.insert(uid(pipeline))
            {
                let task = RecoveryTask::new(pipeline, context.clone(), limits.clone(), shutdown.clone());
                let uid = uid(pipeline);
                // A task that panics is started again.
                tasks.spawn(std::panic::AssertUnwindSafe(task.run()).catch_unwind().map(|_| uid));
            }
        }
    }
    tasks.join_all().await;
}
