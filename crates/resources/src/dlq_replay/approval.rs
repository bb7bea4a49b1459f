//! What the status of a replay records about its approval.

use super::{AdmittedBy, DlqReplay};
use crate::Time;
use crate::conditions::{Condition, ReplayCondition, ReplayReason};

impl DlqReplay {
    /// Whether it has shown `AwaitingApproval`, and has no approval yet. That outlasts other phases, and its end.
    pub fn lacks_approval(&self) -> bool {
        self.approval_condition("False", ReplayReason::AwaitingApproval).is_some()
    }

    /// When the operator first accepted the approval.
    pub fn approved_since(&self) -> Option<&Time> {
        Some(&self.approval_condition("True", ReplayReason::Approved)?.last_transition_time)
    }

    /// The approver, once the operator has accepted the approval.
    pub fn approved_by(&self) -> Option<&String> {
        let is_admitted = self.admission().is_some_and(|admission| admission.by == AdmittedBy::Approval);
        let approval = self.spec.approval.as_ref().filter(|_| is_admitted || self.approved_since().is_some());
        approval.map(|approval| &approval.approved_by)
    }

    fn approval_condition(&self, status: &str, reason: ReplayReason) -> Option<&Condition> {
        self.status.as_ref()?.conditions.iter().find(|condition| {
            condition.type_ == ReplayCondition::Approved.as_str()
                && condition.status == status
                && condition.reason == reason.as_str()
        })
    }
}
