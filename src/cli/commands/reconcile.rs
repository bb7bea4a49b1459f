//! `redrive reconcile`: asks the operator to reconcile a pipeline immediately.

use jiff::Timestamp;
use kube::api::Patch;
use serde_json::json;

use super::cluster::Cluster;
use super::{CommandError, CommandOutcome, fail, print};
use crate::actions::missing::explain_pipeline;
use crate::resources::RetryPipeline;
use crate::resources::annotations::REQUESTED_AT;

#[derive(Debug, clap::Args)]
pub(super) struct ReconcileArguments {
    /// The pipeline's name.
    #[arg(add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: String,

    #[command(flatten)]
    cluster: Cluster,
}

pub(super) fn run(arguments: &ReconcileArguments) -> CommandOutcome {
    match super::block_on(request(arguments)) {
        Ok(()) => print(&format!("retrypipeline/{} reconciliation requested\n", arguments.pipeline)),
        Err(why) => fail(why),
    }
}

async fn request(arguments: &ReconcileArguments) -> Result<(), CommandError> {
    let cluster = arguments.cluster.connect().await?;
    let patch = json!({"metadata": {"annotations": {REQUESTED_AT: Timestamp::now().to_string()}}});
    let api = cluster.api::<RetryPipeline>();
    match api.patch(&arguments.pipeline, &crate::actions::patch_parameters(), &Patch::Merge(patch)).await {
        Ok(_) => Ok(()),
        Err(error) => Err(explain_pipeline(&cluster, &arguments.pipeline, error).await.into()),
    }
}
