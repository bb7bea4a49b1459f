//! One cause: when it has occurred, an example, what sets it apart, and its messages.

use axum::extract::{Path, Query, State};
use maud::{Markup, html};

use super::layout::PageLayout;
use super::lists::{self, describe, message_path, pattern};
use super::message::stack_trace;
use super::parts::{ago, chart, date, facts, figure, number};
use super::search::QueueSearch;
use super::{ConsoleState, PageResult};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageIndex, MessageRow};
use crate::replay::cause::CauseSummary;

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, id)): Path<(String, String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let search =
        QueueSearch::open(&console, scope, name, MessageFilter { cause: id.clone(), ..filter }).await?;
    let progress = search.scan.progress();
    let index = progress.index.as_ref();
    let rows = index
        .map(|index| search.filter.rows(index, search.now))
        .transpose()
        .map_err(PageError::invalid)?
        .unwrap_or_default();
    let summary = index.and_then(|index| index.summaries().into_iter().find(|summary| summary.id == id));
    let example = index.and_then(|index| index.rows.iter().find(|row| *row.cause == id));
    let (title, text) =
        example.map_or_else(|| (format!("Cause {id}"), String::new()), |row| describe(summary.as_ref(), row));
    let content = html! {
        div #cause .stack data-live {
            div {
                div.heading { h1 { (title) } (search.state(&progress)) }
                p.error.lead { (pattern(&text)) }
            }
            @if let Some(index) = index.filter(|_| !rows.is_empty()) {
                div { (search.actions(&progress)) }
                (overview(&search, index, &rows, summary.as_ref()))
            } @else if progress.result == Some(Ok(())) {
                p.card.empty { "No message of the last read matches this cause and search." }
            }
        }
        (search.form())
        div #results data-live {
            @if !rows.is_empty() { (lists::messages(&search, &format!("{}/causes/{id}", search.queue.path), &rows)) }
        }
    };
    let parents = &[(&*search.queue.name, &*search.address("", &search.filter.cleared()))];
    let refresh = QueueSearch::refresh(&progress);
    Ok(PageLayout { title: &title, parents, has_history: console.has_cluster(), refresh }.render(&content))
}

/// `rows` is not empty.
fn overview(
    search: &QueueSearch,
    index: &MessageIndex,
    rows: &[(usize, &MessageRow)],
    summary: Option<&CauseSummary>,
) -> Markup {
    let times = || rows.iter().filter_map(|(_, row)| row.time);
    let (position, example) = rows[0];
    let shared = summary.map_or(&[][..], |summary| &summary.shared_values);
    let typical = html! {
        @for shared in shared { span.tag { (shared.name) " = " (shared.value) } }
        @if shared.is_empty() { span.muted { "No origin or visible header is typical of this cause alone." } }
    };
    html! {
        div.figures {
            (figure("Messages", number(rows.len())))
            (figure("Share of the queue", format!("{} %", rows.len() * 100 / index.rows.len())))
            (figure("First failure", ago(times().min())))
            (figure("Last failure", ago(times().max())))
        }
        @if let Some(start) = times().min() {
            section.card.large { h2 { "Failures" } (chart(times(), start)) div.heading.muted { span { (date(Some(start))) } span { "now" } } }
        }
        section.card {
            div.heading { h2 { "Example" } a href=(message_path(search, position, example)) { "Open this message" } }
            (facts([
                ("Error", Some(html! { span.error { (example.error) } })),
                ("Typical", Some(typical)),
                ("Cause id", Some(html! { code { (example.cause) } })),
            ]))
            @if let Some(details) = index.details(position) { (stack_trace(&details)) }
        }
    }
}
