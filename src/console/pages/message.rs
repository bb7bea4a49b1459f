//! The page of one message: its retry history, its headers and its body.

use axum::extract::{Path, Query, State};
use base64::Engine as _;
use maud::{Markup, html};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::secrets::mask_secrets;
use redrive_dead_letter::words::capitalized;
use redrive_replay::inspection::export::{declared_header_type, shown_broker_fields};
use serde_json::Value;

use super::body::{FormattedBody, unformatted};
use super::layout::PageLayout;
use super::parts::{counted, date, external_link, facts};
use super::search::QueueSearch;
use super::{ConsoleState, PageResult, stack_trace};
use crate::actions::replay::plan_listing::ListedMessage;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageDetails, MessageIndex, MessageRow};
use crate::console::scans::ScanProgress;

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, id)): Path<(String, String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let fingerprint = id.parse::<Fingerprint>().map_err(|error| PageError::invalid(error.to_string()))?;
    let all = filter.cleared();
    let search =
        QueueSearch::open(&console, scope, name, MessageFilter { fingerprint: id, ..all.clone() }).await?;
    let words = search.capabilities().words;
    let progress = search.scan.progress();
    let found = progress.index.as_ref().and_then(|index| Some((index, index.position(fingerprint)?)));
    let row = found.map(|(index, position)| &index.rows[position]);
    let listed = found.map(|(index, position)| index.to_listed(&index.rows[position]));
    let name = listed.as_ref().and_then(ListedMessage::name);
    let title = name.map_or_else(|| format!("{} {fingerprint}", capitalized(words.message)), str::to_owned);
    let queue = search.address("", &all);
    let content = html! {
        div #state .stack data-live {
            div.heading { h1 { (title) } (search.state(&progress)) }
            @if let Some((index, position)) = found { (summary(&search, &progress, index, position)) }
            @else if progress.result == Some(Ok(())) && !progress.is_pending() { section.card.empty {
                h2 { "The last read did not find this " (words.message) }
                p { "It may have been replayed, set aside or " (words.deleted) ". A " (words.message) " that fails again gets a new fingerprint." }
                a.button href=(queue) { "Search the " (words.queue) }
            } }
        }
        // A separate element, because a live update resets the scroll position of the body.
        div #details .stack data-live { @if let Some((index, position)) = found { (sections(&search, index, position)) } }
    };
    let cause = row.map(|row| {
        (
            row.error.split(": ").next().unwrap_or_default(),
            search.address(&format!("/causes/{}", row.cause), &all),
        )
    });
    let mut parents = vec![(&*search.queue.name, &*queue)];
    parents.extend(cause.as_ref().map(|(name, address)| (*name, address.as_str())));
    let refresh = QueueSearch::refresh(&progress);
    Ok(PageLayout { title: &title, parents: &parents, refresh }.render(&content))
}

fn summary(search: &QueueSearch, progress: &ScanProgress, index: &MessageIndex, position: usize) -> Markup {
    let row = &index.rows[position];
    let copies = index.rows.iter().filter(|other| other.fingerprint == row.fingerprint).count();
    html! {
        div { p.error.lead { (row.error) } p.meta { span { "Fingerprint " code { (row.fingerprint) } } } }
        @if copies > 1 { p.notice.plain { "The last read found " (counted(copies, &format!("identical {}", search.capabilities().words.message))) ". The buttons act on one of them." } }
        div #actions { (search.actions(progress)) }
    }
}

fn sections(search: &QueueSearch, index: &MessageIndex, position: usize) -> Markup {
    let Some(details) = &index.details(position) else {
        return html! { p.notice.warn { "The console has not kept the details of this " (search.capabilities().words.message) ". Export it to read them." } };
    };
    html! {
        div.columns {
            section.card {
                div.heading { h2 { "Timeline" } @if let Some(link) = trace_link(search, details) { (link) } }
                (timeline(details, &index.rows[position], &index.queue.name))
            }
            section.card #body { h2 { "Body" } (body(index, details)) }
        }
        @if let Some(trace) = stack_trace::find(index, details) { section.card { h2 { "Stack trace" } (stack_trace::folded(trace)) } }
        section.card { h2 { @if details.message["sqs"].is_object() { "Attributes" } @else { "Properties and headers" } } (headers(index, details)) }
    }
}

/// The link to a message's trace, or how to get one. A pipeline without a template keeps no trace ids.
pub(super) fn trace_link(search: &QueueSearch, details: &MessageDetails) -> Option<Markup> {
    let id = details.trace_id.as_deref()?;
    Some(match &search.queue.trace_url {
        Some(template) => external_link("Open the trace", &template.link(id)),
        None => html! { span.muted { "For a link to the trace, start the console with --trace-url." } },
    })
}

fn timeline(details: &MessageDetails, row: &MessageRow, queue: &str) -> Markup {
    html! {
        ol.timeline {
            @for event in &details.events { li { (event.text) @if event.time.is_some() { small { (date(event.time)) } } } }
            li.end {
                @if details.set_aside.is_some() { "Became a dead letter" } @else { "Arrived in " (queue) }
                @if let Some(attempts) = row.attempts { " after " (counted(attempts, "attempt")) }
                @if row.time.is_some() { small { (date(row.time)) } }
            }
            @if details.set_aside.is_some() { li { "Set aside in " (queue) small { (date(details.set_aside)) } } }
        }
    }
}

fn headers(index: &MessageIndex, details: &MessageDetails) -> Markup {
    let trace = stack_trace::find(index, details);
    let to_text = |name: &str, value: &Value| {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if index.queue.frameworks.may_have_error_text(name) { mask_secrets(&text).into_owned() } else { text }
    };
    let fields =
        ["properties", "headers"].into_iter().filter_map(|part| details.message[part].as_object()).flatten();
    let rows = shown_broker_fields(&details.message).chain(fields).filter(|(_, value)| trace.is_none() || value.as_str() != trace).map(
        |(name, value)| {
            (
                name.as_str(),
                Some(html! {
                    code { (to_text(name, value)) }
                    @if let Some(data_type) = declared_header_type(&details.message, name) { " " span.tag { (data_type) } }
                }),
            )
        },
    );
    let omitted: Vec<&str> = details.message["omittedHeaders"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect();
    html! {
        (facts(rows))
        @if !omitted.is_empty() { p.notice.plain {
            "Hidden headers: " (omitted.join(", ")) ". To show a header, add its name to replayPolicy.visibleHeaders in the pipeline."
        } }
    }
}

fn body(index: &MessageIndex, details: &MessageDetails) -> Markup {
    let body = &details.message["body"];
    let properties = &details.message["properties"];
    let binary = || base64::engine::general_purpose::STANDARD.decode(body["base64"].as_str()?).ok();
    let bytes = body.as_str().map(Vec::from).or_else(binary);
    let declared =
        ["contentType", "contentEncoding"].map(|name| properties[name].as_str().unwrap_or_default());
    let formatted = FormattedBody::new(
        bytes.as_deref().unwrap_or_default(),
        &declared.join(" "),
        details.body_note.is_none(),
    );
    // An encoding that the consumer does not expect may be the cause.
    let decoding = [
        details.compression.as_ref().map(|name| format!("compressed with {name}")),
        details.converted_from.as_ref().map(|name| format!("read as {name}")),
        details.body_note.clone(),
        (details.message["record"]["nullValue"] == true).then(|| "null (a tombstone)".to_owned()),
    ];
    let scrollable = |text: &str| html! { pre.scrollable tabindex="0" { (text) } };
    html! {
        p.muted { (counted(details.body_bytes, "byte")) @for note in decoding.iter().flatten().chain(&formatted.notes) { "; " (note) } }
        @if let Some(original) = bytes.as_deref().map(unformatted) {
            @if !original.is_empty() { (scrollable(&formatted.text)) }
            @if original != formatted.text { details { summary { "Unformatted" } (scrollable(&original)) } }
            @if let Some(wrapped) = &details.wrapped {
                details { summary { "Envelope: " (wrapped.names) @if wrapped.is_cut { " (the first 64 KiB)" } } (scrollable(&wrapped.text)) }
            }
        } @else if details.body_note.is_none() {
            p.notice.plain { "The body is hidden. To show and search bodies, " (index.queue.body_remedy("set replayPolicy.allowBody: true in the pipeline")) "." }
        }
    }
}
