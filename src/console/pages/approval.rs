//! The form with which another user approves or rejects a request.

use kube::ResourceExt;
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayOperation, ReplayPlan};

use super::parts::{command, counted};
use super::replay_sections::{deletion_warning, expected, maximum};
use crate::actions::access::cluster::Connected;
use crate::actions::access::rights::is_permitted;
use crate::actions::error::ActionError;
use crate::actions::replay::approve::{Approver, approvable, has_unmapped_requester, is_draft};
use crate::actions::replay::control::MAX_REASON;
use crate::console::error::PageError;
use crate::console::state::Console;

const NO_APPROVER: &str = "To approve you need the redrive-approver role in this namespace.";
const APPROVAL_IS_OFF: &str = "Approval in the team console is off, because a user with another name in the cluster \
    could approve their own request. An administrator turns it on with the chart value console.approvals.names.";
const NOT_SUBMITTED: &str = "The requester has not submitted this plan for approval yet.";

pub(super) fn require_approvals(console: &Console) -> Result<(), ActionError> {
    console.allows_approval().then_some(()).ok_or_else(|| ActionError::Forbidden(APPROVAL_IS_OFF.to_owned()))
}

pub(super) fn require_submitted(replay: &DlqReplay) -> Result<(), ActionError> {
    if is_draft(replay) { Err(ActionError::Conflict(NOT_SUBMITTED.to_owned())) } else { Ok(()) }
}

/// Empty unless the request waits for an answer. `path` is that of its page, and `limit` is the approver's own maximum
/// number of messages.
pub(super) async fn render(
    console: &Console,
    cluster: &Connected,
    replay: &DlqReplay,
    path: &str,
    limit: Option<i64>,
    capabilities: Capabilities,
) -> Result<Markup, PageError> {
    // The phase follows an answer only when the operator has seen it.
    let is_answered = replay.spec.approval.is_some() || replay.spec.cancel;
    let is_waiting = replay.phase() == Some(ReplayReason::AwaitingApproval) && !is_answered;
    let Some(plan) = replay.plan().filter(|_| is_waiting) else { return Ok(html! {}) };
    let words = capabilities.words;
    let name = replay.name_any();
    let obstacle = find_obstacle(console, cluster, replay).await?;
    let all = maximum(replay, plan);
    let messages = limit.map_or(all, |limit| limit.max(1).min(all));
    let operation = replay.spec.operation();
    let class = if operation == ReplayOperation::Discard { "destructive" } else { "primary" };
    let flags = console.flags(&replay.namespace().unwrap_or_default());
    Ok(html! {
        section.card {
            h2 { "Approval" }
            (deletion_warning(replay, Some(messages), capabilities))
            @if replay.spec.edit().is_some() { p.notice.warn { b { "This replay changes its " (words.messages) "." } " Your approval covers " a href="#edit" { "the edit" } "." } }
            form method="post" action={ (path) "/approve" } {
                // Enter presses the first button of a form, and does nothing if that one is disabled.
                button hidden disabled {}
                input type="hidden" name="plan" value=(plan.hash);
                input type="hidden" name="messages" value=(messages);
                fieldset.search disabled[obstacle.is_some()] aria-label="Approval" {
                    label.grow { "Comment, or the reason for a rejection" input name="comment" maxlength=(MAX_REASON) autocomplete="off" required; }
                    button class={ "button " (class) } formnovalidate { "Approve this plan: " (describe_effect(replay, plan, messages, words)) }
                    button.button.danger formaction={ (path) "/reject" } { "Reject" }
                }
            }
            @if let Some(why) = obstacle { p.muted { (why) } } @else if all > 1 {
                details { summary { "Approve only a part" }
                    form.search action={ (path) "#approval" } {
                        label { (capitalized(operation.verb(words))) " at most" input type="number" name="limit" value=(messages) min="1" max=(all) autocomplete="off" required; }
                        button.button { "Set the limit" }
                    }
                }
            }
            @if !has_unmapped_requester(replay) { (command(&format!("redrive approve {name}{flags}"))) }
        }
    })
}

/// Why this user can't approve the request now.
async fn find_obstacle(
    console: &Console,
    cluster: &Connected,
    replay: &DlqReplay,
) -> Result<Option<String>, PageError> {
    let name = replay.name_any();
    let (may_approve, user) =
        tokio::try_join!(is_permitted(cluster, "approve", Some(&name)), cluster.own_name())?;
    let approver = Approver { name: user, account: console.account()? };
    let has_role = may_approve.then_some(()).ok_or_else(|| ActionError::Forbidden(NO_APPROVER.to_owned()));
    let checked = approvable(replay, &approver)
        .and(require_approvals(console))
        .and(has_role)
        .and(require_submitted(replay));
    Ok(checked.err().map(|error| error.to_string()))
}

/// As in "delete 5 messages".
fn describe_effect(replay: &DlqReplay, plan: &ReplayPlan, messages: i64, words: BrokerWords) -> String {
    let bound = if messages > expected(replay, plan) { "at most " } else { "" };
    format!("{} {bound}{}", replay.spec.operation().verb(words), counted(messages, words.message))
}
