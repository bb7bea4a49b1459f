//! The two requests that follow a plan with outdated records.

use super::{DlqReplay, DlqReplaySpec, ReplayTo};
use crate::{OutdatedRecords, ReplayOperation, Selection};

impl DlqReplay {
    /// Whether a user's plan would replay outdated records, although it has not asked for just those.
    pub fn mixes_outdated_records(&self) -> bool {
        let selector = self.spec.select.as_ref().and_then(|select| select.outdated);
        self.spec.operation() == ReplayOperation::Replay
            && !self.is_automatic()
            && selector != Some(OutdatedRecords::Only)
            && self.plan().and_then(|plan| plan.keys.as_ref()).is_some_and(|keys| keys.outdated > 0)
    }
}

impl DlqReplaySpec {
    /// The same replay without outdated records. It has neither a requester nor an approval.
    pub fn without_outdated(&self) -> Self {
        let select =
            Selection { outdated: Some(OutdatedRecords::Exclude), ..self.select.clone().unwrap_or_default() };
        Self {
            select: Some(select),
            requested_by: None,
            requester_account: None,
            approval: None,
            dry_run: false,
            cancel: false,
            ..self.clone()
        }
    }

    /// A discard of the outdated records that this selection matches.
    pub fn discarding_outdated(&self) -> Self {
        let select = self.select.clone().unwrap_or_default();
        Self {
            pipeline_ref: self.pipeline_ref.clone(),
            from: self.from.clone(),
            to: Some(ReplayTo::Discard {}),
            select: Some(Selection { outdated: Some(OutdatedRecords::Only), limit: None, ..select }),
            justification: self.justification.clone(),
            ..Self::default()
        }
    }
}
