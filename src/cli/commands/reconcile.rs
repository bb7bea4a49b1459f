//! `redrive reconcile`: asks the operator to reconcile a pipeline immediately.

use jiff::Timestamp;
use kube::api::Patch;
use redrive_resources::RetryPipeline;
use redrive_resources::annotations::REQUESTED_AT;
use serde_json::json;

use crate::actions::access::missing::explain_pipeline;
use crate::cli::cluster::Cluster;
use crate::cli::{CommandError, CommandOutcome, fail, print};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ReconcileArguments {
    /// The pipeline's name.
    #[arg(add = crate::cli::flags::completion::pipelines(), value_parser = crate::cli::flags::names::pipeline)]
    pipeline: String,

    #[command(flatten)]
    cluster: Cluster,
}

pub(in crate::cli) fn run(arguments: &ReconcileArguments) -> CommandOutcome {
    match crate::cli::block_on(request(arguments)) {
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
