//! Whether a replay may move messages, and how many: with another user's approval, or within the number of
//! messages that may move without approval in 24 hours.

use kube::ResourceExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{AdmittedBy, DlqReplay, ReplayPlan, RetryPipeline};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::counted;
use serde_json::json;

use super::conditions::ReplayConditionUpdate;
use super::facts::ReplayFacts;

/// Whether a replay is approved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ApprovalState {
    Given(Allowance),
    /// Another user has to approve; the string gives the reason and the command.
    Missing(String),
    Expired,
    /// The approval is for another plan.
    Mismatch,
    /// The requester's account has approved. The API server refuses that, unless the CRD's rules were removed.
    OwnRequest,
}

/// The approval or budget that lets a replay move messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Allowance {
    pub(super) by: AdmittedBy,
    /// `None` without a limit.
    pub(super) max_messages: Option<i64>,
}

impl ApprovalState {
    /// Whether the state relies on the API server's check of requester and approver, or of a rule's author.
    pub(super) fn needs_verification(&self) -> bool {
        matches!(
            self,
            Self::Given(Allowance { by: AdmittedBy::Approval | AdmittedBy::Recovery, .. }) | Self::Missing(_)
        )
    }
}

impl Allowance {
    /// Adds the condition Approved to an update.
    pub(super) fn shown_in(self, update: ReplayConditionUpdate, words: BrokerWords) -> ReplayConditionUpdate {
        let (reason, text): (_, &str) = match self.by {
            AdmittedBy::Approval => (ReplayReason::Approved, "another user has approved the plan"),
            AdmittedBy::Budget => (
                ReplayReason::WithinBudget,
                &format!(
                    "the replay is within the number of {} that may move without approval in 24 hours",
                    words.messages
                ),
            ),
            AdmittedBy::Recovery => {
                (ReplayReason::ApprovalNotRequired, "the pipeline's recovery rule permits the replay")
            }
            AdmittedBy::NotRequired => {
                (ReplayReason::ApprovalNotRequired, "the pipeline requires no approval")
            }
        };
        update.with_approval("True", reason, text)
    }
}

/// A finding that a user must judge, even if the pipeline requires no approval.
fn doubtful_finding<'a>(replay: &'a DlqReplay, pipeline: &RetryPipeline) -> Option<&'a str> {
    let unknown_partition = replay
        .finding(FindingCode::PartitionUnknown)
        .filter(|_| !pipeline.spec.uses_replay_topic(&replay.spec));
    let unknown_groups =
        replay.finding(FindingCode::TargetGroupsUnknown).filter(|_| !replay.spec.allow_fanout);
    replay
        .finding(FindingCode::MayHaveRun)
        .or(replay.finding(FindingCode::TargetSettingsUnknown))
        .or(unknown_groups)
        .or(unknown_partition)
}

/// Whether a replay may move the messages of its plan.
pub(super) fn state(facts: &ReplayFacts, pipeline: &RetryPipeline, plan: &ReplayPlan) -> ApprovalState {
    let words = pipeline.spec.broker.capabilities().words;
    let replay = &facts.replay;
    let given = |by, max_messages| ApprovalState::Given(Allowance { by, max_messages });
    if replay.is_automatic() {
        return given(AdmittedBy::Recovery, None);
    }
    // An approval applies even if none was required, as the approver expects.
    if let Some(approval) = &replay.spec.approval {
        if replay.spec.is_requested_by(approval.approver_account.as_ref()) {
            return ApprovalState::OwnRequest;
        }
        let age = replay.approved_since().map(|since| facts.since(since)).unwrap_or_default();
        return match approval.plan_hash == plan.hash {
            false => ApprovalState::Mismatch,
            true if age > facts.settings.approval_lasts => ApprovalState::Expired,
            true => given(AdmittedBy::Approval, Some(approval.max_messages)),
        };
    }
    let needed = replay.message_limit().unwrap_or(i64::MAX).min(plan.max_messages());
    let missing =
        |why: &str| ApprovalState::Missing(format!("{why}: {}", how_to_approve(replay, plan, needed)));
    if replay.spec.always_needs_approval(pipeline.spec.replay_policy.as_ref()) {
        let messages = counted(needed, words.message);
        return missing(&match replay.spec.edit() {
            Some(_) => format!(
                "this replay would edit {messages}, which requires an approval with the preset OnCall"
            ),
            None => {
                let effect = if facts.has_ledger() { "give up" } else { "delete" };
                format!("this discard would {effect} {messages}, which always requires an approval")
            }
        });
    }
    if let Some(finding) = doubtful_finding(replay, pipeline) {
        return missing(finding);
    }
    // Users rely on the announced check, so neither time nor another replay removes it.
    let unless_announced = |by, max_messages| match replay.lacks_approval() {
        true => missing(&format!("the {} was already awaiting approval", replay.spec.operation().noun())),
        false => given(by, max_messages),
    };
    let Some(budget) = budget(pipeline) else {
        return unless_announced(AdmittedBy::NotRequired, None);
    };
    let moved = facts.finished.moved_without_approval(pipeline, facts.now);
    let left = budget.saturating_sub(moved).saturating_sub(facts.reserved_budget).max(0);
    match left > 0 && needed <= left {
        true => unless_announced(AdmittedBy::Budget, Some(needed)),
        false => missing(&over_budget(replay, needed, left, budget, words)),
    }
}

fn budget(pipeline: &RetryPipeline) -> Option<i64> {
    pipeline.spec.replay_policy.as_ref()?.resolved().messages_without_approval
}

/// The message of `ApprovalUnverifiable`. It asks for admission policies only if waiting may not be enough.
pub(super) fn explain_unverifiable(replay: &DlqReplay, pipeline: &RetryPipeline, why: &str) -> String {
    let always_needs_policies = replay.is_automatic()
        || replay.spec.approval.is_some()
        || replay.spec.always_needs_approval(pipeline.spec.replay_policy.as_ref());
    match doubtful_finding(replay, pipeline).filter(|_| !always_needs_policies) {
        Some(finding) => format!("{finding}; {why}"),
        None => why.to_owned(),
    }
}

fn over_budget(replay: &DlqReplay, needed: i64, left: i64, budget: i64, words: BrokerWords) -> String {
    let noun = replay.spec.operation().noun();
    let verb = if replay.plan().is_some_and(ReplayPlan::has_unseen_messages) { "could" } else { "would" };
    let why = format!(
        "the {noun} {verb} move {}, and the limit without approval is {left}",
        counted(needed, words.message)
    );
    match left < budget {
        true => format!("{why} ({budget} in 24 hours, minus the messages that earlier replays have moved)"),
        false => why,
    }
}

fn how_to_approve(replay: &DlqReplay, plan: &ReplayPlan, messages: i64) -> String {
    let name = format!("{} -n {}", replay.name_any(), replay.namespace().unwrap_or_default());
    let hash = &plan.hash;
    let approval = json!({"approvedBy": "YOUR_NAME", "maxMessages": messages, "planHash": hash});
    format!(
        "another user has to review the plan and run `redrive approve {name}`, which approves the plan {hash}. Without \
         that command: `kubectl patch dlqreplay {name} --type merge -p '{}'`",
        json!({"spec": {"approval": approval}})
    )
}
