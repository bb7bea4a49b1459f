//! How a run ended, as the status reports it.

use crate::api::conditions::{ReplayReason, now, shortened};
use crate::api::{DlqReplay, ProgressOutcome};
use crate::replay::outcome::{Counts, ReplayOutcome};
use crate::replay_worker::orders::OrderedEnd;

/// The outcome of a run that was ended by an order.
pub(super) fn ordered_outcome(requested_end: &OrderedEnd) -> ProgressOutcome {
    outcome(requested_end.reason, &requested_end.why)
}

pub(super) fn outcome(reason: ReplayReason, message: &str) -> ProgressOutcome {
    ProgressOutcome { result: reason, message: shortened(message), finished: now() }
}

/// The outcome of a run that has ended by itself.
pub(super) fn outcome_of(
    ended: ReplayOutcome,
    requested_end: Option<OrderedEnd>,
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
            |one| ordered_outcome(&one),
        ),
        ReplayOutcome::Stopped(why) => outcome(ReplayReason::Stopped, &why),
        ReplayOutcome::Unroutable => outcome(
            ReplayReason::Unroutable,
            "the target routed messages to no queue, so they stayed: bind a queue for them, or choose another target in a new replay",
        ),
        ReplayOutcome::ScanLimitReached => {
            let limit = replay.spec.select.as_ref().and_then(|select| select.scan_limit).unwrap_or(1_000_000);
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

/// The outcome of a run that has reached its end, and can't prove that it has moved all messages that are gone.
pub(super) fn after_crash(counts: &Counts) -> ProgressOutcome {
    let text = format!(
        "{} messages were moved; {} more left the queue while a worker was interrupted, and only the audit records \
         show whether it moved them",
        counts.replayed, counts.uncounted
    );
    outcome(ReplayReason::Completed, &text)
}
