//! The result of a replay by the causes of its plan.

use std::collections::BTreeMap;

use redrive_replay::results::progress::EvidenceGrade;
use redrive_replay::results::returns::ReturnCauses;
use redrive_replay::run::PartState;
use redrive_resources::conditions::cut;
use redrive_resources::{CauseCount, CauseResult, MAX_SUMMARY, ReplayPlan};

use super::verdict::Verdict;

/// The moved messages of each cause, without their results.
pub(super) fn to_moved_causes(plan: &[CauseCount], replayed: &BTreeMap<u8, u64>) -> Vec<CauseResult> {
    let to_result = |(index, count): (&u8, &u64)| CauseResult {
        id: plan.get(usize::from(*index)).map(|cause| cause.id.clone()),
        replayed: count.cast_signed(),
        ..CauseResult::default()
    };
    replayed.iter().map(to_result).collect()
}

/// The inverse of [`to_moved_causes`].
pub(super) fn to_replayed_by_cause(plan: &[CauseCount], saved: &[CauseResult]) -> BTreeMap<u8, u64> {
    let index_of = |result: &CauseResult| plan.iter().position(|cause| Some(&cause.id) == result.id.as_ref());
    let to_entry = |result| {
        Some((u8::try_from(index_of(result).unwrap_or(plan.len())).ok()?, result.replayed.unsigned_abs()))
    };
    saved.iter().filter_map(to_entry).collect()
}

/// `returns` are the new causes of the messages that have failed again, by the index of their cause in the plan.
///
/// Any cause may have the messages that are unfinished or suspected, or whose earlier cause is unknown, so they count
/// against each.
pub(crate) fn to_cause_results(
    plan: &ReplayPlan,
    state: &PartState,
    verdict: &Verdict<'_>,
    returns: &BTreeMap<u8, ReturnCauses>,
) -> Vec<CauseResult> {
    let check = verdict.check;
    let mut results = to_moved_causes(&plan.causes, &state.replayed_by_cause);
    // A message that was published without being counted can have any planned cause.
    let has_uncounted = state.checkpoint.as_ref().is_some_and(|checkpoint| {
        checkpoint.counts.duplicates_possible + checkpoint.counts.uncounted + checkpoint.under_way > 0
    });
    let is_single = results.len() == 1 && (plan.causes.len() == 1 || !has_uncounted);
    let attributed: u64 = returns.values().map(ReturnCauses::total).sum();
    let unattributed = if is_single { 0 } else { check.returned.at_least().saturating_sub(attributed) };
    for (result, (index, replayed)) in results.iter_mut().zip(&state.replayed_by_cause) {
        let errors = if is_single { Some(&verdict.causes) } else { returns.get(index) };
        let failed =
            if is_single { check.returned.at_least() } else { errors.map_or(0, ReturnCauses::total) };
        let failed = failed.min(*replayed);
        let finished_earlier = state.finished_by_cause.get(index).copied().unwrap_or_default();
        let unfinished = check.unknown().min(replayed.saturating_sub(finished_earlier));
        let finished = match verdict.has_seen_all_failures() {
            true => {
                (replayed - failed).saturating_sub(unfinished + check.suspected + unattributed).cast_signed()
            }
            false => 0,
        };
        match check.grade {
            EvidenceGrade::Proof => result.succeeded = finished,
            EvidenceGrade::Hint => result.committed = finished,
            EvidenceGrade::Contradicted => {}
        }
        result.failed_again = failed.cast_signed();
        let to_count = |(cause, count): (&redrive_dead_letter::cause::Cause, u64)| CauseCount {
            id: cause.id(),
            summary: cut(cause.summary(), MAX_SUMMARY),
            count: count.cast_signed(),
            since: None,
        };
        result.errors = errors.iter().flat_map(|errors| errors.most_frequent()).map(to_count).collect();
    }
    results
}

#[cfg(test)]
mod tests {
    use redrive_replay::count::Count;
    use redrive_replay::run::FinalCheck;
    use serde_json::json;

    use super::*;

    #[test]
    fn unfinished_messages_take_no_success_from_an_earlier_round() {
        let cause = |id| json!({"id": id, "summary": id, "count": 20});
        let plan = serde_json::from_value(json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 40, "matching": 40, "routeCount": 1,
            "collidingIds": 0, "causes": [cause("a"), cause("b")],
        }));
        let state = PartState {
            replayed_by_cause: [(0, 20), (1, 20)].into(),
            finished_by_cause: [(0, 5), (1, 5)].into(),
            ..PartState::default()
        };
        let check = FinalCheck {
            moved: 40,
            sent: 40,
            returned: Count::Complete(0),
            suspected: 0,
            unfinished: 30,
            grade: EvidenceGrade::Proof,
            has_undelivered: false,
            rejected: 0,
            waited: None,
            is_cut_short: false,
        };
        let verdict = Verdict {
            check: &check,
            causes: ReturnCauses::default(),
            exits: &Default::default(),
            has_retry_queues: false,
            is_automatic: false,
            words: Default::default(),
        };
        let results = to_cause_results(&plan.unwrap(), &state, &verdict, &BTreeMap::new());
        assert_eq!(Vec::from_iter(results.iter().map(|result| result.succeeded)), [5, 5]);
    }
}
