//! The list of dead-letter queues on the first screen. A queue's count and its causes each show their own age.

use std::cmp::Reverse;

use jiff::Timestamp;
use kube::ResourceExt;
use maud::{Markup, html};
use redrive_dead_letter::cause::activity::{CauseActivity, describe_age};
use redrive_dead_letter::cause::row::{CauseRow, describe_percent};
use redrive_dead_letter::message::truncate;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_replay::inspection::depth_trend::DepthTrend;
use redrive_resources::RetryPipeline;
use redrive_topology::formatting::shell_word;
use redrive_topology::routes::notes::list_names;

use super::activity::{RETRYING, after_release, first_seen, last_seen, new_mark};
use super::charts::depth_trend;
use super::opened_queues::OpenedCauses;
use super::parts::{MAX_ERROR, badge, command, counted, number, pattern, readiness};
use super::recovery;
use crate::actions::access::leased_read::mark_count;
use crate::actions::overview::{
    CauseLine, CauseList, DataAge, DeadLetterOverview, PipelineRow, QueueOverviewRow,
};
use crate::actions::read::retries::may_hide_failures;
use crate::console::state::Console;

/// The number of causes in a row, unless more than these still fail.
const SHOWN_CAUSES: usize = 3;

/// A dead-letter queue, with or without a pipeline.
pub(super) struct ShownDlq<'a> {
    title: Markup,
    path: String,
    is_ready: bool,
    /// Whether the console has forms. The form itself checks the rights of a user.
    can_replay: bool,
    messages: Option<i64>,
    is_approximate: bool,
    retrying: u64,
    pipeline: Option<&'a RetryPipeline>,
    recent_errors: &'a [CauseRow],
    failure_loop: Option<&'static str>,
    has_uncounted_retries: bool,
    /// How the count relates to a shared queue.
    share: Option<String>,
    age: DataAge,
    trend: &'a DepthTrend,
    causes: Option<&'a CauseList>,
    /// The next step, or why the causes are missing or old.
    advice: Markup,
}

impl<'a> ShownDlq<'a> {
    /// The worst first.
    pub(super) fn list(
        console: &Console,
        overview: &'a DeadLetterOverview,
        opened: &'a OpenedCauses,
    ) -> Vec<Self> {
        let pipelines = overview.pipelines.iter().map(|row| Self::of_pipeline(console, row));
        let queues = overview.queues.iter().filter(|row| row.queue.routes.role.keeps_messages());
        let mut rows =
            Vec::from_iter(pipelines.chain(queues.map(|row| Self::of_queue(console, row, opened))));
        rows.sort_by_key(|row| {
            let failures = row.trend.growth.per_minute().saturating_add(row.retrying);
            Reverse((failures, row.is_failing(), !row.is_ready, row.messages))
        });
        rows
    }

    fn of_pipeline(console: &Console, row: &'a PipelineRow) -> Self {
        let pipeline = &*row.pipeline;
        let namespace = pipeline.namespace().unwrap_or_default();
        let path = console.queue_path(&namespace, &pipeline.name_any());
        let team = pipeline.spec.owner.as_ref().and_then(|owner| owner.team.as_deref());
        let share = |total| {
            if row.is_own_share { format!("of {} shared", number(total)) } else { "shared".to_owned() }
        };
        Self {
            title: html! {
                a.row href=(path) { (pipeline.name_any()) }
                span.muted { (namespace) @if let Some(team) = team { " · " (team) } }
                // A green Ready would look like the verdict on the messages.
                @if !pipeline.is_ready() || pipeline.spec.suspend { (readiness(pipeline)) }
                (recovery::badges(pipeline))
            },
            path,
            is_ready: pipeline.is_ready(),
            can_replay: true,
            messages: row.dead_letters,
            is_approximate: row.is_approximate(),
            retrying: row.retrying.unwrap_or(0),
            pipeline: Some(pipeline),
            recent_errors: &row.recent_errors,
            failure_loop: pipeline.failure_loop(),
            has_uncounted_retries: row.retrying.is_err() && may_hide_failures(row.retrying),
            share: row.shared_total.map(share),
            age: row.age,
            trend: &row.trend,
            causes: row.causes.as_ref(),
            advice: html! { (why_not_read(row.why_not_read.as_deref())) (expiry(row.expiry_bound())) },
        }
    }

    fn of_queue(console: &Console, row: &'a QueueOverviewRow, opened: &'a OpenedCauses) -> Self {
        let queue = &row.queue;
        let path = console.queue_path(&queue.vhost, &queue.name);
        let causes = opened.get(&(queue.vhost.clone(), queue.name.clone())).or(row.causes.as_ref());
        let advice = html! {
            @if console.has_cluster() { (next_step(row)) }
            @else if causes.is_none() && queue.messages > Some(0) { a href=(path) { "Read its causes" } }
            @if causes.is_none() { (expiry(row.expiry_bound())) }
        };
        let work_queues = &queue.routes.work_queues;
        let mut places = Vec::from_iter((!queue.vhost.is_empty()).then(|| format!("vhost {}", queue.vhost)));
        places.extend((!work_queues.is_empty()).then(|| format!("from {}", list_names(work_queues))));
        Self {
            title: html! {
                @if console.has_cluster() { b { (queue.name) } } @else { a.row href=(path) { (queue.name) } }
                span.muted { (places.join(" · ")) }
                @if console.has_cluster() { (badge("plain", "No pipeline")) }
            },
            path,
            is_ready: true,
            can_replay: console.own_replays().is_ok(),
            messages: queue.messages,
            is_approximate: row.is_approximate,
            retrying: row.retrying.unwrap_or(0),
            pipeline: None,
            recent_errors: &[],
            failure_loop: None,
            has_uncounted_retries: row.has_uncounted_retries(),
            share: None,
            age: row.age,
            trend: &row.trend,
            causes,
            advice,
        }
    }

    pub(super) fn is_failing(&self) -> bool {
        self.trend.growth.is_growing()
            || self.retrying > 0
            || !self.recent_errors.is_empty()
            || self.failure_loop.is_some()
            || self.causes.is_some_and(CauseList::has_recent_failures)
    }

    pub(super) fn may_be_failing(&self) -> bool {
        (self.trend.growth.is_unknown() || self.has_uncounted_retries) && !self.is_failing()
    }

    fn render(&self, now: Timestamp, words: BrokerWords) -> Markup {
        let growth = html! { @if self.trend.growth.is_unknown() { "rate " } (self.trend.growth) };
        html! { li.dlq.failing[self.is_failing()] {
            div.title { (self.title) }
            div.trend { (depth_trend(&self.trend.depths)) }
            div.rate.number.alarm[self.trend.growth.is_growing()] {
                (growth)
                @if self.has_uncounted_retries { small { "retries not counted" } }
            }
            div.count.number {
                b { (self.messages.map_or_else(|| "–".to_owned(), |depth| mark_count(number(depth), self.is_approximate))) }
                @if let Some(share) = &self.share { small { (share) } }
                small { @if self.age == DataAge::Unknown { "age " } (self.age.describe(now)) }
            }
            div.causes {
                @if self.is_failing() || self.causes.is_some() { ul {
                    (self.early_rows())
                    @for cause in self.causes.into_iter().flat_map(shown_causes) { (self.cause_row(cause)) }
                } }
                @if let Some(list) = self.causes { (coverage(list, now, words)) }
                (self.advice)
            }
        } }
    }

    /// The failures that have not reached the DLQ.
    fn early_rows(&self) -> Markup {
        let count = html! { @if self.retrying > 0 { b { (number(self.retrying)) } } };
        html! {
            @if let Some(text) = self.failure_loop { li.retrying {
                span.number {}
                span { b { "redelivered" } span.error { (capitalized(text)) "." } }
            } }
            @if self.retrying > 0 && self.recent_errors.is_empty() { li.retrying {
                span.number { (count) }
                span { b { "retrying" } span.error { (RETRYING) } }
            } }
            @for (position, row) in self.recent_errors.iter().enumerate() { li.retrying {
                span.number { @if position == 0 { (count) } }
                span {
                    b { "retrying: " } a href={ (self.path) "#retrying" } { (row.summary) }
                    @if let Some(text) = &row.text { span.error.preview { (pattern(truncate(text, MAX_ERROR))) } }
                    (after_release(self.pipeline, row.period))
                }
                span.wide { small { "First seen" } (first_seen(row.period)) }
                span.last-seen { @if row.period.last_seen.is_some() { small { "Last seen" } (last_seen(row.period, CauseActivity::StillFailing)) } }
            } }
        }
    }

    fn cause_row(&self, CauseLine { row, percent, activity }: &CauseLine) -> Markup {
        html! { li {
            span.number { b { (number(row.count)) } small { @if let Some(percent) = percent { (describe_percent(*percent)) } } }
            span {
                a href={ (self.path) "/causes/" (row.id) } { (row.summary) } (new_mark(*activity))
                span.error.preview { @match &row.text {
                    Some(text) => { (pattern(truncate(text, MAX_ERROR))) }
                    None => { "cause " (row.id) }
                } }
                (after_release(self.pipeline, row.period))
            }
            span.wide { @if row.period.first_seen.is_some() { small { "First seen" } (first_seen(row.period)) } }
            span.last-seen { @if row.period.last_seen.is_some() { small { "Last seen" } (last_seen(row.period, *activity)) } }
            span { @if self.can_replay { a.button.small href={ (self.path) "/replay?cause=" (row.id) } { "Replay…" } } }
        } }
    }
}

pub(super) fn section(rows: &[ShownDlq<'_>], now: Timestamp, words: BrokerWords) -> Markup {
    html! { section.card.dlqs {
        div.dlq-head.label {
            h2.label { (capitalized(words.queues)) ", failing first" }
            span { "Last 10 min " span.legend { "not seen" } }
            span.number { "Growth" }
            span.number { "Dead letters" }
        }
        ul { @for row in rows { (row.render(now, words)) } }
    } }
}

/// The largest of the other causes follows those that have failed recently.
fn shown_causes(list: &CauseList) -> &[CauseLine] {
    let failing = list.causes.iter().filter(|cause| cause.activity.is_failing()).count();
    &list.causes[..SHOWN_CAUSES.max(failing + 1).min(list.causes.len())]
}

fn coverage(list: &CauseList, now: Timestamp, words: BrokerWords) -> Markup {
    let others = list.messages_beyond(shown_causes(list).len());
    html! {
        small {
            "Causes of " @if !list.is_complete { "only " } (counted(list.messages, words.message)) ", " (list.age.describe(now))
            @if list.missing > 0 { " · " (number(list.missing)) " more not read" }
            @if others > 0 { " · " (number(others)) " with other causes" }
            @if let Some(oldest) = list.oldest.filter(|_| list.next_expiry.is_none()) { " · oldest " (describe_age(oldest, now)) }
            @if let Some(expiry) = list.next_expiry { " · next expiry " (expiry.describe(now)) }
        }
    }
}

fn expiry(bound: Option<String>) -> Markup {
    html! { @if let Some(bound) = bound { small { "Next expiry " (bound) ". A read shows the time." } } }
}

fn why_not_read(why: Option<&str>) -> Markup {
    html! { @if let Some(why) = why { small { "No current causes: " (why) "." } } }
}

/// Only a pipeline's rules say who may read the messages of a queue.
fn next_step(row: &QueueOverviewRow) -> Markup {
    if row.queue.vhost.is_empty() {
        return command(&format!(
            "redrive inspect --broker {} --queue={}",
            shell_word(&row.broker),
            shell_word(&row.queue.name)
        ));
    }
    let place = format!("--broker {} --vhost={}", shell_word(&row.broker), shell_word(&row.queue.vhost));
    html! { details {
        summary data-key={ (place) " " (row.queue.name) } { "Next step: see its causes, or give it a pipeline" }
        (command(&format!("redrive inspect {place} --queue={} --username USER", shell_word(&row.queue.name))))
        (command(&format!("redrive import --external {place} --username USER")))
    } }
}
