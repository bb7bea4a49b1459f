//! Recovery: one task for each pipeline with a rule samples its traffic, switches its circuit breaker, and creates
//! replays. [`decision::decide`] chooses each step.
//!
//! Each decision is written to the status before it is acted on. The reconciliation of the pipeline changes the
//! routing, and the replay is an ordinary one. A task that starts again has lost only its samples and its last count.

mod breaker;
mod count;
mod decision;
mod report;
mod sampling;
mod task;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::task::{RecoveryLimits, RecoveryTask};
use super::Context;
use super::retry_pipeline::uid;

/// The interval between checks for new rules. A check reads only the store.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Runs the tasks until the shutdown.
pub(super) async fn run(context: Arc<Context>, shutdown: &CancellationToken) {
    let mut tasks = JoinSet::new();
    let mut running = HashSet::new();
    let limits = Arc::new(RecoveryLimits::default());
    while shutdown.run_until_cancelled(sleep(CHECK_INTERVAL)).await.is_some() {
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
