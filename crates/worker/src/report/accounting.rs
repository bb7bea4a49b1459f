//! Accounts for each message of an exact plan: it has moved, has stayed for a reason, or is no longer in the queue. No
//! I/O.

use std::collections::{BTreeMap, BTreeSet};

use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::plan::messages::{PlanChecklist, PlanPosition};
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{KeptReason, MessageDecision, RunFence};
use redrive_resources::{ReplayProgress, StayReason, StayedMessages};

use crate::transfer::UnmovedMessages;

/// Counts the planned messages of a queue that have not moved.
pub(crate) struct RemainingMessages {
    checklist: PlanChecklist,
    withheld: BTreeSet<PlanPosition>,
    classifier: ReplayClassifier,
    fence: RunFence,
    pub by_reason: BTreeMap<StayReason, i64>,
}

impl RemainingMessages {
    pub(crate) fn new(checklist: &PlanChecklist, classifier: ReplayClassifier, fence: RunFence) -> Self {
        Self {
            checklist: checklist.to_recount(),
            withheld: checklist.withheld().clone(),
            classifier,
            fence,
            by_reason: BTreeMap::new(),
        }
    }

    /// Counts a message for the first plan that lists it.
    pub(crate) fn add_to_its_plan(plans: &mut [Self], message: Message) {
        let fingerprint = Fingerprint::of(&message);
        for plan in plans {
            if let Some(position) = plan.checklist.find(fingerprint, 0) {
                return plan.add(message, position);
            }
        }
    }

    fn add(&mut self, mut message: Message, position: PlanPosition) {
        self.classifier.prepare(&mut message);
        let is_outdated = self.classifier.selection().leaves_outdated(&message);
        let refusal = match self.classifier.classify(message, self.fence) {
            MessageDecision::Leave(why) => to_stay_reason(why),
            MessageDecision::Publish { .. } | MessageDecision::Discard => None,
        };
        let reason = match refusal {
            Some(reason) => reason,
            _ if !self.checklist.is_within_limit(position) => StayReason::AboveLimit,
            _ if is_outdated => StayReason::Outdated,
            _ if self.withheld.contains(&position) => StayReason::HeldBack,
            _ => StayReason::NotReached,
        };
        *self.by_reason.entry(reason).or_default() += 1;
    }
}

fn to_stay_reason(why: KeptReason) -> Option<StayReason> {
    match why {
        KeptReason::TooManyReplays => Some(StayReason::TooManyReplays),
        KeptReason::UnknownOrigin => Some(StayReason::UnknownOrigin),
        KeptReason::Incompatible => Some(StayReason::Incompatible),
        KeptReason::MayOverwrite => Some(StayReason::MayOverwrite),
        KeptReason::Unmovable => Some(StayReason::Unmovable),
        _ => None,
    }
}

/// The planned messages that a read has found.
pub(crate) struct FoundMessages {
    pub by_reason: BTreeMap<StayReason, i64>,
    /// The reason for all other messages. `None` if the read proves that they have left the queue.
    pub unseen: Option<StayReason>,
}

impl Default for FoundMessages {
    fn default() -> Self {
        Self { by_reason: BTreeMap::new(), unseen: Some(StayReason::Unchecked) }
    }
}

impl FoundMessages {
    /// The run never touches the messages `above_limit`, so it does not look for them.
    pub(crate) fn in_last_pass(
        checklist: &PlanChecklist,
        unmoved: &UnmovedMessages,
        mut above_limit: i64,
        unseen: StayReason,
    ) -> Self {
        let mut by_reason = BTreeMap::new();
        for (position, left) in unmoved {
            let is_within_limit = checklist.is_within_limit(*position);
            if let Some(reason) =
                left.and_then(to_stay_reason).or(is_within_limit.then_some(StayReason::NotReached))
            {
                *by_reason.entry(reason).or_default() += 1;
                above_limit -= i64::from(!is_within_limit);
            }
        }
        by_reason.insert(StayReason::AboveLimit, above_limit);
        Self { by_reason, unseen: Some(unseen) }
    }
}

/// Sets the counts of the messages that have not moved, so that all counts add up to `planned`. At most `limit` can
/// have moved.
pub(crate) fn account(
    planned: i64,
    limit: i64,
    FoundMessages { mut by_reason, unseen }: FoundMessages,
    progress: &mut ReplayProgress,
) {
    let mut missing = (planned - progress.moved() - by_reason.values().sum::<i64>()).max(0);
    let uncounted = missing.min(progress.checkpoint().under_way).min((limit - progress.moved()).max(0));
    missing -= uncounted;
    if let Some(reason) = unseen {
        *by_reason.entry(reason).or_default() += std::mem::take(&mut missing);
    }
    // Only the run has seen the broker's answers to its publishes.
    let mut not_reached = by_reason.remove(&StayReason::NotReached).unwrap_or_default();
    for (reason, in_run) in
        [(StayReason::Unroutable, progress.unroutable), (StayReason::Unmovable, progress.unmovable)]
    {
        let count = by_reason.entry(reason).or_default();
        let refused = (in_run - *count).clamp(0, not_reached);
        *count += refused;
        not_reached -= refused;
    }
    by_reason.insert(StayReason::NotReached, not_reached);
    let stayed = by_reason.into_iter().filter(|(_, count)| *count > 0);
    progress.stayed_because = stayed.map(|(reason, count)| StayedMessages { reason, count }).collect();
    progress.uncounted = (uncounted > 0).then_some(uncounted);
    progress.disappeared = (missing > 0).then_some(missing);
}

#[cfg(test)]
mod tests {
    use super::StayReason::{AboveLimit, NotReached, Unchecked, Unroutable};
    use super::*;

    #[rstest::rstest]
    #[case::all_found(&[(AboveLimit, 6)], true, 0, &[(AboveLimit, 6)], (None, None))]
    #[case::refused(&[(NotReached, 4)], true, 0, &[(Unroutable, 1), (NotReached, 3)], (Some(2), None))]
    #[case::after_a_kill(&[], true, 4, &[], (Some(2), Some(4)))]
    #[case::not_beyond_the_limit(&[], true, 50, &[], (Some(1), Some(5)))]
    #[case::partly_read(&[(AboveLimit, 2)], false, 1, &[(AboveLimit, 2), (Unchecked, 3)], (None, Some(1)))]
    fn account_explains_six_of_ten_planned_messages_that_have_not_moved(
        #[case] found: &[(StayReason, i64)],
        #[case] is_complete: bool,
        #[case] under_way: i64,
        #[case] stayed: &[(StayReason, i64)],
        #[case] missing: (Option<i64>, Option<i64>),
    ) {
        let mut progress =
            ReplayProgress { replayed: 3, quarantined: 1, unroutable: 1, ..ReplayProgress::default() };
        progress.checkpoint_mut().under_way = under_way;
        account(
            10,
            9,
            FoundMessages {
                by_reason: found.iter().copied().collect(),
                unseen: (!is_complete).then_some(StayReason::Unchecked),
            },
            &mut progress,
        );
        assert_eq!(
            progress.stayed_because.iter().map(|one| (one.reason, one.count)).collect::<Vec<_>>(),
            stayed
        );
        assert_eq!((progress.disappeared, progress.uncounted), missing);
    }
}
