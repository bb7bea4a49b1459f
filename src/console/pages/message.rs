//! One message: its way through the retries, its headers and its body.

use std::fmt::Write as _;

use axum::extract::{Path, Query, State};
use base64::Engine as _;
use maud::{Markup, html};
use serde_json::Value;

use super::layout::{PageLayout, PageRefresh};
use super::parts::{counted, date, facts};
use super::search::QueueSearch;
use super::{ConsoleState, PageResult};
use crate::actions::error::ActionError;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageDetails, MessageRow};
use crate::replay::error_text::is_error_text;

/// The bytes in a line of a binary body.
const HEX_LINE: usize = 16;

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, scan, position)): Path<(String, String, i64, usize)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let mut search = QueueSearch::open(&console, scope, name, filter).await?;
    let current = search.scan.clone();
    let progress = current.progress();
    let found = progress.index.as_ref().and_then(|index| {
        let by_fingerprint = || {
            let wanted = search.filter.fingerprint.parse().ok()?;
            index.rows.iter().position(|row| row.fingerprint == wanted)
        };
        let position = if current.id() == scan { position } else { by_fingerprint()? };
        Some((index, position, index.rows.get(position)?))
    });
    let Some((index, position, row)) = found else {
        let why = "the queue was read again since this link was made, and the message was not found so far";
        return Err(ActionError::NotFound(why.to_owned()).into());
    };
    let id = row.id.as_deref().filter(|id| !id.trim().is_empty());
    search.filter = MessageFilter { fingerprint: row.fingerprint.to_string(), ..search.filter.cleared() };
    let title = id.map_or_else(|| format!("Message no. {}", position + 1), str::to_owned);
    let details = index.details(position);
    let content = html! {
        div { h1 { (title) } p.error.lead { (row.error) } p.meta { span { "Fingerprint " code { (row.fingerprint) } } } }
        (search.change(&progress))
        div #actions data-live { (search.actions(&progress)) }
        @if let Some(details) = &details {
            div.columns {
                section.card { h2 { "Timeline" } (timeline(details, row, &index.queue.name)) }
                section.card { h2 { "Body" } (body(details)) }
            }
            @if let Some(trace) = trace(details) { section.card { h2 { "Stack trace" } pre { (trace) } } }
            section.card { h2 { "Properties and headers" } (headers(details)) }
        } @else {
            p.notice.warn { "The console has not kept the details of this message. Export it to read them." }
        }
    };
    let all = search.filter.cleared();
    let (queue, cause) = (search.address("", &all), search.address(&format!("/causes/{}", row.cause), &all));
    let parents =
        &[(&*search.queue.name, &*queue), (row.error.split(": ").next().unwrap_or_default(), &*cause)];
    let refresh = if progress.result.is_none() { PageRefresh::Fast } else { PageRefresh::Never };
    Ok(PageLayout { title: &title, parents, has_history: console.has_cluster(), refresh }.render(&content))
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

/// The longest error text with several lines.
fn trace(details: &MessageDetails) -> Option<&str> {
    let headers = details.message["headers"].as_object()?.iter().filter(|(name, _)| is_error_text(name));
    let texts = headers.filter_map(|(_, value)| value.as_str().or_else(|| value["error"]["stack"].as_str()));
    texts.filter(|text| text.trim().contains('\n')).max_by_key(|text| text.len())
}

pub(super) fn stack_trace(details: &MessageDetails) -> Markup {
    html! { @if let Some(trace) = trace(details) { h3 { "Stack trace" } pre { (trace) } } }
}

fn headers(details: &MessageDetails) -> Markup {
    let trace = trace(details);
    let fields =
        ["properties", "headers"].into_iter().filter_map(|part| details.message[part].as_object()).flatten();
    let rows = fields.filter(|(_, value)| trace.is_none() || value.as_str() != trace).map(|(name, value)| {
        (
            name.as_str(),
            Some(html! { code { (value.as_str().map_or_else(|| value.to_string(), str::to_owned)) } }),
        )
    });
    let omitted: Vec<&str> = details.message["omittedHeaders"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect();
    html! {
        (facts(rows))
        @if !omitted.is_empty() { p.muted { "Hidden, because replayPolicy.auditHeaders doesn't list them: " (omitted.join(", ")) } }
    }
}

fn body(details: &MessageDetails) -> Markup {
    let body = &details.message["body"];
    let bytes =
        body["base64"].as_str().and_then(|text| base64::engine::general_purpose::STANDARD.decode(text).ok());
    html! {
        p.muted { (counted(details.body_bytes, "byte")) @if let Some(note) = &details.body_note { "; " (note) } }
        @match (body.as_str(), bytes) {
            (Some(text), _) => { pre { (indented(text)) } }
            (_, Some(bytes)) => { pre { (hex(&bytes)) } }
            _ if details.body_note.is_some() => {}
            _ => { p { "The body is hidden, because the pipeline's replayPolicy.allowBody is false." } }
        }
    }
}

/// JSON with a line for each value, and other text unchanged. Parsing it into values would round large numbers, sort
/// the keys and drop duplicates.
fn indented(text: &str) -> String {
    if serde_json::from_str::<serde::de::IgnoredAny>(text).is_err() {
        return text.to_owned();
    }
    let (mut out, mut depth, mut is_string, mut is_escaped) = (String::new(), 0_usize, false, false);
    let new_line = |depth: usize| format!("\n{}", "  ".repeat(depth.min(32)));
    for letter in text.chars() {
        match letter {
            _ if is_string => {
                is_string = is_escaped || letter != '"';
                is_escaped = !is_escaped && letter == '\\';
                out.push(letter);
            }
            '{' | '[' | ',' => {
                depth += usize::from(letter != ',');
                let _ = write!(out, "{letter}{}", new_line(depth));
            }
            '}' | ']' => {
                depth -= 1;
                let _ = write!(out, "{}{letter}", new_line(depth));
            }
            ':' => out.push_str(": "),
            _ if letter.is_whitespace() => {}
            _ => {
                is_string = letter == '"';
                out.push(letter);
            }
        }
    }
    out
}

fn hex(bytes: &[u8]) -> String {
    let line = |(number, bytes): (usize, &[u8])| {
        let digits: String = bytes.iter().map(|byte| format!("{byte:02x} ")).collect();
        let text: String =
            bytes.iter().map(|byte| if byte.is_ascii_graphic() { char::from(*byte) } else { '.' }).collect();
        format!("{:04x}  {digits:48} {text}\n", number * HEX_LINE)
    };
    bytes.chunks(HEX_LINE).enumerate().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indentation_changes_no_value() {
        let found = indented(r#"{"z":123456789012345678901234567890, "a":["\\","\" ,{"]}"#);
        assert_eq!(
            found,
            "{\n  \"z\": 123456789012345678901234567890,\n  \"a\": [\n    \"\\\\\",\n    \"\\\" ,{\"\n  ]\n}"
        );
        assert_eq!(indented("} not JSON"), "} not JSON");
    }

    #[test]
    fn bytes_are_shown_as_digits_and_letters() {
        assert_eq!(hex(b"\xffA"), format!("0000  {:48} .A\n", "ff 41"));
    }
}
