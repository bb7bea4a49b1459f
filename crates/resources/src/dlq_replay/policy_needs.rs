//! What a replay needs from its pipeline's policy.

use redrive_replay::selection::Expression;

use super::{DlqReplaySpec, ReplayTo};
use crate::{PolicyNeed, ReplayPolicy, RetryPipeline, Selection};

impl DlqReplaySpec {
    pub fn policy_needs(&self, pipeline: &RetryPipeline) -> Vec<PolicyNeed> {
        let mut needs = vec![PolicyNeed::Target(self.to().kind())];
        if let ReplayTo::Queue(queue) = self.to()
            && pipeline.spec.why_unlisted_target(&self.to()).is_some()
        {
            needs.push(PolicyNeed::ListedTarget(queue.name));
        }
        let rate = self.pace.as_ref().and_then(|pace| pace.messages_per_second);
        needs.extend(rate.filter(|rate| *rate <= 100_000).map(PolicyNeed::Rate));
        needs.extend(self.select.as_ref().is_some_and(Selection::reads_bodies).then_some(PolicyNeed::Bodies));
        if let Some(edit) = self.edit().filter(|_| pipeline.spec.broker.keeps_originals()) {
            needs.push(PolicyNeed::Edit);
            needs.extend(edit.patch.is_some().then_some(PolicyNeed::Bodies));
            needs.extend(self.reads_parking_lot(pipeline).then_some(PolicyNeed::OriginalsQueue));
        }
        needs
    }

    fn reads_parking_lot(&self, pipeline: &RetryPipeline) -> bool {
        pipeline.to_pipeline().is_ok_and(|checked| {
            let parking_lot = checked.names().parking_lot();
            self.from().queue(&checked, &[&parking_lot]) == Ok(parking_lot.clone())
        })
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
