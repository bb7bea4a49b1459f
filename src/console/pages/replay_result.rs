//! The result of a replay by cause.

use maud::{Markup, html};
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::DlqReplay;
use redrive_resources::conditions::ReplayReason;

use super::parts::{badge, number, phase_badge, split_words};
use crate::actions::replay::approve::is_draft;
use crate::actions::replay::result_view::ResultView;

pub(super) fn to_view(replay: &DlqReplay, words: BrokerWords) -> Option<ResultView> {
    ResultView::of(replay, replay.summary()?, words)
}

/// A replay that has moved what succeeds and left what still fails has done its job.
pub(super) fn result_badge<'a>(
    result: ReplayReason,
    parts: impl IntoIterator<Item = &'a DlqReplay>,
) -> Markup {
    let has_success =
        |part| to_view(part, BrokerWords::COMMON).is_some_and(|view| view.has_finished_messages());
    let is_partial_success = parts.into_iter().any(has_success);
    match result {
        ReplayReason::Stopped | ReplayReason::MessagesReturned if is_partial_success => {
            badge("warn", &split_words(result.as_str()))
        }
        result => phase_badge(result),
    }
}

pub(super) fn answer(view: Option<&ResultView>) -> Markup {
    html! { @if let Some(view) = view { p.answer { b { (view.answer(number)) } } } }
}

pub(super) fn table(view: Option<&ResultView>) -> Markup {
    html! {
        @if let Some(view) = view {
            table.result {
                thead { tr {
                    th { "Cause" }
                    @for heading in ["Selected", &capitalized(view.finished_label()), "Failed again", "Not known", "Stayed"] {
                        th.number { (heading) }
                    }
                } }
                tbody { @for row in &view.rows { tr {
                    td.rest { b { (row.summary) } @if let Some(id) = &row.id { " " code { (id) } } }
                    td.number data-label="Selected" { (number(row.selected)) }
                    td.number data-label=(capitalized(view.finished_label())) { b { (number(row.finished)) } }
                    td.number data-label="Failed again" { (number(row.failed_again)) @for error in &row.errors { small { (error.summary) } } }
                    td.number data-label="Not known" { (number(row.unknown)) }
                    td.number data-label="Stayed" { (number(row.stayed)) @if let Some(why) = row.why_stayed() { small { (why) } } }
                } } }
            }
        }
    }
}

/// Empty for a single part.
pub(super) fn sum_of_parts(parts: &[DlqReplay], words: BrokerWords) -> Markup {
    html! {
        @if let Some(view) = ResultView::of_parts(parts, words) {
            section.card { h2 { "All " (parts.len()) " " (words.work_queues) } (answer(Some(&view))) (table(Some(&view))) }
        }
    }
}

pub(super) fn replay_phase(replay: &DlqReplay) -> Markup {
    match replay.phase() {
        Some(ReplayReason::Paused) if replay.admission().is_none() => badge("warn", "Not started"),
        Some(ReplayReason::AwaitingApproval) if is_draft(replay) => badge("plain", "Not submitted"),
        Some(phase) => result_badge(phase, [replay]),
        None => badge("plain", "Waiting for the operator"),
    }
}
