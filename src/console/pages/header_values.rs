//! The values of each visible header among the shown messages, with their counts and earliest failures.

use maud::{Markup, html};
use redrive_dead_letter::cause::header_spread::{HeaderSpread, HeaderStatistics};
use redrive_dead_letter::message::HeaderValue;
use redrive_dead_letter::words::capitalized;

use super::lists::cause_path;
use super::parts::{counted, date, number};
use super::search::QueueSearch;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageIndex, MessageRow};

/// The maximum number of values for which a header is shown expanded.
const MAX_OPEN_VALUES: usize = 8;

pub(super) fn section(search: &QueueSearch, index: &MessageIndex, rows: &[(usize, &MessageRow)]) -> Markup {
    let mut statistics = HeaderStatistics::new(index.queue.frameworks.clone());
    for (_, row) in rows {
        let pairs = row.headers.iter().filter_map(|header| header.split_once('='));
        let headers: Vec<_> =
            pairs.map(|(name, value)| (name.to_owned(), HeaderValue::from(value))).collect();
        statistics.add("", row.first_time, headers.iter().map(|(name, value)| (name, value)));
    }
    let (open, folded): (Vec<_>, Vec<_>) =
        statistics.spread("").into_iter().partition(|spread| spread.values.len() <= MAX_OPEN_VALUES);
    html! {
        section.card #headers {
            h2 { "Header values" }
            @if !open.is_empty() { div.columns.spreads { @for spread in &open { (table(search, spread)) } } }
            @for spread in &folded { details {
                summary { (spread.name) ": " @if spread.other > 0 { "more than " } (counted(spread.values.len(), "value")) }
                (table(search, spread))
            } }
            @if open.is_empty() && folded.is_empty() { p { "These " (search.capabilities().words.messages) " have no visible header to compare." } }
            @if index.queue.headers.is_some() { p.muted { "To compare another header, add its name to replayPolicy.visibleHeaders in the pipeline." } }
        }
    }
}

fn table(search: &QueueSearch, spread: &HeaderSpread) -> Markup {
    // The version that started a fault comes first.
    let mut values = Vec::from_iter(&spread.values);
    values.sort_by_key(|value| (value.first_failure.is_none(), value.first_failure));
    html! { table {
        thead { tr { th.name { (spread.name) } th.number { (capitalized(search.capabilities().words.messages)) } th aria-sort="ascending" { "Earliest failure" } } }
        tbody {
            @for value in values { tr {
                @let label = if value.value.trim().is_empty() { "(blank)" } else { &value.value };
                @let filter = MessageFilter { header: format!("{}={}", spread.name, value.value), ..search.filter.clone() };
                // A filter has only one header. Replacing it would show different messages from those counted here.
                td.id { @if search.filter.header.is_empty() { a href=(cause_path(search, &filter)) { (label) } } @else { (label) } }
                td.number { (number(value.count)) }
                td { (date(value.first_failure.map(|time| time.as_second().unsigned_abs()))) }
            } }
            @for (label, count) in [("other values", spread.other), ("missing, or not a short value", spread.without)] {
                @if count > 0 { tr { td.muted { (label) } td.number { (number(count)) } td {} } }
            }
        }
    } }
}
