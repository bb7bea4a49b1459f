//! Small elements that several pages use.

use jiff::Timestamp;
use maud::{Markup, html};

use crate::api::conditions::{PipelineCondition, ReplayReason};
use crate::api::field_phrase::FieldPhrase;
use crate::api::{Condition, DlqReplay, ReplayOperation, RetryPipeline, Time};

pub(super) const NO_REQUESTER: &str = "To replay you need the role redrive-requester in this namespace.";

/// The number of bars in a chart.
const BARS: usize = 40;

/// The current time, in seconds since 1970.
pub(super) fn now() -> u64 {
    Timestamp::now().as_second().unsigned_abs()
}

pub(super) fn seconds(time: &Time) -> u64 {
    time.0.as_second().unsigned_abs()
}

/// A count with commas between thousands.
pub(super) fn number(count: impl ToString) -> String {
    let mut digits = count.to_string();
    (1..=(digits.len() - 1) / 3).fold(digits.len(), |end, _| {
        digits.insert(end - 3, ',');
        end - 3
    });
    digits
}

pub(super) fn counted(count: impl ToString, noun: &str) -> String {
    let count = number(count);
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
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
        Some(ready) if ready.status == "False" => badge("bad", &words(&ready.reason)),
        _ => badge("plain", "Waiting for the operator"),
    }
}

/// Converts `AwaitingApproval` to `Awaiting approval`.
pub(super) fn words(reason: &str) -> String {
    let spaced = reason.char_indices().map(|(index, letter)| match letter {
        'A'..='Z' if index > 0 => format!(" {}", letter.to_ascii_lowercase()),
        _ => letter.to_string(),
    });
    spaced.collect()
}

pub(super) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

/// Replaces the field names in a status message with wording for the console.
pub(super) fn plain_text(message: &str) -> String {
    FieldPhrase::reword_message(message, |phrase| match phrase {
        FieldPhrase::Suspended => "paused on request",
        FieldPhrase::Cancelled => "cancelled on request",
        FieldPhrase::PlanShows => "the plan shows",
        FieldPhrase::SuspendOrReadPlan => "or pause it",
    })
}

pub(super) fn operation_badge(operation: ReplayOperation) -> Markup {
    badge(if operation == ReplayOperation::Discard { "bad" } else { "plain" }, &words(operation.as_str()))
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
    badge(tone, &words(phase.as_str()))
}

pub(super) fn replay_phase(replay: &DlqReplay) -> Markup {
    match replay.phase() {
        Some(ReplayReason::Paused) if replay.admission().is_none() => badge("warn", "Not started"),
        Some(phase) => phase_badge(phase),
        None => badge("plain", "Waiting for the operator"),
    }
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

/// The start time of a chart. It omits up to a tenth of the times if they would compress the rest into a few bars.
pub(super) fn chart_start(times: impl Iterator<Item = u64>, now: u64) -> Option<u64> {
    let mut times: Vec<u64> = times.collect();
    times.sort_unstable();
    let outliers = if times.len() > 2 { times.len().div_ceil(10) } else { 0 };
    let span = now.saturating_sub(*times.get(outliers)?).max(60).saturating_mul(4);
    times.into_iter().find(|time| now.saturating_sub(*time) <= span)
}

/// A bar chart of the failure times from `start` until now.
pub(super) fn chart(times: impl Iterator<Item = u64>, start: u64) -> Markup {
    let mut counts = [0_u64; BARS];
    let span = now().saturating_sub(start).max(1);
    let (earlier, times): (Vec<u64>, Vec<u64>) = times.partition(|time| *time < start);
    for time in times {
        let bar = time.saturating_sub(start).min(span) * BARS as u64 / span;
        counts[usize::try_from(bar).unwrap_or(BARS).min(BARS - 1)] += 1;
    }
    let most = counts.into_iter().max().unwrap_or_default().max(1);
    html! {
        svg.chart viewBox={ "0 0 " (4 * BARS) " 41" } preserveAspectRatio="none" role="img"
            aria-label={ "Failures since " (date(Some(start))) ", at most " (most) " in one bar" } {
            rect.axis y="40" width=(4 * BARS) height="1" {}
            @for (bar, count) in counts.into_iter().enumerate().filter(|(_, count)| *count > 0) {
                @let height = (count * 40 / most).max(3);
                rect x=(4 * bar) y=(40 - height) width="3" height=(height) {}
            }
        }
        @if !earlier.is_empty() { small { (number(earlier.len())) " earlier, not shown" } }
    }
}

/// Terms and their values. A row without a value is left out.
pub(super) fn facts<'a>(rows: impl IntoIterator<Item = (&'a str, Option<Markup>)>) -> Markup {
    html! { dl.facts { @for (term, value) in rows { @if let Some(value) = value { dt { (term) } dd { (value) } } } } }
}

/// A number with its label.
pub(super) fn figure(label: &str, value: impl maud::Render) -> Markup {
    html! { div.figure { span.label { (label) } span.value { (value) } } }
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

    #[test]
    fn chart_starts_after_an_outlier_and_keeps_evenly_spread_times() {
        assert_eq!(chart_start([0, 9_000, 9_100, 9_900].into_iter(), 10_000), Some(9_000));
        assert_eq!(chart_start(0..10_000, 10_000), Some(0));
        assert!(chart([0, 9_000].into_iter(), 9_000).0.contains("1 earlier"));
    }

    #[test]
    fn chart_accepts_extreme_timestamps() {
        assert_eq!(chart([0, u64::MAX].into_iter(), 0).0.matches("<rect x").count(), 2);
    }
}
