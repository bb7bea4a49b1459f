//! What the pages of a queue and of a cause share: the scan's state, the search form, and the buttons.

use std::sync::Arc;

use jiff::Timestamp;
use maud::{Markup, html};

use super::layout::PageRefresh;
use super::parts::{NO_REQUESTER, ago, command, counted, link_button, number};
use super::replay::path_of;
use crate::actions::rights::is_permitted;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::scans::{QueueChange, QueueScan, QueueSource, ScanProgress};
use crate::console::state::{Console, READ_ONLY, ShownQueue};
use crate::topology::names::shell_word;

const NO_PARKING_LOT: &str = "To set messages aside, the pipeline needs deadLetter.parkingLot: true.";
const STILL_READING: &str = "Wait until the queue is read.";
const AGES: [&str; 5] = ["15m", "1h", "6h", "1d", "7d"];

/// A queue with its scan, as one request sees it.
pub(super) struct QueueSearch {
    pub(super) queue: ShownQueue,
    pub(super) scan: Arc<QueueScan>,
    pub(super) filter: MessageFilter,
    /// The user's right to replay, or why it is missing.
    pub(super) may_replay: Result<(), &'static str>,
    /// The time from which the ages of the filter count.
    pub(super) now: Timestamp,
    flags: String,
}

impl QueueSearch {
    pub(super) async fn open(
        console: &Console,
        scope: String,
        name: String,
        filter: MessageFilter,
    ) -> Result<Self, PageError> {
        let queue = console.queue(scope, name, &filter).await?;
        if let Some(last) = console.scans.last(&queue.source) {
            last.check_for_changes().await;
        }
        let scan = console.scans.current(&queue.source, false);
        let may_replay = match &queue.source {
            QueueSource::Pipeline { cluster, .. } => {
                is_permitted(cluster, "create", None).await?.then_some(()).ok_or(NO_REQUESTER)
            }
            QueueSource::Broker { .. } => console.own_replays().map(drop).map_err(|_| READ_ONLY),
        };
        Ok(Self {
            flags: console.flags(&queue.scope),
            queue,
            scan,
            filter,
            may_replay,
            now: Timestamp::now(),
        })
    }

    pub(super) fn refresh(progress: &ScanProgress) -> PageRefresh {
        if progress.result.is_none() { PageRefresh::Fast } else { PageRefresh::Normal }
    }

    /// The address of a page below the queue's.
    pub(super) fn address(&self, page: &str, filter: &MessageFilter) -> String {
        MessageFilter { start: None, ..filter.clone() }.address(&format!("{}{page}", self.queue.path))
    }

    /// The address of an action on exactly the messages that this page shows for a filter.
    pub(super) fn action(
        &self,
        page: &str,
        filter: &MessageFilter,
        progress: &ScanProgress,
    ) -> Result<String, &'static str> {
        if progress.result.is_none() {
            return Err(STILL_READING);
        }
        let scan = progress.index.as_ref().map(|_| self.scan.id());
        let has_age = !(filter.newer.is_empty() && filter.older.is_empty());
        Ok(self.address(
            page,
            &MessageFilter { scan, at: filter.at.or(has_age.then_some(self.now)), ..filter.clone() },
        ))
    }

    /// A warning if the queue has changed since the scan.
    pub(super) fn change(&self, progress: &ScanProgress) -> Markup {
        html! { @if let Some(change) = progress.change.as_ref().filter(|_| progress.result == Some(Ok(()))) {
            p.notice.warn { b { "This page may be out of date: " } @match change {
                QueueChange::OpenReplay(name) => { a href=(path_of(&self.queue.scope, name)) { (name) } " has been running since the last read." }
                QueueChange::EndedReplay => { "a replay has ended since the last read." }
                QueueChange::Depth { before, now } => {
                    "the queue has " (counted(now, "message")) ", " (number(now.abs_diff(*before)))
                    @if now > before { " more" } @else { " fewer" } " than at the last read."
                }
                QueueChange::Unknown => { "the broker does not report the current number of messages." }
            } }
        } }
    }

    /// How far the scan is, or how old.
    pub(super) fn state(&self, progress: &ScanProgress) -> Markup {
        let (read, listed, others) = progress
            .index
            .as_ref()
            .map_or((0, 0, 0), |index| (index.read, index.rows.len() as u64, index.of_other_queues));
        html! {
            form.scan method="post" {
                @match &progress.result {
                    None if progress.index.is_none() => { span { "Waiting until the queue can be read" } }
                    None => {
                        span { "Reading: " (number(read)) " of " (number(progress.in_queue)) }
                        progress value=(read) max=(progress.in_queue.max(1)) aria-label="Messages read" {}
                    }
                    Some(Ok(())) => { span { (counted(read, "message")) " read " (ago(Some(self.scan.started.as_second().unsigned_abs()))) } }
                    Some(Err(_)) => {}
                }
                @if progress.result.is_some() { button.button.small { "Read again" } }
            }
            (self.change(progress))
            @if let Some(Err(why)) = &progress.result { p.notice.warn { b { "The messages can't be read: " } (why) } }
            @if progress.result == Some(Ok(())) && listed + others < progress.in_queue {
                p.notice.warn { "This page covers the oldest " (number(listed + others)) " of " (number(progress.in_queue)) " messages. The command redrive replay can select the others." }
            }
            @if others > 0 { p.notice.plain { (counted(others, "message")) " in this queue belong to other work queues, and are not shown." } }
            @if let Some(warning) = progress.index.as_ref().and_then(|index| index.redelivery_warning.as_ref()) { p.notice.warn { (warning) } }
            @if progress.is_unlocked { p.notice.plain { "The broker user has no configure permission on redrive.lock.*, so messages that a replay holds may be missing." } }
        }
    }

    pub(super) fn form(&self) -> Markup {
        let filter = &self.filter;
        let age = |name: &str, label: &str, chosen: &str| {
            html! {
                label { (label) select name=(name) {
                    option value="" { "any age" }
                    @for age in AGES.into_iter().filter(|age| *age != chosen) { option { (age) } }
                    @if !chosen.is_empty() { option selected { (chosen) } }
                } }
            }
        };
        html! {
            form.search role="search" {
                @if !filter.from.is_empty() { input type="hidden" name="from" value=(filter.from); }
                label.grow { "Text" input #search type="search" name="text" value=(filter.text) placeholder="in error, id, routing key or headers"; }
                label { "Header" input name="header" value=(filter.header) placeholder="name=value"; }
                label { "Message id" input name="id" value=(filter.id); }
                (age("newer", "Newer than", &filter.newer))
                (age("older", "Older than", &filter.older))
                button.button { "Search" }
            }
        }
    }

    /// The buttons for the messages of the filter, with their commands.
    pub(super) fn actions(&self, progress: &ScanProgress) -> Markup {
        let selection = self.filter.selection(progress.index.as_ref(), self.now);
        let is_selectable = selection.as_ref().map(drop).map_err(String::as_str);
        let shown = selection.as_ref().ok();
        let label = match shown.and_then(|shown| shown.count) {
            _ if !self.filter.fingerprint.is_empty() => "Replay this message…".to_owned(),
            Some(count) => format!("Replay {}…", counted(count, "message")),
            None => "Replay…".to_owned(),
        };
        let has_unknown =
            progress.index.iter().flat_map(|index| &index.rows).any(|row| row.has_unknown_queue);
        let replay = is_selectable.and(self.may_replay).and(self.action("/replay", &self.filter, progress));
        let dead_letter =
            self.queue.source.pipeline().and_then(|pipeline| pipeline.spec.dead_letter.as_ref());
        let has_parking_lot = dead_letter.is_some_and(|dead_letter| dead_letter.parking_lot);
        let is_direct = self.queue.source.pipeline().is_none();
        let (to, aside_label) =
            if is_direct { ("discard", "Discard…") } else { ("parking-lot", "Set aside…") };
        let aside = MessageFilter { to: to.to_owned(), ..self.filter.clone() };
        let aside = replay.clone().and(if has_parking_lot || is_direct {
            self.action("/replay", &aside, progress)
        } else {
            Err(NO_PARKING_LOT)
        });
        let rules = progress.index.as_ref().map(|index| &index.queue);
        let export = is_selectable.and(self.action("/export", &self.filter, progress));
        html! {
            div.actions {
                (link_button("primary replay", &label, replay.clone()))
                @if self.filter.from != "parking-lot" { (link_button("", aside_label, aside.clone())) }
                @if rules.is_some() { (link_button("", "Export", export)) }
                @if let Err(why) = replay.and(aside) { span.muted { (why) } }
                @if has_unknown { span.muted { "A message whose work queue is unknown is selected only by its id, or on its own page." } }
                @if rules.is_some_and(|rules| !rules.allows_bodies) { span.muted { "An export has no bodies, because replayPolicy.allowBody is false." } }
            }
            @if let (Some(flags), Some(_)) = (shown.and_then(|shown| self.filter.flags(&shown.select)), self.queue.source.pipeline()) {
                @let (pipeline, from) = (&self.queue.name, self.filter.from.as_str());
                @let export_from = from.split_once(':').map_or_else(|| format!(" --{from}"), |(flag, category)| format!(" --{flag} {}", shell_word(category)));
                details { summary { "Commands" }
                    (command(&format!("redrive replay {pipeline}{}{}{flags} --watch -j JUSTIFICATION", self.flags, from_flag(from))))
                    (command(&format!("redrive export {pipeline}{}{}{flags}", self.flags, if from.is_empty() { "" } else { &export_from })))
                }
            }
        }
    }
}

/// The flag of `redrive replay` for another queue than the dead-letter queue, after a space.
pub(super) fn from_flag(from: &str) -> String {
    if from.is_empty() { String::new() } else { format!(" --from {}", shell_word(from)) }
}
