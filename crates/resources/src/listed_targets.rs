//! The targets that a pipeline must name before its replays can reach them.

use super::{ReplayTo, RetryPipelineSpec};

impl RetryPipelineSpec {
    /// A role can reach more queues and functions than its pipeline needs, and senders can forge a message's target.
    pub fn why_unlisted_target(&self, to: &ReplayTo) -> Option<String> {
        let listed = self.broker.replay_targets()?;
        let ReplayTo::Queue(queue) = to else { return None };
        let name = &queue.name;
        (*name != self.source.queue.name && !listed.contains(name)).then(|| {
            format!("the pipeline does not list {name:?}: add its name to broker.sqs.replayTargets in the RetryPipeline")
        })
    }
}
