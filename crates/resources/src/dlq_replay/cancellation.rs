//! Who has cancelled a replay or rejected its request, and why.

use kube::ResourceExt;

use super::{DlqReplay, ReplayChange};
use crate::annotations::CHANGED_BY;
use crate::field_phrase::FieldPhrase;

impl DlqReplay {
    /// The user who has written the present spec, if the operator has seen the spec before it. The annotation names only
    /// the last of several users.
    pub fn changed_by(&self) -> Option<&str> {
        let generation = self.metadata.generation?;
        let is_next = self.status.as_ref()?.observed_generation == Some(generation - 1);
        let (change, user) = self.annotations().get(CHANGED_BY)?.split_once(' ')?;
        (is_next && change == format!("{}/{generation}", self.uid()?)).then_some(user)
    }

    /// The user who has set `spec.cancel`, if that is known.
    pub fn cancelled_by(&self) -> Option<&str> {
        let is_cancellation = |change: &&ReplayChange| change.settings.contains("\"cancel\":true");
        match self.status.as_ref()?.changes.iter().find(is_cancellation) {
            Some(recorded) => recorded.by.as_deref(),
            None => self.changed_by().filter(|_| self.spec.cancel),
        }
    }

    /// The user who has cancelled another user's request instead of approving it.
    pub(super) fn rejected_by(&self) -> Option<&str> {
        self.cancelled_by()
            .filter(|user| self.lacks_approval() && Some(*user) != self.spec.requested_by.as_deref())
    }

    /// Why a replay with `spec.cancel` ends, in one line.
    pub fn cancellation(&self) -> String {
        let cancelled = FieldPhrase::Cancelled;
        let mut text = match (self.rejected_by(), self.cancelled_by()) {
            _ if self.is_automatic() && self.spec.cancel_reason.is_none() => format!(
                "{cancelled} (the operator cancels when recovery is blocked, as by a user's replay, or its rule changes)"
            ),
            (Some(user), _) => format!("rejected by {user}"),
            (None, Some(user)) => format!("{cancelled} of {user}"),
            (None, None) => cancelled.to_string(),
        };
        text.extend(self.spec.cancel_reason.iter().map(|reason| format!(": {reason:?}")));
        text
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn cancelled(changed_by: &str, observed_generation: i64) -> DlqReplay {
        let waiting = json!({
            "type": "Approved", "status": "False", "reason": "AwaitingApproval", "message": "",
            "lastTransitionTime": "2026-11-29T22:00:00Z",
        });
        let replay = json!({
            "metadata": {"name": "r", "uid": "u", "generation": 3, "annotations": {CHANGED_BY: changed_by}},
            "spec": {
                "pipelineRef": {"name": "orders"}, "justification": "a load test", "requestedBy": "ann",
                "cancel": true, "cancelReason": "these are\nreal",
            },
            "status": {"observedGeneration": observed_generation, "conditions": [waiting]},
        });
        serde_json::from_value(replay).unwrap()
    }

    #[rstest]
    #[case::another_user("u/3 ben", 2, Some("ben"), Some("ben"))]
    #[case::the_requester("u/3 ann", 2, Some("ann"), None)]
    #[case::an_earlier_change("u/2 ben", 2, None, None)]
    #[case::two_unseen_changes("u/3 ben", 1, None, None)]
    fn only_the_cancellation_by_another_known_user_is_a_rejection(
        #[case] changed_by: &str,
        #[case] observed_generation: i64,
        #[case] cancelled_by: Option<&str>,
        #[case] rejected_by: Option<&str>,
    ) {
        let replay = cancelled(changed_by, observed_generation);
        assert_eq!((replay.cancelled_by(), replay.rejected_by()), (cancelled_by, rejected_by));
        assert_eq!(replay.cancellation().lines().count(), 1);
    }
}
