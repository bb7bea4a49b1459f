//! The table of messages, and the actions on its checked rows.

use std::cmp::Reverse;

use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect};
use maud::{Markup, html};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::capitalized;
use redrive_replay::inspection::search::{SearchableText, TextSearch, body_start};

use super::parts::{ago, message_link, message_name, number};
use super::search::{MessageAction, QueueSearch};
use super::{ConsoleState, PageResult};
use crate::actions::replay::plan_listing::ListedMessage;
use crate::console::error::PageError;
use crate::console::filter::{MessageFilter, NEWEST_FIRST};
use crate::console::index::MessageRow;
use crate::console::scans::ScanProgress;

const PAGE_SIZE: usize = 25;
/// The longest error or preview in the table, in characters.
const MAX_TEXT: usize = 160;

/// The address is valid for as long as the message is in its queue.
pub(super) fn message_path(search: &QueueSearch, row: &MessageRow) -> String {
    search.address(&format!("/messages/{}", row.fingerprint), &search.filter.cleared())
}

/// One page of messages. `path` is that of the page which shows them.
pub(super) fn messages(
    search: &QueueSearch,
    progress: &ScanProgress,
    path: &str,
    rows: &[(usize, &MessageRow)],
) -> Markup {
    let capabilities = search.capabilities();
    let words = capabilities.words;
    let Some(index) = &progress.index else { return html! {} };
    let filter = &search.filter;
    let start = filter.start.filter(|start| *start < rows.len()).unwrap_or_default();
    let end = rows.len().min(start + PAGE_SIZE);
    let sorted = sort_by_time(rows, filter.order == NEWEST_FIRST);
    let shown = sorted[start..end].iter().copied();
    let texts = index.texts(shown.clone().map(|(position, _)| position));
    let wanted = filter.text_search().ok().flatten().filter(|text| index.queue.wanted_key(text).is_none());
    let link = |start, order: &str| {
        format!(
            "{}#messages",
            MessageFilter { start, order: order.to_owned(), ..filter.clone() }.address(path)
        )
    };
    html! {
        form.card #messages action={ (search.queue.path) "/checked" } autocomplete="off" {
            @if !filter.from.is_empty() { input type="hidden" name="from" value=(filter.from); }
            div.heading { h2 { (capitalized(words.messages)) } nav.actions aria-label={ "Order of " (words.messages) } {
                @for (order, label) in ["", NEWEST_FIRST].into_iter().zip(order_labels(rows, capabilities)) {
                    @if filter.order == order { b aria-current="true" { (label) } } @else { a href=(link(None, order)) { (label) } }
                }
            } }
            table {
                thead { tr {
                    @if search.may_replay.is_ok() { th.check { span.hidden { "Checked" } } }
                    th { (capitalized(words.message)) } th { "Error" } th.wide { (capitalized(words.key)) } th.number.wide { "Attempts" } th.wide { "Failed" }
                } }
                tbody { @for ((_, row), text) in shown.zip(texts) { (table_row(search, row, &index.to_listed(row), shown_key(row, &text, capabilities), &excerpt(row, &text, wanted.as_ref()))) } }
            }
            @if search.may_replay.is_ok() { div.actions {
                @for action in search.offered_actions(progress) {
                    @let refusal = search.action_address(action, filter, progress).err();
                    button.button.small name="action" value=(action.label) disabled[refusal.is_some()] title=[refusal] { (action.label) " checked…" }
                }
            } }
            nav.pages aria-label="Pages" {
                span.muted { (number(start + 1)) " to " (number(end)) " of " (number(rows.len())) }
                @if start > 0 { a.button.small href=(link(Some(start.saturating_sub(PAGE_SIZE)), &filter.order)) { "Previous" } }
                @if end < rows.len() { a.button.small href=(link(Some(end), &filter.order)) { "Next" } }
            }
            @if let Some(why) = index.queue.why_key_is_hidden() { p.muted { (why) } }
            @if wanted.is_none() && index.gaps.hidden_bodies + index.gaps.hidden_headers > 0 { p.muted {
                @if index.gaps.hidden_bodies > 0 { "To see and search bodies, " (index.queue.body_remedy("set replayPolicy.allowBody")) ". " }
                @if index.gaps.hidden_headers > 0 { "To see and search more headers, list them in replayPolicy.visibleHeaders." }
            } }
        }
    }
}

/// The order of a queue is not that of the failures, for example after a restore. Rows without a time come last.
fn sort_by_time<'a>(rows: &[(usize, &'a MessageRow)], is_newest_first: bool) -> Vec<(usize, &'a MessageRow)> {
    let mut sorted = rows.to_vec();
    if is_newest_first {
        sorted.sort_by_key(|(position, row)| Reverse((row.time, *position)));
    } else {
        sorted.sort_by_key(|(_, row)| row.time.unwrap_or(u64::MAX));
    }
    sorted
}

fn order_labels(rows: &[(usize, &MessageRow)], capabilities: Capabilities) -> [String; 2] {
    if rows.iter().any(|(_, row)| row.time.is_some()) {
        ["Oldest first", "Newest first"].map(str::to_owned)
    } else if capabilities.has_leased_reads {
        ["As read", "Reversed"].map(str::to_owned)
    } else {
        [format!("{} order", capitalized(capabilities.words.queue)), "Reversed".to_owned()]
    }
}

/// The searchable text has a record's key only if the user may see it.
fn shown_key<'a>(row: &'a MessageRow, text: &'a SearchableText, capabilities: Capabilities) -> &'a str {
    let broker = capabilities;
    if broker.has_routing_keys || broker.has_message_groups && !row.routing_key.is_empty() {
        return &row.routing_key;
    }
    truncate(text.field("record key").unwrap_or("–"), MAX_TEXT)
}

fn table_row(
    search: &QueueSearch,
    row: &MessageRow,
    listed: &ListedMessage,
    key: &str,
    excerpt: &Markup,
) -> Markup {
    let name = message_name(listed);
    html! { tr {
        @if search.may_replay.is_ok() {
            td.check { input type="checkbox" name="fingerprint" value=(row.fingerprint) aria-label={ "Check " (name) }; }
        }
        td.id { (message_link(listed, &message_path(search, row))) }
        td.main {
            span.error { (truncate(&row.error, MAX_TEXT)) }
            (excerpt)
            @if row.has_unknown_queue { span.muted { (search.capabilities().words.work_queue) " unknown" } }
        }
        td.wide.id { span.key { (key) } }
        td.number.wide { (row.attempts.map_or_else(|| "–".to_owned(), number)) }
        td.wide { (ago(row.time)) }
    } }
}

/// The match of the search. Without a search, the start of the body, or else the correlation id and the headers.
fn excerpt(row: &MessageRow, text: &SearchableText, wanted: Option<&TextSearch>) -> Markup {
    if let Some(found) = wanted.and_then(|wanted| wanted.find(text)) {
        return html! {
            div class="match" { span.tag { (found.field) } " " code { (found.before) mark { (found.matched) } (found.after) } }
        };
    }
    let body = String::from_utf8_lossy(body_start(&text.body, MAX_TEXT));
    let is_text = !text.is_body_unread
        && !body.is_empty()
        && body.chars().all(|letter| !letter.is_control() || letter.is_whitespace());
    let values: Vec<&str> =
        text.field("correlationId").into_iter().chain(row.headers.iter().map(|header| &**header)).collect();
    html! { code.preview { @if is_text { (body) } @else { (truncate(&values.join(" "), MAX_TEXT)) } } }
}

/// Redirects to the form of an action, with the checked rows as its filter.
pub(in crate::console) async fn open_checked(
    State(console): ConsoleState,
    Path((scope, name)): Path<(String, String)>,
    Query(fields): Query<Vec<(String, String)>>,
) -> PageResult {
    let address = checked_address(&console.queue_path(&scope, &name), &fields).map_err(PageError::invalid)?;
    Ok(Redirect::to(&address).into_response())
}

fn checked_address(queue_path: &str, fields: &[(String, String)]) -> Result<String, &'static str> {
    let joined = |wanted: &str| {
        let values = fields.iter().filter(|(name, _)| name == wanted);
        values.map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(",")
    };
    let [from, fingerprint, label] = ["from", "fingerprint", "action"].map(joined);
    // An empty filter would select all messages.
    if fingerprint.is_empty() {
        return Err("no row is checked: go back, and check at least one");
    }
    let action = MessageAction::ALL.into_iter().find(|action| action.label == label);
    let action = action.ok_or("the action is unknown: go back, and choose a button below the messages")?;
    let filter = MessageFilter { from, fingerprint, to: action.to.to_owned(), ..MessageFilter::default() };
    Ok(filter.address(&format!("{queue_path}{}", action.page)))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("fingerprint=b&fingerprint=b&action=Discard", Some("/q/replay?fingerprint=b%2Cb&to=discard"))]
    #[case("from=parking-lot&fingerprint=b&action=Edit", Some("/q/edit?from=parking-lot&fingerprint=b"))]
    #[case("action=Discard", None)]
    #[case("fingerprint=&action=Discard", None)]
    #[case("fingerprint=b", None)]
    fn checked_rows_become_a_filter_that_is_never_empty(#[case] query: &str, #[case] address: Option<&str>) {
        let fields: Vec<_> = serde_urlencoded::from_str(query).expect("a query");
        assert_eq!(checked_address("/q", &fields).ok().as_deref(), address);
    }
}
