//! Declares the queue for a pipeline's originals before a plan needs it. A pipeline that never replays costs no queue, and
//! one that was deleted returns with the next plan.

use redrive_replay::plan::settings::RunSettings;
use redrive_topology::desired;
use redrive_topology::pipeline::Pipeline;

use super::planning::PlanFailure;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::Management;
use crate::controller::Context;
use crate::controller::retry_pipeline::fresh_endpoint;
use crate::resources::RetryPipeline;
use crate::resources::conditions::ReplayReason;

/// Uses the pipeline's own user, because the user for replays may declare no queues.
pub(super) async fn declare_queue(
    run: &RunSettings,
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<(), PlanFailure> {
    let is_own = run.edit.as_ref().is_some_and(|edit| edit.retention.is_some());
    let (Some(name), Ok(checked)) = (run.originals_queue().filter(|_| is_own), pipeline.to_pipeline()) else {
        return Ok(());
    };
    let failure = |why: String, can_pass| PlanFailure {
        reason: ReplayReason::PreflightFailed,
        message: format!("the queue for the originals can't be declared: {why}"),
        can_pass,
    };
    let endpoint =
        fresh_endpoint(pipeline, context).await.map_err(|error| failure(error.to_string(), true))?;
    let declared = async {
        let management = Management::new(&endpoint, context.replays.guard.clone())?;
        declare_if_missing(&management, &run.vhost, name, &checked).await
    };
    declared.await.map_err(|error| failure(error.to_string(), error.can_pass()))
}

async fn declare_if_missing(
    management: &Management,
    vhost: &str,
    name: &str,
    pipeline: &Pipeline,
) -> Result<(), BrokerError> {
    if !management.has_queue(vhost, name).await? {
        let facts = management.overview().await?.facts;
        management.put_queue(vhost, &desired::originals_queue(pipeline, &facts)).await?;
    }
    Ok(())
}
