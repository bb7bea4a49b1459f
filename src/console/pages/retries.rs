//! The retrying messages on the page of a queue.

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::capitalized;

use super::activity::{RETRYING, first_seen};
use super::parts::{MAX_ERROR, ago, command, facts, number, pattern};
use crate::actions::read::retry_report::RetryReport;

/// `report` is missing until the retry queues have been read.
pub(super) fn notice(count: u64, report: Option<&RetryReport>, now: Timestamp) -> Markup {
    html! { @if count > 0 { div.notice.bad #retrying {
        p { b { (number(count)) " retrying. " } @if report.is_none_or(|report| report.errors.is_empty()) { (RETRYING) } }
        @if let Some(report) = report { (details(report, now)) }
    } } }
}

fn details(report: &RetryReport, now: Timestamp) -> Markup {
    let lines =
        |texts: &[String]| (!texts.is_empty()).then(|| html! { @for text in texts { div { (text) } } });
    let errors = html! { @for row in &report.errors { div {
        b { (row.summary) } @if let Some(text) = &row.text { ": " (pattern(truncate(text, MAX_ERROR))) }
        @if row.period.first_seen.is_some() { ", first seen " (first_seen(row.period)) }
    } } };
    facts([
        ("Errors", Some(errors).filter(|_| !report.errors.is_empty())),
        ("Since", report.since.map(|time| ago(Some(time.as_second().unsigned_abs())))),
        (&capitalized(report.release_label()), report.after_release.as_ref().map(|text| html! { (text) })),
        ("Logs", report.logs_command.as_deref().map(command)),
        ("Oldest", report.list_oldest().map(|names| html! { (names) })),
        ("In common", lines(&report.in_common)),
        ("First dead letter", report.describe_first_dead_letter(now).map(|text| html! { (text) })),
        ("Not read", lines(&report.not_read)),
    ])
}
