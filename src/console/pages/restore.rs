//! The form that uploads an export. The page of the checked file then asks for a confirmation.

pub(in crate::console) mod confirm;

use crate::actions::restore::MAX_JUSTIFICATION;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{FromRequest, Multipart, Path, Query, Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_LENGTH;
use axum::response::{IntoResponse, Redirect, Response};
use futures::StreamExt;
use maud::{Markup, html};
use redrive_dead_letter::words::capitalized;
use tokio::time::timeout;

use super::layout::PageLayout;
use super::parts::counted;
use super::search::QueueSearch;
use super::{ConsoleState, PageResult};
use crate::actions::error::ActionError;
use crate::actions::input_file::InputFileError;
use crate::actions::restore::upload::{UPLOAD_LIMIT, UploadError};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::restores::{ConsoleRestore, require_restorer};
use crate::console::state::{Console, ShownQueue};
use crate::console::team::TeamUser;

const TITLE: &str = "Restore an export";
/// The file, and the form around it.
pub(in crate::console) const MAX_REQUEST_BYTES: usize = ((UPLOAD_LIMIT.mebibytes as usize) << 20) + 8_192;
/// How long a slow upload can keep other uploads waiting.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(120);

/// The link on the page of a queue. In the team console, the form's page names the rights that a user lacks.
pub(super) fn link(search: &QueueSearch) -> Markup {
    let source = &search.queue.source;
    let is_offered = match source.access().scope() {
        Some(_) => source.pipeline().is_some(),
        None => search.may_replay.is_ok(),
    };
    html! { @if is_offered { span { a href=(search.address("/restore", &search.filter.cleared())) { (TITLE) "…" } } } }
}

pub(super) fn address(
    queue: &ShownQueue,
    filter: &MessageFilter,
    restore: &ConsoleRestore,
    suffix: &str,
) -> String {
    filter.cleared().address(&format!("{}/restore/{}{suffix}", queue.path, restore.id))
}

pub(super) async fn writable_queue(
    console: &Console,
    scope: String,
    name: String,
    filter: &MessageFilter,
) -> Result<ShownQueue, PageError> {
    if !console.has_cluster() {
        console.own_replays()?;
    }
    if *filter != filter.cleared() {
        return Err(PageError::invalid("a restore takes the whole file: remove the filter from the address"));
    }
    let queue = console.queue(scope, name, filter).await?;
    require_restorer(&queue.source).await?;
    if !console.allows_approval() {
        let why = "a restore needs an approval: set the chart value console.approvals.names, or use redrive restore";
        return Err(ActionError::Forbidden(why.to_owned()).into());
    }
    Ok(queue)
}

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let queue = writable_queue(&console, scope, name, &filter).await?;
    Ok(render(&console, &queue, &filter, None))
}

fn render(console: &Console, queue: &ShownQueue, filter: &MessageFilter, problem: Option<&str>) -> Response {
    let words = queue.source.capabilities().words;
    let recent = console.restores.of_queue(&queue.source);
    let content = html! {
        h1 { (TITLE) }
        form.card.form method="post" enctype="multipart/form-data" {
            @if let Some(problem) = problem { p.notice.bad role="alert" { (capitalized(problem)) } }
            p {
                "A restore adds the " (words.messages) " of an export to the end of the " (words.queue) "."
                @if console.team().is_some() { " Another user must approve it." }
            }
            label { "Export file" input type="file" name="file" required;
                small { "Up to " (UPLOAD_LIMIT.mebibytes) " MiB of text, plain or compressed with gzip. For a larger file, use redrive restore." }
            }
            label { "Why? (optional)" input name="justification" maxlength=(MAX_JUSTIFICATION) autocomplete="off"; }
            div.actions {
                button.button.primary { "Check the file" }
                span.muted { "No " (words.message) " is restored until the next page is confirmed." }
            }
        }
        @if !recent.is_empty() { section.card.form {
            h2 { "Recent uploads" }
            @for restore in &recent { p.actions {
                a href=(address(queue, filter, restore, "")) { (counted(restore.messages, words.message)) }
                @if let Some(user) = &restore.requester { span { (user.name) } }
                (confirm::phase_badge(&restore.state().phase))
            } }
        } }
    };
    let parents = &[(&*queue.name, &*filter.address(&queue.path))];
    PageLayout { title: TITLE, parents, ..PageLayout::default() }.render(&content)
}

/// Checks the user's rights before it reads the file.
pub(in crate::console) async fn upload(
    State(console): ConsoleState,
    Path((scope, name)): Path<(String, String)>,
    Query(filter): Query<MessageFilter>,
    request: Request,
) -> PageResult {
    let queue = writable_queue(&console, scope, name, &filter).await?;
    let requester = console.team().map(|_| TeamUser::current()).transpose()?;
    let turn = console.restores.upload_turn.clone().acquire_owned().await.map_err(PageError::invalid)?;
    let UploadForm { file, justification } = timeout(UPLOAD_TIMEOUT, receive_form(request))
        .await
        .map_err(|_| PageError::invalid("the upload is too slow: compress the file with gzip"))??;
    let source = queue.source.clone();
    let stop = console.scans.stop.clone();
    // The task keeps the turn for as long as it has the file, even if the browser disconnects.
    let check = tokio::spawn(async move {
        let _turn = turn;
        ConsoleRestore::check(source, file, justification, requester, &stop).await
    });
    match check.await.map_err(PageError::invalid)? {
        Ok(restore) => {
            let page = address(&queue, &filter, &restore, "");
            console.restores.add(Arc::new(restore))?;
            Ok(Redirect::to(&page).into_response())
        }
        Err(error) => {
            Ok((StatusCode::BAD_REQUEST, render(&console, &queue, &filter, Some(&error.describe())))
                .into_response())
        }
    }
}

struct UploadForm {
    file: Bytes,
    justification: String,
}

async fn receive_form(request: Request) -> Result<UploadForm, PageError> {
    let too_large = || PageError::invalid(UploadError::from(InputFileError::TooLarge(UPLOAD_LIMIT)));
    let length = request.headers().get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
    if length > Some(MAX_REQUEST_BYTES) {
        // A browser shows the response only after it has sent the whole file.
        let mut chunks = request.into_body().into_data_stream();
        while let Some(Ok(_)) = chunks.next().await {}
        return Err(too_large());
    }
    let explain = |error: axum::extract::multipart::MultipartError| match error.status() {
        StatusCode::PAYLOAD_TOO_LARGE => too_large(),
        _ => PageError::invalid("the upload is incomplete: send the file again"),
    };
    let not_one_file = || PageError::invalid("choose exactly one file");
    let mut form = Multipart::from_request(request, &()).await.map_err(|_| not_one_file())?;
    let mut file = None;
    let mut justification = String::new();
    while let Some(field) = form.next_field().await.map_err(explain)? {
        if field.name() == Some("justification") {
            justification = field.text().await.map_err(explain)?;
        } else if file.replace(field.bytes().await.map_err(explain)?).is_some() {
            return Err(not_one_file());
        }
    }
    Ok(UploadForm { file: file.ok_or_else(not_one_file)?, justification })
}
