//! The steps before a worker starts: checks, plan, approval, and the wait for other replays of the pipeline.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::controller::Action;

use super::conditions::{ReplayConditionUpdate, ReplayPhase};
use super::consent::{self, ApprovalState};
use super::{RECHECK, ReplayError, active, finalizer, history, memory, refusal, resolve, uid, update_status};
use crate::api::conditions::{ReplayCondition, ReplayReason, now};
use crate::api::{Admission, AdmittedBy, DlqReplay, ReplayPlan, RetryPipeline};
use crate::controller::Context;
use crate::replay_worker::plan::{self, PlanFailure, PlanRequest};

/// The end of a replay whose pace or guard was changed after its approval.
const OUTDATED: (ReplayReason, &str) = (
    ReplayReason::ApprovalMismatch,
    "spec.pace or spec.guard changed after the plan was made: create a new replay and have it approved",
);

/// The longest interval between checks of a replay that waits for its turn.
const LONGEST_RECHECK: Duration = Duration::from_secs(60);

/// The next step of a replay that has not started.
enum PreparationStep {
    /// Set these conditions, and reconcile again after this time, or else on the next change.
    Wait(ReplayConditionUpdate, Option<Duration>),
    /// End the replay.
    End(ReplayConditionUpdate),
}

/// The value for the next step, or the condition that ends this reconciliation.
type PreparationResult<T> = Result<T, Box<PreparationEnd>>;

enum PreparationEnd {
    At(PreparationStep),
    Trouble(ReplayError),
}

impl<E: Into<ReplayError>> From<E> for Box<PreparationEnd> {
    fn from(error: E) -> Self {
        Self::new(PreparationEnd::Trouble(error.into()))
    }
}

fn wait<T>(update: ReplayConditionUpdate, again: Duration) -> PreparationResult<T> {
    Err(Box::new(PreparationEnd::At(PreparationStep::Wait(update, Some(again)))))
}

fn end<T>((reason, text): (ReplayReason, impl Into<String>)) -> PreparationResult<T> {
    Err(Box::new(PreparationEnd::At(PreparationStep::End(ReplayConditionUpdate::ended(reason, text)))))
}

/// Takes a replay that has not started one step further.
pub(super) async fn step(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    match try_step(object, context).await {
        Ok(action) => Ok(action),
        Err(stop) => match *stop {
            PreparationEnd::Trouble(trouble) => Err(trouble),
            PreparationEnd::At(PreparationStep::Wait(update, again)) => {
                let next = object.status.clone().unwrap_or_default();
                update_status::save(object, next, &update, context).await?;
                Ok(again.map_or_else(Action::await_change, Action::requeue))
            }
            PreparationEnd::At(PreparationStep::End(update)) => {
                update_status::conclude(object, &update, context).await?;
                context.replays.active.release(object);
                Ok(Action::requeue(Duration::ZERO))
            }
        },
    }
}

async fn try_step(object: &DlqReplay, context: &Context) -> PreparationResult<Action> {
    if object.spec.cancel {
        return end((ReplayReason::Cancelled, "spec.cancel is true; no messages were moved"));
    }
    if history::is_copy_of_run(object) {
        let text =
            "this is a copy of a replay that has run, such as from a backup: use another name for a new one";
        return end((ReplayReason::AlreadyRun, text));
    }
    let pipeline = checked(object, context).await?;
    let plan = match object.status.as_ref().and_then(|status| status.plan.clone()) {
        Some(plan) if approved_since(object).is_some() || is_current(&plan, object, &pipeline) => plan,
        Some(_) if object.spec.approval.is_some() => return end(OUTDATED),
        _ => return planned(object, pipeline, context).await,
    };
    conclude_early(object, &plan)?;
    let not_yet = wait_until(object);
    if plan.matching == 0 && not_yet.is_none() {
        return end((ReplayReason::Completed, "no message is selected, so nothing had to move"));
    }
    let given = check_approval(object, &plan, &pipeline, context).await?;
    if let Some(left) = not_yet {
        let text = "the replay waits until spec.notBefore";
        return wait(given.on(ReplayConditionUpdate::waiting(ReplayReason::Scheduled, text)), left);
    }
    if object.spec.suspend {
        let update = ReplayConditionUpdate::new(
            ReplayPhase::Held,
            ReplayReason::Paused,
            "spec.suspend is true; no messages were moved",
        );
        return Err(Box::new(PreparationEnd::At(PreparationStep::Wait(given.on(update), None))));
    }
    if let Err(other) = claim(object, context) {
        let (update, again) = scheduled(object, &other, context);
        return wait(given.on(update), again);
    }
    admit(object, &plan, context).await
}

/// Ends a replay whose plan alone decides the outcome, such as a dry run.
fn conclude_early(object: &DlqReplay, plan: &ReplayPlan) -> PreparationResult<()> {
    if let Some(danger) = refusal::dangers(plan) {
        return end(danger);
    }
    if object.spec.dry_run {
        return end((
            ReplayReason::Completed,
            "status.plan shows what the replay would do; no messages were moved",
        ));
    }
    Ok(())
}

/// Whether the plan was made with the current pace and guard, as an approval covers them. After the approval the
/// API server accepts only stricter values.
fn is_current(plan: &ReplayPlan, object: &DlqReplay, pipeline: &RetryPipeline) -> bool {
    // The next plan reports settings that are no longer valid.
    let now = plan::run(object, pipeline).ok().map(|run| plan::settings_hash(&run));
    plan.settings_hash == now
}

/// The pipeline, if a replay of it may begin.
async fn checked(object: &DlqReplay, context: &Context) -> PreparationResult<RetryPipeline> {
    let pipeline = resolve::pipeline(object, context).await?;
    if let Some((reason, text)) = refusal::pipeline(object, pipeline.as_ref()) {
        let plan = object.status.as_ref().and_then(|status| status.plan.as_ref());
        // Once there is a plan, which may be approved already, the replay waits for a pipeline that is
        // temporarily not Ready.
        if let (Some(plan), Some(pipeline)) = (plan, &pipeline) {
            if is_current(plan, object, pipeline) {
                conclude_early(object, plan)?;
            }
            return wait(ReplayConditionUpdate::waiting(ReplayReason::Scheduled, text), RECHECK);
        }
        let age = object.creation_timestamp().map(|time| Timestamp::now().duration_since(time.0));
        let age = age.and_then(|age| Duration::try_from(age).ok()).unwrap_or_default();
        // Both may have been created together. An outage pauses a replay before its plan as it does later.
        let mut patience = context.replays.settings.patience;
        if pipeline.as_ref().is_some_and(refusal::waits_for_broker) {
            patience = patience.max(object.spec.time_limit());
        }
        if refusal::is_out_of_patience(age, patience) {
            return end((reason, text));
        }
        return wait(ReplayConditionUpdate::waiting(ReplayReason::Planning, text), RECHECK);
    }
    let Some(pipeline) = pipeline else {
        return wait(ReplayConditionUpdate::waiting(ReplayReason::Planning, "-"), RECHECK);
    };
    let status = pipeline.status.clone().unwrap_or_default();
    if let Some(text) = history::has_run(&status, &object.name_any(), &history::spec_hash(&object.spec)) {
        return end((ReplayReason::AlreadyRun, text));
    }
    let has_trail = context.replays.settings.audit.is_some();
    if let Some(refused) = refusal::policy(object, &pipeline, has_trail) {
        return end(refused);
    }
    match resolve::beyond_grants(object, &pipeline, context).await.map_err(ReplayError::from)? {
        Some(text) => end((ReplayReason::PreflightFailed, text)),
        None => Ok(pipeline),
    }
}

/// Starts the plan, and saves it once it is complete.
async fn planned(
    object: &DlqReplay,
    pipeline: RetryPipeline,
    context: &Context,
) -> PreparationResult<Action> {
    let replays = &context.replays;
    if memory::has_run(object, context).await.map_err(ReplayError::from)? {
        let text = "a replay of this name and spec has run before: use another name for a new replay";
        return end((ReplayReason::AlreadyRun, text));
    }
    let doubt = memory::doubt(object, &pipeline, context).await?;
    if let Err(other) = claim(object, context) {
        let (update, again) = scheduled(object, &other, context);
        return wait(update, again);
    }
    let planning = |text: &str| ReplayConditionUpdate::waiting(ReplayReason::Planning, text);
    let failure = replays.plans.failure(&uid(object));
    let endpoint = match resolve::endpoint_of(&pipeline, context, failure.is_some()).await {
        Ok(endpoint) => endpoint,
        // Other replays need not wait until that is repaired.
        Err(trouble) => {
            replays.active.release(object);
            return wait(planning(&trouble.to_string()), RECHECK);
        }
    };
    let audit = resolve::stream(context).await.map_err(|error| error.to_string()).transpose();
    let request = || PlanRequest {
        replay: Arc::new(object.clone()),
        pipeline: Arc::new(pipeline),
        endpoint,
        guard: replays.guard.clone(),
        audit,
    };
    match replays.plans.fetch(&uid(object), request, replays.wake(object)) {
        None => {
            let text =
                failure.as_deref().unwrap_or("the queue is being read for the plan; no messages are moved");
            wait(planning(text), Duration::from_secs(30))
        }
        Some(Ok(mut plan)) => {
            plan.findings.extend(doubt);
            replays.active.release(object);
            let mut next = object.status.clone().unwrap_or_default();
            next.plan = Some(plan);
            update_status::save(object, next, &planning("the plan is complete"), context).await?;
            Ok(Action::requeue(Duration::ZERO))
        }
        Some(Err(PlanFailure { reason, message, again: false, .. })) => end((reason, message)),
        Some(Err(PlanFailure { message, .. })) => {
            replays.active.release(object);
            wait(planning(&message), context.backoff.next(&uid(object)).max(RECHECK))
        }
    }
}

/// How long `notBefore` still lasts.
fn wait_until(object: &DlqReplay) -> Option<Duration> {
    let left = object.spec.not_before.as_ref()?.0.duration_since(Timestamp::now());
    Duration::try_from(left).ok().filter(|left| !left.is_zero())
}

/// The condition of a replay that waits for the active one, and the time until its next check.
///
/// A replay that ends triggers the next. Those further back in the line check less often and name no replay: their
/// requests and status writes would grow with the square of their number.
fn scheduled(object: &DlqReplay, active: &str, context: &Context) -> (ReplayConditionUpdate, Duration) {
    let others = context.replays.all();
    let ahead = active::ahead_in_line(object, others.iter().filter_map(|other| other.0.as_ref().ok()));
    let text = match ahead {
        0 => format!("waiting until the replay {active} of the same pipeline has ended"),
        _ => "waiting until the earlier replays of the same pipeline have ended".to_owned(),
    };
    let turns = u32::try_from(ahead + 1).unwrap_or(u32::MAX);
    (ReplayConditionUpdate::waiting(ReplayReason::Scheduled, text), (RECHECK * turns).min(LONGEST_RECHECK))
}

fn claim(object: &DlqReplay, context: &Context) -> Result<(), String> {
    let others = context.replays.all();
    context.replays.active.claim(object, others.iter().filter_map(|other| other.0.as_ref().ok()))
}

/// The approval or budget that lets a replay move messages.
struct GivenApproval {
    by: AdmittedBy,
    max_messages: Option<i64>,
}

impl GivenApproval {
    /// Adds the condition Approved to an update of a replay that waits for another reason.
    fn on(&self, update: ReplayConditionUpdate) -> ReplayConditionUpdate {
        match self.by {
            AdmittedBy::Approval => {
                update.with_approval("True", ReplayReason::Approved, "another user has approved the plan")
            }
            AdmittedBy::Budget | AdmittedBy::NotRequired => update,
        }
    }

    /// Adds the condition Approved to an update of a replay that starts.
    fn on_start(&self, update: ReplayConditionUpdate) -> ReplayConditionUpdate {
        let (reason, text) = match self.by {
            AdmittedBy::Approval => return self.on(update),
            AdmittedBy::Budget => (
                ReplayReason::WithinBudget,
                "the replay is within the number of messages that may move without approval in 24 hours",
            ),
            AdmittedBy::NotRequired => {
                (ReplayReason::ApprovalNotRequired, "the pipeline requires no approval")
            }
        };
        update.with_approval("True", reason, text)
    }
}

/// The approval or budget of a replay, if it is sufficient.
async fn check_approval(
    object: &DlqReplay,
    plan: &ReplayPlan,
    pipeline: &RetryPipeline,
    context: &Context,
) -> PreparationResult<GivenApproval> {
    let others = context.replays.all();
    let others = others.iter().filter_map(|other| other.0.as_ref().ok());
    let status = pipeline.status.clone().unwrap_or_default();
    let running = active::unapproved(object, others, &status);
    let budget = consent::budget(pipeline.spec.replay_policy.as_ref());
    let left = budget.map(|budget| consent::remaining(budget, &status, running, Timestamp::now()));
    let doubt = memory::doubt_in(plan);
    let left = if doubt.is_some() { Some(0) } else { left };
    let lasts = context.replays.settings.approval_lasts;
    let consent = consent::decide(&object.spec, plan, left, approval_age(object), lasts);
    let by_person =
        matches!(consent, ApprovalState::Given { by: AdmittedBy::Approval, .. } | ApprovalState::Missing);
    if by_person && let Some(why) = resolve::unverifiable(object, context).await? {
        let doubt = doubt.map(|doubt| format!("{doubt}; ")).unwrap_or_default();
        return end((ReplayReason::ApprovalUnverifiable, doubt + &why));
    }
    match consent {
        ApprovalState::Given { by, max_messages } => Ok(GivenApproval { by, max_messages }),
        ApprovalState::Missing => {
            let text = consent::ask_for_approval(object, plan, budget.zip(left));
            let update = ReplayConditionUpdate::waiting(ReplayReason::AwaitingApproval, text.clone());
            // The budget may have grown by then.
            let again = Duration::from_secs(60);
            wait(update.with_approval("False", ReplayReason::AwaitingApproval, text), again)
        }
        ApprovalState::Expired => end((
            ReplayReason::ApprovalExpired,
            "the approval has expired (by default after 24 hours): create a new replay and have it approved",
        )),
        ApprovalState::Mismatch => end((
            ReplayReason::ApprovalMismatch,
            format!(
                "spec.approval.planHash differs from the hash of the plan, {}: create a new replay and have it approved",
                plan.hash
            ),
        )),
    }
}

/// The age of the approval, since the operator first saw it.
fn approval_age(object: &DlqReplay) -> Duration {
    let age = approved_since(object).map(|since| Timestamp::now().duration_since(since));
    age.and_then(|age| Duration::try_from(age).ok()).unwrap_or_default()
}

/// When the approval was accepted.
fn approved_since(object: &DlqReplay) -> Option<Timestamp> {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    let seen = conditions.find(|one| {
        one.type_ == ReplayCondition::Approved.as_str()
            && one.status == "True"
            && one.reason == ReplayReason::Approved.as_str()
    });
    seen.map(|seen| seen.last_transition_time.0)
}

/// Admits the replay. From then on it is active, also after a restart of the operator.
async fn admit(object: &DlqReplay, plan: &ReplayPlan, context: &Context) -> PreparationResult<Action> {
    // The previous replay is recorded by now, and the claim keeps others from starting.
    let given = match resolve::pipeline(object, context).await? {
        Some(pipeline) => check_approval(object, plan, &pipeline, context).await,
        None => {
            wait(ReplayConditionUpdate::waiting(ReplayReason::Planning, "the pipeline was deleted"), RECHECK)
        }
    };
    let given = match given {
        Ok(given) => given,
        Err(stop) => {
            context.replays.active.release(object);
            return Err(stop);
        }
    };
    let object = &finalizer::mark_as_run(&context.client, object).await?;
    let mut next = object.status.clone().unwrap_or_default();
    next.admission = Some(Admission { by: given.by, max_messages: given.max_messages, time: now() });
    let update = ReplayConditionUpdate::new(ReplayPhase::Moving, ReplayReason::Running, "the worker starts");
    update_status::save(object, next, &given.on_start(update), context).await?;
    Ok(Action::requeue(Duration::ZERO))
}
