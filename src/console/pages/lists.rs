//! The tables of causes and of messages.

use maud::{Markup, html};

use super::parts::{ago, chart, counted, link_button, number, seconds};
use super::search::QueueSearch;
use crate::api::CauseCount;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageIndex, MessageRow, largest_causes};
use crate::console::scans::ScanProgress;
use crate::replay::cause::{Cause, CauseSummary};
use crate::replay::message::truncate;

const MAX_CAUSES: usize = 20;
const PAGE_SIZE: usize = 25;
/// The longest error in a table, in characters.
const MAX_ERROR: usize = 160;

/// The name of a cause, and what else its messages have in common. Only the largest causes have a summary.
pub(super) fn describe(summary: Option<&CauseSummary>, example: &MessageRow) -> (String, String) {
    let Some(CauseSummary { cause, .. }) = summary else {
        let (name, text) = example.error.split_once(": ").unwrap_or((&example.error, ""));
        return (name.to_owned(), text.to_owned());
    };
    let text = match cause {
        Cause::Error { pattern, .. } => pattern.clone().unwrap_or_default(),
        Cause::Unreported { routing_key, message_type, .. } => {
            let message_type = message_type.as_ref().map(|name| format!(", type {name}")).unwrap_or_default();
            format!("no error was reported; routing key {routing_key}{message_type}")
        }
    };
    (cause.summary().to_owned(), text)
}

/// A pattern whose variable parts are marked.
pub(super) fn pattern(text: &str) -> Markup {
    html! { @for (index, part) in text.split("<*>").enumerate() { @if index > 0 { var { "…" } } (part) } }
}

pub(super) fn causes(
    search: &QueueSearch,
    progress: &ScanProgress,
    index: &MessageIndex,
    rows: &[(usize, &MessageRow)],
) -> Markup {
    let ((causes, count), summaries) = (largest_causes(rows, MAX_CAUSES), index.summaries());
    let start = rows.iter().filter_map(|(_, row)| row.time).min();
    html! {
        table {
            thead { tr {
                th.number { "Messages" } th { "Cause" } th.wide { "Failures, from " (ago(start)) } th.wide { "Last" } th.wide { span.hidden { "Actions" } }
            } }
            tbody { @for cause in &causes {
                @let summary = summaries.iter().find(|summary| summary.id == cause.id);
                @let (name, text) = describe(summary, cause.rows[0]);
                @let times = || cause.rows.iter().filter_map(|row| row.time);
                @let filter = MessageFilter { cause: cause.id.to_owned(), ..search.filter.clone() };
                tr {
                    td.number { b { (number(cause.rows.len())) } small { (cause.rows.len() * 100 / rows.len()) " %" } }
                    td.main {
                        a.row href=(search.address(&format!("/causes/{}", cause.id), &search.filter)) { (name) }
                        span.error { (pattern(truncate(&text, MAX_ERROR))) }
                        @for shared in summary.iter().flat_map(|summary| &summary.shared_values) { span.tag { (shared.name) " = " (shared.value) } }
                    }
                    td.wide { @if let Some(start) = start { (chart(times(), start)) } }
                    td.wide { (ago(times().max())) }
                    td.wide { (link_button("small", "Replay…", search.may_replay.and(search.action("/replay", &filter, progress)))) }
                }
            } }
        }
        @if count > causes.len() { p.muted { "And " (counted(count - causes.len(), "smaller cause")) ". Search to see them." } }
    }
}

/// The causes of the operator's survey, for a user who can't read the queue.
pub(super) fn surveyed_causes(search: &QueueSearch, causes: &[CauseCount]) -> Markup {
    html! {
        table {
            thead { tr { th.number { "Messages" } th { "Cause" } th.wide { "Since" } th { span.hidden { "Actions" } } } }
            tbody { @for cause in causes {
                @let filter = MessageFilter { cause: cause.id.clone(), ..search.filter.cleared() };
                tr {
                    td.number { b { (number(cause.count)) } }
                    td.main { (cause.summary) small { (cause.id) } }
                    td.wide { (ago(cause.since.as_ref().map(seconds))) }
                    td { (link_button("small", "Replay…", search.may_replay.map(|()| search.address("/replay", &filter)))) }
                }
            } }
        }
    }
}

pub(super) fn message_path(search: &QueueSearch, position: usize, row: &MessageRow) -> String {
    let filter = MessageFilter { fingerprint: row.fingerprint.to_string(), ..search.filter.cleared() };
    search.address(&format!("/messages/{}/{position}", search.scan.id()), &filter)
}

/// One page of messages. `path` is that of the page which shows them.
pub(super) fn messages(search: &QueueSearch, path: &str, rows: &[(usize, &MessageRow)]) -> Markup {
    let start = search.filter.start.filter(|start| *start < rows.len()).unwrap_or_default();
    let end = rows.len().min(start + PAGE_SIZE);
    let from = |start| {
        format!("{}#messages", MessageFilter { start: Some(start), ..search.filter.clone() }.address(path))
    };
    html! {
        section.card #messages {
            div.heading { h2 { "Messages" } span.muted { "In the order of the queue" } }
            table {
                thead { tr { th { "Id" } th { "Error" } th.wide { "Routing key" } th.number.wide { "Attempts" } th.wide { "Failed" } } }
                tbody { @for (position, row) in &rows[start..end] { tr {
                    td.id { a.row href=(message_path(search, *position, row)) { @if let Some(id) = row.id.as_deref().filter(|id| !id.trim().is_empty()) { (id) } @else { "No. " (position + 1) } } }
                    td.main { span.error { (truncate(&row.error, MAX_ERROR)) } @if row.has_unknown_queue { " " span.muted { "work queue unknown" } } }
                    td.wide.id { (row.routing_key) }
                    td.number.wide { (row.attempts.map_or_else(|| "–".to_owned(), number)) }
                    td.wide { (ago(row.time)) }
                } } }
            }
            nav.pages aria-label="Pages" {
                span.muted { (number(start + 1)) " to " (number(end)) " of " (number(rows.len())) }
                @if start > 0 { a.button.small href=(from(start.saturating_sub(PAGE_SIZE))) { "Previous" } }
                @if end < rows.len() { a.button.small href=(from(end)) { "Next" } }
            }
        }
    }
}
