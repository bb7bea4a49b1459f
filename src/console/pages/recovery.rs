//! The state of a pipeline's recovery and of its circuit breaker.

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_resources::{BreakerState, RecoveryState, RecoveryStatus, RetryPipeline};

use super::parts::{ago, badge, date, figure, number, seconds, split_words};
use crate::actions::overview::recovery_label::recovery_label;

/// The recovery badges for the overview. Empty without a recovery rule.
pub(super) fn badges(pipeline: &RetryPipeline) -> Markup {
    html! {
        @if pipeline.has_paused_retries() { " " (badge("warn", "Retries paused")) }
        @if let Some(status) = pipeline.recovery_status() { " " (state(status)) }
    }
}

fn state(status: &RecoveryStatus) -> Markup {
    let tone = match status.state {
        _ if status.staleness(Timestamp::now()).is_some() => "bad",
        RecoveryState::Waiting if matches!(status.reason.as_str(), "GivenUp" | "Unknown" | "Outage") => {
            "warn"
        }
        RecoveryState::Idle if status.given_up > Some(0) => "warn",
        RecoveryState::Idle | RecoveryState::Waiting => "plain",
        RecoveryState::Replaying => "busy",
        RecoveryState::Blocked => "bad",
    };
    badge(tone, recovery_label(status))
}

pub(super) fn section(pipeline: &RetryPipeline) -> Markup {
    let Some(status) = pipeline.recovery_status() else { return html! {} };
    let count = |count: Option<i64>| count.map_or_else(|| "–".to_owned(), number);
    let namespace = pipeline.metadata.namespace.as_deref().unwrap_or_default();
    html! {
        section.card #recovery {
            div.heading { h2 { "Recovery" } span { (badges(pipeline)) } }
            @if let Some(warning) = status.staleness(Timestamp::now()) { p.notice.warn { b { "Warning: " } (warning) } }
            p { b { (split_words(&status.reason)) ": " } (status.message) }
            @if let Some(breaker) = status.circuit_breaker.as_ref().filter(|one| one.state != BreakerState::Closed) {
                p.notice.warn {
                    b { "Circuit breaker: " (split_words(&format!("{:?}", breaker.state)).to_lowercase()) ", " (ago(Some(seconds(&breaker.since)))) ": " }
                    (breaker.message)
                }
            }
            @if let Some(overload) = &status.overload { p.notice.warn { b { "Slowed: " } (overload) } }
            div.figures { (figure("Due", count(status.due))) (figure("Given up", count(status.given_up))) }
            @for entry in &status.given_up_because {
                p { b { (split_words(&entry.reason)) " (" (number(entry.count)) "): " } (entry.remedy) }
            }
            p.meta {
                @if let Some(time) = &status.next_attempt { span { "Next attempt " (date(Some(seconds(time)))) } }
                @if let Some(name) = &status.replay {
                    span { "Last attempt " a href=(super::replay::path_of(namespace, name)) { (ago(status.last_attempt.as_ref().map(seconds))) } }
                }
            }
        }
    }
}
