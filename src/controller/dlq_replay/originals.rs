//! Requests the queue for a pipeline's originals before a plan needs it. A pipeline that never replays costs no queue.

use redrive_brokers::interface::Broker;
use redrive_replay::plan::settings::RunSettings;
use redrive_resources::RetryPipeline;
use redrive_resources::conditions::ReplayReason;

use super::planning::PlanFailure;
use crate::controller::Context;

/// Returns when the queue exists, or if the run does not use the pipeline's own queue of originals.
pub(super) async fn require_queue(
    run: &RunSettings,
    pipeline: &RetryPipeline,
    broker: &dyn Broker,
    context: &Context,
) -> Result<(), PlanFailure> {
    let is_own = run.edit.as_ref().is_some_and(|edit| edit.retention.is_some());
    let Some(name) = run.originals_queue().filter(|_| is_own) else { return Ok(()) };
    let failure = |why: String, can_pass| PlanFailure {
        reason: ReplayReason::PreflightFailed,
        message: format!("the queue for the originals can't be declared: {why}"),
        can_pass,
    };
    let exists = broker.has_queue(&run.vhost, name).await;
    if exists.map_err(|error| failure(error.to_string(), error.can_pass()))? {
        return Ok(());
    }
    let declared = context.originals_requests.request(pipeline).await;
    declared.map_err(|error| failure(error.why, error.can_pass))
}
