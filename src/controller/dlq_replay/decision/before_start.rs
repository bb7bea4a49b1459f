//! The decisions before a replay is admitted: checks, plan, approval, and the wait for its turn.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use kube::ResourceExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::preflight::STAYING_FINDINGS;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::field_phrase::FieldPhrase;
use redrive_resources::{
    AdmittedBy, DlqReplay, ProgressOutcome, ReplayFrom, ReplayOperation, ReplayPlan, RetryPipeline, Time,
};
use redrive_topology::finding_code::FindingCode;
use redrive_worker::plan;

use super::super::approval::{self, Allowance, ApprovalState};
use super::super::conditions::ReplayConditionUpdate;
use super::super::facts::ReplayFacts;
use super::super::line::Turn;
use super::super::planning::FailedPlan;
use super::super::refusal;
use super::super::resolve::Unverifiable;
use super::super::step::{Decision, ReplayStep, end, end_if, step_if};
use crate::controller::dlq_replay::finished_replays;

/// The interval between checks of a replay that waits for another object, and between attempts to plan.
const RECHECK: Duration = Duration::from_secs(3);

/// Each check of the queue for the originals connects to the broker.
const ORIGINALS_RECHECK: Duration = Duration::from_secs(10);
/// The interval for a replay that waits for an approval, or behind many other replays.
const LONGEST_RECHECK: Duration = Duration::from_secs(60);

pub(super) fn wait<T>(reason: ReplayReason, text: impl Into<String>) -> Decision<T> {
    Break(ReplayStep::Wait(ReplayConditionUpdate::waiting(reason, text), Some(RECHECK)))
}

pub(super) fn untouched(why: &str, replay: &DlqReplay, words: BrokerWords) -> String {
    format!(
        "{why}; no {messages} were {}",
        replay.spec.operation().participle(words),
        messages = words.messages
    )
}

pub(super) fn end_if_cancelled_or_copied(facts: &ReplayFacts) -> Decision {
    let replay = &facts.replay;
    let words = facts.capabilities().words;
    if replay.spec.cancel {
        let mut text = untouched(&replay.cancellation(), replay, words);
        if replay.is_rejected()
            && facts.pipeline.as_ref().is_some_and(|pipeline| pipeline.spec.recovery.is_some())
        {
            text +=
                &format!("; recovery leaves the planned {} until you delete this request", words.messages);
            text.extend(
                replay
                    .spec
                    .ttl_after_finished
                    .map(|ttl| format!(", or spec.ttlAfterFinished does so after {ttl}")),
            );
        }
        return end((ReplayReason::Cancelled, text));
    }
    let text =
        "this is a copy of a replay that has run, such as from a backup: use another name for a new one";
    end_if(finished_replays::is_copy_of_run(replay).then_some((ReplayReason::AlreadyRun, text)))
}

pub(super) fn end_if_plan_has_expired(facts: &ReplayFacts) -> Decision {
    let text = untouched(
        "the plan has expired, because it was not started in time",
        &facts.replay,
        facts.capabilities().words,
    );
    end_if((time_until_expiry(facts) == Some(Duration::ZERO)).then_some((ReplayReason::Cancelled, text)))
}

fn time_until_expiry(facts: &ReplayFacts) -> Option<Duration> {
    let replay = &facts.replay;
    let plan = replay.plan()?;
    let mut lasts = replay.spec.plan_expires_after.filter(|_| replay.spec.suspend)?.to_std();
    if facts.pipeline.as_ref().is_some_and(|pipeline| involves_approver(facts, pipeline, plan)) {
        lasts = lasts.max(facts.settings.approval_lasts);
    }
    Some(lasts.saturating_sub(facts.since(&plan.made)))
}

fn involves_approver(facts: &ReplayFacts, pipeline: &RetryPipeline, plan: &ReplayPlan) -> bool {
    facts.replay.spec.approval.is_some()
        || matches!(approval::state(facts, pipeline, plan), ApprovalState::Missing(_))
}

/// Waits until the pipeline can be replayed. A replay that was already accepted waits without a time limit.
pub(super) fn await_pipeline<'a>(facts: &'a ReplayFacts) -> Decision<&'a RetryPipeline> {
    let replay = &facts.replay;
    let (reason, text) = match refusal::usable_pipeline(replay, facts.pipeline.as_ref()) {
        Ok(pipeline) => return Continue(pipeline),
        Err(refusal) => refusal,
    };
    let mut patience = facts.settings.patience;
    if let Some(pipeline) = &facts.pipeline {
        if let Some(plan) = current_plan(facts, pipeline) {
            end_if_plan_decides(facts, pipeline, plan)?;
        }
        if is_accepted(replay) {
            return wait(ReplayReason::Scheduled, text);
        }
        // A broker outage pauses a replay up to its deadline, even before it has a plan.
        if refusal::waits_for_broker(pipeline) {
            patience = patience.max(replay.spec.time_limit());
        }
    }
    // The replay and its pipeline may have been created together.
    let age = replay.metadata.creation_timestamp.as_ref().map(|created| facts.since(created));
    match age.unwrap_or_default() < patience {
        true => wait(ReplayReason::Planning, text),
        false => end((reason, text)),
    }
}

fn is_accepted(replay: &DlqReplay) -> bool {
    replay.phase() == Some(ReplayReason::Scheduled)
        || replay.status.as_ref().is_some_and(|status| status.accepted.is_some() || status.plan.is_some())
}

/// Ends a replay that has run before, is invalid, or is forbidden by the pipeline or the broker's grants.
pub(super) fn end_if_refused(facts: &ReplayFacts, pipeline: &RetryPipeline) -> Decision {
    let replay = &facts.replay;
    let has_run = facts.finished.has_run(replay, pipeline);
    end_if(has_run.then(|| (ReplayReason::AlreadyRun, facts.finished.describe_run(replay, pipeline))))?;
    end_if(refusal::recovery(replay, pipeline))?;
    end_if(refusal::policy(replay, pipeline, facts.settings.audit.is_some()))?;
    end_if(facts.beyond_grants.as_ref().map(|text| (ReplayReason::PreflightFailed, text)))
}

/// The plan in the status, unless pace or guard have changed since. An approved plan stays valid, because the API
/// server then accepts only stricter values. A plan that only its requester reviews stays valid too, because a new plan
/// could select other messages.
pub(in super::super) fn current_plan<'a>(
    facts: &'a ReplayFacts,
    pipeline: &RetryPipeline,
) -> Option<&'a ReplayPlan> {
    let replay = &facts.replay;
    let plan = replay.status.as_ref()?.plan.as_ref()?;
    let has_started = |start: &Time| plan.made < *start && start.0 <= facts.now;
    // Messages may have arrived until the start.
    if plan.matching == 0
        && replay.spec.approval.is_none()
        && replay.spec.not_before.as_ref().is_some_and(has_started)
    {
        return None;
    }
    if lacks_fingerprints(replay, plan) {
        return None;
    }
    let is_kept = plan.for_review && !involves_approver(facts, pipeline, plan);
    let settings_hash = || replay.to_settings(pipeline).ok().map(|run| plan::settings_hash(&run));
    (is_kept || replay.approved_since().is_some() || plan.settings_hash == settings_hash()).then_some(plan)
}

/// Whether this is a discard whose plan was made by an earlier version, which recorded no fingerprints.
fn lacks_fingerprints(replay: &DlqReplay, plan: &ReplayPlan) -> bool {
    replay.spec.operation() == ReplayOperation::Discard && plan.operation.is_none()
}

/// Drops the plan of a replay that has waited, so that the replay applies to the queue as it is at the start. A plan
/// that a user has reviewed is kept.
pub(super) fn plan_again_unless_reviewed(facts: &ReplayFacts, plan: &ReplayPlan) -> Decision {
    let is_reviewed = plan.for_review || facts.replay.spec.approval.is_some();
    // For a plan of an earlier version, the worker evaluates the selection at the start anyway.
    let is_released = plan.operation.is_none() && facts.replay.spec.not_before.is_none();
    step_if(!is_reviewed && !is_released && !facts.planning.is_fresh, ReplayStep::DropPlan)
}

/// Plans the replay, unless its status has a current plan.
pub(super) fn await_plan<'a>(facts: &'a ReplayFacts, pipeline: &RetryPipeline) -> Decision<&'a ReplayPlan> {
    let words = pipeline.spec.broker.capabilities().words;
    let replay = &facts.replay;
    let planning = &facts.planning;
    if let Some(plan) = current_plan(facts, pipeline) {
        return Continue(plan);
    }
    if let Some(plan) = replay.plan().filter(|_| replay.spec.approval.is_some()) {
        let why = match lacks_fingerprints(replay, plan) {
            true => &format!(
                "an earlier version of Redrive made this plan, which does not name the {} to delete",
                words.messages
            ),
            false => "the pace or the replay guard changed after the plan was made",
        };
        return end((
            ReplayReason::ApprovalMismatch,
            format!("{why}: create a new replay and have it approved"),
        ));
    }
    if let Some(mut plan) = planning.plan.clone() {
        plan.shown.for_review = replay.spec.suspend;

        return Break(ReplayStep::SavePlan(Box::new(plan)));
    }
    if !planning.is_running {
        if let Some(failed) = &planning.failed {
            await_next_attempt(facts, failed)?;
        }
        await_turn(&facts.plan_turn, |update| update)?;
    }
    let reading = match &facts.turn {
        Turn::Taken { by, .. } if facts.plan_turn == Turn::Ours => {
            &format!("the {} is read for the plan between two rounds of the replay {by}", words.queue)
        }
        _ => &format!(
            "the {queue} is being read for the plan; no {messages} are moved",
            messages = words.messages,
            queue = words.queue
        ),
    };
    let text = planning.failed.as_ref().map_or(reading, |failed| &failed.failure.message);
    Break(ReplayStep::Plan(ReplayConditionUpdate::waiting(ReplayReason::Planning, text)))
}

/// Retries a transient failure until `spec.deadline`. Other replays take their turn meanwhile.
fn await_next_attempt(facts: &ReplayFacts, FailedPlan { failure, first, last }: &FailedPlan) -> Decision {
    if !failure.can_pass
        || facts.since(first).saturating_sub(facts.since(last)) >= facts.replay.spec.time_limit()
    {
        return end((failure.reason, &failure.message));
    }
    if facts.since(last) < RECHECK { wait(ReplayReason::Planning, &failure.message) } else { Continue(()) }
}

/// Ends a replay whose plan has found an error, and a dry run, which is refused for the same reasons as a run.
pub(super) fn end_if_plan_decides(
    facts: &ReplayFacts,
    pipeline: &RetryPipeline,
    plan: &ReplayPlan,
) -> Decision {
    let words = pipeline.spec.broker.capabilities().words;
    let replay = &facts.replay;
    end_if(refusal::dangers(plan))?;
    if !replay.spec.dry_run {
        return Continue(());
    }
    end_if_nothing_is_selected(facts, pipeline, plan)?;
    end_if_unverifiable(facts, pipeline, &approval::state(facts, pipeline, plan))?;
    let text = untouched(
        &format!("{} what the {} would do", FieldPhrase::PlanShows, replay.spec.operation().noun()),
        replay,
        words,
    );
    end_without_run(replay, &text)
}

fn end_without_run(replay: &DlqReplay, text: &str) -> Decision {
    let judged = replay.judge(ProgressOutcome::new(ReplayReason::Completed, text));
    end((judged.result, judged.message))
}

/// A replay does not end before `spec.notBefore`, as messages may arrive until then.
pub(super) fn end_if_nothing_is_selected(
    facts: &ReplayFacts,
    pipeline: &RetryPipeline,
    plan: &ReplayPlan,
) -> Decision {
    let words = pipeline.spec.broker.capabilities().words;
    let replay = &facts.replay;
    if time_until_start(facts).is_some() {
        return Continue(());
    }
    if plan.matching > 0 {
        // Neither an approval nor a budget can allow zero messages.
        let needs_allowance = || {
            !matches!(
                approval::state(facts, pipeline, plan),
                ApprovalState::Given(Allowance { max_messages: None, .. })
            )
        };
        let text =
            format!("none of the selected {} can move: {} why", words.messages, FieldPhrase::PlanShows);
        return end_if(
            (plan.max_messages() == 0 && needs_allowance()).then_some((ReplayReason::PreflightFailed, text)),
        );
    }
    let text = describe_empty_selection(replay, pipeline, plan);
    let explanations =
        [FindingCode::MovedBefore, FindingCode::AlreadyBack].into_iter().chain(STAYING_FINDINGS);
    end_without_run(replay, &explanations.fold(text, |text, code| with_finding(&text, replay, code)))
}

fn describe_empty_selection(replay: &DlqReplay, pipeline: &RetryPipeline, plan: &ReplayPlan) -> String {
    let words = pipeline.spec.broker.capabilities().words;
    if let Some(undone) = replay.spec.undone_replay() {
        return format!("nothing is left to undo of {undone}");
    }
    if plan.in_queue == 0 {
        return format!("no {} is selected, so nothing had to move", words.message);
    }
    let name = pipeline.name_any();
    let command = format!("redrive inspect {name} -n {}", pipeline.namespace().unwrap_or_default());
    let places = match replay.spec.from() {
        ReplayFrom::DeadLetter {} if pipeline.is_surveyed() => {
            format!("see status.deadLetters.causes of the pipeline {name}, or run `{command}`")
        }
        ReplayFrom::DeadLetter {} => format!("run `{command}`"),
        _ => format!("run `{command}` with --from"),
    };
    format!(
        "no {message} is selected, of {} in the {queue}, so nothing has moved: for the causes, {places}",
        plan.in_queue,
        queue = words.queue,
        message = words.message
    )
}

fn end_if_unverifiable(facts: &ReplayFacts, pipeline: &RetryPipeline, state: &ApprovalState) -> Decision {
    let replay = &facts.replay;
    let Some(Unverifiable { why, is_enforced_now }) =
        facts.unverifiable.as_ref().filter(|_| state.needs_verification())
    else {
        return Continue(());
    };
    // Its requester was verified before a reinstallation has removed the policies, and no approval has arrived since.
    if replay.lacks_approval() && replay.spec.approval.is_none() {
        step_if(*is_enforced_now, ReplayStep::Reverify)?;
        let text = "no approval can be accepted until the admission policies are in force again: run `redrive check`";
        return wait(ReplayReason::AwaitingApproval, text);
    }
    end((ReplayReason::ApprovalUnverifiable, approval::explain_unverifiable(replay, pipeline, why)))
}

fn with_finding(text: &str, replay: &DlqReplay, check: FindingCode) -> String {
    replay.finding(check).map_or_else(|| text.to_owned(), |finding| format!("{text}; {finding}"))
}

/// Waits until an approval or the budget covers the plan.
pub(super) fn await_approval(
    facts: &ReplayFacts,
    pipeline: &RetryPipeline,
    plan: &ReplayPlan,
) -> Decision<Allowance> {
    let state = approval::state(facts, pipeline, plan);
    end_if_unverifiable(facts, pipeline, &state)?;
    let advice = "create a new replay and have it approved";
    match state {
        ApprovalState::Given(allowance) => Continue(allowance),
        ApprovalState::Missing(text) => {
            let reason = ReplayReason::AwaitingApproval;
            let update = ReplayConditionUpdate::waiting(reason, &text)
                .with_approval("False", reason, text)
                .waiting_for("an approval");
            // The message states the remaining budget, which grows with time.
            Break(ReplayStep::Wait(update, Some(LONGEST_RECHECK)))
        }
        ApprovalState::Expired => end((
            ReplayReason::ApprovalExpired,
            format!("the approval has expired (by default after 24 hours): {advice}"),
        )),
        ApprovalState::OwnRequest => end((
            ReplayReason::ApprovalUnverifiable,
            format!("the approver's account has requested this replay: {advice} by another user"),
        )),
        ApprovalState::Mismatch => end((
            ReplayReason::ApprovalMismatch,
            format!("spec.approval.planHash differs from the hash of the plan, {}: {advice}", plan.hash),
        )),
    }
}

/// Waits for `spec.notBefore`, the end of `spec.suspend`, the queue for the originals, and the turn.
pub(super) fn await_start(facts: &ReplayFacts, allowance: Allowance) -> Decision {
    let words = facts.capabilities().words;
    // The budget is not shown yet: another replay may use it first.
    let shown = |update| {
        if allowance.by == AdmittedBy::Approval { allowance.shown_in(update, words) } else { update }
    };
    if let Some(left) = time_until_start(facts) {
        let update =
            ReplayConditionUpdate::waiting(ReplayReason::Scheduled, "the replay waits until spec.notBefore")
                .waiting_for("spec.notBefore");
        return Break(ReplayStep::Wait(shown(update), Some(left)));
    }
    let paused =
        ReplayConditionUpdate::paused(untouched(&FieldPhrase::Suspended.to_string(), &facts.replay, words));
    step_if(facts.replay.spec.suspend, ReplayStep::Wait(shown(paused), time_until_expiry(facts)))?;
    if let Some(obstacle) = &facts.originals_obstacle {
        let update = ReplayConditionUpdate::waiting(ReplayReason::Scheduled, obstacle)
            .waiting_for("the queue for the originals");
        return Break(ReplayStep::Wait(shown(update), Some(ORIGINALS_RECHECK)));
    }
    await_turn(&facts.turn, shown)
}

fn time_until_start(facts: &ReplayFacts) -> Option<Duration> {
    let left = facts.replay.spec.not_before.as_ref()?.0.duration_since(facts.now);
    Duration::try_from(left).ok().filter(|left| !left.is_zero())
}

/// Waits for the turn. A replay that ends triggers the next one. Replays further back check less often and name no
/// other replay: otherwise their requests and status writes would grow quadratically.
fn await_turn(turn: &Turn, shown: impl Fn(ReplayConditionUpdate) -> ReplayConditionUpdate) -> Decision {
    let Turn::Taken { by, ahead } = turn else {
        return step_if(*turn == Turn::Free, ReplayStep::TakeTurn);
    };
    let text = match ahead {
        0 => format!("waiting until the replay {by} of the same pipeline has ended"),
        _ => "waiting until the earlier replays of the same pipeline have ended".to_owned(),
    };
    let again = RECHECK.saturating_mul(u32::try_from(ahead + 1).unwrap_or(u32::MAX)).min(LONGEST_RECHECK);
    Break(ReplayStep::Wait(
        shown(ReplayConditionUpdate::waiting(ReplayReason::Scheduled, text).waiting_for("another replay")),
        Some(again),
    ))
}
