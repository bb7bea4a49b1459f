//! What a replay needs from its pipeline's policy.

use redrive_replay::selection::Expression;

use super::{DlqReplaySpec, ReplayTo};
use crate::{PolicyNeed, ReplayPolicy, RetryPipeline, Selection};

impl DlqReplaySpec {
    pub fn policy_needs(&self, pipeline: &RetryPipeline) -> Vec<PolicyNeed> {
        let mut needs = Vec::from_iter(self.to().kind().map(PolicyNeed::Target));
        if let ReplayTo::Queue(queue) = self.to()
            && pipeline.spec.why_unlisted_target(&self.to()).is_some()
        {
            needs.push(PolicyNeed::ListedTarget(queue.name));
        }
        let rate = self.pace.as_ref().and_then(|pace| pace.messages_per_second);
        needs.extend(rate.filter(|rate| *rate <= 100_000).map(PolicyNeed::Rate));
        needs.extend(self.select.as_ref().is_some_and(Selection::reads_bodies).then_some(PolicyNeed::Bodies));
        if let Some(edit) = self.edit() {
            needs.push(PolicyNeed::Edit);
            needs.extend(edit.patch.is_some().then_some(PolicyNeed::Bodies));
        }
        needs
    }

    /// Whether another user must approve the replay, however few messages it moves.
    pub fn always_needs_approval(&self, policy: Option<&ReplayPolicy>) -> bool {
        matches!(self.to(), ReplayTo::Discard {})
            || (self.edit().is_some() && policy.is_some_and(ReplayPolicy::edits_need_approval))
    }
}

impl Selection {
    pub fn reads_bodies(&self) -> bool {
        let expression = self.expression.as_ref().and_then(|source| Expression::new(source, true).ok());
        expression.is_some_and(|expression| expression.variables().body)
    }
}
