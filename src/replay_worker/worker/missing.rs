//! Counts the messages that are missing from the queue of a run that ends before its fence.

use std::time::Duration;

use tokio::time::timeout;

use crate::api::{DlqReplay, RetryPipeline};
use crate::broker::replay::count_remaining;
use crate::replay_worker::input::WorkerInput;
use crate::replay_worker::progress::Progress;
use crate::replay_worker::task;

/// How long a run that is over waits for the count.
const COUNT_TIMEOUT: Duration = Duration::from_secs(15);

/// Changes nothing if the run has not begun, or the broker does not answer.
pub(super) async fn count(
    work: &WorkerInput,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    progress: &Progress,
) {
    let Some(mut checkpoint) = progress.checkpoint_so_far() else { return };
    let Ok(task) = task::new_task(replay, pipeline, work, None) else { return };
    match timeout(COUNT_TIMEOUT, count_remaining(&task.from, checkpoint.expected_in_queue())).await {
        Ok(Ok(ready)) => {
            checkpoint.count_missing(ready);
            progress.set_counts(&checkpoint.counts);
        }
        Ok(Err(error)) => tracing::warn!(%error, "the remaining messages can't be counted"),
        Err(_) => tracing::warn!("the remaining messages can't be counted in time"),
    }
}
