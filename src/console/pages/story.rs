//! What has happened to the messages that a search matches, and the button that undoes a discard.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::capitalized;
use redrive_replay::inspection::story::{MessageStory, StoryEvent, StoryState};

use super::layout::PageRefresh;
use super::parts::{ago, date};
use super::restore::{address, writable_queue};
use super::search::QueueSearch;
use super::{ConsoleState, PageResult};
use crate::actions::error::ActionError;
use crate::actions::read::story::{StoryReport, UndoExport};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::restores::ConsoleRestore;
use crate::console::state::{Console, READ_ONLY};
use crate::console::stories::StoryRead;
use crate::console::team::TeamUser;

/// The script sends it when it fetches a page again.
const UPDATE_HEADER: &str = "redrive-update";
const MAX_STORIES: usize = 10;

/// The stories on the page of a queue.
pub(super) struct StorySection {
    read: Option<Arc<StoryRead>>,
    is_read_only: bool,
}

impl StorySection {
    pub(super) fn open(console: &Console, search: &QueueSearch, headers: &HeaderMap) -> Self {
        let source = &search.queue.source;
        if !headers.contains_key(UPDATE_HEADER) {
            console.stories.request(&console.scans, source, &search.filter);
        }
        let is_read_only = !console.has_cluster() && console.own_replays().is_err();
        Self { read: console.stories.find(source, &search.filter), is_read_only }
    }

    pub(super) fn refresh(&self, otherwise: PageRefresh) -> PageRefresh {
        if self.read.as_ref().is_some_and(|read| read.result().is_none()) {
            PageRefresh::Fast
        } else {
            otherwise
        }
    }

    pub(super) fn render(&self, search: &QueueSearch) -> Markup {
        let words = search.capabilities().words;
        html! { @if let Some(read) = &self.read { section.card #stories data-live {
            div.heading {
                h2 { "What happened" }
                @if let Some(result) = read.result() { span.muted {
                    "Searched " (ago(Some(result.ended.as_second().unsigned_abs()))) ". "
                    a href=(search.address("", &search.filter)) { "Search again" }
                } }
            }
            @match read.result().map(|result| &result.report) {
                None => { p.empty { "Searching the " (words.messages) " that have left the " (words.queue) "…" } }
                Some(Err(why)) => { p.notice.plain { b { "Not searched: " } (words.messages) " that have left the " (words.queue) " (" (why) ")." } }
                Some(Ok(report)) => { (self.report(search, report)) }
            }
        } } }
    }

    fn report(&self, search: &QueueSearch, report: &StoryReport) -> Markup {
        html! {
            @for story in report.stories.iter().take(MAX_STORIES) {
                p { b { (story.name()) } " " (story.describe_state()) "." }
                ol.timeline.story { @for event in &story.events { (timeline_item(event)) } }
                (self.undo_button(search, story, report))
            }
            @if report.stories.len() > MAX_STORIES { p.muted { (report.stories.len() - MAX_STORIES) " more: narrow the search." } }
            @if report.stories.is_empty() && report.searched.len() > 1 { p {
                "No replay or discard of a match was found" @if report.lacks_records { ", but audit records are missing" } "."
            } }
            div {
                small { "Searched: " (report.searched.join("; ")) "." }
                @if !report.not_searched.is_empty() { small { "Not searched: " (report.not_searched.join("; ")) "." } }
            }
        }
    }

    fn undo_button(&self, search: &QueueSearch, story: &MessageStory, report: &StoryReport) -> Markup {
        let is_discarded = story.state == StoryState::Discarded;
        let Some(source) = &story.undo else {
            return html! { @if is_discarded { p.muted { "No copy was found from which to undo the discard." } } };
        };
        let refusal = match report.exports.get(&source.fingerprint) {
            _ if self.is_read_only => Some(READ_ONLY),
            Some(UndoExport::Lines(_)) => None,
            Some(UndoExport::TooLarge) => Some("It is too large for the console: use redrive inspect."),
            None => Some("This needs its last copy to match the search, with a visible body and headers."),
        };
        let action = search.address(&format!("/undo/{}", source.fingerprint), &search.filter);
        html! { form.actions method="post" action=(action) {
            button.button disabled[refusal.is_some()] { @if is_discarded { "Undo the discard…" } @else { "Restore…" } }
            @if let Some(why) = refusal { span.muted { (why) } }
        } }
    }
}

fn timeline_item(event: &StoryEvent) -> Markup {
    html! { li {
        (event.describe())
        small {
            @match event.time {
                Some(time) => { (date(Some(time.as_second().unsigned_abs()))) }
                None => { "Time unknown" }
            }
            @if let Some(replay) = &event.actor.replay { " · " (replay) }
        }
    } }
}

/// Hands the copy to a restore, with its rights, its confirmation and its approval.
pub(in crate::console) async fn undo(
    State(console): ConsoleState,
    Path((scope, name, fingerprint)): Path<(String, String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let fingerprint: Fingerprint = fingerprint.parse().map_err(PageError::invalid)?;
    let queue = writable_queue(&console, scope, name, &filter.cleared()).await?;
    let read = console.stories.find(&queue.source, &filter);
    let report = read.as_ref().and_then(|read| read.result()?.report.as_ref().ok());
    let Some(UndoExport::Lines(lines)) = report.and_then(|report| report.exports.get(&fingerprint)) else {
        let why = "the console no longer has this copy: go back, and search again";
        return Err(ActionError::Conflict(why.to_owned()).into());
    };
    let requester = console.team().map(|_| TeamUser::current()).transpose()?;
    let file = Bytes::copy_from_slice(lines);
    let check = ConsoleRestore::check(queue.source.clone(), file, requester, &console.scans.stop);
    let restore =
        Box::pin(check).await.map_err(|error| PageError::invalid(capitalized(&error.describe())))?;
    let page = address(&queue, &filter, &restore, "");
    console.restores.add(Arc::new(restore))?;
    Ok(Redirect::to(&page).into_response())
}
