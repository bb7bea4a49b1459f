//! Whether a replay may move messages, and how many: with another user's approval, or within the number of
//! messages that may move without approval in 24 hours.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;

use super::history::WHOLE;
use super::memory;
use crate::api::{
    AdmittedBy, Approval, DlqReplay, DlqReplaySpec, ReplayPlan, ReplayPolicy, ReplayRecord, ReplayTo,
    RetryPipelineStatus,
};

/// The period of the budget.
const BUDGET_WINDOW: Duration = Duration::from_secs(24 * 3_600);

/// Whether a replay is approved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ApprovalState {
    /// The replay may move `max_messages`, or any number without a limit.
    Given { by: AdmittedBy, max_messages: Option<i64> },
    /// Another user has to approve.
    Missing,
    /// The approval has expired.
    Expired,
    /// The approval is for another plan.
    Mismatch,
}

/// Messages that may move without approval in 24 hours; no limit without it.
pub(super) fn budget(policy: Option<&ReplayPolicy>) -> Option<i64> {
    policy?.resolved().messages_without_approval
}

/// Messages that remain of the budget. `running` are messages that active replays may still move without
/// approval.
pub(super) fn remaining(budget: i64, status: &RetryPipelineStatus, running: i64, now: Timestamp) -> i64 {
    let since = now - BUDGET_WINDOW;
    let recent = |record: &&ReplayRecord| record.finished.0 > since;
    // Records that were dropped from the full list may be from the same 24 hours.
    if status.replays.len() >= WHOLE && status.replays.iter().all(|record| recent(&record)) {
        return 0;
    }
    let unapproved = status.replays.iter().filter(recent).filter(|record| !record.approved);
    let spent = unapproved.map(|record| record.moved).fold(running, i64::saturating_add);
    budget.saturating_sub(spent).max(0)
}

/// The most messages that a replay with this plan moves.
pub(super) fn needed(spec: &DlqReplaySpec, plan: &ReplayPlan) -> i64 {
    let limit = spec.select.as_ref().and_then(|select| select.limit);
    limit.map_or(plan.matching, |limit| limit.min(plan.matching))
}

/// Whether a replay may move its messages. `left` is the rest of the budget, or `None` without a limit; `age` is
/// the age of the approval.
pub(super) fn decide(
    spec: &DlqReplaySpec,
    plan: &ReplayPlan,
    left: Option<i64>,
    age: Duration,
    counts_for: Duration,
) -> ApprovalState {
    // An approval binds even if none was needed, as its author expects.
    if let Some(approval) = &spec.approval {
        return check_approval(approval, plan, age, counts_for);
    }
    let discards = matches!(spec.to(), ReplayTo::Discard {});
    let needed = needed(spec, plan);
    match left {
        _ if discards => ApprovalState::Missing,
        None => ApprovalState::Given { by: AdmittedBy::NotRequired, max_messages: None },
        // The budget must cover the whole replay. Messages that arrive after the plan do not count.
        Some(left) if left > 0 && needed <= left => {
            ApprovalState::Given { by: AdmittedBy::Budget, max_messages: Some(needed) }
        }
        Some(_) => ApprovalState::Missing,
    }
}

fn check_approval(
    approval: &Approval,
    plan: &ReplayPlan,
    age: Duration,
    counts_for: Duration,
) -> ApprovalState {
    if approval.plan_hash != plan.hash {
        ApprovalState::Mismatch
    } else if age > counts_for {
        ApprovalState::Expired
    } else {
        ApprovalState::Given { by: AdmittedBy::Approval, max_messages: Some(approval.max_messages) }
    }
}

/// Why an approval is needed, and how another user gives it. `budget` is the number of messages that may move without
/// approval in 24 hours, and what is left of it.
pub(super) fn ask_for_approval(object: &DlqReplay, plan: &ReplayPlan, budget: Option<(i64, i64)>) -> String {
    let needed = match needed(&object.spec, plan) {
        1 => "1 message is".to_owned(),
        needed => format!("{needed} messages are"),
    };
    let why = match (object.spec.to(), budget) {
        (ReplayTo::Discard {}, _) => "deleting messages always requires an approval".to_owned(),
        _ if let Some(doubt) = memory::doubt_in(plan) => doubt.to_owned(),
        (_, Some((all, left))) if left < all => format!(
            "{needed} more than may move without approval: {left} of {all}, as others have moved in the last 24 hours"
        ),
        _ => format!("{needed} more than may move without approval"),
    };
    format!(
        "{why}: another user has to check status.plan and run `redrive approve {} -n {}`, which approves the \
         plan {}",
        object.name_any(),
        object.namespace().unwrap_or_default(),
        plan.hash
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api::Time;

    const DAY: Duration = Duration::from_secs(86_400);

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    fn record(finished: i64, moved: i64, approved: bool) -> ReplayRecord {
        ReplayRecord {
            name: "before".to_owned(),
            spec_hash: "h".to_owned(),
            result: crate::api::conditions::ReplayReason::Completed,
            finished: Time(at(finished)),
            moved,
            approved,
        }
    }

    fn history(replays: Vec<ReplayRecord>) -> RetryPipelineStatus {
        RetryPipelineStatus { replays, ..RetryPipelineStatus::default() }
    }

    fn plan(matching: i64) -> ReplayPlan {
        serde_json::from_value(json!({
            "hash": "p1", "made": "2026-01-01T00:00:00Z", "inSource": matching, "matching": matching,
            "routeCount": 1, "collidingIds": 0,
        }))
        .unwrap()
    }

    fn spec(more: serde_json::Value) -> DlqReplaySpec {
        let mut spec = json!({"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"});
        spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::from_value(spec).unwrap()
    }

    fn ask(spec_more: serde_json::Value, matching: i64, left: Option<i64>) -> ApprovalState {
        decide(&spec(spec_more), &plan(matching), left, Duration::ZERO, DAY)
    }

    #[test]
    fn the_budget_counts_what_moved_unapproved_within_a_day_and_what_still_may() {
        let day = 86_400;
        let status = history(vec![
            record(-day, 1_000, false),
            record(-day + 1, 5, false),
            record(-60, 7, false),
            record(-60, 500, true),
        ]);
        assert_eq!(remaining(50, &status, 0, at(0)), 38);
        assert_eq!(remaining(50, &status, 30, at(0)), 8);
        assert_eq!(remaining(50, &status, 38, at(0)), 0);
        assert_eq!(remaining(50, &status, i64::MAX, at(0)), 0);
        assert_eq!(remaining(50, &status, 0, at(2)), 43);
    }

    #[test]
    fn where_the_list_had_to_forget_nothing_is_left() {
        let full = history((0..50).map(|number| record(-number, 0, false)).collect());
        assert_eq!(remaining(50, &full, 0, at(0)), 0);
        let mut old = full.clone();
        old.replays[0] = record(-86_401, 0, false);
        assert_eq!(remaining(50, &old, 0, at(0)), 50);
    }

    #[test]
    fn what_fits_runs_and_anything_else_waits_whole() {
        let within = |max| ApprovalState::Given { by: AdmittedBy::Budget, max_messages: Some(max) };
        assert_eq!(ask(json!({}), 50, Some(50)), within(50));
        assert_eq!(ask(json!({}), 51, Some(50)), ApprovalState::Missing);
        assert_eq!(ask(json!({"select": {"limit": 50}}), 51, Some(50)), within(50));
        assert_eq!(ask(json!({}), 1, Some(0)), ApprovalState::Missing);
        let free = ApprovalState::Given { by: AdmittedBy::NotRequired, max_messages: None };
        assert_eq!(ask(json!({}), 1_000_000, None), free);
        assert_eq!(ask(json!({"to": {"discard": {}}}), 1, None), ApprovalState::Missing);
    }

    #[test]
    fn an_approval_counts_for_its_plan_its_maximum_and_a_day() {
        let approval =
            |hash: &str| json!({"approval": {"approvedBy": "b", "maxMessages": 10, "planHash": hash}});
        let given = ApprovalState::Given { by: AdmittedBy::Approval, max_messages: Some(10) };
        assert_eq!(ask(approval("p1"), 500, Some(50)), given);
        assert_eq!(ask(approval("p1"), 5, None), given);
        assert_eq!(ask(approval("p2"), 5, None), ApprovalState::Mismatch);
        let old = decide(&spec(approval("p1")), &plan(5), Some(50), DAY + Duration::from_secs(1), DAY);
        assert_eq!(old, ApprovalState::Expired);
        assert_eq!(decide(&spec(approval("p1")), &plan(5), None, DAY, DAY), given);
    }

    #[test]
    fn the_budget_is_50_where_approval_is_required_and_nothing_else_is_said() {
        let policy = |text: serde_json::Value| serde_json::from_value::<ReplayPolicy>(text).unwrap();
        assert_eq!(budget(None), None);
        assert_eq!(budget(Some(&policy(json!({})))), None);
        assert_eq!(budget(Some(&policy(json!({"requireApproval": true})))), Some(50));
        assert_eq!(budget(Some(&policy(json!({"messagesWithoutApproval": 0})))), Some(0));
    }

    #[test]
    fn the_request_for_an_approval_says_what_others_have_left_of_the_budget() {
        let request = |to: serde_json::Value, budget| {
            let replay = DlqReplay {
                spec: spec(to),
                ..serde_json::from_value(json!({
                    "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
                    "metadata": {"name": "after-fix", "namespace": "shop"},
                    "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"},
                }))
                .unwrap()
            };
            let text = ask_for_approval(&replay, &plan(700), budget);
            let (why, how) = text.split_once(": another user").unwrap();
            assert!(
                how.contains("`redrive approve after-fix -n shop`") && how.ends_with("the plan p1"),
                "{how}"
            );
            why.to_owned()
        };
        let more = "700 messages are more than may move without approval";
        assert_eq!(request(json!({}), Some((500, 500))), more);
        assert_eq!(
            request(json!({}), Some((1_000, 300))),
            format!("{more}: 300 of 1000, as others have moved in the last 24 hours")
        );
        let discard = json!({"to": {"discard": {}}});
        assert_eq!(request(discard, Some((1_000, 300))), "deleting messages always requires an approval");
    }
}
