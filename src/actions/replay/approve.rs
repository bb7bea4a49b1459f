//! Approves another user's replay: [`review`] returns what the approval covers, and [`approve`] gives it.

use kube::ResourceExt;
use kube::api::Patch;
use redrive_resources::{Approval, DlqReplay, OidcAccount, ReplayPlan};
use redrive_topology::finding::Severity;
use serde_json::json;

use crate::actions::access::cluster::{Connected, UNMAPPED_SUFFIX};
use crate::actions::error::ActionError;

/// The maximum number of attempts to write an approval while other writers change the replay.
const MAX_ATTEMPTS: u32 = 5;

/// The user who approves.
pub(crate) struct Approver {
    /// The user name that the admission policies see.
    pub(crate) name: String,
    /// The OIDC account. Set only in the team console.
    pub(crate) account: Option<OidcAccount>,
}

/// A replay that the user can approve.
pub(crate) struct PendingApproval {
    pub(crate) replay: DlqReplay,
    pub(crate) plan: ReplayPlan,
    pub(crate) approver: Approver,
}

/// Reads a replay for approval. Fails if `plan_hash` is given and differs from the hash of the plan.
pub(crate) async fn review(
    cluster: &Connected,
    name: &str,
    plan_hash: Option<&str>,
    account: Option<OidcAccount>,
) -> Result<PendingApproval, ActionError> {
    let replay = cluster.api::<DlqReplay>().get(name).await?;
    let approver = Approver { name: cluster.own_name().await?, account };
    let plan = approvable(&replay, &approver)?.clone();
    if let Some(wanted) = plan_hash.filter(|wanted| *wanted != plan.hash) {
        let why = format!(
            "the plan's hash is {} and not {wanted}: review the plan before you approve it",
            plan.hash
        );
        return Err(ActionError::Conflict(why));
    }
    Ok(PendingApproval { replay, plan, approver })
}

/// Approves the reviewed plan. Writes nothing if the plan has changed, because an approval can't be withdrawn.
pub(crate) async fn approve(
    cluster: &Connected,
    pending: &PendingApproval,
    max_messages: i64,
    comment: Option<&str>,
) -> Result<DlqReplay, ActionError> {
    let PendingApproval { replay, plan, approver } = pending;
    let approval = Approval {
        approved_by: approver.name.clone(),
        approver_account: approver.account.clone(),
        max_messages,
        plan_hash: plan.hash.clone(),
        comment: comment.map(str::to_owned),
    };
    let api = cluster.api::<DlqReplay>();
    let name = replay.name_any();
    let mut attempt = 1;
    loop {
        let current = api.get(&name).await?;
        require_unchanged(pending, &current)?;
        let metadata = json!({"resourceVersion": current.resource_version()});
        let patch = Patch::Merge(json!({"metadata": metadata, "spec": {"approval": approval}}));
        match api.patch(&name, &crate::actions::patch_parameters(), &patch).await.map_err(ActionError::from) {
            Err(ActionError::Conflict(_)) if attempt < MAX_ATTEMPTS => attempt += 1,
            result => return result,
        }
    }
}

fn require_unchanged(pending: &PendingApproval, current: &DlqReplay) -> Result<(), ActionError> {
    let PendingApproval { replay, plan, approver } = pending;
    // An edit of the pace or the replay guard is visible before the operator has planned again.
    let is_unchanged = current.uid() == replay.uid()
        && current.spec.pace == replay.spec.pace
        && current.spec.guard == replay.spec.guard
        && current.plan().is_some_and(|current| current.hash == plan.hash);
    if !is_unchanged {
        let why = "the plan has changed since you reviewed it, and nothing was approved: review it again";
        return Err(ActionError::Conflict(why.to_owned()));
    }
    approvable(current, approver).map(drop)
}

/// Whether the requester's name in the cluster is unknown, so that any approver could be the requester.
pub(crate) fn has_unmapped_requester(replay: &DlqReplay) -> bool {
    replay.spec.requested_by.as_ref().is_some_and(|requester| requester.ends_with(UNMAPPED_SUFFIX))
}

/// Whether it is a plan that its requester still reviews. An approval would not start it.
pub(crate) fn is_draft(replay: &DlqReplay) -> bool {
    replay.spec.suspend && replay.spec.plan_expires_after.is_some() && replay.admission().is_none()
}

fn require_other_user(replay: &DlqReplay, approver: &Approver) -> Result<(), ActionError> {
    let Approver { name, account } = approver;
    let noun = replay.spec.operation().noun();
    let requester = replay.spec.requested_by.as_deref().unwrap_or_default();
    let request = if requester.to_lowercase() == name.to_lowercase() {
        format!("{name} requested this {noun}")
    } else if replay.spec.is_requested_by(account.as_ref()) {
        format!("the account of {name} requested this {noun} as {requester},")
    } else {
        return Ok(());
    };
    Err(ActionError::Forbidden(format!("{request} and can't approve it: ask another user to approve it")))
}

/// The plan, if this user can approve it.
pub(crate) fn approvable<'a>(
    replay: &'a DlqReplay,
    approver: &Approver,
) -> Result<&'a ReplayPlan, ActionError> {
    let conflict = |why: &str| Err(ActionError::Conflict(why.to_owned()));
    let status = replay.status.as_ref();
    let noun = replay.spec.operation().noun();
    if let Some(summary) = status.and_then(|status| status.summary.as_ref()) {
        return conflict(&format!(
            "the {noun} has ended ({}: {}): create a new one",
            summary.result, summary.message
        ));
    }
    if replay.spec.cancel || replay.metadata.deletion_timestamp.is_some() {
        return conflict(&format!("the {noun} was cancelled or deleted: create a new one"));
    }
    if replay.spec.dry_run {
        return conflict(&format!(
            "the {noun} is a dry run, which moves nothing: there is nothing to approve"
        ));
    }
    if let Some(approval) = &replay.spec.approval {
        let by = &approval.approved_by;
        let limit = approval.max_messages;
        return conflict(&format!("{by} has already approved the {noun}, for at most {limit} messages"));
    }
    if has_unmapped_requester(replay) {
        return conflict(&format!(
            "no user can approve this {noun}, because it was requested in the team console without the chart value console.approvals.names: request it again with redrive replay, or after that value is set"
        ));
    }
    require_other_user(replay, approver)?;
    let Some(plan) = status.and_then(|status| status.plan.as_ref()) else {
        return conflict(&format!(
            "there is no plan to approve yet ({}): try again in a moment",
            replay.describe_phase()
        ));
    };
    let errors = plan.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let errors: Vec<&str> = errors.map(|finding| finding.message.as_str()).collect();
    if !errors.is_empty() {
        return conflict(&format!("the {noun} can't start: {}", errors.join("; ")));
    }
    if plan.max_messages() == 0 || plan.matching == 0 {
        return conflict("the plan selects no messages: there is nothing to approve");
    }
    Ok(plan)
}

#[cfg(test)]
mod tests;
