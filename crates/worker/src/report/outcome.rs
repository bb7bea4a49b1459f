//! How a run ended, as the status reports it.

use redrive_dead_letter::words::BrokerWords;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::plan::preflight::STAYING_FINDINGS;
use redrive_replay::settings::ReplayTarget;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{ProgressOutcome, ReplayOperation, ReplayProgress, StayReason};
use redrive_topology::finding_code::FindingCode;

use crate::plan::WorkerPlan;
use crate::store::RequestedEnd;

/// What is known about planned messages that a leased queue has not delivered.
const NOT_FOUND: &str = "were not found (hidden or taken by another reader, or expired)";

const BLOCKED_IN_GROUP: &str =
    "stayed (they can't be edited or sent, or follow a message of their group that stays)";

/// No read shows where a group ends, so a run that ends early can't tell whether it has split one.
const MAY_BE_SPLIT: &str =
    "a group may be split: its rest is then still in the queue, ahead of any messages that fail again";

/// Repeats the warning about identical messages for an automatic replay, because no user reviews its plan.
pub(crate) fn with_unreviewed_warning(ended: ProgressOutcome, plan: &WorkerPlan) -> ProgressOutcome {
    let warning = plan.run.criteria.recovery.as_ref().and(plan.shown.finding(FindingCode::CollidingIds));
    warning.into_iter().fold(ended, ProgressOutcome::with)
}

/// The outcome without its counts.
pub(crate) fn outcome_of(
    ended: ReplayOutcome,
    requested_end: Option<RequestedEnd>,
    plan: &WorkerPlan,
) -> ProgressOutcome {
    let words = plan.broker.capabilities().words;
    let noun = ReplayOperation::of(&plan.run).noun();
    let moved = ReplayOperation::of(&plan.run).participle(words);
    match ended {
        ReplayOutcome::Completed => match plan.limit().filter(|limit| plan.shown.movable() > *limit) {
            Some(limit) => ProgressOutcome::new(
                ReplayReason::Completed,
                &format!("selected {} were {moved} up to the limit of {limit}", words.messages),
            ),
            None => ProgressOutcome::new(
                ReplayReason::Completed,
                &format!("every selected {} was {moved}", words.message),
            ),
        },
        ReplayOutcome::CompletedWithFailures => {
            ProgressOutcome::new(ReplayReason::CompletedWithFailures, &format!("the {noun} is incomplete"))
        }
        ReplayOutcome::Cancelled => requested_end.map_or_else(
            || ProgressOutcome::new(ReplayReason::Cancelled, &format!("the {noun} was cancelled")),
            |end| end.to_outcome(),
        ),
        ReplayOutcome::Stopped(why) => ProgressOutcome::new(ReplayReason::Stopped, &why),
        ReplayOutcome::Unroutable => refused_by_target(plan),
        ReplayOutcome::ScanLimitReached => scan_limit_reached(plan.run.limits.scan, plan.run.names, words),
        ReplayOutcome::DeadlineExceeded => deadline_exceeded(plan.run.names, words),
        ReplayOutcome::Failed(why) => ProgressOutcome::new(ReplayReason::Failed, &why),
    }
}

fn refused_by_target(plan: &WorkerPlan) -> ProgressOutcome {
    match plan.broker.capabilities().kind.sentences().rejected_by_target {
        Some(why) => ProgressOutcome::new(ReplayReason::Stopped, why),
        None if matches!(plan.run.target, ReplayTarget::Queue(_)) => ProgressOutcome::new(
            ReplayReason::Unroutable,
            "a target queue or its binding was deleted: declare it again, then create a new replay",
        ),
        None => ProgressOutcome::new(
            ReplayReason::Unroutable,
            "the target routed messages to no queue, so they stayed: bind a queue for them, or choose another target in a new replay",
        ),
    }
}

fn scan_limit_reached(limit: u64, names: SettingNames, words: BrokerWords) -> ProgressOutcome {
    let setting = names.name(NamedSetting::SCAN_LIMIT);
    let text = format!("{limit} {} were read: raise {setting} in a new replay to read more", words.messages);
    ProgressOutcome::new(ReplayReason::ScanLimitReached, &text)
}

fn deadline_exceeded(names: SettingNames, words: BrokerWords) -> ProgressOutcome {
    let setting = names.full_name(NamedSetting::DEADLINE);
    let text = format!("{setting} has passed: create a new replay for the remaining {}", words.messages);
    ProgressOutcome::new(ReplayReason::DeadlineExceeded, &text)
}

/// Adds the counts to the outcome of a run that has begun, and has ended early.
pub(crate) fn with_counts(
    ended: ProgressOutcome,
    plan: &WorkerPlan,
    progress: &ReplayProgress,
) -> ProgressOutcome {
    // Only the replay guard has counted the returns in a leased queue.
    let bound = if is_leased(plan) { "at least " } else { "" };
    let returned = progress
        .returned
        .map(|count| format!("; {bound}{count} had failed again by then"))
        .unwrap_or_default();
    if progress.checkpoint().fence.is_none() {
        return ended;
    }
    let ended = ended.with(&(counts(plan, progress) + &returned));
    let has_moved = progress.moved() + progress.checkpoint().under_way > 0;
    if plan.shown.moves_groups() && has_moved { ended.with(MAY_BE_SPLIT) } else { ended }
}

/// The outcome of a run that has reached its fence or its limit.
pub(crate) fn at_end(
    ended: ReplayOutcome,
    plan: &WorkerPlan,
    progress: &mut ReplayProgress,
) -> ProgressOutcome {
    if is_leased(plan) && plan.shown.exact.is_none() {
        return with_staying(at_end_of_groups(&ended, plan, progress), plan);
    }
    let shortfall = plan.total() - progress.moved() - progress.uncounted.unwrap_or_default();
    let refused = progress.failed + progress.skipped;
    // The engine also reports missing messages that were never planned. After a crash it may have noticed a purge.
    let has_failures = ended != ReplayOutcome::Completed && (progress.uncounted.is_some() || refused > 0);
    if plan.shown.exact.is_none() {
        // If the selection may differ from the plan's, or a crash has used up the limit, only a shorter queue proves a loss.
        let is_uncertain = plan.shown.cut_off.is_none()
            || progress.max_duplicates() > 0
            || plan.shown.keys.is_some() && !plan.run.outdated.selects_all();
        let shrunk = progress
            .checkpoint()
            .fence
            .as_ref()
            .map_or(0, |fence| (plan.shown.in_queue - fence.count).max(0));
        let proven = if is_uncertain { shrunk + progress.disappeared.unwrap_or_default() } else { i64::MAX };
        progress.disappeared = Some((shortfall - refused).min(proven)).filter(|count| *count > 0);
    }
    let is_plain = progress.gone() == progress.replayed
        && progress.stayed_because.iter().all(|stayed| stayed.reason == StayReason::AboveLimit);
    // An approval or a budget covers only the movable messages, so the run can reach its limit before it meets the others.
    let is_partly_movable =
        plan.shown.movable() < plan.shown.matching && plan.total() >= plan.shown.movable();
    let has_failures = has_failures || is_partly_movable && progress.moved() < plan.shown.matching;
    let reached =
        match has_failures || shortfall > 0 || progress.uncounted.and(progress.disappeared).is_some() {
            true => ProgressOutcome::new(ReplayReason::CompletedWithFailures, &counts(plan, progress)),
            false if is_plain => outcome_of(ReplayOutcome::Completed, None, plan),
            false => ProgressOutcome::new(ReplayReason::Completed, &counts(plan, progress)),
        };
    with_staying(reached, plan)
}

fn is_leased(plan: &WorkerPlan) -> bool {
    plan.broker.capabilities().has_leased_reads
}

/// As [`at_end`] for whole groups, of which the plan has seen only the first messages.
fn at_end_of_groups(ended: &ReplayOutcome, plan: &WorkerPlan, progress: &ReplayProgress) -> ProgressOutcome {
    let possibly_moved = progress.moved() + progress.checkpoint().under_way;
    let refused = progress.failed + progress.skipped;
    let missing = plan.total() - possibly_moved - refused;
    let counts = counts(plan, progress);
    let failed = ProgressOutcome::new(ReplayReason::CompletedWithFailures, &counts);
    if missing > 0 {
        failed.with(&format!("at least {missing} {NOT_FOUND}"))
    } else if *ended != ReplayOutcome::Completed {
        failed.with("more messages of the selected groups may be in the queue")
    } else if let Some(limit) = plan.limit().filter(|limit| possibly_moved >= *limit) {
        ProgressOutcome::new(ReplayReason::Completed, &counts)
            .with(&format!("the groups have moved up to the limit of {limit}; {MAY_BE_SPLIT}"))
    } else {
        ProgressOutcome::new(ReplayReason::Completed, &counts)
    }
}

fn with_staying(reached: ProgressOutcome, plan: &WorkerPlan) -> ProgressOutcome {
    STAYING_FINDINGS
        .into_iter()
        .filter_map(|check| plan.shown.finding(check))
        .fold(reached, ProgressOutcome::with)
}

/// The results of the planned messages, with one clause for each result.
fn counts(plan: &WorkerPlan, progress: &ReplayProgress) -> String {
    let words = plan.broker.capabilities().words;
    let moved = ReplayOperation::of(&plan.run).participle(words);
    let planned = plan.shown.exact.as_ref().map_or(plan.shown.matching, |exact| exact.messages);
    let stayed = progress.stayed_because.iter().map(|one| match one.reason {
        StayReason::Unchecked if is_leased(plan) => (one.count, NOT_FOUND.to_owned()),
        StayReason::Unmovable if plan.shown.moves_groups() => (one.count, BLOCKED_IN_GROUP.to_owned()),
        reason => (one.count, format!("stayed ({})", reason.explanation(words))),
    });
    let unexplained = if progress.stayed_because.is_empty() { progress.failed + progress.skipped } else { 0 };
    let has_ledger = plan.broker.capabilities().has_ledger;
    let removed = if has_ledger {
        "expired or been taken by another replay"
    } else if is_leased(plan) {
        "been hidden or taken by another reader"
    } else {
        "been purged or taken by another reader"
    };
    let interrupted = format!(
        "more may have been {moved} while a worker was interrupted, or may have {removed}: the worker's log or the audit stream shows which"
    );
    let gone = match has_ledger {
        true => "were taken by another replay or discard, or have expired",
        false => &format!("no longer {}", words.in_queue),
    };
    let others = [
        (unexplained, "stayed".to_owned()),
        (progress.quarantined, "went to the quarantine replay-limit".to_owned()),
        (progress.disappeared.unwrap_or_default(), gone.to_owned()),
        (progress.uncounted.unwrap_or_default(), interrupted),
    ];
    let clauses = stayed.chain(others).filter(|(count, _)| *count > 0);
    let replayed = progress.replayed;
    let first = match progress.checkpoint().under_way {
        _ if !plan.shown.moves_groups() => {
            format!("{replayed} of {planned} planned {} were {moved}", words.messages)
        }
        0 => format!("{replayed} {} of the selected groups were {moved}", words.messages),
        more => format!(
            "{replayed} {} of the selected groups were {moved}, and up to {more} more while a worker was interrupted",
            words.messages
        ),
    };
    clauses.fold(first, |text, (count, clause)| format!("{text}; {count} {clause}")) + unread_in_groups(plan)
}

fn unread_in_groups(plan: &WorkerPlan) -> &'static str {
    let criteria = &plan.run.criteria;
    let selects_content =
        criteria.expression.is_some() || !criteria.causes.is_empty() || !criteria.headers.is_empty();
    match plan.shown.moves_groups() && selects_content {
        true => "; a message that stays in its group can hide further matches",
        false => "",
    }
}

#[cfg(test)]
mod tests {
    use redrive_replay::settings::setting_names::assert_names_no_field;

    use super::*;

    #[test]
    fn result_with_flags_names_no_field() {
        assert_names_no_field(&scan_limit_reached(10, SettingNames::Flags, BrokerWords::COMMON).message);
        assert_names_no_field(&deadline_exceeded(SettingNames::Flags, BrokerWords::COMMON).message);
    }
}
