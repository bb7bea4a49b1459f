//! How a run ended, as the status reports it.

use crate::api::conditions::{ReplayReason, now, shortened};
use crate::api::{DlqReplay, ProgressOutcome, ReplayProgress, RetryPipeline, Time};
use crate::replay::outcome::{Counts, ReplayOutcome};
use crate::replay::plan::preflight::STAYING_CHECKS;
use crate::replay_worker::controls::RequestedEnd;

/// The outcome of a run that was ended by an edit or a deletion.
pub(super) fn requested_outcome(requested_end: &RequestedEnd) -> ProgressOutcome {
    outcome(requested_end.reason, &requested_end.why)
}

pub(super) fn outcome(reason: ReplayReason, message: &str) -> ProgressOutcome {
    ProgressOutcome { result: reason, message: shortened(message), finished: now() }
}

/// The outcome of a run that has ended by itself.
pub(super) fn outcome_of(
    ended: ReplayOutcome,
    requested_end: Option<RequestedEnd>,
    replay: &DlqReplay,
) -> ProgressOutcome {
    match ended {
        ReplayOutcome::Completed => {
            match replay.message_limit().filter(|limit| replay.planned_matches() > Some(*limit)) {
                Some(limit) => outcome(
                    ReplayReason::Completed,
                    &format!("selected messages were moved up to the limit of {limit}"),
                ),
                None => outcome(ReplayReason::Completed, "every selected message was moved"),
            }
        }
        ReplayOutcome::CompletedWithFailures => outcome(
            ReplayReason::CompletedWithFailures,
            "the replay has ended, but some messages stayed in the queue or disappeared from it: status.progress counts them",
        ),
        ReplayOutcome::Cancelled => requested_end.map_or_else(
            || outcome(ReplayReason::Cancelled, "the replay was cancelled"),
            |one| requested_outcome(&one),
        ),
        ReplayOutcome::Stopped(why) => outcome(ReplayReason::Stopped, &why),
        ReplayOutcome::Unroutable => outcome(
            ReplayReason::Unroutable,
            "the target routed messages to no queue, so they stayed: bind a queue for them, or choose another target in a new replay",
        ),
        ReplayOutcome::ScanLimitReached => {
            let limit = replay.spec.scan_limit();
            let text =
                format!("{limit} messages were read: raise select.scanLimit in a new replay to read more");
            outcome(ReplayReason::ScanLimitReached, &text)
        }
        ReplayOutcome::DeadlineExceeded => outcome(
            ReplayReason::DeadlineExceeded,
            "spec.deadline has passed: create a new replay for the remaining messages",
        ),
        ReplayOutcome::Failed(why) => outcome(ReplayReason::Failed, &why),
    }
}

/// The outcome of a run that has reached its fence or its limit, with the messages that it has not moved itself.
pub(super) fn at_end(
    ended: ReplayOutcome,
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    counts: &Counts,
    progress: &mut ReplayProgress,
) -> ProgressOutcome {
    let is_complete = ended == ReplayOutcome::Completed;
    let mut reached = after_crash(&ended, counts, replay.message_limit())
        .or_else(|| {
            if is_complete {
                after_shrinking(replay, pipeline, progress)
            } else {
                after_pause(replay, pipeline, progress)
            }
        })
        .unwrap_or_else(|| outcome_of(ended, None, replay));
    for why in STAYING_CHECKS.into_iter().filter_map(|check| replay.finding(check)) {
        reached.message = shortened(format!("{}; {why}", reached.message));
    }
    reached
}

/// Messages that other replays of the pipeline have moved out of the same queue since a time.
fn moved_by_others(replay: &DlqReplay, pipeline: &RetryPipeline, since: &Time) -> i64 {
    let records = pipeline.status.iter().flat_map(|status| &status.replays);
    let from = replay.spec.queue_hash();
    records.filter(|record| record.finished > *since && record.from == from).map(|record| record.moved).sum()
}

fn completed_by_others(progress: &ReplayProgress) -> ProgressOutcome {
    let text =
        format!("{} messages were moved; other replays have moved the rest of the plan", progress.replayed);
    outcome(ReplayReason::Completed, &text)
}

/// Messages that other replays have moved during a pause have not disappeared.
fn after_pause(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    progress: &mut ReplayProgress,
) -> Option<ProgressOutcome> {
    let disappeared =
        progress.disappeared? - moved_by_others(replay, pipeline, &progress.fence.as_ref()?.time);
    progress.disappeared = (disappeared > 0).then_some(disappeared);
    // A message whose confirm has timed out is still in the queue, and counts only as a possible duplicate.
    let may_have_stayed = progress.failed + progress.skipped + progress.duplicates_possible > 0;
    (disappeared <= 0 && !may_have_stayed).then(|| completed_by_others(progress))
}

/// Corrects a completed run that has moved less than its plan selects, because the queue had shrunk before its start.
/// Unless other replays have moved the difference, it has disappeared.
fn after_shrinking(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    progress: &mut ReplayProgress,
) -> Option<ProgressOutcome> {
    let plan = replay.status.as_ref()?.plan.as_ref()?;
    let expected = plan.matching.min(replay.message_limit().unwrap_or(i64::MAX));
    let missing = (expected - progress.gone()).min(plan.in_queue - progress.fence.as_ref()?.count);
    if missing <= 0 {
        return None;
    }
    let by_others = moved_by_others(replay, pipeline, &plan.made);
    if by_others >= missing {
        return Some(completed_by_others(progress));
    }
    let moved = format!("{} messages were moved", progress.replayed);
    let disappeared = missing - by_others;
    progress.disappeared = Some(disappeared);
    let text =
        format!("{moved}; {disappeared} more of the plan had disappeared from the queue before the start");
    Some(outcome(ReplayReason::CompletedWithFailures, &text))
}

/// The outcome of a run that has reached its end, if an interrupted worker has left it unable to say that all have moved.
fn after_crash(ended: &ReplayOutcome, counts: &Counts, limit: Option<i64>) -> Option<ProgressOutcome> {
    let (reason, failures) = match ended {
        ReplayOutcome::Completed => (ReplayReason::Completed, ""),
        ReplayOutcome::CompletedWithFailures if counts.uncounted > 0 => (
            ReplayReason::CompletedWithFailures,
            "some messages stayed in the queue, or may have been purged: ",
        ),
        _ => return None,
    };
    let moved = i64::try_from(counts.replayed + counts.quarantined).unwrap_or(i64::MAX);
    let caveat = if counts.uncounted > 0 {
        format!(
            "{} more left the queue while a worker was interrupted, and only the audit records show whether it \
             moved them",
            counts.uncounted
        )
    } else {
        let limit = limit.filter(|limit| counts.duplicates_possible > 0 && moved < *limit)?;
        format!("messages that an interrupted worker may have moved count against the limit of {limit}")
    };
    Some(outcome(reason, &format!("{failures}{} messages were moved; {caveat}", counts.replayed)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_that_a_killed_worker_has_used_up_is_not_reported_as_reached() {
        let after_crash = |counts: &Counts, limit| after_crash(&ReplayOutcome::Completed, counts, limit);
        let killed = Counts { replayed: 3, duplicates_possible: 17, ..Counts::default() };
        assert!(
            after_crash(&killed, Some(20))
                .unwrap()
                .message
                .starts_with("3 messages were moved; messages that")
        );
        assert!(after_crash(&killed, Some(3)).is_none());
        assert!(after_crash(&killed, None).is_none());
        assert!(after_crash(&Counts::default(), Some(20)).is_none());
    }
}
