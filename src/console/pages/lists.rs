//! The tables of causes, variants and body traits.

use maud::{Markup, html};
use redrive_dead_letter::cause::row::{describe_percent, percent};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::capitalized;
use redrive_resources::CauseCount;

use super::activity::{after_release, first_seen, last_seen, new_mark};
use super::cause_groups::{CauseOrder, MessageGroup};
use super::charts::ChartPeriod;
use super::notes::ShownNotes;
use super::parts::{MAX_ERROR, ago, counted, link_button, now, number, pattern, seconds};
use super::search::QueueSearch;
use crate::console::filter::MessageFilter;
use crate::console::index::MessageIndex;
use crate::console::scans::ScanProgress;

const PAGE_SIZE: usize = 20;
/// The maximum number of variants and body traits in the row of a cause.
const MAX_SUBGROUPS: usize = 4;

/// The URL of the page for the filter's causes.
pub(super) fn cause_path(search: &QueueSearch, filter: &MessageFilter) -> String {
    search.address(&cause_page(filter), &MessageFilter { cause: String::new(), ..filter.clone() })
}

fn cause_page(filter: &MessageFilter) -> String {
    if filter.cause.is_empty() { String::new() } else { format!("/causes/{}", filter.cause) }
}

fn group_filter(search: &QueueSearch, group: &MessageGroup<'_>) -> MessageFilter {
    MessageFilter { cause: group.ids.join(","), ..search.filter.clone() }
}

fn replay_button(search: &QueueSearch, filter: &MessageFilter, progress: &ScanProgress) -> Markup {
    link_button("small", "Replay…", search.may_replay.and(search.action("/replay", filter, progress)))
}

/// One page of causes or variants, for a section with the id `causes`.
pub(super) fn causes(
    search: &QueueSearch,
    progress: &ScanProgress,
    index: &MessageIndex,
    mut groups: Vec<MessageGroup<'_>>,
    order: CauseOrder,
    notes: &ShownNotes<'_>,
) -> Markup {
    let capabilities = search.capabilities();
    order.sort(&mut groups, index, capabilities);
    let total = groups.iter().map(|group| group.rows.len()).sum::<usize>();
    let pipeline = search.queue.source.pipeline();
    let summaries = index.summaries();
    let period =
        ChartPeriod::new(groups.iter().flat_map(MessageGroup::times), pipeline, progress.read_until(), now());
    let start = search.filter.cause_start.filter(|start| *start < groups.len()).unwrap_or_default();
    let end = groups.len().min(start + PAGE_SIZE);
    let address = |sort: &str, cause_start| {
        let filter = MessageFilter {
            cause: String::new(),
            sort: sort.to_owned(),
            cause_start,
            ..search.filter.clone()
        };
        filter.address(&format!("{}{}", search.queue.path, cause_page(&search.filter))) + "#causes"
    };
    html! {
        @if groups.len() > 1 { nav.meta aria-label="Order of causes" {
            "Sort by"
            @for (other, sort, label) in CauseOrder::ALL {
                @if other == order { b aria-current="true" { (label) } } @else { a href=(address(sort, None)) { (label) } }
            }
            @if let Some(period) = period { span.wide.last { (period.legend()) } }
        } }
        table {
            thead { tr {
                th.number { (capitalized(capabilities.words.messages)) } th { "Cause" } th.wide { "Failures" @if let Some(period) = period { ", from " (ago(Some(period.start))) } }
                th.wide { "First seen" } th.wide { "Last seen" } th.wide { span.hidden { "Actions" } }
            } }
            tbody { @for group in &groups[start..end] { tr {
                @let seen = group.period();
                @let filter = group_filter(search, group);
                @let activity = progress.activity(&group.ids, search.now);
                @let summary = summaries.iter().find(|summary| summary.id == filter.cause);
                td.number { b { (number(group.rows.len())) } small { (describe_percent(percent(group.rows.len() as u64, total as u64))) } }
                td.main {
                    a.row href=(cause_path(search, &filter)) { (group.name()) } (new_mark(activity))
                    span.error { (pattern(truncate(&group.description(index, capabilities), MAX_ERROR))) }
                    @for shared in summary.iter().flat_map(|summary| &summary.shared_values) { span.tag { (shared.name) " = " (shared.value) } }
                    @if group.ids.len() > 1 { span.tag { (group.ids.len()) " similar causes" } } @else { (subgroups(search, index, group)) }
                    (after_release(pipeline, seen))
                    (notes.excerpts(&group.ids))
                    div.narrow.row-end { small { "Last seen " (last_seen(seen, activity)) } (replay_button(search, &filter, progress)) }
                }
                td.wide.failing[activity.is_failing()] { @if let Some(period) = period.filter(|_| group.times().next().is_some() || capabilities.kind != BrokerKind::Sqs) { (period.failures(group.times(), pipeline)) } }
                td.wide { (first_seen(seen)) }
                td.wide { (last_seen(seen, activity)) }
                td.wide { (replay_button(search, &filter, progress)) }
            } } }
        }
        @if end - start < groups.len() { nav.pages aria-label="Pages of causes" {
            span.muted { (number(start + 1)) " to " (number(end)) " of " (number(groups.len())) }
            @if start > 0 { a.button.small href=(address(&search.filter.sort, Some(start.saturating_sub(PAGE_SIZE)))) { "Previous causes" } }
            @if end < groups.len() { a.button.small href=(address(&search.filter.sort, Some(end))) { "Next causes" } }
        } }
    }
}

/// Links to the largest variants and body traits of one cause.
fn subgroups(search: &QueueSearch, index: &MessageIndex, group: &MessageGroup<'_>) -> Markup {
    let capabilities = search.capabilities();
    let variants = group.parts(index, capabilities);
    let filter = group_filter(search, group);
    let traits = body_traits(index, &filter);
    let count = variants.len() + traits.len();
    let variants = variants.iter().map(|variant| {
        (
            variant.rows.len() as u64,
            format!("× {}", variant.description(index, capabilities)),
            group_filter(search, variant),
        )
    });
    html! { @if count > 0 { ul.subgroups {
        @for (count, text, filter) in variants.chain(traits).take(MAX_SUBGROUPS) {
            li { a href=(cause_path(search, &filter)) { b { (number(count)) } " " (pattern(&text)) } }
        }
        @if count > MAX_SUBGROUPS { li { a href=(cause_path(search, &filter)) { (counted(count - MAX_SUBGROUPS, "smaller group")) } } }
    } } }
}

/// The count, description and filter of each trait. Empty for a search, because the counts are of the whole cause.
fn body_traits(index: &MessageIndex, filter: &MessageFilter) -> Vec<(u64, String, MessageFilter)> {
    if (MessageFilter { cause: String::new(), ..filter.clone() }).is_filtered() {
        return Vec::new();
    }
    let traits = index.traits(&filter.cause).into_iter().map(|found| {
        (
            found.count,
            found.description(),
            MessageFilter { body: found.body_trait.to_string(), ..filter.clone() },
        )
    });
    traits.collect()
}

pub(super) fn trait_section(search: &QueueSearch, progress: &ScanProgress, index: &MessageIndex) -> Markup {
    let traits = body_traits(index, &search.filter);
    html! { @if !traits.is_empty() { section.card #traits { h2 { "What sets their bodies apart" } table {
        thead { tr { th.number { (capitalized(search.capabilities().words.messages)) } th { "Bodies" } th { span.hidden { "Actions" } } } }
        tbody { @for (count, text, filter) in &traits { tr {
            td.number { b { (number(count)) } }
            td.rest { a.row href=(cause_path(search, filter)) { (text) } }
            td { (replay_button(search, filter, progress)) }
        } } }
    } } } }
}

/// The causes of the operator's survey, for a user who can't read the queue.
pub(super) fn surveyed_causes(search: &QueueSearch, causes: &[CauseCount], notes: &ShownNotes<'_>) -> Markup {
    html! {
        table {
            thead { tr { th.number { (capitalized(search.capabilities().words.messages)) } th { "Cause" } th.wide { "Since" } th { span.hidden { "Actions" } } } }
            tbody { @for cause in causes {
                @let filter = MessageFilter { cause: cause.id.clone(), ..search.filter.cleared() };
                tr {
                    td.number { b { (number(cause.count)) } }
                    td.main { (cause.summary) small { (cause.id) } (notes.excerpts(&[&cause.id])) }
                    td.wide { (ago(cause.since.as_ref().map(seconds))) }
                    td { (link_button("small", "Replay…", search.may_replay.map(|()| search.address("/replay", &filter)))) (notes.form_button(&cause.id)) }
                }
            } }
        }
    }
}
