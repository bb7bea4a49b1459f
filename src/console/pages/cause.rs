//! The page of a cause, a variant, or similar causes: their failure times, distinguishing values and messages.

use axum::extract::{Path, Query, State};
use maud::{Markup, html};
use redrive_dead_letter::cause::activity::CauseActivity;
use redrive_dead_letter::cause::row::{describe_percent, percent};
use redrive_dead_letter::cause::{Cause, cause_of_id};
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_replay::inspection::body_traits::TraitCount;

use super::activity::{first_seen, last_seen, new_mark};
use super::cause_groups::{CauseOrder, MessageGroup};
use super::charts::ChartPeriod;
use super::layout::PageLayout;
use super::lists::{self, cause_path};
use super::message_list::{self, message_path};
use super::notes::ShownNotes;
use super::parts::{counted, date, facts, figure, now, number, pattern};
use super::search::QueueSearch;
use super::{ConsoleState, PageResult, header_values, message, stack_trace};
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::index::{MessageIndex, MessageRow, seen_period};

pub(in crate::console) async fn show(
    State(console): ConsoleState,
    Path((scope, name, id)): Path<(String, String, String)>,
    Query(filter): Query<MessageFilter>,
) -> PageResult {
    let order = CauseOrder::from_query(&filter.sort)?;
    let search =
        QueueSearch::open(&console, scope, name, MessageFilter { cause: id.clone(), ..filter }).await?;
    let capabilities = search.capabilities();
    let notes = ShownNotes::read(&search).await;
    let progress = search.scan.progress();
    let index = progress.index.as_ref();
    let rows = index
        .map(|index| search.filter.rows(index, search.now))
        .transpose()
        .map_err(PageError::invalid)?
        .unwrap_or_default();
    let groups = index.map(|index| MessageGroup::of_causes(index, &rows, capabilities)).unwrap_or_default();
    let (title, text, parts) = match (index, &groups[..]) {
        (Some(index), [group]) => (
            group.name().to_owned(),
            group.description(index, capabilities),
            group.parts(index, capabilities),
        ),
        (_, []) => {
            let cause = index.and_then(|index| index.cause(cause_of_id(&id)));
            (cause.map_or("Cause", Cause::summary).to_owned(), id.clone(), groups)
        }
        _ => (counted(groups.len(), "cause"), String::new(), groups),
    };
    let activity = progress.activity(&Vec::from_iter(id.split(',')), search.now);
    let content = html! {
        div #cause .stack data-live {
            div {
                div.heading { div.title { h1 { (title) } @if !rows.is_empty() { (new_mark(activity)) } } (search.state(&progress)) }
                p.error.lead { (pattern(&text)) }
            }
            @if let Some(index) = index { (restriction(&search, index, rows.len())) }
            (notes.cause_section())
            @if let Some(index) = index.filter(|_| !rows.is_empty()) {
                div { (search.actions(&progress)) }
                (failures(index, &rows, activity, progress.read_until(), capabilities.words))
                @if !parts.is_empty() { section.card #causes {
                    h2 { @if id.contains(',') { "Causes" } @else { "Variants" } }
                    (lists::causes(&search, &progress, index, parts, order, &notes))
                } }
                (lists::trait_section(&search, &progress, index))
                (header_values::section(&search, index, &rows))
                (example(&search, index, rows[0]))
            } @else if progress.result == Some(Ok(())) {
                (no_match(index, capabilities.words))
            } @else if search.queue.source.access().refusal().is_some() || progress.result.is_some() { (surveyed(&search, &notes)) }
        }
        (search.form())
        div #results .later data-live {
            @if !rows.is_empty() { (message_list::messages(&search, &progress, &format!("{}/causes/{id}", search.queue.path), &rows)) }
        }
    };
    let parents = &[(&*search.queue.name, &*search.address("", &search.filter.cleared()))];
    let refresh = QueueSearch::refresh(&progress);
    Ok(PageLayout { title: &title, parents, refresh }.render(&content))
}

fn no_match(index: Option<&MessageIndex>, words: BrokerWords) -> Markup {
    html! {
        p.card.empty {
            "No " (words.message) " of the last read matches this cause and search."
            @if index.is_some_and(|index| index.queue.is_isolated && index.of_other_queues > 0) {
                " The team console hides " (words.messages) " whose " (words.work_queue) " is unknown: " code { "redrive inspect" } " lists their causes."
            }
        }
    }
}

/// What the status reports of the cause, for a user who can't read the queue.
fn surveyed(search: &QueueSearch, notes: &ShownNotes<'_>) -> Markup {
    let pipeline = search.queue.source.pipeline().filter(|_| search.filter.from.is_empty());
    let survey = pipeline.and_then(|pipeline| pipeline.status.as_ref()?.dead_letters.as_ref());
    let cause = survey.and_then(|survey| survey.causes.iter().find(|cause| cause.id == search.filter.cause));
    html! { @if let Some(cause) = cause { section.card {
        h2 { "The operator's last scan" }
        (lists::surveyed_causes(search, std::slice::from_ref(cause), notes))
    } } }
}

/// A notice if the page shows only part of its cause, because the search form that shows the filter is far below.
fn restriction(search: &QueueSearch, index: &MessageIndex, count: usize) -> Markup {
    let filter = &search.filter;
    let variant = index.variant(&search.filter.cause);
    let body_trait =
        filter.body.parse().ok().map(|body_trait| TraitCount { body_trait, count: count as u64 });
    let rest =
        MessageFilter { cause: String::new(), header: String::new(), body: String::new(), ..filter.clone() };
    let parts = [
        variant.map(|variant| html! { "Variant: " b { (pattern(&variant.label())) } }),
        body_trait.map(|found| html! { "Bodies: " b { (number(count)) " " (found.description()) } }),
        (!filter.header.is_empty()).then(|| html! { "Header: " b { (filter.header) } }),
        rest.is_filtered().then(|| html! { "Only the results of your search" }),
    ];
    let cause = variant.map_or(&*filter.cause, |variant| cause_of_id(&variant.id)).to_owned();
    html! { @if parts.iter().any(Option::is_some) { p.notice.busy {
        @for part in parts.iter().flatten() { (part) ". " }
        a href=(cause_path(search, &MessageFilter { cause, ..filter.cleared() })) { "Show the whole cause" }
    } } }
}

/// The figures and the chart of the failures. `rows` must not be empty.
fn failures(
    index: &MessageIndex,
    rows: &[(usize, &MessageRow)],
    activity: CauseActivity,
    read_until: u64,
    words: BrokerWords,
) -> Markup {
    let times = || rows.iter().filter_map(|(_, row)| row.time);
    let seen = seen_period(rows.iter().map(|(_, row)| *row));
    let pipeline = index.queue.pipeline.as_deref();
    let has_no_text = rows
        .iter()
        .all(|(_, row)| index.cause(&row.cause).is_some_and(|cause| cause.shown_pattern().is_none()));
    let logs = pipeline.and_then(|pipeline| pipeline.logs_command(seen.first_seen)).filter(|_| has_no_text);
    html! {
        (super::activity::after_release(pipeline, seen))
        @if let Some(logs) = logs { div { p.muted { "The consumer's log can have the error:" } (super::parts::command(&logs)) } }
        div.figures {
            (figure(&capitalized(words.messages), number(rows.len())))
            (figure(&format!("Share of the {}", words.queue), describe_percent(percent(rows.len() as u64, index.rows.len() as u64))))
            (figure("First seen", first_seen(seen)))
            (figure("Last seen", last_seen(seen, activity)))
        }
        @if let Some(period) = ChartPeriod::new(times(), pipeline, read_until, now()) {
            section.card.large.failing[activity.is_failing()] {
                div.heading { h2 { "Failures" } span.muted { "Each " (words.message) " counts at its most recent failure" } }
                (period.failures(times(), pipeline))
                div.heading.muted { span { (date(Some(period.start))) } (period.legend()) span { "now" } }
            }
        }
    }
}

fn example(search: &QueueSearch, index: &MessageIndex, (position, row): (usize, &MessageRow)) -> Markup {
    let summary = index.summaries().into_iter().find(|summary| summary.id == search.filter.cause);
    let shared = summary.map(|summary| summary.shared_values).filter(|shared| !shared.is_empty());
    let details = index.details(position);
    let trace = details.as_ref().and_then(|details| stack_trace::find(index, details));
    let is_unreported = matches!(index.cause(&row.cause), Some(Cause::Unreported { .. }));
    html! {
        section.card {
            div.heading { h2 { "Example" } a href=(message_path(search, row)) { "Open this " (search.capabilities().words.message) } }
            (facts([
                ("Error", Some(html! { span.error { (row.error) } })),
                ("Typical", shared.map(|shared| html! { @for shared in shared { span.tag { (shared.name) " = " (shared.value) } } })),
                ("Cause id", Some(html! { code { (&*row.cause) } })),
                ("Variant id", (!is_unreported).then(|| html! { code { (&*row.variant) } })),
                ("Trace", details.as_ref().and_then(|details| message::trace_link(search, details))),
            ]))
            @if let Some(trace) = trace { h3 { "Stack trace" } (stack_trace::folded(trace)) }
            @if is_unreported && !index.queue.allows_bodies {
                p.muted { "The consumer reports no error. To see what sets the bodies apart, " (index.queue.body_remedy("set replayPolicy.allowBody: true in the pipeline")) "." }
            }
        }
    }
}
