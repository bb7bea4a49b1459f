//! The causes on the page of a replay. Their texts come from the scan that the queue's pages share.

use std::collections::BTreeMap;

use maud::{Markup, html};
use redrive_dead_letter::cause::activity::CauseActivity;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::{DlqReplay, ReplayPlan};

use super::activity::{first_seen, last_seen};
use super::parts::{MAX_ERROR, number, pattern};
use crate::actions::replay::cause_rows::planned_rows;
use crate::actions::replay::direct_replay::request_name;
use crate::console::index::{MessageIndex, MessageRow, seen_period};
use crate::console::scans::QueueSource;
use crate::console::state::Console;

/// The causes of these rows, the largest first.
pub(super) fn cause_rows<'a>(
    index: &MessageIndex,
    rows: impl Iterator<Item = &'a MessageRow>,
) -> Vec<CauseRow> {
    let mut by_cause = BTreeMap::<&str, Vec<&MessageRow>>::new();
    rows.for_each(|row| by_cause.entry(&row.cause).or_default().push(row));
    let mut causes = Vec::from_iter(by_cause.into_iter().filter_map(|(id, rows)| {
        Some(CauseRow::new(id, index.cause(id)?, rows.len() as u64, seen_period(rows.into_iter())))
    }));
    causes.sort_by_key(|cause| std::cmp::Reverse(cause.count));
    causes
}

/// The causes of the last scan. It starts none, because a replay may be about to need the queue.
pub(super) fn known_causes(console: &Console, source: &QueueSource) -> Vec<CauseRow> {
    let Some(scan) = console.scans.last(source) else { return Vec::new() };
    let progress = scan.progress();
    progress.index.as_ref().map(|index| cause_rows(index, index.rows.iter())).unwrap_or_default()
}

pub(super) fn planned_causes(plan: &ReplayPlan, known: &[CauseRow], words: BrokerWords) -> Markup {
    let variants = |row: &CauseRow| {
        html! { @for variant in plan.variants_of(&row.id) {
            small { (number(variant.count)) " " (variant.description()) " " code { (variant.id) } }
        } }
    };
    html! { @if !plan.causes.is_empty() { section.card {
        h2 { "Causes of the plan" }
        (table(&planned_rows(plan, known), variants, words))
    } } }
}

/// The messages of a finished replay that have failed again, and are still in the queue.
#[derive(Default)]
pub(super) struct NewFailures {
    causes: Vec<CauseRow>,
    pub(super) is_reading: bool,
}

impl NewFailures {
    pub(super) fn find(console: &Console, source: &QueueSource, replay: &DlqReplay) -> Self {
        let Some(summary) = replay.summary().filter(|summary| summary.returned > Some(0)) else {
            return Self::default();
        };
        if console.scans.last(source).is_some_and(|scan| scan.started < summary.finished.0) {
            console.scans.mark_outdated(source);
        }
        let scan = console.scans.current(source, false);
        let progress = scan.progress();
        let request = request_name(replay);
        let causes = progress.index.as_ref().map(|index| {
            cause_rows(index, index.rows.iter().filter(|row| row.moved_by.as_deref() == Some(&request)))
        });
        Self { causes: causes.unwrap_or_default(), is_reading: progress.is_pending() }
    }

    pub(super) fn render(&self, queue_path: &str, words: BrokerWords) -> Markup {
        let link = |row: &CauseRow| html! { div { a href={ (queue_path) "/causes/" (row.id) } { "Show this cause" } } };
        html! { @if !self.causes.is_empty() { section.card.new-failures {
            h2 { "Failed again" }
            (table(&self.causes, link, words))
        } } }
    }
}

fn table(rows: &[CauseRow], details: impl Fn(&CauseRow) -> Markup, words: BrokerWords) -> Markup {
    html! { table {
        thead { tr { th.number { (capitalized(words.messages)) } th { "Cause" } th.wide { "First seen" } th { "Last seen" } } }
        tbody { @for row in rows { tr {
            td.number { b { (number(row.count)) } }
            td.rest {
                b { (row.summary) } " " code { (row.id) }
                @if let Some(text) = &row.text { span.error { (pattern(truncate(text, MAX_ERROR))) } }
                (details(row))
            }
            td.wide { (first_seen(row.period)) }
            td { (last_seen(row.period, CauseActivity::Unknown)) }
        } } }
    } }
}
