//! Finds the queue to inspect and the credentials for it: the pipeline in the cluster, the
//! credentials in its Secret or in flags.

use std::sync::Arc;

use kube::ResourceExt as _;
use kube::api::ListParams;

use super::InspectArguments;
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, RetryPipeline};
use crate::broker::Endpoint;
use crate::cli::cluster::{Connected, answered};
use crate::topology::pipeline::Pipeline;

/// A queue, the credentials for it, and the parts of its messages that may be shown.
pub(super) struct InspectedQueue {
    pub(super) endpoint: Arc<Endpoint>,
    pub(super) vhost: String,
    pub(super) queue: String,
    /// Headers that may be shown.
    pub(super) headers: Vec<String>,
    /// Whether bodies are shown.
    pub(super) bodies: bool,
}

pub(super) async fn find(arguments: &InspectArguments) -> Result<(InspectedQueue, RetryPipeline), String> {
    let cluster = arguments.cluster.connect().await?;
    let pipeline = answered(cluster.api::<RetryPipeline>().get(&arguments.pipeline)).await?;
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    if arguments.show_bodies && !policy.allow_body {
        return Err(
            "--show-bodies: the pipeline's replayPolicy.allowBody is false: leave out the flag, or set the field \
             to true"
                .to_owned(),
        );
    }
    let queue = queue(arguments, &checked(&pipeline)?)?;
    refuse_during_replay(&cluster, &arguments.pipeline).await?;
    let endpoint = arguments.broker.endpoint_of(&cluster, &pipeline).await?;
    let queue = InspectedQueue {
        endpoint: Arc::new(endpoint),
        vhost: pipeline.spec.vhost().to_owned(),
        queue,
        headers: policy.audit_headers,
        bodies: arguments.show_bodies,
    };
    Ok((queue, pipeline))
}

fn checked(pipeline: &RetryPipeline) -> Result<Pipeline, String> {
    pipeline.to_pipeline().map_err(|problems| {
        let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
        format!("the pipeline's spec is invalid: {}", texts.join("; "))
    })
}

fn queue(arguments: &InspectArguments, pipeline: &Pipeline) -> Result<String, String> {
    if let Some(category) = &arguments.quarantine {
        let known: Vec<&str> = pipeline.quarantine_categories().collect();
        return match known.contains(&category.as_str()) {
            true => Ok(pipeline.names().quarantine(category)),
            false if known.is_empty() => Err("--quarantine: the pipeline has no quarantine".to_owned()),
            false => Err(format!(
                "--quarantine {category}: the pipeline has no such category, only {}",
                known.join(", ")
            )),
        };
    }
    match arguments.parking_lot {
        true if pipeline.spec.dead_letter.parking_lot => Ok(pipeline.names().parking_lot()),
        true => Err("--parking-lot: the pipeline has no parking lot".to_owned()),
        false => Ok(pipeline.dlq.clone()),
    }
}

/// Refuses while a replay reads the queue: each reader hides messages from the other, and the
/// replay counts them.
async fn refuse_during_replay(cluster: &Connected, pipeline: &str) -> Result<(), String> {
    let replays = answered(cluster.api::<DlqReplay>().list(&ListParams::default())).await?;
    match replays.items.iter().find(|replay| reads(replay, pipeline)) {
        Some(replay) => Err(format!(
            "the replay {} is reading the dead letters of {pipeline}: wait until it has ended, or read its \
             status.plan",
            replay.name_any()
        )),
        None => Ok(()),
    }
}

fn reads(replay: &DlqReplay, pipeline: &str) -> bool {
    use ReplayReason::{Canary, Paused, Planning, Running};
    replay.spec.pipeline_ref.name == pipeline
        && replay.status.as_ref().is_some_and(|status| status.summary.is_none())
        && matches!(replay.phase(), Some(Planning | Running | Paused | Canary))
}
