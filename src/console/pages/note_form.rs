//! The form for the note and the owner of a cause. It has its own page, which live updates don't replace.

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect, Response};
use jiff::Timestamp;
use maud::html;
use redrive_dead_letter::cause::{cause_of_id, is_id};
use redrive_dead_letter::message::truncate;
use redrive_resources::Time;
use redrive_resources::cause_notes::{CauseNote, CauseNoteSet, MAX_NOTE_SUMMARY, MAX_NOTE_TEXT};
use redrive_resources::rules::NO_CAUSE_ID;
use serde::Deserialize;

use super::layout::PageLayout;
use super::notes::{contents, subject};
use super::parts::number;
use super::{ConsoleState, PageResult};
use crate::actions::access::rights::is_permitted_on;
use crate::actions::error::ActionError;
use crate::actions::read::notes;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::scans::QueueSource;
use crate::console::state::Console;

#[derive(Deserialize)]
pub(in crate::console) struct NoteForm {
    summary: String,
    owner: String,
    text: String,
    /// The revision of the stored note that the user has seen.
    seen: String,
    #[serde(default)]
    remove: bool,
}

/// The namespace, the pipeline and the id of the cause.
type NotePath = Path<(String, String, String)>;

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, id)): NotePath,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let mut page = NotePage::new(&console, &scope, &name, &id, &filter)?;
    let cluster = console.cluster_for(&scope, &name)?;
    let queue = console.queue(scope, name.clone(), &filter).await?;
    let stored =
        notes::list(&cluster, &name).await?.into_iter().find(|note| note.cause == id).unwrap_or_default();
    page.may_write = is_permitted_on::<CauseNoteSet>(&cluster, "update", Some(&name)).await?;
    queue.source.access().log_read("note", None);
    let form = NoteForm {
        seen: notes::revision(&stored),
        summary: find_summary(&console, &queue.source, cause_of_id(&id)).unwrap_or(stored.summary),
        owner: stored.owner,
        text: stored.text,
        remove: false,
    };
    Ok(page.render(&form, None, None))
}

/// The name of a cause in the last scan, or else in the survey.
fn find_summary(console: &Console, source: &QueueSource, id: &str) -> Option<String> {
    let scan = console.scans.last(source).filter(|_| source.access().refusal().is_none());
    scan.and_then(|scan| Some(scan.progress().index.as_ref()?.cause(id)?.summary().to_owned())).or_else(
        || {
            let survey = source.pipeline()?.status.as_ref()?.dead_letters.as_ref()?;
            survey.causes.iter().find(|cause| cause.id == id).map(|cause| cause.summary.clone())
        },
    )
}

/// If the change fails, the form is shown again with the user's text.
pub(in crate::console) async fn save(
    State(console): ConsoleState,
    Path((scope, name, id)): NotePath,
    Query(filter): Query<MessageFilter>,
    Form(mut form): Form<NoteForm>,
) -> PageResult {
    let page = NotePage::new(&console, &scope, &name, &id, &filter)?;
    let cluster = console.cluster_for(&scope, &name)?;
    let field = |value: &str| if form.remove { String::new() } else { value.trim().replace("\r\n", "\n") };
    let note = CauseNote {
        cause: id.clone(),
        summary: truncate(&form.summary, MAX_NOTE_SUMMARY).to_owned(),
        owner: field(&form.owner),
        text: field(&form.text),
        saved: Some(Time(Timestamp::now())),
    };
    let Err(error) = Box::pin(notes::save(&cluster, &name, &note, &form.seen)).await else {
        return Ok(
            Redirect::to(if form.remove { &page.queue_address } else { &page.cause_address }).into_response()
        );
    };
    let mut changed = None;
    if let Ok(all) = notes::list(&cluster, &name).await {
        let stored = all.into_iter().find(|note| note.cause == id);
        let current = stored.as_ref().map(notes::revision).unwrap_or_default();
        changed = stored.filter(|_| current != form.seen);
        form.seen = current;
    }
    let again = page.render(&form, Some(&error), changed.as_ref());
    Ok((PageError(error).into_response().status(), again).into_response())
}

struct NotePage<'a> {
    pipeline: &'a str,
    id: &'a str,
    queue_address: String,
    cause_address: String,
    may_write: bool,
}

impl<'a> NotePage<'a> {
    fn new(
        console: &Console,
        namespace: &str,
        pipeline: &'a str,
        id: &'a str,
        filter: &MessageFilter,
    ) -> Result<Self, PageError> {
        if !is_id(id) {
            return Err(PageError::invalid(NO_CAUSE_ID));
        }
        let path = console.queue_path(namespace, pipeline);
        let filter = filter.cleared();
        let cause_address = filter.address(&format!("{path}/causes/{id}"));
        Ok(Self { pipeline, id, queue_address: filter.address(&path), cause_address, may_write: true })
    }

    /// `changed` is a stored note that the user has not seen yet.
    fn render(&self, form: &NoteForm, error: Option<&ActionError>, changed: Option<&CauseNote>) -> Response {
        let title = format!("Note on {}", if form.summary.is_empty() { self.id } else { &form.summary });
        let content = html! {
            div { h1 { (title) } p.lead { (subject(self.id)) } }
            // After Back, a browser would restore the old text next to a new `seen`.
            form.card.form method="post" autocomplete="off" {
                @if let Some(error) = error { p.notice.bad role="alert" {
                    b { @if form.remove { "Removing" } @else { "Saving" } " has failed: " } (error) ". "
                    a href={ (self.queue_address) "#notes" } target="_blank" { "Open all notes in a new tab" }
                } }
                @if let Some(note) = changed { div.notice.warn { h2 { "The current note, which yours would replace" } (contents(note)) } }
                input type="hidden" name="summary" value=(form.summary);
                input type="hidden" name="seen" value=(form.seen);
                label { "Owner" input name="owner" value=(form.owner) readonly[!self.may_write]; small { "The user or team that handles this cause. Redrive does not notify them." } }
                label { "Note" textarea name="text" rows="10" readonly[!self.may_write] { (form.text) }
                    small { "At most " (number(MAX_NOTE_TEXT)) " characters. Its readers may lack the right to read bodies: leave out personal data and secrets." }
                }
                div.actions {
                    button.button.primary disabled[!self.may_write] { "Save" }
                    a.button href=(self.cause_address) { "Cancel" }
                    @if !self.may_write {
                        span.muted { "To write notes you need the redrive-inspector role in this namespace." }
                    } @else if !form.seen.is_empty() { button.button.danger.last name="remove" value="true" { "Remove" } }
                }
            }
        };
        let parents = &[(self.pipeline, &*self.queue_address)];
        PageLayout { title: &title, parents, ..PageLayout::default() }.render(&content)
    }
}
