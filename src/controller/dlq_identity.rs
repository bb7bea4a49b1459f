//! Finds the pipelines that use the same dead-letter queue.

use std::sync::Arc;

use kube::runtime::reflector::Store;
use redrive_resources::{DlqReplay, RetryPipeline};

use super::GuardedPipeline;

/// A dead-letter queue on a broker.
pub(super) struct DlqIdentity<'a> {
    broker_id: Option<&'a str>,
    vhost: &'a str,
    queue: String,
}

impl<'a> DlqIdentity<'a> {
    /// The DLQ of a pipeline, on the broker that its status records.
    pub(super) fn of(pipeline: &'a RetryPipeline) -> Self {
        Self::on(pipeline.status.as_ref().and_then(|status| status.broker_id.as_deref()), pipeline)
    }

    pub(super) fn on(broker_id: Option<&'a str>, pipeline: &'a RetryPipeline) -> Self {
        Self { broker_id, vhost: pipeline.spec.vhost(), queue: pipeline.spec.dead_letter_name() }
    }

    /// The pipelines that name this queue. An unknown broker counts as the same one.
    pub(super) fn pipelines(&self, store: &Store<GuardedPipeline>) -> Vec<Arc<RetryPipeline>> {
        let is_same = |pipeline: &Arc<RetryPipeline>| {
            let other = DlqIdentity::of(pipeline);
            (other.vhost, &other.queue) == (self.vhost, &self.queue)
                && other.broker_id.zip(self.broker_id).is_none_or(|(theirs, ours)| theirs == ours)
        };
        store
            .state()
            .iter()
            .filter_map(|object| Some(object.0.as_ref().ok()?.0.clone()))
            .filter(is_same)
            .collect()
    }
}

/// Whether a replay of one of these pipelines reads its queue, or is about to.
pub(super) fn needs_queue(replay: &DlqReplay, users: &[Arc<RetryPipeline>]) -> bool {
    let is_of = |pipeline: &Arc<RetryPipeline>| {
        pipeline.metadata.namespace == replay.metadata.namespace
            && pipeline.metadata.name.as_ref() == Some(&replay.spec.pipeline_ref.name)
    };
    replay.needs_queue() && users.iter().any(is_of)
}
