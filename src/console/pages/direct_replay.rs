//! The page of a replay without a cluster. It shows a plan and a result for each target.

use crate::actions::replay::direct_replay::earlier_files::replay_of_archive;
use std::sync::Arc;

use axum::Form;
use axum::extract::{Query, State};
use axum::http::Uri;
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayOperation};
use serde::Deserialize;

use super::layout::{PageLayout, PageRefresh};
use super::parts::{ago, badge, command, counted, facts, phase_badge, seconds};
use super::planned_messages::PlannedSection;
use super::replay::ReplayPageQuery;
use super::replay_causes::{NewFailures, planned_causes};
use super::{ConsoleState, PageResult, edit, replay_result, replay_sections as sections};
use crate::actions::error::ActionError;
use crate::actions::replay::direct_replay::ledger::DISCARD_ERASES_NOTHING;
use crate::actions::replay::explanation::ExplanationLine;
use crate::console::direct::ConsoleReplayStage::{Ended, Planned, Planning, Preparing, Running};
use crate::console::direct::{ConsoleReplay, ConsoleReplayState};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::state::Console;

pub(super) fn find(console: &Console, path: &str) -> Result<Arc<ConsoleReplay>, PageError> {
    let replay = console.own_replays()?.recent().iter().find(|replay| replay.path == path).cloned();
    let why = "the console no longer has this replay: if it was started, its audit file lists the messages";
    Ok(replay.ok_or_else(|| ActionError::NotFound(why.to_owned()))?)
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    page: Uri,
    Query(query): Query<ReplayPageQuery>,
) -> PageResult {
    let capabilities = console.capabilities();
    let words = capabilities.words;
    let replay = find(&console, page.path())?;
    let state = replay.state().clone();
    let spec = &replay.request.spec;
    let parts = &state.parts;
    let total: i64 = parts.iter().filter_map(|part| Some(sections::expected(part, part.plan()?))).sum();
    let counts = query.shown.zip(usize::try_from(total).ok()).filter(|(chosen, planned)| planned > chosen);
    let bound = parts.iter().map(sections::bound).find(|words| !words.is_empty()).unwrap_or_default();
    let operation = spec.operation();
    let queue = &spec.pipeline_ref.name;
    let title = title(&replay);
    let stage = stage(&replay, &state, capabilities);
    let queue_path = console.queue_path(&replay.vhost, queue);
    let (class, verb) = match operation {
        ReplayOperation::Discard => ("destructive", words.delete),
        _ if spec.edit().is_some() => ("primary", "edit and replay"),
        _ => ("primary", "replay"),
    };
    let examples =
        state.examples.as_deref().map(|examples| edit::examples(examples, words)).unwrap_or_default();
    let listing = state.listing.clone().filter(|_| state.stage == Planned);
    let planned = listing.map_or(PlannedSection::Absent, PlannedSection::Listed);
    let new_failures = new_failures(&console, &replay, parts).await;
    let content = html! {
        div #state .stack data-live {
            div { div.title { h1 { (title) } (stage_badge(&state)) } p.lead { (spec.justification) } }
            (stage)
            (sections::count_difference(counts, words))
            @for warning in &state.warnings { p.notice.warn { (capitalized(warning)) "." } }
        }
        div #keys data-live { (super::outdated_card::render(parts, &replay.path, &queue_path, true)) }
        div #planned data-live { (planned.render(&queue_path, &MessageFilter::default(), words)) }
        div #controls data-live { form.actions method="post" {
            @if state.stage == Planned { button class={ "button " (class) } name="action" value="Start" disabled[total == 0] { "Start: " (verb) " " (bound) (counted(total, words.message)) } }
            @if let Ended(_) = state.stage {
                a.button href=(queue_path) { "Back to the " (words.queue) }
                @if let Some(name) = undoable_name(&state) { (super::undo::button(&queue_path, &name)) }
            }
            @else { button.button.danger name="action" value="Cancel" disabled[replay.cancel.is_cancelled()] { "Cancel the " (operation.noun()) } }
        } }
        div #progress .stack data-live {
            @if let Ended(_) = state.stage { (replay_result::sum_of_parts(parts, words)) }
            @if matches!(state.stage, Running | Ended(_)) && state.refusal.is_none() { @for part in parts { (progress(part, words)) } }
            @for failures in &new_failures { (failures.render(&queue_path, words)) }
        }
        div #planned-causes .stack data-live { @for (part, causes) in parts.iter().zip(&state.causes) {
            @if let Some(plan) = part.plan() { (planned_causes(plan, causes, words)) }
        } }
        div #edit data-live { (edit::section(spec.edit(), &examples)) }
        div #plan .columns data-live { @for part in parts { (sections::plan(part, capabilities)) } (sections::request(&replay.request, words)) }
    };
    let refresh = match state.stage {
        Ended(_) if !new_failures.iter().any(|failures| failures.is_reading) => PageRefresh::Never,
        Planned if !replay.cancel.is_cancelled() => PageRefresh::Normal,
        _ => PageRefresh::Fast,
    };
    Ok(PageLayout { title: &title, parents: &[(queue, &queue_path)], refresh }.render(&content))
}

/// `None` if no message has left the queue.
fn undoable_name(state: &ConsoleReplayState) -> Option<String> {
    state.parts.iter().filter_map(DlqReplay::summary).find(|summary| summary.replayed > 0)?;
    replay_of_archive(state.archives.first()?.to_str()?).map(str::to_owned)
}

/// Empty until all parts have ended, because they need the queue.
async fn new_failures(console: &Console, replay: &ConsoleReplay, parts: &[DlqReplay]) -> Vec<NewFailures> {
    if !replay.has_ended() {
        return Vec::new();
    }
    let name = replay.request.spec.pipeline_ref.name.clone();
    let Ok(queue) = console.queue(replay.vhost.clone(), name, &MessageFilter::default()).await else {
        return Vec::new();
    };
    parts.iter().map(|part| NewFailures::find(console, &queue.source, part)).collect()
}

fn title(ConsoleReplay { request, .. }: &ConsoleReplay) -> String {
    let noun =
        if request.spec.edit().is_some() { "edit and replay" } else { request.spec.operation().noun() };
    format!("{} from {}", capitalized(noun), request.spec.pipeline_ref.name)
}

fn stage_badge(state: &ConsoleReplayState) -> Markup {
    let current = state.parts.iter().find(|part| part.summary().is_none());
    match state.stage {
        Planning => phase_badge(ReplayReason::Planning),
        Planned => badge("warn", "Not started"),
        Preparing | Running => {
            phase_badge(current.and_then(|part| part.phase()).unwrap_or(ReplayReason::Running))
        }
        Ended(ReplayReason::PreflightFailed) if state.refusal.is_some() => badge("bad", "Refused"),
        Ended(result) => replay_result::result_badge(result, &state.parts),
    }
}

/// The current stage of the replay, and its audit and archive files.
fn stage(replay: &ConsoleReplay, state: &ConsoleReplayState, capabilities: Capabilities) -> Markup {
    let words = capabilities.words;
    let operation = replay.request.spec.operation();
    let is_discard = operation == ReplayOperation::Discard;
    html! { section.card {
        @match state.stage {
            Planning => { p { "The console reads the " (words.queue) " and checks the targets. It waits while another reader has the " (words.queue) "." } }
            Planned => {
                p { "The plan is ready, and no " (words.message) " was " (operation.participle(words)) ". Read the plan, then start the " (operation.noun()) " within an hour." }
                @if is_discard && capabilities.has_ledger { p.notice.warn { (DISCARD_ERASES_NOTHING) } }
                @else if is_discard { p.notice.bad { b { "No consumer gets these " (words.messages) "." } " The discard saves them in the archive, and then deletes them from the " (words.queue) "." } }
                @for exchange in &state.new_exchanges { p.muted { "The replay adds the exchange " code { (exchange) } ", so that " (words.messages) " keep their " (words.key) "." } }
            }
            Preparing if !state.archives.is_empty() => { p { "The console writes the archive. No " (words.message) " is " (operation.participle(words)) " until the archive is complete." } }
            Preparing | Running => { p { "You can close this page. If you stop the console, the remaining " (words.messages) " stay in the " (words.queue) "." } }
            Ended(_) => {}
        }
        @if let Some(why) = &state.refusal {
            p { b { "No " (words.message) " was " (operation.participle(words)) "." } }
            @for line in &why.lines {
                @match line {
                    ExplanationLine::Prose(text) => { p { (capitalized(text)) } }
                    ExplanationLine::Command(text) => { (command(text)) }
                }
            }
        } @else if let Some(audit) = &state.audit_file {
            (facts([
                ("Vhost", capabilities.has_vhosts.then(|| html! { (replay.vhost) })),
                ("Audit records", Some(html! { code #audit { (audit.display()) } })),
                ("Archive", (!state.archives.is_empty()).then(|| html! { div #archive { @for archive in &state.archives { div { code { (archive.display()) } } } } })),
            ]))
        }
    } }
}

fn progress(part: &DlqReplay, words: BrokerWords) -> Markup {
    let Some(plan) = part.plan() else { return html! {} };
    let total = sections::expected(part, plan);
    let view = replay_result::to_view(part, words);
    let message = part.succeeded().map(|condition| &condition.message);
    let message = part.summary().map(|summary| &summary.message).or(message);
    html! { section.card {
        h2 { (capitalized(sections::bound(part))) (counted(total, words.message)) @if !plan.routes.is_empty() { " to " (plan.routes.join(", ")) } }
        (replay_result::answer(view.as_ref()))
        p { (capitalized(message.map_or("Not started.", String::as_str))) }
        @if let Some(progress) = part.progress() {
            @if view.is_none() { (sections::bar(part, progress, total, words)) }
            (replay_result::table(view.as_ref()))
            (sections::figures(part, progress, total, words))
        }
    } }
}

/// The replays of this console, for the overview.
pub(super) fn list(console: &Console) -> Markup {
    let replays = console.own_replays().map(|replays| replays.recent().clone()).unwrap_or_default();
    html! { @if !replays.is_empty() { section.card { h2 { "Replays of this console" } table {
        thead { tr { th { "Replay" } th.wide { "Justification" } th.wide { "Created" } th { "State" } } }
        tbody { @for replay in &replays { tr {
            td { a.row href=(replay.path) { (title(replay)) } small { (replay.vhost) } }
            td.wide { (replay.request.spec.justification) }
            td.wide { (ago(replay.request.metadata.creation_timestamp.as_ref().map(seconds))) }
            td { (stage_badge(&replay.state())) }
        } } }
    } } } }
}

#[derive(Deserialize)]
#[serde(tag = "action")]
pub(in crate::console) enum ConsoleReplayForm {
    Start,
    Cancel,
}

pub(in crate::console) async fn change(
    State(console): ConsoleState,
    page: Uri,
    Form(form): Form<ConsoleReplayForm>,
) -> PageResult {
    let replay = find(&console, page.path())?;
    match form {
        ConsoleReplayForm::Start => replay.start(),
        ConsoleReplayForm::Cancel => replay.cancel.cancel(),
    }
    Ok(Redirect::to(&replay.path).into_response())
}
