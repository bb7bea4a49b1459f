//! The steps that a decision can ask for.

use std::ops::ControlFlow;
use std::time::Duration;

use redrive_resources::conditions::ReplayReason;
use redrive_worker::plan::NewPlan;

use super::approval::Allowance;
use super::conditions::ReplayConditionUpdate;

/// The next step of a replay.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum ReplayStep {
    AddFinalizer,
    /// Claims the pipeline's turn.
    TakeTurn,
    /// Plans in the background, and sets the conditions.
    Plan(ReplayConditionUpdate),
    /// Stores the fingerprints, and then writes the plan to the status.
    SavePlan(Box<NewPlan>),
    /// Removes the plan from the status, so that the replay is planned again.
    DropPlan,
    /// Sets the conditions and gives up a claim to the turn. Decides again after this time, or on the next change.
    Wait(ReplayConditionUpdate, Option<Duration>),
    /// Records that the request has no approval, now that the admission policies are in force again.
    Reverify,
    /// Lets the replay move messages.
    Admit(Allowance),
    /// Sets the annotation by which a copy from a backup is detected.
    MarkAsRun,
    /// Starts a worker if there is none, and sets the conditions.
    RunWorker(ReplayConditionUpdate),
    /// Takes over an orphaned run, with the new value of `status.operatorKills`.
    AdoptRun(i64),
    /// Pauses the replay until its spec changes.
    PauseUntilEdit(ReplayConditionUpdate),
    /// Ends the pause of `PauseUntilEdit`.
    Resume,
    StopWorker,
    /// Sets the conditions, and stops the worker. The next decision starts another one.
    ReplaceWorker(ReplayConditionUpdate),
    /// Writes the summary.
    End(ReplayConditionUpdate),
    /// Records the replay, stops the worker and removes the finalizer.
    CleanUp,
    /// Records a replay that an earlier version has finished, or that has ended without a worker, and marks it as run.
    Remember,
    /// Records a rejected request, whose plan recovery needs until the deletion. Decides again after this time, or on the
    /// next change.
    KeepPlan(Option<Duration>),
    Delete,
    /// Writes nothing. Decides again after this time, or on the next change.
    Idle(Option<Duration>),
}

/// The result of a check: `Break` with the step to take, or `Continue` with a value for later checks.
pub(super) type Decision<T = ()> = ControlFlow<ReplayStep, T>;

/// Breaks with the step if the condition is true.
pub(super) fn step_if(condition: bool, step: ReplayStep) -> Decision {
    if condition { ControlFlow::Break(step) } else { ControlFlow::Continue(()) }
}

/// Ends the replay.
pub(super) fn end<T>((reason, text): (ReplayReason, impl Into<String>)) -> Decision<T> {
    ControlFlow::Break(ReplayStep::End(ReplayConditionUpdate::ended(reason, text)))
}

/// Breaks with the step `End` if there is a refusal.
pub(super) fn end_if(refusal: Option<(ReplayReason, impl Into<String>)>) -> Decision {
    refusal.map_or(ControlFlow::Continue(()), end)
}
