//! The page of an uploaded export: its check, its confirmation or approval, and its result.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use redrive_dead_letter::words::capitalized;
use serde::Deserialize;

use super::{TITLE, address};
use crate::actions::error::ActionError;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::pages::layout::{PageLayout, PageRefresh};
use crate::console::pages::parts::{badge, counted, facts, number};
use crate::console::pages::{ConsoleState, PageResult};
use crate::console::restores::{
    ConsoleRestore, RestorePhase, require_body_reader, require_confirmer, require_restorer,
};
use crate::console::state::{Console, ShownQueue};
use crate::console::team::TeamUser;

#[derive(Deserialize)]
pub(in crate::console) struct RestorePagePath {
    scope: String,
    name: String,
    id: String,
}

struct RestorePage {
    queue: ShownQueue,
    filter: MessageFilter,
    restore: Arc<ConsoleRestore>,
    /// Whether another upload of the same file may have published to this queue.
    is_repeated: bool,
}

impl RestorePage {
    async fn open(
        console: &Console,
        path: RestorePagePath,
        filter: MessageFilter,
    ) -> Result<Self, PageError> {
        let queue = console.queue(path.scope, path.name, &filter).await?;
        let access = queue.source.access();
        require_body_reader(access)?;
        access.log_read("restore", None);
        let recent = console.restores.of_queue(&queue.source);
        let missing = "the console no longer has this upload: search the queue for its messages before you upload it again";
        let restore = recent
            .iter()
            .find(|restore| restore.id == path.id)
            .cloned()
            .ok_or_else(|| ActionError::NotFound(missing.to_owned()))?;
        let is_repeated = recent.iter().filter(|other| other.sha256 == restore.sha256).any(|other| {
            let state = other.state();
            state.may_have_published || matches!(state.phase, RestorePhase::Running)
        });
        Ok(Self { queue, filter, restore, is_repeated })
    }

    fn address(&self, suffix: &str) -> String {
        address(&self.queue, &self.filter, &self.restore, suffix)
    }

    async fn confirmation(&self) -> Markup {
        let words = self.queue.source.capabilities().words;
        let refusal = require_confirmer(&self.queue.source, &self.restore).await.err();
        let has_recovery =
            self.queue.source.pipeline().is_some_and(|pipeline| pipeline.spec.recovery.is_some());
        let needs_approval = self.restore.requester.is_some();
        html! {
            @if self.restore.origins.foreign > 0 { p.notice.bad {
                b { "This may be the export of another " (words.queue) ". " }
                (number(self.restore.origins.foreign)) " of " (counted(self.restore.messages, words.message)) " failed in another " (words.work_queue) "."
                @if self.queue.source.pipeline().is_some() { " This pipeline will neither list nor replay them." }
            } }
            @if self.is_repeated {
                p.notice.plain { b { "This file was already restored to this " (words.queue) ", at least in part." } " The restore skips the " (words.messages) " that it has brought back before." }
            } @else if self.queue.source.capabilities().has_ledger && self.restore.request.undone_replay.is_none() {
                p.notice.plain { "A " (words.message) " that the " (words.queue) " still has is reopened in the ledger, even if it was replayed. Any other is appended." }
            } @else {
                p.notice.plain { "The restore skips the " (words.messages) " that the " (words.queue) " has, or that have come back before." }
            }
            @if has_recovery && self.filter.from.is_empty() {
                p.notice.warn { "Recovery can replay these " (words.messages) " automatically. To prevent that, restore them on the page of the parking lot." }
            }
            @if needs_approval { p.notice.plain {
                "An uploaded file can contain any " (words.message) ", so review it like an edit. "
                a href=(self.address("/file")) { "Download the file" }
            } }
            form.actions method="post" action=(self.address("")) {
                button.button.primary disabled[refusal.is_some()] {
                    @if needs_approval { "Approve: restore " } @else { "Restore " } (counted(self.restore.messages, words.message))
                }
                button.button formaction=(self.address("/cancel")) { "Cancel" }
                @if let Some(why) = refusal { span.muted { (capitalized(&why.to_string())) "." } }
            }
        }
    }
}

fn origins(restore: &ConsoleRestore) -> Markup {
    let words = restore.source.capabilities().words;
    let origins = &restore.origins;
    html! {
        @for (queue, count) in &origins.by_queue { div { code { (queue) } ": " (counted(count, words.message)) } }
        @if origins.in_further_queues > 0 { div { "further " (words.queues) ": " (counted(origins.in_further_queues, words.message)) } }
        @if origins.unknown > 0 { div { "an unknown " (words.queue) ": " (counted(origins.unknown, words.message)) } }
    }
}

pub(super) fn phase_badge(phase: &RestorePhase) -> Markup {
    match phase {
        RestorePhase::Checked(_) => badge("warn", "Not started"),
        RestorePhase::Withdrawn => badge("plain", "Cancelled"),
        RestorePhase::Running => badge("busy", "Running"),
        RestorePhase::Ended(Ok(())) => badge("good", "Completed"),
        RestorePhase::Ended(Err(_)) => badge("bad", "Stopped"),
    }
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path(path): Path<RestorePagePath>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let page = RestorePage::open(&console, path, filter).await?;
    let RestorePage { queue, restore, .. } = &page;
    let words = queue.source.capabilities().words;
    let state = restore.state().clone();
    let count =
        format!("{} of {} restored", number(state.restored), counted(restore.messages, words.message));
    let next_step = match &state.phase {
        RestorePhase::Checked(_) => page.confirmation().await,
        RestorePhase::Withdrawn => {
            html! { p.notice.plain { "No " (words.message) " was restored. This upload was cancelled, was replaced by the next one for this " (words.queue) ", or has expired after an hour." } }
        }
        RestorePhase::Running => html! { p.notice.busy { "So far: " (count) } },
        RestorePhase::Ended(Ok(())) => {
            html! { p.notice.good { (count) @if let Some(note) = &state.unpublished { " (" (note) ")" } } }
        }
        RestorePhase::Ended(Err(error)) => html! { p.notice.bad { (capitalized(&error.describe())) } },
    };
    let back = page.filter.cleared().address(&queue.path);
    let request = &restore.request;
    let title =
        request.undone_replay.as_ref().map_or_else(|| TITLE.to_owned(), |name| format!("Undo {name}"));
    let content = html! {
        div #restore .stack data-live {
            div.title { h1 { (title) } (phase_badge(&state.phase)) }
            section.card {
                (facts([
                    ("File", Some(html! { b { (counted(restore.messages, words.message)) } small { "SHA-256 " (restore.sha256) } })),
                    ("Failed in", request.undone_replay.is_none().then(|| origins(restore))),
                    ("To", Some(html! { "the end of " (restore.queue) })),
                    ("Why", (!request.justification.is_empty()).then(|| html! { (request.justification) })),
                    ("Requested by", restore.requester.as_ref().map(|user| html! { (user.name) })),
                    ("Approved by", state.approver.as_ref().map(|name| html! { (name) })),
                ]))
                @for warning in &state.warnings { p.notice.warn { (capitalized(warning)) "." } }
                (next_step)
                @if !state.phase.is_open() { div.actions { a.button href=(back) { "Back to " (queue.name) } } }
            }
        }
        section.card {
            h2 { @if (restore.samples.len() as u64) < restore.messages { "The first " (restore.samples.len()) " " (words.messages) } @else { (capitalized(words.messages)) } }
            table {
                thead { tr { th { (capitalized(words.message)) } th { "Start of the body" } } }
                tbody { @for sample in &restore.samples { tr { td.id { (sample.name) } td { code { (sample.body_start) } } } } }
            }
        }
    };
    let refresh = match state.phase {
        RestorePhase::Checked(_) => PageRefresh::Normal,
        RestorePhase::Running => PageRefresh::Fast,
        RestorePhase::Withdrawn | RestorePhase::Ended(_) => PageRefresh::Never,
    };
    let parents = &[(&*queue.name, &*back)];
    Ok(PageLayout { title: &title, parents, refresh }.render(&content))
}

pub(in crate::console) async fn start(
    State(console): ConsoleState,
    Path(path): Path<RestorePagePath>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let page = RestorePage::open(&console, path, filter).await?;
    require_confirmer(&page.queue.source, &page.restore).await?;
    page.restore.clone().start(&console.scans, TeamUser::current().ok().map(|user| user.name));
    Ok(Redirect::to(&page.address("")).into_response())
}

pub(in crate::console) async fn cancel(
    State(console): ConsoleState,
    Path(path): Path<RestorePagePath>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let page = RestorePage::open(&console, path, filter).await?;
    if require_confirmer(&page.queue.source, &page.restore).await.is_err() {
        require_restorer(&page.queue.source).await?;
    }
    page.restore.state().phase.withdraw();
    Ok(Redirect::to(&page.address("")).into_response())
}

/// Only for the requester and the approvers, because the file can have hidden headers.
pub(in crate::console) async fn download(
    State(console): ConsoleState,
    Path(path): Path<RestorePagePath>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let page = RestorePage::open(&console, path, filter).await?;
    if console.account()?.as_ref() != page.restore.requester.as_ref().map(|user| &user.account) {
        require_confirmer(&page.queue.source, &page.restore).await?;
    }
    let RestorePhase::Checked(export) = page.restore.state().phase.clone() else {
        return Err(ActionError::NotFound(
            "the console keeps a file only while it waits for its confirmation".to_owned(),
        )
        .into());
    };
    let headers =
        [(CONTENT_TYPE, "application/jsonl"), (CONTENT_DISPOSITION, "attachment; filename=restore.jsonl")];
    Ok((headers, Bytes::from_owner(export.0)).into_response())
}
