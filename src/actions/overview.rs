//! What is failing now: the model of `redrive status` and of the console's start page.
//!
//! [`OverviewMonitor`] builds an overview from the answers that it has, and requests the missing and old ones in the
//! background. So a broker that does not answer delays no other row, and all callers share each request.

mod cache;
mod causes;
mod collections;
mod connections;
mod monitor;
mod other_queues;
mod pipelines;
mod recent_errors;
pub(crate) mod recovery_label;
mod rows;
#[cfg(test)]
mod tests;
mod watched_broker;

use kube::ResourceExt;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, QueueDepth, RetryPipeline};

pub(crate) use self::cache::pause_after;
pub(crate) use self::causes::{CauseReader, MAX_CAUSES, PARALLEL_READS, urgency};
pub(crate) use self::connections::{BrokerConnector, LiveAccess, UserConnector};
pub(crate) use self::monitor::{ClusterQuery, OverviewMonitor};
pub(crate) use self::rows::{
    CauseLine, CauseList, DataAge, DeadLetterOverview, OmissionReasons, PipelineRow, QueueOverviewRow,
};

/// Keeps the replays that have not ended. Replays that await approval come first.
pub(crate) fn retain_open(replays: &mut Vec<DlqReplay>) {
    replays.retain(|replay| replay.summary().is_none());
    replays.sort_by_key(|replay| (!is_awaiting_approval(replay), replay.creation_timestamp()));
}

pub(crate) fn is_awaiting_approval(replay: &DlqReplay) -> bool {
    replay.phase() == Some(ReplayReason::AwaitingApproval)
}

pub(crate) fn dead_letter_queue(pipeline: &RetryPipeline) -> Option<&QueueDepth> {
    pipeline.status.as_ref()?.dead_letter_queue()
}

pub(crate) fn full_name(pipeline: &RetryPipeline) -> String {
    format!("{}/{}", pipeline.namespace().unwrap_or_default(), pipeline.name_any())
}
