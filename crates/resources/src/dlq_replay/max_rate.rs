//! The pipeline's `maxRate` caps the rate of a replay, before and during its run.

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::{DlqReplay, DlqReplaySpec};
use crate::{ReplayPolicy, RetryPipeline};

impl DlqReplaySpec {
    pub fn within_max_rate(&self, policy: &ReplayPolicy) -> Self {
        let most = policy.resolved().max_rate;
        let mut spec = self.clone();
        if let Some(pace) = &mut spec.pace {
            // Admission policies compare these values, and know only the requested rate.
            if pace.messages_per_second > Some(most) {
                pace.batch = Some(pace.batch_or_default());
                pace.window = Some(pace.window_or_default());
            }
            pace.messages_per_second = pace.messages_per_second.map(|rate| rate.min(most));
            let rate = pace.messages_per_second.unwrap_or(most);
            pace.ramp.iter_mut().for_each(|ramp| ramp.from = ramp.from.min(rate));
        }
        spec
    }
}

impl DlqReplay {
    pub fn capped_rate_finding(&self, pipeline: &RetryPipeline) -> Option<Finding> {
        let words = pipeline.spec.broker.capabilities().words;
        let most = pipeline.spec.replay_policy.clone().unwrap_or_default().resolved().max_rate;
        let rate = self.spec.rate().filter(|rate| *rate > most)?;
        Some(Finding::warning(
            FindingCode::RateCapped,
            format!(
                "the replay moves at most {most} {} per second: for {rate}, raise replayPolicy.maxRate in the pipeline",
                words.messages
            ),
        ))
    }
}
