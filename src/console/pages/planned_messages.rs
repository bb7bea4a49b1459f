//! The messages of a small plan, on the page of its replay. They come from the scan that the queue's pages share.

use kube::ResourceExt;
use maud::{Markup, html};
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_resources::DlqReplay;
use redrive_resources::conditions::ReplayReason;

use super::parts::{ago, message_link};
use crate::actions::replay::plan_listing::PlanListing;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::scans::{NextScan, QueueScan, QueueSource};
use crate::console::state::Console;
use crate::console::team::MessageData;

/// What a page knows about the messages of its plan.
pub(super) enum PlannedSection {
    /// The plan is missing, large or started.
    Absent,
    Reading,
    Listed(PlanListing),
    Unavailable(String),
}

impl PlannedSection {
    pub(super) async fn of_replay(console: &Console, replay: &DlqReplay) -> Self {
        if !replay.is_under_review() {
            return Self::Absent;
        }
        let wanted = match PlanListing::of(&[replay], None) {
            Ok(Some(wanted)) => wanted,
            Ok(None) => return Self::Absent,
            Err(why) => return Self::Unavailable(why.to_string()),
        };
        match permitted_queue(console, replay).await {
            Ok(source) => Self::from_queue(console, &source, replay, wanted),
            Err(PageError(why)) => Self::Unavailable(why.to_string()),
        }
    }

    /// Reads the queue only if the last scan can't answer, and never for a replay that is about to need the queue.
    fn from_queue(console: &Console, source: &QueueSource, replay: &DlqReplay, wanted: PlanListing) -> Self {
        if let Some(last) = console.scans.last(source)
            && let Self::Listed(listing) = Self::from_scan(&last, wanted.clone())
        {
            let is_after_plan =
                replay.plan().is_some_and(|plan| last.started.as_second() > plan.made.0.as_second());
            if listing.missing.is_empty() || is_after_plan {
                return Self::Listed(listing);
            }
            console.scans.mark_outdated(source);
        }
        let is_waiting =
            matches!(replay.phase(), Some(ReplayReason::AwaitingApproval | ReplayReason::Scheduled));
        if !(is_waiting || replay.spec.suspend || replay.spec.dry_run) {
            return Self::Absent;
        }
        Self::from_scan(&console.scans.current(source, false), wanted)
    }

    fn from_scan(scan: &QueueScan, mut listing: PlanListing) -> Self {
        let progress = scan.progress();
        if let Some(index) = &progress.index {
            listing.hidden_key = index.queue.why_key_is_hidden();
            for row in &index.rows {
                if listing.missing.contains(&row.fingerprint) {
                    listing.add(index.to_listed(row));
                }
            }
        }
        match (&progress.result, &progress.next) {
            _ if listing.missing.is_empty() => Self::Listed(listing),
            _ if progress.is_pending() => Self::Reading,
            _ if progress.awaits_request() => {
                Self::Unavailable("choose Read the messages on the page of the pipeline.".to_owned())
            }
            (Some(Err(why)), _) | (_, Some(NextScan::Failed(why))) => Self::Unavailable(why.to_string()),
            _ => Self::Listed(listing),
        }
    }

    /// `queue_path` and `queue` give the addresses of the messages' pages.
    pub(super) fn render(&self, queue_path: &str, queue: &MessageFilter, words: BrokerWords) -> Markup {
        let content = match self {
            Self::Absent => return html! {},
            Self::Reading => {
                html! { p.muted { "The console reads the " (words.queue) ", to list the " (words.messages) "." } }
            }
            Self::Listed(listing) => table(listing, queue_path, queue, words),
            Self::Unavailable(why) => {
                html! { p.notice.plain { b { "The " (words.messages) " are not listed. " } (capitalized(why)) } }
            }
        };
        html! { section.card { h2 { (capitalized(words.messages)) " of the plan" } (content) } }
    }
}

/// The list shows which messages match the request, so the user must see all data that the request reads.
pub(super) async fn permitted_queue(console: &Console, replay: &DlqReplay) -> Result<QueueSource, PageError> {
    let spec = &replay.spec;
    let namespace = replay.namespace().unwrap_or_default();
    let source = console.pipeline_queue(&namespace, &spec.pipeline_ref.name, spec.from()).await?;
    source.access().require_visible(&MessageData::read_by_examples(spec))?;
    source.access().log_read("list", None);
    Ok(source)
}

fn table(listing: &PlanListing, queue_path: &str, queue: &MessageFilter, words: BrokerWords) -> Markup {
    html! {
        table {
            thead { tr { th { (capitalized(words.message)) } th { "Error" } th.wide { "Failed" } } }
            tbody {
                @for message in &listing.found { tr {
                    td.id { (message_link(message, &queue.address(&format!("{queue_path}/messages/{}", message.fingerprint)))) }
                    td { span.error { (message.error) } }
                    td.wide { (ago(message.time)) }
                } }
                @for fingerprint in &listing.missing { tr {
                    td.id { (fingerprint) }
                    td.muted colspan="2" { "Not among the " (words.messages) " of the console's last read" }
                } }
            }
        }
        @if let Some(why) = &listing.hidden_key { p.muted { (why) } }
    }
}
