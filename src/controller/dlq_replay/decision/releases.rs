//! The waits for the consumer's pods before a replay is admitted. A running worker pauses by its controls.

use std::ops::ControlFlow::Continue;

use redrive_resources::RetryPipeline;
use redrive_resources::conditions::ReplayReason;

use super::super::facts::ReplayFacts;
use super::super::step::{Decision, end};
use super::before_start::{untouched, wait};

/// Delays the plan, so that it includes the messages that fail until the fix has arrived.
pub(super) fn await_release(facts: &ReplayFacts, pipeline: &RetryPipeline) -> Decision {
    let replay = &facts.replay;
    let Some(wanted) = replay.spec.after_release.as_ref().filter(|_| replay.plan().is_none()) else {
        return Continue(());
    };
    let age =
        replay.metadata.creation_timestamp.as_ref().map(|created| facts.since(created)).unwrap_or_default();
    let ending = |why: &str| untouched(why, replay, facts.capabilities().words);
    if pipeline.spec.consumer_selector.is_none() {
        let why = "spec.afterRelease needs to know the consumer's pods: set consumerSelector in the pipeline";
        // The pipeline may be edited in the same commit.
        return match age < facts.settings.patience {
            true => wait(ReplayReason::Planning, why),
            false => end((ReplayReason::PreflightFailed, ending(why))),
        };
    }
    let (image, limit) = (&wanted.image, wanted.time_limit());
    match wanted.why_missing(pipeline) {
        None => Continue(()),
        Some(why) if age < limit.to_std() => wait(
            ReplayReason::Scheduled,
            format!(
                "the replay waits until every consumer has {image}, for at most {limit} from its creation: {why}"
            ),
        ),
        Some(why) => {
            let text =
                format!("{image} has not reached every consumer within {limit} ({why}): create a new replay");
            end((ReplayReason::DeadlineExceeded, ending(&text)))
        }
    }
}

/// A paused replay shows its own reason.
pub(super) fn await_rollout(facts: &ReplayFacts, pipeline: &RetryPipeline) -> Decision {
    let spec = &facts.replay.spec;
    match spec.wait_for_rollout(pipeline).filter(|_| !spec.suspend) {
        Some(why) => wait(ReplayReason::Scheduled, why),
        None => Continue(()),
    }
}
