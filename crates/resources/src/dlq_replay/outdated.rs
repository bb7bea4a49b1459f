//! What a replay does with outdated records, and the requests that follow a plan with such records.

use redrive_replay::keys::OutdatedSelector;
use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;

use super::{DlqReplay, DlqReplaySpec, ReplayTo};
use crate::{MessageMeaning, OutdatedRecords, ReplayOperation, Selection};

impl DlqReplay {
    /// Whether selected records stay until a user decides on them.
    pub fn holds_outdated_records(&self) -> bool {
        self.finding(FindingCode::OutdatedHeld).is_some()
    }

    /// Whether its plan would be refused even with a decision on outdated records.
    pub fn has_other_error(&self) -> bool {
        let mut findings = self.plan().into_iter().flat_map(|plan| &plan.findings);
        findings
            .any(|finding| finding.severity == Severity::Error && finding.code != FindingCode::OutdatedHeld)
    }

    /// Whether a replay has left out outdated records, because only the last record of a key counts.
    pub fn leaves_outdated_states(&self) -> bool {
        self.spec.operation() == ReplayOperation::Replay
            && self.finding(FindingCode::OutdatedLeftOut).is_some()
    }
}

impl DlqReplaySpec {
    /// `meaning` is that of the pipeline.
    pub(super) fn outdated_selector(&self, meaning: Option<MessageMeaning>) -> OutdatedSelector {
        match (self.select.as_ref().filter(|select| select.outdated.is_some()), meaning) {
            (Some(select), _) => select.outdated_selector(),
            _ if self.operation() != ReplayOperation::Replay => OutdatedSelector::Include,
            (None, Some(MessageMeaning::Events)) => OutdatedSelector::Include,
            // Recovery reports the other records as given up.
            _ if self.recovery.is_some() => OutdatedSelector::Exclude,
            (None, Some(MessageMeaning::States)) => OutdatedSelector::States,
            (None, None) => OutdatedSelector::Undecided,
        }
    }

    /// The same replay with a decision on outdated records. It has neither a requester nor an approval.
    pub fn with_outdated(&self, outdated: OutdatedRecords) -> Self {
        let select = Selection { outdated: Some(outdated), ..self.select.clone().unwrap_or_default() };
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
