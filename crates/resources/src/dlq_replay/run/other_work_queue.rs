//! A replay of another work queue's dead letters from a shared dead-letter queue. They return to where they have failed.

use std::collections::BTreeSet;

use crate::{DlqReplay, DlqReplaySpec, EditedTarget, ReplayTo, RetryPipelineSpec, TargetQueue};

impl DlqReplaySpec {
    /// The spec with that queue as its target, so that the pipeline's policy and the grants apply to it.
    pub fn routed(&self, pipeline: &RetryPipelineSpec) -> Self {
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

impl DlqReplay {
    /// The target as users see it. The plan shows whether the messages return to a queue that the selection names.
    pub fn shown_target(&self) -> ReplayTo {
        let plan = self.status.as_ref().and_then(|status| status.plan.as_ref());
        let is_named =
            |name| self.spec.select.as_ref().is_some_and(|select| select.first_death_queues.contains(name));
        match (self.spec.to(), plan.map(|plan| plan.routes.as_slice())) {
            (ReplayTo::WorkQueue {}, Some([name])) if is_named(name) => {
                ReplayTo::Queue(TargetQueue { name: name.clone() })
            }
            (to, _) => to,
        }
    }
}
