//! One page for the whole life of a replay, and the forms that change it.

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect};
use kube::ResourceExt;
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::replay_history::FinishedReplay;
use redrive_resources::{DlqReplay, ReplayFrom, ReplayTo, RetryPipeline};
use serde::Deserialize;

use super::approval::{self, require_approvals, require_submitted};
use super::layout::{PageLayout, PageRefresh};
use super::parts::{NO_REQUESTER, badge, command, counted, link_button, operation_badge};
use super::planned_messages::{PlannedSection, permitted_queue};
use super::replay_causes::{NewFailures, known_causes, planned_causes};
use super::replay_result::replay_phase;
use super::{ConsoleState, PageResult, edit, replay_sections as sections, rest};
use crate::actions::access::cluster::Connected;
use crate::actions::access::rights::is_permitted;
use crate::actions::error::ActionError;
use crate::actions::replay::approve::{approve, has_unmapped_requester, is_draft, review};
use crate::actions::replay::control::{ReplayAction, control, reject};
use crate::console::edit_reads::EditRead;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::scans::QueueSource;
use crate::console::state::Console;
use crate::console::team::MessageData;

/// The maximum number of fingerprints in a link. More would make the URL too long.
const MAX_LINKED_MESSAGES: usize = 200;

pub(super) fn path(replay: &DlqReplay) -> String {
    path_of(&replay.namespace().unwrap_or_default(), &replay.name_any())
}

pub(super) fn path_of(namespace: &str, name: &str) -> String {
    format!("/replays/{namespace}/{name}")
}

#[derive(Deserialize)]
pub(in crate::console) struct ReplayPageQuery {
    /// The number of messages that the form for this replay has shown.
    pub(super) shown: Option<usize>,
    /// The maximum number of messages that the user is about to approve.
    limit: Option<i64>,
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((namespace, name)): Path<(String, String)>,
    Query(query): Query<ReplayPageQuery>,
) -> PageResult {
    let cluster = console.cluster_for(&namespace, &name)?;
    let replay = cluster.api::<DlqReplay>().get(&name).await?;
    let flags = console.flags(&namespace);
    let pipeline = &replay.spec.pipeline_ref.name;
    // The user may lack the right to read the pipeline.
    let found = cluster.api::<RetryPipeline>().get(pipeline).await;
    let capabilities = found.map(|pipeline| pipeline.spec.broker.capabilities()).unwrap_or_default();
    let pipeline_path = console.queue_path(&namespace, pipeline);
    let is_open = replay.summary().is_none();
    let buttons = if is_open {
        controls(&cluster, &replay, &flags, capabilities.words).await?
    } else {
        let may_create = console.team().is_none() || is_permitted(&cluster, "create", None).await?;
        next_steps(&replay, &pipeline_path, may_create, capabilities)
    };
    let approval =
        approval::render(&console, &cluster, &replay, &path(&replay), query.limit, capabilities).await?;
    let (preview, is_reading) = Box::pin(edit_preview(&console, &cluster, &replay, capabilities.words)).await;
    let planned = Box::pin(PlannedSection::of_replay(&console, &replay)).await;
    let (causes, new_failures) = Box::pin(causes(&console, &replay, capabilities.words)).await;
    let outdated = outdated_buttons(&cluster, &replay, &pipeline_path).await?;
    let content = html! {
        div #state .stack data-live {
            div { div.title { h1 { (name) } (operation_badge(replay.spec.operation())) @if replay.spec.edit().is_some() { (badge("plain", "Edit")) } (replay_phase(&replay)) } p.lead { (replay.spec.justification) } }
            (sections::progress(&replay, capabilities.words))
            (new_failures.render(&pipeline_path, capabilities.words))
            (sections::difference(&replay, query.shown, capabilities.words))
            (sections::deletion_warning(&replay, None, capabilities))
            (messages_link(&replay, &pipeline_path, capabilities.words))
        }
        div #keys data-live { (outdated) }
        div #planned data-live { (planned.render(&pipeline_path, &queue_filter(&replay), capabilities.words)) }
        div #controls data-live { (buttons) }
        div #planned-causes data-live { (causes) }
        div #edit data-live { (edit::section(replay.spec.edit(), &preview)) }
        div #plan .columns data-live { (sections::request(&replay, capabilities.words)) (sections::plan(&replay, capabilities)) }
        div #approval data-live { (approval) }
        div #records data-live { (sections::records(&cluster, &replay, &flags, capabilities).await) }
    };
    let is_reading = is_reading || new_failures.is_reading || matches!(planned, PlannedSection::Reading);
    let refresh = if is_reading { PageRefresh::Fast } else { refresh(&replay) };
    Ok(PageLayout { title: &name, parents: &[(pipeline, &pipeline_path)], refresh }.render(&content))
}

async fn outdated_buttons(
    cluster: &Connected,
    replay: &DlqReplay,
    pipeline_path: &str,
) -> Result<Markup, PageError> {
    let has_keys = replay.plan().is_some_and(|plan| plan.keys.is_some());
    let may_create = has_keys && is_permitted(cluster, "create", None).await?;
    Ok(super::outdated_card::render(
        std::slice::from_ref(replay),
        &replay.name_any(),
        pipeline_path,
        may_create,
    ))
}

fn refresh(replay: &DlqReplay) -> PageRefresh {
    match replay.phase() {
        _ if replay.summary().is_some() => PageRefresh::Never,
        Some(ReplayReason::AwaitingApproval | ReplayReason::Scheduled) => PageRefresh::Normal,
        _ if is_held(replay) => PageRefresh::Normal,
        _ => PageRefresh::Fast,
    }
}

/// The causes of the plan, and those of the messages that have failed again.
async fn causes(console: &Console, replay: &DlqReplay, words: BrokerWords) -> (Markup, NewFailures) {
    let Some(plan) = replay.plan() else { return Default::default() };
    let Ok(source) = permitted_queue(console, replay).await else {
        return (planned_causes(plan, &[], words), NewFailures::default());
    };
    let planned = planned_causes(plan, &known_causes(console, &source), words);
    (planned, NewFailures::find(console, &source, replay))
}

/// The examples of an edit, and whether they are still being read.
async fn edit_preview(
    console: &Console,
    cluster: &Connected,
    replay: &DlqReplay,
    words: BrokerWords,
) -> (Markup, bool) {
    let granted = match granted_queue(console, replay).await {
        Ok(granted) => granted,
        Err(PageError(why)) => return (missing_examples(&why.to_string()), false),
    };
    let read = console.edit_reads.of_replay(&console.scans, cluster, replay, granted.clone(), false).await;
    if let Some(source) = granted.filter(|_| read.is_some()) {
        source.access().log_read("edit", None);
    }
    let is_reading = read.as_ref().is_some_and(|read| read.get().is_none());
    (examples(replay, read.as_ref(), words), is_reading)
}

/// The queue of an edit in the team console. Fails unless the user may see its examples.
async fn granted_queue(console: &Console, replay: &DlqReplay) -> Result<Option<QueueSource>, PageError> {
    let spec = &replay.spec;
    let namespace = replay.namespace().unwrap_or_default();
    if console.team().is_none() || spec.edit().is_none() {
        return Ok(None);
    }
    let source = console.pipeline_queue(&namespace, &spec.pipeline_ref.name, spec.from()).await?;
    source.access().require_visible(&MessageData::read_by_examples(spec))?;
    Ok(Some(source))
}

fn missing_examples(why: &str) -> Markup {
    html! { p.notice.plain { b { "Before and after are not shown. " } (capitalized(why)) } }
}

fn examples(replay: &DlqReplay, read: Option<&EditRead>, words: BrokerWords) -> Markup {
    html! { @match read.map(|read| read.get()) {
        None => { p.muted { "Before and after are shown between the plan and the start." } }
        Some(None) => { p.muted { "The console reads the " (words.messages) ", to show their values before and after." } }
        Some(Some(Ok(examples))) => { (edit::examples(examples, words)) }
        Some(Some(Err(why))) => {
            (missing_examples(why))
            form method="post" action={ (path(replay)) "/read" } { button.button.small { "Read again" } }
        }
    } }
}

fn is_held(replay: &DlqReplay) -> bool {
    replay.spec.suspend && replay.phase() == Some(ReplayReason::Paused)
}

/// The class and the label of a button that lets a replay proceed.
fn proceed_button(replay: &DlqReplay, label: &str, words: BrokerWords) -> (&'static str, String) {
    sections::deletion(replay, None, words).map_or_else(
        || ("primary", label.to_owned()),
        |deletion| ("destructive", format!("{label}: {deletion}")),
    )
}

async fn controls(
    cluster: &Connected,
    replay: &DlqReplay,
    flags: &str,
    words: BrokerWords,
) -> Result<Markup, PageError> {
    let name = replay.name_any();
    let may_change = is_permitted(cluster, "patch", Some(&name)).await?;
    let awaits_test = sections::next_test(replay).is_some();
    let (action, (class, label)) = match (replay.spec.suspend, replay.admission()) {
        _ if awaits_test => ("resume", proceed_button(replay, "Test now", words)),
        (false, _) => ("suspend", ("", "Pause".to_owned())),
        (true, Some(_)) => ("resume", proceed_button(replay, "Resume", words)),
        (true, None) if replay.phase() == Some(ReplayReason::AwaitingApproval) => {
            let label = if is_draft(replay) { "Submit for approval" } else { "Start when approved" };
            ("resume", proceed_button(replay, label, words))
        }
        (true, None) => ("resume", proceed_button(replay, "Start", words)),
    };
    let is_enabled = may_change && !replay.spec.cancel;
    let has_movable =
        replay.plan().is_some_and(|plan| plan.max_messages() > 0 || replay.admission().is_some());
    let is_unapprovable =
        replay.phase() == Some(ReplayReason::AwaitingApproval) && has_unmapped_requester(replay);
    Ok(html! {
        form.actions method="post" {
            @if let Some(plan) = replay.plan() { input type="hidden" name="plan" value=(plan.hash); }
            button class={ "button " (class) } formaction={ (path(replay)) "/" (action) } disabled[!is_enabled || is_unapprovable || !has_movable] { (label) }
            @if awaits_test { button.button formaction={ (path(replay)) "/suspend" } disabled[!is_enabled] { "Pause the tests" } }
            button.button.danger formaction={ (path(replay)) "/cancel" } disabled[!is_enabled] { "Cancel the " (replay.spec.operation().noun()) }
            @if !may_change { span.muted { (NO_REQUESTER) } }
        }
        details { summary { "Commands" } @for verb in [action, "cancel"] { (command(&format!("redrive {verb} {name}{flags}"))) } }
    })
}

fn queue_filter(replay: &DlqReplay) -> MessageFilter {
    let from = match replay.spec.from() {
        ReplayFrom::DeadLetter {} | ReplayFrom::Originals(_) => String::new(),
        ReplayFrom::ParkingLot {} => "parking-lot".to_owned(),
        ReplayFrom::Quarantine(quarantine) => format!("quarantine:{}", quarantine.category),
        ReplayFrom::Queue(queue) => format!("queue:{}", queue.name),
    };
    MessageFilter { from, ..MessageFilter::default() }
}

/// Lets an approver read the messages that the request lists by fingerprint.
fn messages_link(replay: &DlqReplay, pipeline_path: &str, words: BrokerWords) -> Markup {
    let listed = replay.spec.select.as_ref().map_or(&[][..], |select| &select.fingerprints);
    html! { @if replay.admission().is_none() && (1..=MAX_LINKED_MESSAGES).contains(&listed.len()) {
        @let filter = MessageFilter { fingerprint: listed.join(","), ..queue_filter(replay) };
        p { a href=(filter.address(pipeline_path)) { "Show the " (counted(listed.len(), words.message)) " of the request" } }
    } }
}

fn next_steps(
    replay: &DlqReplay,
    pipeline_path: &str,
    may_create: bool,
    capabilities: Capabilities,
) -> Markup {
    let spec = &replay.spec;
    let to = match spec.to() {
        ReplayTo::WorkQueue {} => Some(String::new()),
        ReplayTo::ParkingLot {} => Some("parking-lot".to_owned()),
        _ => None,
    };
    let rest = to.filter(|_| rest::after_test(replay, capabilities).is_some());
    let rest = rest.map(|to| MessageFilter { to, after: replay.name_any(), ..queue_filter(replay) });
    html! {
        div.actions {
            @if let Some(rest) = rest {
                @let address = may_create.then(|| rest.address(&format!("{pipeline_path}/replay"))).ok_or(NO_REQUESTER);
                (link_button("primary", &format!("{} the rest…", capitalized(spec.operation().verb(capabilities.words))), address))
            }
            @if may_create && FinishedReplay::of(replay, None).is_some_and(|finished| finished.is_undoable()) {
                (super::undo::button(pipeline_path, &replay.name_any()))
            }
            a.button href=(pipeline_path) { "Back to " (spec.pipeline_ref.name) }
        }
    }
}

/// The form of every action on a replay. Only an approval and a rejection send all fields.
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
        "resume" => {
            let replay = cluster.api::<DlqReplay>().get(&name).await?;
            if !form.plan.is_empty() && replay.plan().is_none_or(|plan| plan.hash != form.plan) {
                let why = "the plan has changed since the page showed it: review the new plan";
                return Err(ActionError::Conflict(why.to_owned()).into());
            }
            control(&cluster, &name, ReplayAction::Resume).await?
        }
        "cancel" => control(&cluster, &name, ReplayAction::Cancel).await?,
        "reject" => reject(&cluster, &cluster.api().get(&name).await?, &form.comment).await?,
        "read" => {
            let replay = cluster.api::<DlqReplay>().get(&name).await?;
            granted_queue(&console, &replay).await?;
            let source =
                console.pipeline_queue(&namespace, &replay.spec.pipeline_ref.name, replay.spec.from()).await;
            console.edit_reads.forget_failures(&replay);
            // Otherwise the next page starts the read, or shows the error.
            if let Some(source) = source.ok().filter(|source| source.capabilities().has_leased_reads) {
                console.edit_reads.of_replay(&console.scans, &cluster, &replay, Some(source), true).await;
            }
            replay
        }
        "approve" => {
            require_approvals(&console)?;
            let pending = review(&cluster, &name, Some(&form.plan), console.account()?).await?;
            require_submitted(&pending.replay)?;
            let comment = Some(form.comment.trim()).filter(|comment| !comment.is_empty());
            approve(&cluster, &pending, form.messages, comment).await?
        }
        other => {
            return Err(PageError::invalid(format!(
                "{other:?} is none of suspend, resume, cancel, read, approve and reject"
            )));
        }
    };
    Ok(Redirect::to(&path(&changed)).into_response())
}
