//! When causes were seen: their times and marks, and the warning before a replay.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::cause::activity::CauseActivity;
use redrive_dead_letter::cause::row::SeenPeriod;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::{RetryPipeline, Selection};

use super::parts::{ago, counted, number};
use super::suggested_pace::SuggestedPace;
use crate::console::index::MessageRow;
use crate::console::scans::{QueueSource, ScanProgress};
use crate::console::state::Console;

/// The maximum number of causes that a warning names.
const MAX_NAMES: usize = 3;

/// Why retrying messages have a row of their own.
pub(super) const RETRYING: &str = "The cause is not known yet.";

pub(super) fn new_mark(activity: CauseActivity) -> Markup {
    html! { @if activity == CauseActivity::New { " " span.activity.bad { "new" } } }
}

pub(super) fn after_release(pipeline: Option<&RetryPipeline>, period: SeenPeriod) -> Markup {
    let first_seen = period.first_seen.filter(|_| !period.has_send_times);
    let text = pipeline.and_then(|pipeline| pipeline.describe_release_before(first_seen));
    html! { @if let Some(text) = text { small.release { "First seen " (text) } } }
}

pub(super) fn first_seen(period: SeenPeriod) -> Markup {
    seen(period.first_seen, period)
}

/// A recent failure is red.
pub(super) fn last_seen(period: SeenPeriod, activity: CauseActivity) -> Markup {
    html! { span.recent[activity.is_failing()] { (seen(period.last_seen, period)) } }
}

fn seen(time: Option<Timestamp>, period: SeenPeriod) -> Markup {
    html! { @if period.has_send_times { "sent " } (ago(time.map(|time| time.as_second().unsigned_abs()))) }
}

/// The messages of a replay whose causes have failed recently.
#[derive(Default)]
pub(super) struct SelectedActivity<'a> {
    failing: usize,
    failing_names: BTreeSet<&'a str>,
}

impl<'a> SelectedActivity<'a> {
    pub(super) fn new(
        progress: &'a ScanProgress,
        rows: impl Iterator<Item = &'a MessageRow>,
        now: Timestamp,
    ) -> Self {
        let Some(index) = &progress.index else { return Self::default() };
        let mut counts = BTreeMap::<&str, usize>::new();
        rows.for_each(|row| *counts.entry(&row.cause).or_default() += 1);
        let mut selected = Self::default();
        for (id, count) in counts {
            if progress.activity(&[id], now).is_failing() {
                selected.failing += count;
                selected.failing_names.extend(index.cause(id).map(Cause::summary));
            }
        }
        selected
    }

    pub(super) fn warning(&self, words: BrokerWords) -> Markup {
        let names = Vec::from_iter(self.failing_names.iter().copied().take(MAX_NAMES));
        let others = self.failing_names.len() - names.len();
        html! {
            @if self.failing > 0 { p.notice.warn.still-failing {
                b { "Failed recently: " (names.join(", ")) @if others > 0 { " and " (number(others)) " more" } ". " }
                (counted(self.failing, words.message)) " may fail again in a replay, unless the cause is fixed."
            } }
        }
    }
}

/// What the last read shows of the messages of a form.
pub(super) struct FormMessages {
    pub(super) warning: Markup,
    pub(super) pace: SuggestedPace,
}

impl FormMessages {
    /// Without fingerprints it covers all messages of the selected causes.
    pub(super) fn find(console: &Console, source: &QueueSource, select: &Selection) -> Self {
        let Some(scan) = console.scans.last(source) else {
            return Self { warning: html! {}, pace: SuggestedPace::Steady };
        };
        let progress = scan.progress();
        let fingerprints: BTreeSet<Fingerprint> =
            select.fingerprints.iter().flat_map(|text| text.parse()).collect();
        let causes = select.causes.join(",");
        let rows = progress.index.iter().flat_map(|index| &index.rows).filter(|row| {
            (fingerprints.is_empty() || fingerprints.contains(&row.fingerprint))
                && (causes.is_empty() || row.has_cause(&causes))
        });
        let limit = if fingerprints.is_empty() { usize::MAX } else { select.fingerprints.len() };
        let rows = Vec::from_iter(rows.take(limit));
        let activity = SelectedActivity::new(&progress, rows.iter().copied(), Timestamp::now());
        Self {
            warning: activity.warning(source.capabilities().words),
            pace: SuggestedPace::of(source, &progress, &rows),
        }
    }
}
