//! The form that undoes a replay or discard, or one of its messages. With a cluster it plans a `DlqReplay`, and without
//! one it hands the originals to a restore.

use std::sync::Arc;

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect};
use jiff::Timestamp;
use maud::{Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_resources::{DlqReplay, DlqReplaySpec, PipelineRef, ReplayFrom, Selection, UndoneReplay};
use serde::Deserialize;

use super::layout::PageLayout;
use super::new_replay::{PLAN_LIFETIME, submit};
use super::restore::writable_queue;
use super::{ConsoleState, PageResult};
use crate::actions::replay::create::generated_name;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::restores::ConsoleRestore;
use crate::console::state::Console;
use redrive_dead_letter::words::capitalized;

/// `queue_path` is that of the replay's pipeline, or without a cluster of its queue.
pub(super) fn address(queue_path: &str, replay: &str, only: Option<Fingerprint>) -> String {
    let query = only.map(|fingerprint| format!("?fingerprint={fingerprint}")).unwrap_or_default();
    format!(
        "{queue_path}/undo/{}{query}",
        utf8_percent_encode(replay, NON_ALPHANUMERIC).to_string().replace("%2D", "-")
    )
}

pub(super) fn button(queue_path: &str, replay: &str) -> Markup {
    html! { a.button href=(address(queue_path, replay, None)) { "Undo…" } }
}

#[derive(Deserialize)]
pub(in crate::console) struct UndoQuery {
    fingerprint: Option<String>,
}

#[derive(Deserialize)]
pub(in crate::console) struct UndoForm {
    /// Of the new `DlqReplay`. It is chosen with the form, so that a second click creates no second one.
    name: String,
    justification: String,
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, replay)): Path<(String, String, String)>,
    Query(query): Query<UndoQuery>,
) -> PageResult {
    let queue_path = console.queue_path(&scope, &name);
    let title = format!("Undo {replay}");
    let content = html! {
        div.heading { h1 { (title) } }
        form.card method="post" {
            p {
                @if query.fingerprint.is_some() { "The original of this message moves" } @else { "The kept originals move" }
                " back to the dead-letter queue. Nothing moves before you confirm the next page."
            }
            p.muted { "If the messages were replayed, their consumers have already received them. An undo does not withdraw them." }
            input type="hidden" name="name" value=(generated_name(&name, Timestamp::now()));
            label { "Why?" input name="justification" required minlength="5" maxlength="1024" autocomplete="off"; }
            div.actions { button.button.primary { "Plan the undo" } a.button href=(queue_path) { "Cancel" } }
        }
    };
    Ok(PageLayout { title: &title, parents: &[(&name, &queue_path)], ..PageLayout::default() }
        .render(&content))
}

pub(in crate::console) async fn create(
    State(console): ConsoleState,
    Path((scope, name, replay)): Path<(String, String, String)>,
    Query(query): Query<UndoQuery>,
    Form(form): Form<UndoForm>,
) -> PageResult {
    let only =
        query.fingerprint.map(|text| text.parse::<Fingerprint>()).transpose().map_err(PageError::invalid)?;
    if !console.has_cluster() {
        return restore_originals(&console, scope, name, replay, only, form.justification).await;
    }
    let spec = DlqReplaySpec {
        pipeline_ref: PipelineRef { name },
        from: Some(ReplayFrom::Originals(UndoneReplay { of: replay })),
        select: only.map(|fingerprint| Selection {
            fingerprints: vec![fingerprint.to_string()],
            ..Selection::default()
        }),
        justification: form.justification,
        requester_account: console.account()?,
        suspend: true,
        plan_expires_after: serde_json::from_value(serde_json::json!(PLAN_LIFETIME)).ok(),
        ..DlqReplaySpec::default()
    };
    submit(&console, scope, &MessageFilter::default(), DlqReplay::new(&form.name, spec), "").await
}

async fn restore_originals(
    console: &Console,
    vhost: String,
    name: String,
    replay: String,
    only: Option<Fingerprint>,
    justification: String,
) -> PageResult {
    let filter = MessageFilter::default();
    let queue = writable_queue(console, vhost, name, &filter).await?;
    let check =
        ConsoleRestore::check_undo(queue.source.clone(), replay, only, justification, &console.scans.stop);
    let restore =
        Box::pin(check).await.map_err(|error| PageError::invalid(capitalized(&error.describe())))?;
    let page = super::restore::address(&queue, &filter, &restore, "");
    console.restores.add(Arc::new(restore))?;
    Ok(Redirect::to(&page).into_response())
}
