//! Numbers of messages that follow from a replay's specification and status.

use redrive_topology::finding_code::FindingCode;

use super::{DlqReplay, ReplayPlan, ReplayProgress, ReplaySummary, StayReason, StayedMessages};
use crate::conditions::{ReplayReason, now};

impl ReplayProgress {
    /// The possible duplicates if the replay ends now. A killed worker's unsettled messages join
    /// `duplicates_possible` only if a later worker runs the engine.
    pub fn max_duplicates(&self) -> i64 {
        self.duplicates_possible + self.checkpoint().in_flight
    }

    /// Messages that the replay has taken out of its queue.
    #[must_use]
    pub fn moved(&self) -> i64 {
        self.replayed.saturating_add(self.quarantined)
    }

    /// Messages that have left the queue in any way.
    #[must_use]
    pub fn gone(&self) -> i64 {
        self.moved() + self.disappeared.unwrap_or_default() + self.uncounted.unwrap_or_default()
    }
}

impl ReplayPlan {
    /// The message of the finding with this code.
    pub fn finding(&self, code: FindingCode) -> Option<&str> {
        self.findings.iter().find(|finding| finding.code == code).map(|finding| finding.message.as_str())
    }

    /// Messages of the queue that are not selected.
    pub fn unselected(&self) -> i64 {
        (self.in_queue - self.matching).max(0)
    }
}

impl DlqReplay {
    /// Whether it is a dry run, or has neither started nor ended.
    pub fn is_under_review(&self) -> bool {
        self.spec.dry_run || self.admission().is_none() && self.summary().is_none()
    }

    /// The maximum number of messages to move: the lowest of `select.limit`, the approval and the admission.
    #[must_use]
    pub fn message_limit(&self) -> Option<i64> {
        let own = self.spec.select.as_ref().and_then(|select| select.limit);
        let admitted = self.status.as_ref().and_then(|status| status.admission.as_ref()?.max_messages);
        let approved = self.spec.approval.as_ref().map(|approval| approval.max_messages);
        own.into_iter().chain(approved).chain(admitted).min()
    }

    /// How many messages match, as its plan has counted them.
    #[must_use]
    pub fn planned_matches(&self) -> Option<i64> {
        Some(self.status.as_ref()?.plan.as_ref()?.matching)
    }

    /// The message of the plan's finding with this code.
    #[must_use]
    pub fn finding(&self, code: FindingCode) -> Option<&str> {
        self.plan()?.finding(code)
    }

    /// How many messages of the queue its plan did not select.
    #[must_use]
    pub fn unselected(&self) -> i64 {
        self.plan().map_or(0, ReplayPlan::unselected)
    }

    /// The summary of the replay if it ends now.
    pub fn to_summary(&self, result: ReplayReason, message: &str) -> ReplaySummary {
        let mut progress = self.progress().cloned().unwrap_or_default();
        let mut stayed = self.stayed(result);
        let is_exact = self.plan().is_some_and(|plan| plan.exact.is_some());
        // No worker has read the queue at the end.
        if let Some(count @ 1..) = stayed.as_mut().filter(|_| is_exact && progress.stayed_because.is_empty())
        {
            let uncounted = progress.checkpoint().under_way.min(*count);
            *count -= uncounted;
            progress.uncounted = (uncounted > 0).then_some(uncounted);
            progress.stayed_because.extend(
                (*count > 0).then_some(StayedMessages { reason: StayReason::Unchecked, count: *count }),
            );
        }
        ReplaySummary {
            result,
            message: message.to_owned(),
            started: progress.started.clone(),
            finished: progress.outcome.as_ref().map_or_else(now, |outcome| outcome.finished.clone()),
            selected: stayed.map(|stayed| progress.gone() + stayed),
            matched: progress.matched,
            replayed: progress.replayed,
            quarantined: Some(progress.quarantined).filter(|count| *count > 0),
            stayed,
            stayed_because: progress.stayed_because.clone(),
            failed: progress.failed,
            skipped: progress.skipped,
            duplicates_possible: progress.max_duplicates(),
            disappeared: progress.disappeared,
            uncounted: progress.uncounted,
            returned: progress.returned,
            audited: progress.audited,
            unaudited: progress.unaudited,
        }
    }

    /// Selected messages that are still in the queue if the replay ends with this result; `None` if it never began to
    /// read, or if their groups may hide some.
    #[must_use]
    pub fn stayed(&self, result: ReplayReason) -> Option<i64> {
        let progress = self.status.as_ref()?.progress.as_ref()?;
        let in_queue = progress.checkpoint().fence.as_ref()?.count;
        if let Some(exact) = self.plan().and_then(|plan| plan.exact.as_ref()) {
            return Some((exact.messages - progress.gone()).max(0));
        }
        if self.plan().is_some_and(ReplayPlan::has_unseen_messages) {
            let is_limited = self
                .message_limit()
                .is_some_and(|limit| progress.moved() + progress.checkpoint().under_way >= limit);
            let is_complete = matches!(result, ReplayReason::Completed | ReplayReason::MessagesReturned)
                && progress.failed + progress.skipped == 0;
            return (is_complete && !is_limited).then_some(0);
        }
        let is_reached = |limit| {
            limit < in_queue - self.unselected()
                && progress.moved() + progress.checkpoint().under_way >= limit
        };
        let is_limited = self.message_limit().is_some_and(is_reached);
        let without_gone = |selected: i64| (selected - progress.gone()).max(0);
        Some(match result {
            ReplayReason::Completed | ReplayReason::MessagesReturned if !is_limited => 0,
            ReplayReason::CompletedWithFailures if !is_limited => {
                without_gone(progress.matched).max(progress.failed + progress.skipped)
            }
            _ if progress.examined >= in_queue => without_gone(progress.matched),
            _ => without_gone(self.planned_matches().unwrap_or_default().min(in_queue).max(progress.matched)),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn summary_counts_the_unsettled_messages_of_the_last_worker_as_possible_duplicates() {
        let mut progress = ReplayProgress { duplicates_possible: 2, ..ReplayProgress::default() };
        progress.checkpoint_mut().in_flight = 10;
        let replay: DlqReplay = serde_json::from_value(json!({
            "metadata": {},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "fixed"},
            "status": {"progress": progress},
        }))
        .unwrap();
        assert_eq!(replay.to_summary(ReplayReason::Cancelled, "").duplicates_possible, 12);
    }
}
