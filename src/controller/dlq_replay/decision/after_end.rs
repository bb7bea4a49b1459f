//! The decisions about a replay that has a summary.

use super::super::finished_replays::{counts_as_run, is_marked};
use std::time::Duration;

use redrive_resources::{DlqReplay, ReplaySummary};

use super::super::conditions::ReplayConditionUpdate;
use super::super::facts::ReplayFacts;
use super::super::finalizer;
use super::super::step::{Decision, ReplayStep, step_if};

/// Records the replay and removes its worker, while the finalizer still prevents the deletion. A rejected request keeps
/// its plan and its finalizer until it is deleted.
pub(super) fn clean_up(replay: &DlqReplay) -> Decision {
    let is_deleted = replay.metadata.deletion_timestamp.is_some();
    let keeps_plan = replay.is_rejected() && !is_deleted;
    step_if(finalizer::has(replay) && !keeps_plan, ReplayStep::CleanUp)?;
    step_if(is_deleted, ReplayStep::Idle(None))
}

/// Marks a replay that has ended without a worker, and writes `observedGeneration` after an edit.
pub(super) fn update_metadata(replay: &DlqReplay, summary: &ReplaySummary) -> Decision {
    let has_run = counts_as_run(replay) && (replay.admission().is_some() || !replay.spec.cancel);
    step_if(has_run && !is_marked(replay), ReplayStep::Remember)?;
    let observed = replay.status.as_ref().and_then(|status| status.observed_generation);
    let update = ReplayConditionUpdate::ended(summary.result, &summary.message);
    step_if(observed != replay.metadata.generation, ReplayStep::Wait(update, Some(Duration::ZERO)))
}

/// Deletes the replay once `spec.ttlAfterFinished` has passed.
pub(super) fn expire(facts: &ReplayFacts, summary: &ReplaySummary) -> ReplayStep {
    let ttl = facts.replay.spec.ttl_after_finished;
    match ttl.map(|ttl| ttl.to_std().saturating_sub(facts.since(&summary.finished))) {
        Some(Duration::ZERO) => ReplayStep::Delete,
        left if facts.replay.is_rejected() => ReplayStep::KeepPlan(left),
        left => ReplayStep::Idle(left),
    }
}
