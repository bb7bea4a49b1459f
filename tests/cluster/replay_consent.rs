//! Approvals, and the budget for replays without approval.

use serde_json::json;

use crate::support::replays::{DLQ, SOURCE, text_of, verdict_of};
use crate::support::world::World;

#[tokio::test]
async fn replay_above_the_budget_moves_nothing_until_it_is_approved() {
    let policy = json!({"requireApproval": true, "messagesWithoutApproval": 3});
    let world = World::with_dead_letters("rc-wait", policy, 8).await;
    world.replay("r", json!({})).await;
    let waiting = world.until_phase("r", "AwaitingApproval").await;
    let hash = waiting.status.clone().unwrap().plan.unwrap().hash;
    let text = text_of(&waiting, "Succeeded");
    let command = format!("`redrive approve r -n {}`", world.namespace);
    assert!(text.contains("would move 8 messages") && text.contains(&hash), "{text}");
    assert!(text.contains(&command), "{text}");
    assert_eq!(verdict_of(&waiting, "Approved"), "False AwaitingApproval");
    assert_eq!(verdict_of(&waiting, "Stalled"), "False AwaitingApproval");
    assert!(waiting.status.unwrap().admission.is_none());
    world.until_messages(&[(DLQ, 8), (SOURCE, 0)]).await;
    // The replay moves no more than the approved number.
    world.approve("r", 5).await;
    let replay = world
        .until_replay("r", "has ended", |replay| replay.status.as_ref().unwrap().summary.is_some())
        .await;
    assert_eq!(verdict_of(&replay, "Succeeded"), "True Completed");
    assert_eq!(verdict_of(&replay, "Approved"), "True Approved");
    world.until_messages(&[(DLQ, 3), (SOURCE, 5)]).await;
    let record = world.until_remembered("r").await;
    assert!(record.approved_by.is_some() && record.moved == Some(5), "{record:?}");
    world.leave().await;
}

#[tokio::test]
async fn pace_change_before_the_approval_creates_a_new_plan() {
    let world = World::with_dead_letters("rc-pace", json!({"requireApproval": true}), 60).await;
    world.replay("r", json!({})).await;
    let first = world.until_phase("r", "AwaitingApproval").await.status.unwrap().plan.unwrap();
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 90}})).await;
    let other = |replay: &redrive_resources::DlqReplay| {
        let plan = replay.status.as_ref().and_then(|status| status.plan.as_ref());
        plan.is_some_and(|plan| plan.hash != first.hash)
    };
    world.until_replay("r", "has another plan", other).await;
    // An approval of the slower plan does not cover a faster pace, even if both arrive in one update.
    let second = world.until_phase("r", "AwaitingApproval").await.status.unwrap().plan.unwrap();
    let approval = json!({"approvedBy": "b@example.com", "maxMessages": 60, "planHash": second.hash});
    world.edit_replay("r", json!({"approval": approval, "pace": {"messagesPerSecond": 95}})).await;
    let replay = world.until_phase("r", "ApprovalMismatch").await;
    assert!(text_of(&replay, "Succeeded").contains("the pace or the replay guard changed"), "{replay:?}");
    world.until_messages(&[(DLQ, 60), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn the_budget_is_exact_over_all_replays_of_a_day() {
    let world = World::with_dead_letters("rc-budget", json!({"messagesWithoutApproval": 10}), 30).await;
    let ask = async |name: &str, limit: u32| world.replay(name, json!({"select": {"limit": limit}})).await;
    ask("six", 6).await;
    let six = world.until_phase("six", "Completed").await;
    assert_eq!(verdict_of(&six, "Approved"), "True WithinBudget");
    world.until_replay("six", "is remembered", |replay| replay.metadata.finalizers.is_none()).await;
    ask("five", 5).await;
    world.until_phase("five", "AwaitingApproval").await;
    ask("four", 4).await;
    world.until_phase("four", "Completed").await;
    world.until_replay("four", "is remembered", |replay| replay.metadata.finalizers.is_none()).await;
    ask("one", 1).await;
    world.until_phase("one", "AwaitingApproval").await;
    // An approved replay is not limited by the budget and does not use it.
    world.approve("five", 5).await;
    // The replay `four` has already moved four of the five planned messages.
    world.until_phase("five", "CompletedWithFailures").await;
    world.until_messages(&[(DLQ, 19), (SOURCE, 11)]).await;
    world.leave().await;
}

#[tokio::test]
async fn discard_always_needs_an_approval() {
    let policy = json!({"allowedTargets": ["Discard"]});
    let world = World::with_dead_letters("rc-discard", policy, 3).await;
    world.replay("r", json!({"to": {"discard": {}}})).await;
    let waiting = world.until_phase("r", "AwaitingApproval").await;
    let text = text_of(&waiting, "Succeeded");
    assert!(
        text.starts_with("this discard would delete 3 messages, which always requires an approval: "),
        "{text}"
    );
    world.until_messages(&[(DLQ, 3), (SOURCE, 0)]).await;
    world.approve("r", 2).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 1), (SOURCE, 0)]).await;
    world.leave().await;
}
