//! What the pages of a queue and of a cause share: the scan's state, the search form, and the buttons.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_brokers::interface::{Capabilities, LedgerState};
use redrive_dead_letter::words::capitalized;
use redrive_replay::inspection::body_traits::TraitCount;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_replay::inspection::search::SearchGaps;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::{MessageKey, TargetKind};
use redrive_topology::formatting::shell_word;
use redrive_topology::routes::roles::RouteRole;

use super::activity::SelectedActivity;
use super::layout::PageRefresh;
use super::leased_read;
use super::parts::{NO_REQUESTER, ago, command, counted, link_button, number};
use super::replay::path_of;
use super::suggested_pace::SuggestedPace;
use crate::actions::access::leased_read::mark_count;
use crate::actions::access::readable_queue::ASK_FOR_BODIES;
use crate::actions::access::rights::is_permitted;
use crate::actions::read::retries::unsearched_retries;
use crate::console::error::PageError;
use crate::console::filter::MessageFilter;
use crate::console::index::MessageIndex;
use crate::console::scans::{NextScan, QueueChange, QueueScan, QueueSource, ScanProgress};
use crate::console::state::{Console, READ_ONLY, ShownQueue};

const STILL_READING: &str = "Wait until the read has ended.";
const AGES: [&str; 5] = ["15m", "1h", "6h", "1d", "7d"];
const MAX_ROUTING_KEYS: usize = 5;

/// A button that leads to the form of a replay.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct MessageAction {
    pub(super) label: &'static str,
    pub(super) page: &'static str,
    pub(super) to: &'static str,
}

impl MessageAction {
    const REPLAY: Self = Self { label: "Replay", page: "/replay", to: "" };
    const EDIT: Self = Self { label: "Edit", page: "/edit", to: "" };
    const SET_ASIDE: Self = Self { label: "Set aside", page: "/replay", to: "parking-lot" };
    const DISCARD: Self = Self { label: "Discard", page: "/replay", to: "discard" };
    const ROUTE_AGAIN: Self = Self { label: "Route again", page: "/replay", to: "origin" };
    pub(super) const ALL: [Self; 5] =
        [Self::REPLAY, Self::ROUTE_AGAIN, Self::EDIT, Self::SET_ASIDE, Self::DISCARD];
}

/// A queue with its scan, as one request sees it.
pub(super) struct QueueSearch {
    pub(super) queue: ShownQueue,
    pub(super) scan: Arc<QueueScan>,
    pub(super) filter: MessageFilter,
    /// Whether the user may create a replay, or the reason why not.
    pub(super) may_replay: Result<(), &'static str>,
    /// The reference time for the filter's ages.
    pub(super) now: Timestamp,
    flags: String,
    is_team: bool,
}

impl QueueSearch {
    pub(super) fn capabilities(&self) -> Capabilities {
        self.queue.source.capabilities()
    }

    pub(super) async fn open(
        console: &Console,
        scope: String,
        name: String,
        filter: MessageFilter,
    ) -> Result<Self, PageError> {
        let queue = console.queue(scope, name, &filter).await?;
        let scan = console.scans.follow(&queue.source).await;
        let fingerprint = filter.fingerprint.parse().ok();
        let list = if filter.has_text() { "search" } else { "list" };
        queue.source.access().log_read(if fingerprint.is_some() { "message" } else { list }, fingerprint);
        let may_replay = match &queue.source {
            QueueSource::Pipeline { cluster, .. } => {
                is_permitted(cluster, "create", None).await?.then_some(()).ok_or(NO_REQUESTER)
            }
            QueueSource::Broker { .. } => console.own_replays().map(drop).map_err(|_| READ_ONLY),
        };
        Ok(Self {
            flags: console.flags(&queue.scope),
            is_team: console.team().is_some(),
            queue,
            scan,
            filter,
            may_replay,
            now: Timestamp::now(),
        })
    }

    pub(super) fn refresh(progress: &ScanProgress) -> PageRefresh {
        match progress.change {
            _ if progress.is_pending() => PageRefresh::Fast,
            Some(QueueChange::Depth { .. }) if progress.why_not_followed.is_none() => PageRefresh::Live,
            _ => PageRefresh::Normal,
        }
    }

    /// The address of a page below the queue's.
    pub(super) fn address(&self, page: &str, filter: &MessageFilter) -> String {
        MessageFilter { start: None, cause_start: None, sort: String::new(), ..filter.clone() }
            .address(&format!("{}{page}", self.queue.path))
    }

    /// The address of an action on exactly the messages that this page shows for a filter.
    pub(super) fn action(
        &self,
        page: &str,
        filter: &MessageFilter,
        progress: &ScanProgress,
    ) -> Result<String, &'static str> {
        if progress.is_pending() {
            return Err(STILL_READING);
        }
        let scan = progress.index.as_ref().map(|_| self.scan.id());
        Ok(self.address(
            page,
            &MessageFilter { scan, at: filter.at.or(filter.has_age().then_some(self.now)), ..filter.clone() },
        ))
    }

    pub(super) fn offered_actions(&self, progress: &ScanProgress) -> impl Iterator<Item = MessageAction> {
        let pipeline = self.queue.source.pipeline();
        let can_set_aside = pipeline
            .is_some_and(|pipeline| pipeline.spec.broker_has_target(TargetKind::ParkingLot))
            && self.filter.from != "parking-lot";
        let routes = progress.index.as_ref().map(|index| &index.routes);
        let is_retry_queue = routes.is_some_and(|routes| routes.role == RouteRole::Retry);
        let can_route = self.queue.source.pipeline().is_none()
            && routes.is_some_and(|routes| !routes.unroutable_of.is_empty());
        MessageAction::ALL.into_iter().filter(move |action| match *action {
            MessageAction::SET_ASIDE => can_set_aside,
            MessageAction::ROUTE_AGAIN => can_route,
            MessageAction::DISCARD => !is_retry_queue,
            _ => true,
        })
    }

    /// The address of an action's form, or why the action is not available.
    pub(super) fn action_address(
        &self,
        action: MessageAction,
        filter: &MessageFilter,
        progress: &ScanProgress,
    ) -> Result<String, &'static str> {
        self.may_replay?;
        self.action(action.page, &MessageFilter { to: action.to.to_owned(), ..filter.clone() }, progress)
    }

    /// A warning if the console can't follow a change of the queue.
    pub(super) fn change(&self, progress: &ScanProgress) -> Markup {
        let capabilities = self.capabilities();
        let words = capabilities.words;
        html! { @if let Some(next) = progress.next.as_ref().filter(|_| progress.index.is_some()) {
            p.notice.warn {
                b { "This page may be out of date: " }
                "it shows the last read (" (self.age()) "), and some of its " (words.messages) " may have left the " (words.queue) "."
                @if let NextScan::Failed(why) = next { " The " (words.queue) " can't be read now: " (why) }
            }
        } @else if let Some(change) = progress.change.as_ref().filter(|_| progress.result == Some(Ok(())) && self.followed_change(progress).is_none()) {
            p.notice.warn { b { "This page may be out of date: " } @match change {
                QueueChange::OpenReplay(name) => { a href=(path_of(&self.queue.scope, name)) { (name) } " has been running since the last read." }
                QueueChange::EndedReplay => { "a replay has run since the last read." }
                QueueChange::Depth { before, now } => {
                    "the " (words.queue) " has " (mark_count(counted(now, words.message), capabilities.has_leased_reads)) ", " (number(now.abs_diff(*before)))
                    @if now > before { " more" } @else { " fewer" } " than at the last read."
                    @if let Some(why) = progress.why_not_followed { " Choose Read again. The console does not follow this " (words.queue) ", because it " (why) "." }
                }
                QueueChange::Unknown => { "the broker does not report the current number of " (words.messages) "." }
            } }
        } }
    }

    /// The change of the depth that the next automatic read will show.
    fn followed_change(&self, progress: &ScanProgress) -> Option<Markup> {
        let Some(QueueChange::Depth { before, now }) = progress.change else { return None };
        let wait = progress.next_read?.duration_since(self.now).as_secs();
        (progress.why_not_followed.is_none() && progress.next.is_none()).then(|| {
            html! {
                ", " (number(now.abs_diff(before))) @if now > before { " more" } @else { " fewer" } " since"
                @if wait > 0 { ". Next read in " (wait) " s" }
            }
        })
    }

    fn age(&self) -> Markup {
        ago(Some(self.scan.started.as_second().unsigned_abs()))
    }

    /// The scan's progress while it runs, and its age afterwards.
    pub(super) fn state(&self, progress: &ScanProgress) -> Markup {
        let capabilities = self.capabilities();
        let words = capabilities.words;
        let (read, listed, others) = progress
            .index
            .as_ref()
            .map_or((0, 0, 0), |index| (index.read, index.rows.len() as u64, index.of_other_queues));
        html! {
            form.scan method="post" {
                @match &progress.result {
                    _ if progress.is_pending() && (progress.index.is_none() || progress.next.is_some()) => { span { "Waiting until the " (words.queue) " can be read: a replay or another read may be using it" } }
                    None => {
                        span { "Reading: " (number(read)) " of " (mark_count(number(progress.in_queue), capabilities.has_leased_reads)) }
                        progress value=(read) max=(progress.in_queue.max(1)) aria-label="Messages read" {}
                    }
                    Some(Ok(())) => { span { (counted(read, words.message)) " read " (self.age()) (self.followed_change(progress).unwrap_or_default()) } }
                    Some(Err(_)) => {}
                }
                @if let Some(time) = progress.postponed_until(self.now) {
                    button.button.small disabled { "Read again from " (time.strftime("%H:%M:%S")) }
                } @else if progress.awaits_request() {
                    button.button.primary { "Read the messages" }
                } @else if !progress.is_pending() && self.queue.source.access().refusal().is_none() { button.button.small { "Read again" } }
            }
            (self.change(progress))
            (leased_read::notices(progress, self.now, capabilities))
            @if let Some(Err(why)) = progress.result.as_ref().filter(|_| !progress.awaits_request()) { p.notice.warn { b { "The " (words.messages) " can't be read: " } (why) } }
            @if progress.result == Some(Ok(())) {
                @if listed + others < read {
                    p.notice.warn { "This page and its search cover the first " (number(listed + others)) " of " (number(progress.in_queue.max(read))) " " (words.messages) ", in " (words.queue) " order. The command redrive replay can select the others." }
                }
                @for gap in progress.coverage.gaps() { p.notice.warn { b { "Incomplete: " } (gap.describe(SettingNames::Form(capabilities.kind), words)) "." } }
            }
            @if others > 0 { p.notice.plain { "Not shown: " (counted(others, words.message)) " of other " @if self.is_team { "or unknown " } (words.work_queues) " in this " (words.queue) "." } }
            @if let Some(warning) = progress.index.as_ref().and_then(|index| index.redelivery_warning.as_ref()) { p.notice.warn { (warning) } }
            @for note in progress.index.iter().flat_map(|index| index.routes.notes(&index.queue.name)) {
                p.notice.warn[note.is_problem()].plain[!note.is_problem()] { (note.message) "." }
            }
            @if progress.room == FillLevel::Full { p.notice.warn { b { "The " (words.queue) " is full or nearly full, " } "so it may not show all failures. Raise its limit, or make room." } }
            @if let Some(warning) = progress.ledger.as_ref().and_then(LedgerState::read_warning) { p.notice.warn { (capitalized(&warning)) "." } }
            @if progress.is_unlocked { p.notice.plain { "The broker user has no configure permission on redrive.lock.*, so " (words.messages) " that a replay holds may be missing." } }
            @if let Some(index) = &progress.index { (unknown_queues(index, capabilities)) (self.search_gaps(index)) }
        }
    }

    /// The parts of messages to which the filter could not be applied. Empty for a complete search.
    pub(super) fn search_gaps(&self, index: &MessageIndex) -> Markup {
        let words = self.capabilities().words;
        let mut gaps = Vec::new();
        let text = self.filter.text_search().ok().flatten();
        let is_by_key = text.as_ref().is_some_and(|text| index.queue.wanted_key(text).is_some());
        if is_by_key {
            if let Some(why) = index.queue.why_key_is_hidden() {
                return html! { p.notice.warn { b { "Not searched. " } (why) } };
            }
            gaps.extend(index.key_gaps.describe(words));
        }
        if self.filter.has_text() && !is_by_key || !self.filter.body.is_empty() {
            let hidden_headers = if self.filter.has_text() { index.gaps.hidden_headers } else { 0 };
            let hidden_bodies = if index.queue.lacks_body_right { 0 } else { index.gaps.hidden_bodies };
            gaps.extend(index.queue.lacks_body_right.then(|| format!("the bodies ({ASK_FOR_BODIES})")));
            gaps.extend(SearchGaps { hidden_bodies, hidden_headers, ..index.gaps }.describe(words));
            gaps.extend(Some(index.rows_without_contents()).filter(|count| *count > 0).map(|count| {
                format!("the body, properties and stack trace of the last {} in {} order (beyond the console's memory: use redrive export --search)", counted(count, words.message), words.queue)
            }));
        }
        if self.filter.has_age() {
            let count = self.filter.count_unknown_ages(index, self.now);
            gaps.extend((count > 0).then(|| {
                format!("{} without a failure time (choose any age)", counted(count, words.message))
            }));
        }
        let advice = text.and_then(|text| index.queue.key_advice(&text));
        let has_no_match =
            self.filter.has_text() && self.filter.rows(index, self.now).is_ok_and(|rows| rows.is_empty());
        let advice = advice.filter(|_| has_no_match);
        if has_no_match {
            gaps.extend(index.queue.pipeline.as_deref().and_then(unsearched_retries));
        }
        html! {
            @if !gaps.is_empty() { p.notice.plain { b { "Not searched: " } (gaps.join("; ")) "." } }
            @if let Some(advice) = advice { p.notice.plain { (advice) } }
        }
    }

    fn placeholder(&self) -> String {
        let key = match &self.queue.source {
            QueueSource::Pipeline { pipeline, .. } => {
                pipeline.spec.message_key.as_ref().map(MessageKey::to_location)
            }
            QueueSource::Broker { key, .. } => key.clone(),
        };
        match key {
            Some(key) => format!("{} or any text", key.label("…")),
            None => self.capabilities().kind.sentences().searched_parts.to_owned(),
        }
    }

    pub(super) fn form(&self) -> Markup {
        let capabilities = self.capabilities();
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
            form.search.later[!filter.is_filtered()] role="search" {
                @for (name, value) in [("from", &filter.from), ("cause", &filter.cause), ("sort", &filter.sort), ("order", &filter.order)] {
                    @if !value.is_empty() { input type="hidden" name=(name) value=(value); }
                }
                label.grow { "Text" input #search type="search" name="text" value=(filter.text) placeholder=(self.placeholder()); }
                label.word { input type="checkbox" name="whole" value="true" checked[filter.whole]; "Whole word" }
                label { "Header" input name="header" value=(filter.header) placeholder="name=value"; }
                label { (capitalized(capabilities.words.message)) " id" input name="id" value=(filter.id); }
                @if capabilities.has_message_groups { label { "Message group" input name="group" value=(filter.group); } }
                (age("newer", "Newer than", &filter.newer))
                (age("older", "Older than", &filter.older))
                button.button { "Search" }
                @if let Ok(Some(body_trait)) = filter.body_trait() {
                    label.word { input type="checkbox" name="body" value=(filter.body) checked; "The body " (TraitCount { body_trait, count: 1 }.description()) }
                }
            }
        }
    }

    /// The buttons for the messages of the filter, with their commands.
    pub(super) fn actions(&self, progress: &ScanProgress) -> Markup {
        let capabilities = self.capabilities();
        let words = capabilities.words;
        let selection =
            self.filter.selection(progress.index.as_ref(), self.now).map_err(|error| error.to_string());
        let is_selectable = selection.as_ref().map(drop).map_err(String::as_str);
        let shown = selection.as_ref().ok();
        let label = match shown.and_then(|shown| shown.count) {
            Some(1) if !self.filter.fingerprint.is_empty() => format!("Replay this {}…", words.message),
            Some(count) => format!("Replay {}…", counted(count, words.message)),
            None => "Replay…".to_owned(),
        };
        let address = |action| is_selectable.and(self.action_address(action, &self.filter, progress));
        let rules = progress.index.as_ref().map(|index| &index.queue);
        let export = is_selectable.and(self.action("/export", &self.filter, progress));
        let rows =
            progress.index.iter().flat_map(|index| self.filter.rows(index, self.now).unwrap_or_default());
        let rows = Vec::from_iter(rows.map(|(_, row)| row));
        let activity = SelectedActivity::new(progress, rows.iter().copied(), self.now);
        let pace = SuggestedPace::of(&self.queue.source, progress, &rows);
        html! {
            @if !progress.is_pending() { div.replay-warnings {
                (activity.warning(words))
                @if let Some(pace) = pace.describe(words) { p.muted { (pace) } }
            } }
            div.actions.all-matching {
                (link_button("primary replay", &label, address(MessageAction::REPLAY)))
                @for action in self.offered_actions(progress).skip(1) { (link_button("", &format!("{}…", action.label), address(action))) }
                @if rules.is_some() { @match export {
                    Ok(address) if capabilities.has_leased_reads => { form method="post" action=(address) { button.button { "Read again and export" } } }
                    Ok(address) if self.is_team => { form method="post" action=(address) { button.button { "Export" } } }
                    export => { (link_button("", "Export", export)) }
                } }
                @if let Some(why) = self.offered_actions(progress).find_map(|action| address(action).err()) { span.muted { (why) } }
                @if rules.is_some_and(|rules| rules.lacks_body_right) { span.muted { "An export has no bodies: " (ASK_FOR_BODIES) "." } }
                @else if rules.is_some_and(|rules| !rules.allows_bodies) { span.muted { "An export has no bodies, because replayPolicy.allowBody is false." } }
            }
            @if let (Some(flags), Some(_)) = (shown.and_then(|shown| self.filter.flags(&shown.select)), self.queue.source.pipeline()) {
                @let pipeline = &self.queue.name;
                @let adaptive = if pace == SuggestedPace::Adaptive { " --adaptive" } else { "" };
                @let from = self.filter.from.as_str();
                @let export_from = from.split_once(':').map_or_else(|| format!(" --{from}"), |(flag, category)| format!(" --{flag} {}", shell_word(category)));
                details { summary { "Commands" }
                    (command(&format!("redrive replay {pipeline}{}{}{flags}{adaptive} -j JUSTIFICATION", self.flags, from_flag(from))))
                    (command(&format!("redrive export {pipeline}{}{}{flags}", self.flags, if from.is_empty() { "" } else { &export_from })))
                }
            }
        }
    }
}

/// Counts the messages that may belong to another work queue, by routing key.
fn unknown_queues(index: &MessageIndex, capabilities: Capabilities) -> Markup {
    let words = capabilities.words;
    let mut counts = BTreeMap::<&str, usize>::new();
    index
        .rows
        .iter()
        .filter(|row| row.has_unknown_queue)
        .for_each(|row| *counts.entry(&row.routing_key).or_default() += 1);
    let total: usize = counts.values().sum();
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    html! { @if total > 0 { p.notice.plain {
        "The " (words.work_queue) " of " (counted(total, words.message)) " is unknown. To select them, check their rows" @if capabilities.has_exchanges { ", or use redrive replay --routing-key" } ". "
        @for (key, count) in counts.iter().filter(|(key, _)| !key.is_empty() || !capabilities.has_message_groups).take(MAX_ROUTING_KEYS) { span.tag { (key) ": " (number(count)) } }
    } } }
}

/// The `--from` flag of `redrive replay`, after a space. Empty for the dead-letter queue.
pub(super) fn from_flag(from: &str) -> String {
    if from.is_empty() { String::new() } else { format!(" --from {}", shell_word(from)) }
}
