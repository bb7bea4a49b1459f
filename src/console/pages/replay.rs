//! One page for the whole life of a replay, and the forms that change it.

use axum::Form;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect};
use kube::ResourceExt;
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::layout::{PageLayout, PageRefresh};
use super::parts::{command, replay_phase};
use super::search::NO_REQUESTER;
use super::{ConsoleState, PageResult, replay_sections as sections};
use crate::actions::approve::{approvable, approve, review};
use crate::actions::cluster::Connected;
use crate::actions::control::{ReplayAction, control};
use crate::actions::rights::is_permitted;
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, DlqReplaySpec, ReplayFrom, ReplayPlan, ReplayTo, Selection};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;

const NO_APPROVER: &str = "To approve you need the role redrive-approver in this namespace.";

pub(super) fn path(replay: &DlqReplay) -> String {
    path_of(&replay.namespace().unwrap_or_default(), &replay.name_any())
}

pub(super) fn path_of(namespace: &str, name: &str) -> String {
    format!("/replays/{namespace}/{name}")
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((namespace, name)): Path<(String, String)>,
) -> PageResult {
    let cluster = console.cluster_for(&namespace, &name)?;
    let replay = cluster.api::<DlqReplay>().get(&name).await?;
    let (flags, pipeline) = (console.flags(&namespace), &replay.spec.pipeline_ref.name);
    let pipeline_path = console.queue_path(&namespace, pipeline);
    let is_open = replay.summary().is_none();
    let buttons = if is_open {
        controls(&cluster, &replay, &flags).await?
    } else {
        next_steps(&replay, &pipeline_path)
    };
    let is_waiting = replay.phase() == Some(ReplayReason::AwaitingApproval);
    let approval = if is_waiting {
        approval(&cluster, &replay, &flags).await?
    } else {
        html! {}
    };
    let content = html! {
        div #state .stack data-live {
            div { div.title { h1 { (name) } (replay_phase(&replay)) } p.lead { (replay.spec.justification) } }
            (sections::progress(&replay))
        }
        div #controls data-live { (buttons) }
        div #plan .columns data-live { (sections::request(&replay)) (sections::plan(&replay)) }
        div #approval data-live { (approval) }
        div #records data-live { (sections::records(&replay, &flags).await?) }
    };
    let is_moving = !matches!(replay.phase(), Some(ReplayReason::AwaitingApproval | ReplayReason::Scheduled))
        && !is_held(&replay);
    let refresh = match (is_open, is_moving) {
        (false, _) => PageRefresh::Never,
        (true, true) => PageRefresh::Fast,
        (true, false) => PageRefresh::Normal,
    };
    Ok(PageLayout { title: &name, parents: &[(pipeline, &pipeline_path)], has_history: true, refresh }
        .render(&content))
}

fn is_held(replay: &DlqReplay) -> bool {
    replay.spec.suspend && replay.phase() == Some(ReplayReason::Paused)
}

fn plan(replay: &DlqReplay) -> Option<&ReplayPlan> {
    replay.status.as_ref()?.plan.as_ref()
}

async fn controls(cluster: &Connected, replay: &DlqReplay, flags: &str) -> Result<Markup, PageError> {
    let name = replay.name_any();
    let may_change = is_permitted(cluster, "patch", Some(&name)).await?;
    let (action, label, class) = match (replay.spec.suspend, replay.admission()) {
        (false, _) => ("suspend", "Pause", ""),
        (true, Some(_)) => ("resume", "Resume", "primary"),
        (true, None) if replay.phase() == Some(ReplayReason::AwaitingApproval) => {
            ("resume", "Start when approved", "primary")
        }
        (true, None) => ("resume", "Start", "primary"),
    };
    let is_enabled = may_change && !replay.spec.cancel;
    Ok(html! {
        form.actions method="post" {
            button class={ "button " (class) } formaction={ (path(replay)) "/" (action) } disabled[!is_enabled || plan(replay).is_none()] { (label) }
            button.button.danger formaction={ (path(replay)) "/cancel" } disabled[!is_enabled] { "Cancel the replay" }
            @if !may_change { span.muted { (NO_REQUESTER) } }
        }
        details { summary { "Commands" } @for verb in [action, "cancel"] { (command(&format!("redrive {verb} {name}{flags}"))) } }
    })
}

async fn approval(cluster: &Connected, replay: &DlqReplay, flags: &str) -> Result<Markup, PageError> {
    let name = replay.name_any();
    let (may_approve, user) =
        tokio::try_join!(is_permitted(cluster, "approve", Some(&name)), cluster.own_name())?;
    let Some(plan) = plan(replay) else { return Ok(html! {}) };
    let obstacle = approvable(replay, &user).err().map(|error| error.to_string());
    let obstacle = obstacle.or_else(|| (!may_approve).then(|| NO_APPROVER.to_owned()));
    Ok(html! {
        form.card method="post" action={ (path(replay)) "/approve" } {
            h2 { "Approval" }
            input type="hidden" name="plan" value=(plan.hash);
            fieldset.search disabled[obstacle.is_some()] aria-label="Approval" {
                label { "At most this many messages" input type="number" name="messages" value=(sections::expected(replay, plan)) min="1" required; }
                label.grow { "Comment, optional" input name="comment" autocomplete="off"; }
                button.button.primary { "Approve this plan" }
            }
            @if let Some(why) = obstacle { p.muted { (why) } }
            (command(&format!("redrive approve {name}{flags}")))
        }
    })
}

/// The selection of a replay with a limit, if the form for a new replay can express all its other fields.
pub(super) fn test_selection(spec: &DlqReplaySpec) -> Option<&Selection> {
    let select = spec.select.as_ref().filter(|select| select.limit.is_some())?;
    let Selection { causes, headers, message_ids, older_than, newer_than, limit, .. } = select.clone();
    let filtered =
        Selection { causes, headers, message_ids, older_than, newer_than, limit, ..Selection::default() };
    let options =
        json!([spec.guard, spec.on_failure, spec.expiration, spec.max_replays_per_message, spec.idempotency]);
    (filtered == *select && options == json!([null, null, null, null, null])).then_some(select)
}

/// After a test, the same selection without its limit.
fn next_steps(replay: &DlqReplay, pipeline_path: &str) -> Markup {
    let spec = &replay.spec;
    let has_rest = plan(replay)
        .zip(test_selection(spec))
        .is_some_and(|(plan, select)| select.limit <= Some(plan.matching));
    let from = match spec.from() {
        ReplayFrom::DeadLetter {} => Some(String::new()),
        ReplayFrom::ParkingLot {} => Some("parking-lot".to_owned()),
        ReplayFrom::Quarantine(quarantine) => Some(format!("quarantine:{}", quarantine.category)),
        ReplayFrom::Queue(queue) => Some(format!("queue:{}", queue.name)),
    };
    let to = match spec.to() {
        ReplayTo::WorkQueue {} => Some(String::new()),
        ReplayTo::ParkingLot {} => Some("parking-lot".to_owned()),
        _ => None,
    };
    let rest =
        from.zip(to).filter(|_| has_rest && replay.phase() == Some(ReplayReason::Completed) && !spec.dry_run);
    let rest = rest.map(|(from, to)| MessageFilter {
        from,
        to,
        after: replay.name_any(),
        ..MessageFilter::default()
    });
    html! {
        div.actions {
            @if let Some(rest) = rest { a.button.primary href=(rest.address(&format!("{pipeline_path}/replay"))) { "Replay the rest…" } }
            a.button href=(pipeline_path) { "Back to " (spec.pipeline_ref.name) }
        }
    }
}

/// Only an approval has fields.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(in crate::console) struct ApprovalForm {
    /// The hash of the plan that the page has shown.
    plan: String,
    messages: i64,
    comment: String,
}

pub(in crate::console) async fn change(
    State(console): ConsoleState,
    Path((namespace, name, action)): Path<(String, String, String)>,
    Form(form): Form<ApprovalForm>,
) -> PageResult {
    let cluster = console.cluster_for(&namespace, &name)?;
    let changed = match action.as_str() {
        "suspend" => control(&cluster, &name, ReplayAction::Suspend).await?,
        "resume" => control(&cluster, &name, ReplayAction::Resume).await?,
        "cancel" => control(&cluster, &name, ReplayAction::Cancel).await?,
        "approve" => {
            let pending = review(&cluster, &name, Some(&form.plan)).await?;
            let comment = Some(form.comment.trim()).filter(|comment| !comment.is_empty());
            approve(&cluster, &pending, form.messages, comment).await?
        }
        other => {
            return Err(PageError::invalid(format!(
                "{other:?} is none of suspend, resume, cancel and approve"
            )));
        }
    };
    Ok(Redirect::to(&path(&changed)).into_response())
}
