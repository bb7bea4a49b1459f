//! Small elements that several pages use.

use jiff::Timestamp;
use maud::{Markup, html};
pub(super) use redrive_replay::count::with_separators as number;
use redrive_resources::conditions::{PipelineCondition, ReplayReason};
use redrive_resources::{Condition, ReplayOperation, RetryPipeline, Time};
use redrive_topology::formatting;

use crate::actions::replay::plan_listing::ListedMessage;

/// The longest error in a table, in characters.
pub(super) const MAX_ERROR: usize = 200;

pub(super) const NO_REQUESTER: &str = "To replay you need the redrive-requester role in this namespace.";

/// The current time, in seconds since 1970.
pub(super) fn now() -> u64 {
    Timestamp::now().as_second().unsigned_abs()
}

pub(super) fn seconds(time: &Time) -> u64 {
    time.0.as_second().unsigned_abs()
}

pub(super) fn counted(count: impl ToString, noun: &str) -> String {
    formatting::counted(number(count), noun)
}

/// Formats seconds since 1970 as date and time in UTC.
pub(super) fn date(time: Option<u64>) -> String {
    let time = time.and_then(|time| Timestamp::from_second(time.try_into().ok()?).ok());
    time.map_or_else(|| "–".to_owned(), |time| time.strftime("%Y-%m-%d %H:%M:%S").to_string())
}

/// The age of a time in its largest unit. The date is in its tooltip.
pub(super) fn ago(time: Option<u64>) -> Markup {
    let Some(age) = time.map(|time| now().saturating_sub(time)) else { return html! { "–" } };
    let unit = [(2 * 86_400, 86_400, "d"), (2 * 3_600, 3_600, "h"), (60, 60, "min")]
        .into_iter()
        .find(|unit| age >= unit.0);
    let text =
        unit.map_or_else(|| "just now".to_owned(), |(_, size, name)| format!("{} {name} ago", age / size));
    html! { span.nowrap title=(date(time)) { (text) } }
}

/// `tone` is `good`, `busy`, `warn`, `bad` or `plain`.
pub(super) fn badge(tone: &str, text: &str) -> Markup {
    html! { span class={ "badge " (tone) } { (text) } }
}

pub(super) fn condition(pipeline: &RetryPipeline, kind: PipelineCondition) -> Option<&Condition> {
    pipeline.status.as_ref()?.conditions.iter().find(|condition| condition.type_ == kind.as_str())
}

pub(super) fn readiness(pipeline: &RetryPipeline) -> Markup {
    match condition(pipeline, PipelineCondition::Ready) {
        _ if pipeline.spec.suspend => badge("warn", "Suspended"),
        _ if pipeline.is_ready() => badge("good", "Ready"),
        Some(ready) if ready.status == "False" => badge("bad", &split_words(&ready.reason)),
        _ => badge("plain", "Waiting for the operator"),
    }
}

/// Converts `AwaitingApproval` to `Awaiting approval`.
pub(super) fn split_words(reason: &str) -> String {
    let spaced = reason.char_indices().map(|(index, letter)| match letter {
        'A'..='Z' if index > 0 => format!(" {}", letter.to_ascii_lowercase()),
        _ => letter.to_string(),
    });
    spaced.collect()
}

pub(super) fn operation_badge(operation: ReplayOperation) -> Markup {
    badge(
        if operation == ReplayOperation::Discard { "bad" } else { "plain" },
        &split_words(operation.as_str()),
    )
}

pub(super) fn phase_badge(phase: ReplayReason) -> Markup {
    let tone = match phase {
        ReplayReason::Completed => "good",
        ReplayReason::Planning | ReplayReason::Scheduled | ReplayReason::Running | ReplayReason::Canary => {
            "busy"
        }
        ReplayReason::AwaitingApproval | ReplayReason::Paused => "warn",
        ReplayReason::Cancelled => "plain",
        _ => "bad",
    };
    badge(tone, &split_words(phase.as_str()))
}

/// The command that does the same as the buttons next to it.
pub(super) fn command(text: &str) -> Markup {
    html! { pre.command { code { (text) } } }
}

/// A link that looks like a button, or a disabled button with the reason.
pub(super) fn link_button(class: &str, label: &str, address: Result<String, &str>) -> Markup {
    match address {
        Ok(address) => html! { a class={ "button " (class) } href=(address) { (label) } },
        Err(why) => html! { button.button disabled title=(why) { (label) } },
    }
}

/// A link if the URL is HTTP or HTTPS, and plain text otherwise. Other schemes could run a script.
pub(super) fn external_link(label: &str, address: &str) -> Markup {
    let is_web = reqwest::Url::parse(address).is_ok_and(|url| ["http", "https"].contains(&url.scheme()));
    html! { @if is_web { a href=(address) rel="noreferrer" { (label) } } @else { (label) ": " (address) } }
}

/// Terms and their values. A row without a value is left out.
pub(super) fn facts<'a>(rows: impl IntoIterator<Item = (&'a str, Option<Markup>)>) -> Markup {
    html! { dl.facts { @for (term, value) in rows { @if let Some(value) = value { dt { (term) } dd { (value) } } } } }
}

/// A number with its label.
pub(super) fn figure(label: &str, value: impl maud::Render) -> Markup {
    html! { div.figure { span.label { (label) } span.value { (value) } } }
}

pub(super) fn message_name(message: &ListedMessage) -> String {
    message.name().map_or_else(|| message.fingerprint.to_string(), str::to_owned)
}

/// The link to a message. Below a key, it adds the id, because several messages can have the same key.
pub(super) fn message_link(message: &ListedMessage, address: &str) -> Markup {
    html! {
        a.row href=(address) { (message_name(message)) }
        @if let Some(id) = message.key.as_ref().and(message.id.as_ref()) { small { (id) } }
    }
}

/// A pattern whose variable parts are marked.
pub(super) fn pattern(text: &str) -> Markup {
    html! { @for (index, part) in text.split("<*>").enumerate() { @if index > 0 { var { "…" } } (part) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thousands_are_separated() {
        assert_eq!([0, 999, 1_000, 1_234_567].map(number), ["0", "999", "1,000", "1,234,567"]);
    }

    #[test]
    fn only_http_urls_become_links() {
        let is_link = |address| external_link("Runbook", address).0.contains("href");
        assert!(is_link("https://example.com/orders"));
        assert!(
            !["javascript:alert(1)", " JaVa\tScript:alert(1)", "data:text/html,x", "//example.com"]
                .into_iter()
                .any(is_link)
        );
    }
}
