//! The state machine of a replay: a pure function from its facts to the next step.

mod after_end;
mod before_start;
mod releases;
mod running;
#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::ops::ControlFlow::Break;

pub(super) use before_start::current_plan;

use super::facts::ReplayFacts;
use super::step::{Decision, ReplayStep, step_if};
use super::{finalizer, finished_replays};

/// Decides the next step. The checks run in order, and the first one that requires a step returns it.
pub(super) fn decide(facts: &ReplayFacts) -> Decision<Infallible> {
    let replay = &facts.replay;
    let Some(summary) = replay.summary() else {
        running::end_if_deleted(facts)?;
        step_if(!finalizer::has(replay), ReplayStep::AddFinalizer)?;

        if replay.admission().is_none() {
            before_start::end_if_cancelled_or_copied(facts)?;
            before_start::end_if_plan_has_expired(facts)?;
            let pipeline = before_start::await_pipeline(facts)?;
            before_start::end_if_refused(facts, pipeline)?;
            releases::await_release(facts, pipeline)?;
            let plan = before_start::await_plan(facts, pipeline)?;
            before_start::end_if_plan_decides(facts, pipeline, plan)?;
            before_start::end_if_nothing_is_selected(facts, pipeline, plan)?;
            let allowance = before_start::await_approval(facts, pipeline, plan)?;
            releases::await_rollout(facts, pipeline)?;
            before_start::await_start(facts, allowance)?;
            before_start::plan_again_unless_reviewed(facts, plan)?;
            return Break(ReplayStep::Admit(allowance));
        }

        // Earlier versions of Redrive admit a replay without the mark.
        step_if(!finished_replays::is_marked(replay), ReplayStep::MarkAsRun)?;
        running::end_with_outcome(replay)?;
        running::end_if_access_is_lost(facts)?;
        running::await_edit_after_kills(facts)?;
        return Break(running::follow_worker(facts));
    };

    after_end::clean_up(replay)?;
    after_end::update_metadata(replay, summary)?;
    Break(after_end::expire(facts, summary))
}
