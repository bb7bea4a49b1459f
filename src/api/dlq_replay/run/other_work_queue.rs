//! A replay of another work queue's dead letters from a shared dead-letter queue. They return to where they have failed.

use std::collections::BTreeSet;

use crate::api::{DlqReplaySpec, EditedTarget, ReplayTo, RetryPipelineSpec, TargetQueue};

impl DlqReplaySpec {
    /// The spec with that queue as its target, so that the pipeline's policy and the grants apply to it.
    pub(crate) fn routed(&self, pipeline: &RetryPipelineSpec) -> Self {
        let mut routed = self.clone();
        if let [name] = self.named_work_queues(pipeline)[..]
            && *name != pipeline.source.queue.name
        {
            let queue = TargetQueue { name: name.clone() };
            match &mut routed.to {
                Some(ReplayTo::Edited(edit)) => edit.target = Some(EditedTarget::Queue(queue)),
                to => *to = Some(ReplayTo::Queue(queue)),
            }
        }
        routed
    }

    /// The queues to which the selected messages must return. With exchanges, a first death can be in a delay queue.
    pub(super) fn named_work_queues<'a>(&'a self, pipeline: &'a RetryPipelineSpec) -> Vec<&'a String> {
        let is_routed = !pipeline.broker.has_topology() && self.to() == (ReplayTo::WorkQueue {});
        let named = self.select.iter().filter(|_| is_routed).flat_map(|select| &select.first_death_queues);
        let to_work_queue =
            |name| if name == pipeline.replay_queue() { &pipeline.source.queue.name } else { name };
        named.map(to_work_queue).collect::<BTreeSet<_>>().into_iter().collect()
    }
}
