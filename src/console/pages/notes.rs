//! Notes and owners of causes, as parts of the pages of a pipeline and of a cause.

use maud::{Markup, html};
use redrive_dead_letter::cause::{cause_of_id, is_id};
use redrive_dead_letter::message::truncate;
use redrive_resources::cause_notes::{CauseNote, MAX_NOTES};

use super::parts::{ago, badge, seconds};
use super::search::QueueSearch;
use crate::actions::error::ActionError;
use crate::actions::read::notes;
use crate::console::index::MessageIndex;
use crate::console::scans::QueueSource;

/// The longest note in a table, in characters.
const MAX_EXCERPT: usize = 140;

/// The notes of a pipeline. They are read for each request, with the user's rights.
pub(super) struct ShownNotes<'a> {
    search: &'a QueueSearch,
    /// `None` without a cluster.
    read: Option<Result<Vec<CauseNote>, ActionError>>,
}

impl<'a> ShownNotes<'a> {
    pub(super) async fn read(search: &'a QueueSearch) -> Self {
        let QueueSource::Pipeline { cluster, .. } = &search.queue.source else {
            return Self { search, read: None };
        };
        Self { search, read: Some(notes::list(cluster, &search.queue.name).await) }
    }

    fn all(&self) -> &[CauseNote] {
        if let Some(Ok(notes)) = &self.read { notes } else { &[] }
    }

    fn address(&self, id: &str, page: &str) -> String {
        self.search.address(&format!("/causes/{id}{page}"), &self.search.filter.cleared())
    }

    /// The note excerpts for a table row of causes or variants.
    pub(super) fn excerpts(&self, ids: &[&str]) -> Markup {
        html! { @for note in self.all().iter().filter(|note| is_within(&note.cause, ids)) {
            div.note { @if ids != [&*note.cause] { small { (subject(&note.cause)) } } (excerpt(note)) }
        } }
    }

    /// A button to the note form, for a row that has no link to the page of its cause.
    pub(super) fn form_button(&self, id: &str) -> Markup {
        html! { @if matches!(self.read, Some(Ok(_))) { " " a.button.small href=(self.address(id, "/note")) { "Note…" } } }
    }

    /// The notes for the page of a cause, a variant or similar causes. A variant's page includes the note of its cause.
    pub(super) fn cause_section(&self) -> Markup {
        let ids: Vec<&str> = self.search.filter.cause.split(',').collect();
        let is_shown = |note: &&CauseNote| {
            is_within(&note.cause, &ids) || ids.iter().any(|id| cause_of_id(id) == note.cause)
        };
        let has_note = self.all().iter().any(|note| ids.contains(&&*note.cause));
        html! {
            @for note in self.all().iter().filter(is_shown) { section.card {
                div.heading {
                    h2 { "Note" @if ids != [&*note.cause] { small { (subject(&note.cause)) } } }
                    a.button.small href=(self.address(&note.cause, "/note")) { "Edit the note" }
                }
                (contents(note))
            } }
            @match &self.read {
                Some(Ok(_)) if !has_note && is_id(ids[0]) => { p.muted { a href=(self.address(ids[0], "/note")) { "Add a note or an owner" } } }
                Some(Err(ActionError::Forbidden(_))) => { p.muted { "To read notes you need the redrive-inspector role in this namespace." } }
                Some(Err(ActionError::NotFound(_))) => { p.muted { "Notes need the CRD causenotesets.redrive.dev, which this cluster lacks." } }
                _ => { (self.failure()) }
            }
        }
    }

    /// All notes, including those whose cause has left the queue.
    pub(super) fn pipeline_section(&self, index: Option<&MessageIndex>) -> Markup {
        let is_absent = |id: &str| {
            index.is_some_and(|index| {
                index.is_complete && index.cause(id).is_none() && index.variant(id).is_none()
            })
        };
        html! {
            (self.failure())
            @if !self.all().is_empty() { section.card #notes {
                div.heading { h2 { "Notes" } span.muted { (self.all().len()) " of at most " (MAX_NOTES) } }
                table {
                    thead { tr { th { "Cause" } th.wide { "Saved" } th { span.hidden { "Actions" } } } }
                    tbody { @for note in self.all() { tr {
                        td.rest {
                            a.row href=(self.address(&note.cause, "")) { (note.summary) " " code { (note.cause) } }
                            @if is_absent(&note.cause) { " " (badge("plain", "Not in the last read")) }
                            (excerpt(note))
                        }
                        td.wide { (ago(note.saved.as_ref().map(seconds))) }
                        td { a.button.small href=(self.address(&note.cause, "/note")) { "Edit" span.hidden { " the note" } } }
                    } } }
                }
            } }
        }
    }

    fn failure(&self) -> Markup {
        match &self.read {
            None | Some(Ok(_) | Err(ActionError::Forbidden(_) | ActionError::NotFound(_))) => html! {},
            Some(Err(error)) => html! { p.notice.warn { b { "The notes can't be read: " } (error) } },
        }
    }
}

/// Whether an id is one of `ids`, or a variant of one.
fn is_within(id: &str, ids: &[&str]) -> bool {
    ids.contains(&id) || ids.contains(&cause_of_id(id))
}

pub(super) fn subject(id: &str) -> Markup {
    html! { @if cause_of_id(id) == id { "Cause " } @else { "Variant " } code { (id) } }
}

fn excerpt(note: &CauseNote) -> Markup {
    let text = truncate(&note.text, MAX_EXCERPT);
    html! { p {
        @if !note.owner.is_empty() { span.tag { "Owner " b { (note.owner) } } " " }
        (text) @if text.len() < note.text.len() { "…" }
    } }
}

pub(super) fn contents(note: &CauseNote) -> Markup {
    html! {
        @if !note.text.is_empty() { p.note-text { (note.text) } }
        p.meta {
            span { @if note.owner.is_empty() { "No owner" } @else { "Owner " b { (note.owner) } } }
            @if let Some(saved) = &note.saved { span { "Saved " (ago(Some(seconds(saved)))) } }
        }
    }
}
