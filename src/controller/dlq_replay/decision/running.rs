//! The decisions about a replay that may have a worker.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use redrive_replay::run::ReplayStage;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayOperation};

use super::super::conditions::{ReplayConditionUpdate, ReplayPhase};
use super::super::facts::ReplayFacts;
use super::super::finalizer;
use super::super::step::{Decision, ReplayStep, end, end_if, step_if};
use crate::kubernetes::replay::WorkerState;
use crate::kubernetes::replay::heartbeat::{MAX_SILENCE, silence};

/// The interval between checks of a worker that ends by itself.
const ENDING_RECHECK: Duration = Duration::from_secs(1);

/// The interval between checks of a replay that is paused without a worker.
const PAUSED_RECHECK: Duration = Duration::from_secs(30);

/// The time in which the worker of a deleted replay may report its outcome. Then the operator stops the worker and uses
/// the counts of the last checkpoint.
const GRACE_PERIOD: Duration = Duration::from_secs(20);

/// The time after which a cancelled replay ends with the counts of its last report. It is enough to replace a silent worker
/// by one that can count.
const CANCELLATION_TIMEOUT: Duration = Duration::from_secs(180);

/// Ends a deleted replay. A running worker notices the deletion itself, and first gets time to settle its messages.
pub(super) fn end_if_deleted(facts: &ReplayFacts) -> Decision {
    let replay = &facts.replay;
    let Some(deleted) = &replay.metadata.deletion_timestamp else { return Continue(()) };
    step_if(!finalizer::has(replay), ReplayStep::Idle(None))?;
    end_with_outcome(replay)?;
    let may_report = facts.worker.is_running() && facts.since(deleted) < GRACE_PERIOD;
    step_if(may_report, ReplayStep::Idle(Some(ENDING_RECHECK)))?;
    stop_and_end(facts, ReplayReason::Cancelled, "the replay was deleted")
}

/// The outcome that the worker has reported takes precedence over every other end.
pub(super) fn end_with_outcome(replay: &DlqReplay) -> Decision {
    let outcome = replay.status.as_ref().and_then(|status| status.progress.as_ref()?.outcome.as_ref());
    let judged = outcome.map(|outcome| replay.judge(outcome.clone()));
    end_if(judged.map(|outcome| (outcome.result, outcome.message)))
}

/// Ends a replay whose target is no longer granted, or whose pipeline was deleted: the pipeline defines the connection
/// to the broker.
pub(super) fn end_if_access_is_lost(facts: &ReplayFacts) -> Decision {
    if let Some(why) = &facts.beyond_grants {
        return stop_and_end(facts, ReplayReason::Stopped, why);
    }
    if facts.pipeline.is_some() {
        return Continue(());
    }
    // A running worker notices the pipeline's deletion itself.
    step_if(facts.worker.is_running(), ReplayStep::Wait(progress(facts), Some(ENDING_RECHECK)))?;
    stop_and_end(facts, ReplayReason::Failed, "the pipeline was deleted")
}

/// The worker stops first, so that the summary includes its last messages.
fn stop_and_end(facts: &ReplayFacts, reason: ReplayReason, text: &str) -> Decision {
    step_if(facts.worker.exists(), ReplayStep::StopWorker)?;
    end((reason, text))
}

/// Starts no further worker after two were killed, until the spec changes or the deadline passes.
pub(super) fn await_edit_after_kills(facts: &ReplayFacts) -> Decision {
    let replay = &facts.replay;
    let Some(killed) = replay.status.as_ref().and_then(|status| status.killed_generation) else {
        return Continue(());
    };
    step_if(facts.worker.exists(), ReplayStep::StopWorker)?;
    // `spec.cancel` starts a worker too: only a worker can count the messages that the killed one has moved.
    step_if(Some(killed) != replay.metadata.generation, ReplayStep::Resume)?;
    let is_overdue =
        replay.admission().is_some_and(|start| facts.since(&start.time) >= replay.deadline().to_std());
    let text = format!(
        "the deadline has passed: create a new replay for the remaining {}",
        facts.capabilities().words.messages
    );
    end_if(is_overdue.then_some((ReplayReason::DeadlineExceeded, text)))?;
    Break(ReplayStep::Idle(Some(PAUSED_RECHECK)))
}

/// Keeps a worker running, and shows its state in the conditions.
pub(super) fn follow_worker(facts: &ReplayFacts) -> ReplayStep {
    let words = facts.capabilities().words;
    let replay = &facts.replay;
    let ended = |reason, text: &str| ReplayStep::End(ReplayConditionUpdate::ended(reason, text));
    match &facts.worker {
        _ if is_cancellation_overdue(facts) => {
            let why = "no worker has answered, so the counts are those of the last report";
            ended(ReplayReason::Cancelled, &format!("{}; {why}", replay.cancellation()))
        }
        WorkerState::Silent => ReplayStep::ReplaceWorker(without_report()),
        WorkerState::Outdated => ReplayStep::ReplaceWorker(ReplayConditionUpdate::starting()),
        WorkerState::Absent | WorkerState::Stopping | WorkerState::Working => {
            ReplayStep::RunWorker(progress(facts))
        }
        WorkerState::Orphaned => {
            let kills = replay.status.as_ref().and_then(|status| status.operator_kills);
            ReplayStep::AdoptRun(kills.unwrap_or(0) + 1)
        }
        WorkerState::Restarted(why) => {
            let ReplayConditionUpdate { phase, reason, message, .. } = progress(facts);
            let text = format!("a replay worker was killed ({why}), and another one continues: {message}");
            ReplayStep::RunWorker(ReplayConditionUpdate::new(phase, reason, text))
        }
        // No worker is available to perform the cancellation.
        WorkerState::NotStarted(_) | WorkerState::KilledTwice(_) if replay.spec.cancel => {
            ended(ReplayReason::Cancelled, &replay.cancellation())
        }
        WorkerState::NotStarted(why) => {
            ReplayStep::RunWorker(ReplayConditionUpdate::paused(format!("the worker can't start: {why}")))
        }
        WorkerState::KilledTwice(why) => ReplayStep::PauseUntilEdit(ReplayConditionUpdate::paused(format!(
            "the replay worker was killed twice ({why}), and each restart can duplicate {}: remove the cause, \
             then suspend and resume the replay",
            words.messages
        ))),
        WorkerState::Overdue => ended(
            ReplayReason::DeadlineExceeded,
            &format!(
                "the replay worker ran ten minutes longer than spec.deadline: create a new replay for the remaining {}",
                words.messages
            ),
        ),
        WorkerState::Failed(why) => ended(ReplayReason::Failed, why),
    }
}

/// Heartbeats don't delay this, because a worker that is stuck can still send them.
fn is_cancellation_overdue(facts: &ReplayFacts) -> bool {
    let replay = &facts.replay;
    let status =
        replay.status.as_ref().filter(|status| status.observed_generation == replay.metadata.generation);
    let change = status.and_then(|status| status.changes.last());
    replay.spec.cancel && change.is_some_and(|change| facts.since(&change.time) > CANCELLATION_TIMEOUT)
}

fn without_report() -> ReplayConditionUpdate {
    ReplayConditionUpdate::paused("the worker has stopped reporting: waiting for its replacement")
}

/// The conditions that follow from the worker's last report, unless that is too old.
fn progress(facts: &ReplayFacts) -> ReplayConditionUpdate {
    let words = facts.capabilities().words;
    let replay = &facts.replay;
    if silence(replay, facts.now) > MAX_SILENCE {
        return without_report();
    }
    let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
    let message = progress.and_then(|progress| progress.message.as_deref());
    let moving = |reason, text| ReplayConditionUpdate::new(ReplayPhase::Moving, reason, text);
    let running = match replay.spec.operation() {
        ReplayOperation::Replay => format!("{} move", words.messages),
        ReplayOperation::SetAside => format!("{} are being set aside", words.messages),
        ReplayOperation::Undo => format!("{} are being restored", words.messages),
        ReplayOperation::Discard if facts.has_ledger() => {
            format!("{} are being discarded, which erases nothing", words.messages)
        }
        ReplayOperation::Discard => format!("{} are being deleted", words.messages),
    };
    let next_test =
        progress.and_then(|progress| progress.next_test.as_ref()).filter(|_| !replay.spec.suspend);
    let next_test =
        next_test.map(|time| format!("; the next test is at {}, or when you resume the replay", time.0));
    match replay.stage().unwrap_or_default() {
        ReplayStage::Connecting => ReplayConditionUpdate::starting(),
        ReplayStage::Moving | ReplayStage::AwaitingConsumers | ReplayStage::AwaitingResults => {
            moving(ReplayReason::Running, message.unwrap_or(&running))
        }
        ReplayStage::Testing { .. } => moving(
            ReplayReason::Canary,
            message.unwrap_or(&format!(
                "a few test {messages} show whether {messages} still fail",
                messages = words.messages
            )),
        ),
        ReplayStage::Paused { .. } => ReplayConditionUpdate::paused(
            message.unwrap_or_default().to_owned() + &next_test.unwrap_or_default(),
        ),
    }
}
