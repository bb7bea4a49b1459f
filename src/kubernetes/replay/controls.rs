//! The controls of a running worker, from live edits of the replay and from what its pipeline allows. Pure.

use kube::ResourceExt;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::settings::{ReplayControls, RunGuard, RunPace};
use redrive_resources::annotations::TEST_NOW;
use redrive_resources::conditions::{PipelineCondition, PipelineReason, ReplayReason, cut};
use redrive_resources::field_phrase::FieldPhrase;
use redrive_resources::{
    AuditLevel, Broker, DlqReplay, DlqReplaySpec, MAX_PLAN_VALUE, ReplayPolicy, ReplayTo, RetryPipeline,
};
use redrive_worker::store::{Directive, RequestedEnd};

/// Whether an edit asks for the test messages: a user has resumed the replay, or set the annotation.
pub(super) fn requests_test(before: &DlqReplay, after: &DlqReplay) -> bool {
    let is_new = |value| before.annotations().get(TEST_NOW) != Some(value);
    (before.spec.suspend && !after.spec.suspend) || after.annotations().get(TEST_NOW).is_some_and(is_new)
}

/// Whether the consumer has a new release, which may have the fix that a paused replay waits for.
pub(super) fn ends_rollout(before: Option<&RetryPipeline>, after: Option<&RetryPipeline>) -> bool {
    after.and_then(RetryPipeline::last_rollout_end) > before.and_then(RetryPipeline::last_rollout_end)
}

/// Whether the annotation has a time after the last checkpoint, so that no worker has sent the requested test.
pub(super) fn has_open_test_request(replay: &DlqReplay) -> bool {
    let requested = replay.annotations().get(TEST_NOW).and_then(|time| time.parse().ok());
    requested
        > replay.progress().and_then(|progress| {
            Some(progress.checkpoint().last_checkpoint.as_ref()?.0 + jiff::SignedDuration::from_secs(1))
        })
}

/// The directive that follows from the current replay and pipeline; `None` stands for a deleted one. `has_stream`
/// is whether there is a durable audit trail.
pub(crate) fn directive(
    replay: Option<&DlqReplay>,
    pipeline: Option<&RetryPipeline>,
    has_stream: bool,
) -> Directive {
    let end = |reason, why: &str| Directive::End(RequestedEnd { reason, why: why.to_owned() });
    let replay = match replay {
        Some(replay) if replay.metadata.deletion_timestamp.is_none() => replay,
        _ => return end(ReplayReason::Cancelled, "the replay was deleted"),
    };
    if replay.spec.cancel {
        return end(ReplayReason::Cancelled, &replay.cancellation());
    }
    let pipeline = match pipeline {
        Some(pipeline) if pipeline.metadata.deletion_timestamp.is_none() => pipeline,
        _ => return end(ReplayReason::Stopped, "the pipeline was deleted"),
    };
    if is_unready_as(pipeline, PipelineReason::NamespaceNotAllowed) {
        return end(ReplayReason::Stopped, "the cluster's owner no longer grants what the pipeline uses");
    }
    if is_unready_as(pipeline, PipelineReason::LedgerReplaced) {
        return end(ReplayReason::Stopped, "the pipeline's ledger was deleted or recreated");
    }
    if has_other_replay_topic(replay, pipeline) {
        return end(ReplayReason::Stopped, "the pipeline's replayTopic has changed since the plan was made");
    }
    if let Some(why) = forbidden(replay, pipeline, has_stream) {
        return end(ReplayReason::Stopped, &why);
    }
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    let invalid = pace_and_guard(&replay.spec.within_max_rate(&policy), &policy).err();
    let pause = if replay.spec.suspend {
        Some(FieldPhrase::Suspended.to_string())
    } else if pipeline.spec.suspend {
        Some("the pipeline is suspended".to_owned())
    } else {
        // The run is paused, not ended: the user can correct the edit, or cancel the replay.
        let invalid = invalid.map(|why| format!("the latest edit can't be applied: {why}"));
        invalid.or_else(|| replay.spec.wait_for_consumers(pipeline))
    };
    match pace_and_guard(&in_force(&replay.spec, &policy), &policy) {
        Ok((pace, guard)) => Directive::Go(ReplayControls { pace, guard, pause, cancel: false }),
        Err(why) => end(ReplayReason::InvalidSpec, &why),
    }
}

/// The spec with valid settings, whatever was edited during the run. The rate is capped at the pipeline's current
/// limit, and defaults replace invalid settings, for which [`directive`] pauses the run.
pub(super) fn in_force(spec: &DlqReplaySpec, policy: &ReplayPolicy) -> DlqReplaySpec {
    let mut spec = spec.within_max_rate(policy);
    if spec.to_pace(policy).is_err() {
        spec.pace = None;
    }
    if spec.to_guard().is_err() {
        spec.guard = None;
    }
    spec
}

/// The pace and the replay guard settings of the run.
fn pace_and_guard(spec: &DlqReplaySpec, policy: &ReplayPolicy) -> Result<(RunPace, RunGuard), String> {
    match (spec.to_pace(policy), spec.to_guard()) {
        (Ok(pace), Ok(guard)) => Ok((pace, guard)),
        (pace, guard) => {
            let problems = pace.err().into_iter().chain(guard.err()).flatten();
            Err(problems.map(|problem| problem.to_string()).collect::<Vec<_>>().join("; "))
        }
    }
}

/// A restarted worker would otherwise publish to a topic that no approver has seen.
fn has_other_replay_topic(replay: &DlqReplay, pipeline: &RetryPipeline) -> bool {
    let current = [cut(pipeline.spec.replay_queue(), MAX_PLAN_VALUE)];
    matches!(pipeline.spec.broker.capabilities().kind, BrokerKind::Kafka | BrokerKind::Nats)
        && replay.spec.routed(&pipeline.spec).to() == (ReplayTo::WorkQueue {})
        && replay.plan().is_some_and(|plan| plan.routes != current)
}

fn is_unready_as(pipeline: &RetryPipeline, reason: PipelineReason) -> bool {
    pipeline.status.iter().flat_map(|status| &status.conditions).any(|condition| {
        condition.type_ == PipelineCondition::Ready.as_str()
            && condition.status == "False"
            && condition.reason == reason.as_str()
    })
}

/// Whether the operator has checked the current spec of a pipeline on a shared cluster, as an edit may name objects
/// that the cluster's owner does not grant. A pipeline with its own Secret for RabbitMQ needs no grant.
pub(crate) fn is_checked_by_operator(pipeline: &RetryPipeline) -> bool {
    let conditions = pipeline.status.iter().flat_map(|status| &status.conditions);
    let mut ready = conditions.filter(|condition| condition.type_ == PipelineCondition::Ready.as_str());
    matches!(pipeline.spec.broker, Broker::SecretRef(_))
        || ready.any(|ready| ready.observed_generation == pipeline.metadata.generation)
}

/// Why the pipeline's current policy forbids the running replay, if it does.
fn forbidden(replay: &DlqReplay, pipeline: &RetryPipeline, has_stream: bool) -> Option<String> {
    let words = pipeline.spec.broker.capabilities().words;
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    if replay.spec.edit().is_some_and(|edit| edit.why_forbidden(&policy).is_some()) {
        return Some("the pipeline's replayPolicy no longer allows its edit".to_owned());
    }
    let policy = policy.resolved();
    let to = replay.spec.routed(&pipeline.spec).to();
    if to.kind().is_some_and(|kind| !policy.allowed_targets.contains(&kind)) {
        return Some("the pipeline's replayPolicy.allowedTargets no longer lists its target".to_owned());
    }
    if pipeline.spec.why_unlisted_target(&to).is_some() {
        return Some("the pipeline's broker.sqs.replayTargets no longer lists its target".to_owned());
    }
    if policy.audit == AuditLevel::Required && !has_stream {
        return Some(
            "the pipeline's replayPolicy.audit is Required now, and there is no audit stream".to_owned(),
        );
    }
    let admission = replay.status.as_ref().and_then(|status| status.admission.as_ref());
    if admission.is_some_and(|admission| !admission.uses_budget()) {
        return None;
    }
    if replay.spec.always_needs_approval(pipeline.spec.replay_policy.as_ref()) {
        return Some(format!("the replay edits or discards {}, which requires an approval", words.messages));
    }
    let free = policy.messages_without_approval?;
    let most = admission.and_then(|admission| admission.max_messages).unwrap_or(i64::MAX);
    (most > free).then(|| {
        format!("the pipeline lets fewer {} move without approval than when it started", words.messages)
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use redrive_replay::settings::RunCanary;
    use serde_json::{Value, json};

    use super::*;

    fn replay(spec: Value, status: Value) -> DlqReplay {
        let mut object = json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "r"},
            "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"},
            "status": status,
        });
        object["spec"].as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
        serde_json::from_value(object).unwrap()
    }

    fn admitted(by: &str, most: i64) -> Value {
        json!({"admission": {"by": by, "maxMessages": most, "time": "2026-01-01T00:00:00Z"}})
    }

    fn pipeline(policy: Value) -> RetryPipeline {
        serde_json::from_value(json!({
            "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline", "metadata": {"name": "orders"},
            "spec": {
                "broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}},
                "replayPolicy": policy,
            },
        }))
        .unwrap()
    }

    fn controls(replay: &DlqReplay, pipeline: &RetryPipeline) -> ReplayControls {
        match directive(Some(replay), Some(pipeline), false) {
            Directive::Go(controls) => controls,
            other => panic!("{other:?}"),
        }
    }

    fn end(replay: Option<&DlqReplay>, pipeline: Option<&RetryPipeline>) -> ReplayReason {
        match directive(replay, pipeline, false) {
            Directive::End(requested_end) => requested_end.reason,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn edit_runs_under_the_preset_only_with_an_approval() {
        for by in ["Approval", "NotRequired", "Budget"] {
            let edit = replay(json!({"to": {"edited": {"removeHeaders": ["a"]}}}), admitted(by, 1));
            let refusal = forbidden(&edit, &pipeline(json!({"preset": "OnCall"})), false);
            assert_eq!(refusal.is_none(), by == "Approval");
        }
    }

    #[test]
    fn running_edit_ends_when_the_policy_no_longer_allows_it() {
        let edit = replay(json!({"to": {"edited": {"removeHeaders": ["a"]}}}), admitted("Approval", 1));
        for allows in [true, false] {
            assert_eq!(forbidden(&edit, &pipeline(json!({"allowEdit": allows})), false).is_none(), allows);
        }
    }

    #[test]
    fn the_defaults_are_the_documented_ones() {
        let controls = controls(&replay(json!({}), json!({})), &pipeline(json!({})));
        let pace = &controls.pace;
        assert_eq!((pace.per_second, pace.batch, pace.window, pace.pause), (10, 50, 500, Duration::ZERO));
        let guard = &controls.guard;
        assert_eq!((guard.stop_on_return_percent, guard.sample, guard.min_returns), (20, 50, 10));
        assert_eq!(guard.canary, RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 });
        assert!(guard.require_consumers && guard.pause_above_target_depth.is_none());
        assert_eq!((guard.max_unroutable, controls.pause, controls.cancel), (1, None, false));
    }

    /// A pipeline on a cluster, at generation 2, with a Ready condition.
    fn on_cluster(status: &str, reason: &str, observed: i64) -> RetryPipeline {
        let mut object = pipeline(json!({}));
        object.spec.broker = serde_json::from_value(json!({"clusterRef": {"name": "rmq"}})).unwrap();
        object.metadata.generation = Some(2);
        object.status = serde_json::from_value(json!({"conditions": [{
            "type": "Ready", "status": status, "reason": reason, "message": "m", "observedGeneration": observed,
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        }]}))
        .unwrap();
        object
    }

    #[test]
    fn an_edit_on_a_shared_cluster_counts_after_the_operator_has_checked_it() {
        assert!(is_checked_by_operator(&on_cluster("True", "Reconciled", 2)));
        assert!(!is_checked_by_operator(&on_cluster("True", "Reconciled", 1)));
        let mut fresh = on_cluster("True", "Reconciled", 2);
        fresh.status = None;
        assert!(!is_checked_by_operator(&fresh));
        assert!(is_checked_by_operator(&pipeline(json!({}))), "a Secret of its own needs nobody's leave");
    }

    #[test]
    fn withdrawn_grant_ends_the_run_but_an_unreachable_broker_does_not() {
        let plain = replay(json!({}), json!({}));
        let refused = on_cluster("False", "NamespaceNotAllowed", 2);
        assert_eq!(end(Some(&plain), Some(&refused)), ReplayReason::Stopped);
        controls(&plain, &on_cluster("False", "BrokerUnreachable", 2));
        controls(&plain, &on_cluster("True", "Reconciled", 1));
    }

    #[test]
    fn rate_is_capped_at_the_max_rate_of_the_pipeline() {
        let fast = replay(
            json!({"pace": {"messagesPerSecond": 90, "ramp": {"from": 50, "every": "1s", "factor": 2}}}),
            json!({}),
        );
        assert_eq!(controls(&fast, &pipeline(json!({}))).pace.per_second, 90);
        let slow = controls(&fast, &pipeline(json!({"maxRate": 20}))).pace;
        assert_eq!((slow.per_second, slow.ramp.unwrap().from), (20, 20));
    }

    #[test]
    fn a_suspended_replay_or_pipeline_pauses_the_run() {
        let plain = replay(json!({}), json!({}));
        let free = pipeline(json!({}));
        assert!(controls(&replay(json!({"suspend": true}), json!({})), &free).pause.is_some());
        let mut suspended = free.clone();
        suspended.spec.suspend = true;
        assert!(controls(&plain, &suspended).pause.is_some());
        assert_eq!(controls(&plain, &free).pause, None);
    }

    #[test]
    fn cancellation_or_deletion_ends_the_run() {
        let plain = replay(json!({}), json!({}));
        let free = pipeline(json!({}));
        assert_eq!(
            end(Some(&replay(json!({"cancel": true}), json!({}))), Some(&free)),
            ReplayReason::Cancelled
        );
        assert_eq!(end(None, Some(&free)), ReplayReason::Cancelled);
        assert_eq!(end(Some(&plain), None), ReplayReason::Stopped);
        let mut deleted = plain.clone();
        deleted.metadata.deletion_timestamp = Some(redrive_resources::conditions::now());
        assert_eq!(end(Some(&deleted), Some(&free)), ReplayReason::Cancelled);
    }

    #[test]
    fn run_stops_if_a_stricter_policy_forbids_it() {
        let budgeted = replay(json!({}), admitted("Budget", 40));
        for policy in [
            json!({"allowedTargets": ["ParkingLot"]}),
            json!({"audit": "Required"}),
            json!({"messagesWithoutApproval": 39}),
            json!({"requireApproval": true, "messagesWithoutApproval": 0}),
        ] {
            assert_eq!(
                end(Some(&budgeted), Some(&pipeline(policy.clone()))),
                ReplayReason::Stopped,
                "{policy}"
            );
        }
        let required = pipeline(json!({"requireApproval": true, "messagesWithoutApproval": 40}));
        assert_eq!(controls(&budgeted, &required).pause, None);
        let approved = replay(json!({}), admitted("Approval", 9_000));
        assert_eq!(controls(&approved, &required).pause, None);
        let free =
            replay(json!({}), json!({"admission": {"by": "NotRequired", "time": "2026-01-01T00:00:00Z"}}));
        assert_eq!(end(Some(&free), Some(&required)), ReplayReason::Stopped);
    }

    #[test]
    fn an_invalid_edit_pauses_the_run() {
        let invalid = json!({"guard": {"sample": 5, "minReturns": 6}, "pace": {"messagesPerSecond": 7}});
        let held = controls(&replay(invalid.clone(), json!({})), &pipeline(json!({})));
        assert!(held.pause.unwrap().contains("guard.minReturns"));
        assert_eq!((held.pace.per_second, held.guard.sample), (7, 50), "what is right, and the default");
        let mut suspended = invalid;
        suspended["suspend"] = json!(true);
        let held = controls(&replay(suspended, json!({})), &pipeline(json!({})));
        assert_eq!(held.pause.as_deref(), Some("paused on request"), "nothing disables that");
    }

    /// A replacement worker starts with the settings from `in_force`.
    #[test]
    fn a_new_worker_starts_with_valid_settings_after_any_edit() {
        let policy = |most: i32| ReplayPolicy { max_rate: Some(most), ..ReplayPolicy::default() };
        let fast = replay(json!({"pace": {"messagesPerSecond": 90}}), json!({}));
        let slowed = in_force(&fast.spec, &policy(20));
        assert_eq!(slowed.to_pace(&policy(20)).unwrap().per_second, 20);
        let ramp = json!({"pace": {"messagesPerSecond": 9, "ramp": {"from": 1, "every": "0s", "factor": 2}}});
        assert_eq!(in_force(&replay(ramp, json!({})).spec, &policy(20)).pace, None);
    }

    #[test]
    fn an_audit_trail_is_enough_for_a_pipeline_that_requires_one() {
        let strict = pipeline(json!({"audit": "Required"}));
        assert!(matches!(
            directive(Some(&replay(json!({}), json!({}))), Some(&strict), true),
            Directive::Go(_)
        ));
    }
}
