//! The reasons why a replay can't start, each with a message that names the fix. Pure.

use kube::ResourceExt;
use redrive_resources::conditions::{PipelineCondition, PipelineReason, ReplayReason};
use redrive_resources::{AuditLevel, DlqReplay, RecoveryState, ReplayPlan, RetryPipeline};
use redrive_topology::finding::Severity;

/// The maximum number of findings that one message names.
const MAX_NAMED_FINDINGS: usize = 4;

/// The reason and message of the condition.
pub(in crate::controller) type ReplayRefusal = (ReplayReason, String);

/// The pipeline, or why it can't be replayed at present. The cause may be temporary.
pub(super) fn usable_pipeline<'a>(
    replay: &DlqReplay,
    pipeline: Option<&'a RetryPipeline>,
) -> Result<&'a RetryPipeline, ReplayRefusal> {
    let name = &replay.spec.pipeline_ref.name;
    let Some(pipeline) = pipeline else {
        let namespace = replay.namespace().unwrap_or_default();
        let text = format!(
            "there is no RetryPipeline {name:?} in the namespace {namespace:?}: correct spec.pipelineRef.name \
             in a new replay, which must be in the same namespace as its pipeline"
        );
        return Err((ReplayReason::PipelineNotFound, text));
    };
    pipeline.why_unusable().map_or(Ok(pipeline), |text| Err((ReplayReason::PreflightFailed, text)))
}

/// Whether a pipeline is not Ready because its broker is down or has just recovered, or its credentials are not valid
/// yet.
pub(super) fn waits_for_broker(pipeline: &RetryPipeline) -> bool {
    use PipelineReason::{BrokerUnreachable, Progressing, Timeout, Unauthorized};
    let mut conditions = pipeline.status.iter().flat_map(|status| &status.conditions);
    let ready = conditions.find(|one| one.type_ == PipelineCondition::Ready.as_str());
    let reason = ready.and_then(|ready| PipelineReason::from_word(&ready.reason));
    matches!(reason, Some(BrokerUnreachable | Progressing | Timeout | Unauthorized))
}

/// An automatic replay needs no approval, so it must be the one that the operator has announced for the current rule.
pub(in crate::controller) fn recovery(replay: &DlqReplay, pipeline: &RetryPipeline) -> Option<ReplayRefusal> {
    let announced = pipeline.recovery_status().filter(|status| status.state == RecoveryState::Replaying);
    let is_announced = announced.is_some_and(|status| status.replay == replay.metadata.name);
    let text = "the pipeline's current recovery rule has not created this replay: only the operator sets \
                spec.recovery, so leave it out";
    (replay.is_automatic() && !(is_announced && replay.follows_rule(pipeline)))
        .then(|| (ReplayReason::InvalidSpec, text.to_owned()))
}

/// All fields of the spec that are invalid, or that the pipeline's policy forbids.
pub(super) fn policy(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    has_stream: bool,
) -> Option<ReplayRefusal> {
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    if policy.audit == Some(AuditLevel::Required) && !has_stream {
        let text = "the pipeline requires an audit stream, and the operator has none: set the chart value \
                    replays.audit (without Helm: --audit-vhost and --audit-secret), or set \
                    replayPolicy.audit to BestEffort";
        return Some((ReplayReason::PreflightFailed, text.to_owned()));
    }
    Some((ReplayReason::InvalidSpec, replay.to_settings(pipeline).err()?.to_condition_message()))
}

/// The refusal for a plan with findings of severity `Error`.
pub(super) fn dangers(plan: &ReplayPlan) -> Option<ReplayRefusal> {
    let errors = plan.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let texts = Vec::from_iter(errors.map(|finding| finding.message.as_str()));
    if texts.is_empty() {
        return None;
    }
    let more = texts.len().saturating_sub(MAX_NAMED_FINDINGS);
    let mut text = texts.iter().take(MAX_NAMED_FINDINGS).copied().collect::<Vec<_>>().join("; ");
    if more > 0 {
        text.push_str(&format!("; and {more} more in status.plan.findings"));
    }
    Some((ReplayReason::PreflightFailed, text))
}
