//! What has happened to the messages that a search matches, and the button that undoes a discard.

use super::parts::link_button;
use super::undo;
use crate::actions::replay::direct_replay::NAMESPACE;
use crate::actions::replay::direct_replay::earlier_files::replay_of_archive;
use redrive_replay::inspection::story::CopyPlace;
use std::sync::Arc;

use axum::http::HeaderMap;
use maud::{Markup, html};
use redrive_replay::inspection::story::{MessageStory, StoryEvent, StoryState};

use super::layout::PageRefresh;
use super::parts::{ago, date};
use super::search::QueueSearch;
use crate::actions::read::story::StoryReport;
use crate::console::state::{Console, READ_ONLY};
use crate::console::stories::StoryRead;

/// The script sends it when it fetches a page again.
const UPDATE_HEADER: &str = "redrive-update";
const USE_COMMAND: &str = "Search with redrive inspect, which prints the command for this undo.";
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
                (self.undo_button(search, story))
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

    fn undo_button(&self, search: &QueueSearch, story: &MessageStory) -> Markup {
        let Some(source) = &story.undo else {
            return html! { @if story.state == StoryState::Discarded { p.muted { "No copy was found from which to undo the discard." } } };
        };
        let address = match (search.queue.source.pipeline(), &source.place) {
            _ if self.is_read_only => Err(READ_ONLY),
            (Some(pipeline), _) => {
                let namespace = pipeline.metadata.namespace.as_deref().unwrap_or_default();
                source.replay_in(namespace, &pipeline.dead_letter_queues()).ok_or(USE_COMMAND)
            }
            (None, CopyPlace::Archive(path)) => replay_of_archive(path).ok_or(USE_COMMAND),
            (None, CopyPlace::Settled) => source.replay_in(NAMESPACE, &[]).ok_or(USE_COMMAND),
            (None, _) => Err(USE_COMMAND),
        };
        let address =
            address.map(|replay| undo::address(&search.queue.path, replay, Some(source.fingerprint)));
        html! { div.actions { (link_button("", "Undo the discard…", address)) } }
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
