//! Whether causes still fail: their marks, and the warning before a replay.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use maud::{Markup, html};
use redrive_replay::cause::Cause;
use redrive_replay::cause::activity::CauseActivity;
use redrive_replay::message::fingerprint::Fingerprint;
use redrive_replay::words::BrokerWords;

use super::parts::{counted, number};
use crate::api::Selection;
use crate::console::index::MessageRow;
use crate::console::scans::{QueueSource, ScanProgress};
use crate::console::state::Console;

/// The maximum number of causes that a warning names.
const MAX_NAMES: usize = 3;

pub(super) fn mark(activity: CauseActivity, now: Timestamp) -> Markup {
    let class = match activity {
        CauseActivity::New => "bad new",
        CauseActivity::StillFailing => "bad",
        CauseActivity::Ended { .. } => "plain",
        CauseActivity::Unknown => "plain unknown",
    };
    let hint = matches!(activity, CauseActivity::Unknown)
        .then_some("The last read does not show whether this cause still fails");
    html! { span class={ "activity " (class) } title=[hint] { (activity.describe(now)) } }
}

/// The messages of a replay, by the activity of their causes.
#[derive(Default)]
pub(super) struct SelectedActivity<'a> {
    pub(super) failing: usize,
    failing_names: BTreeSet<&'a str>,
    unknown: usize,
    pub(super) ended_ids: Vec<&'a str>,
    is_read: bool,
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
        let mut selected = Self { is_read: true, ..Self::default() };
        for (id, count) in counts {
            match progress.activity(&[id], now) {
                CauseActivity::New | CauseActivity::StillFailing => {
                    selected.failing += count;
                    selected.failing_names.extend(index.cause(id).map(Cause::summary));
                }
                CauseActivity::Ended { .. } => selected.ended_ids.push(id),
                CauseActivity::Unknown => selected.unknown += count,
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
            @if self.unknown > 0 { p.muted { "For " (counted(self.unknown, words.message)) " it is unknown whether the cause still fails." } }
            @if !self.is_read { p.muted { "Without a read of the " (words.queue) " it is unknown whether a cause still fails." } }
        }
    }
}

/// The warning in the form of a replay. Without fingerprints it counts all messages of the selected causes.
pub(super) fn form_warning(console: &Console, source: &QueueSource, select: &Selection) -> Markup {
    let words = source.capabilities().words;
    let Some(scan) = console.scans.last(source) else { return SelectedActivity::default().warning(words) };
    let progress = scan.progress();
    let fingerprints: BTreeSet<Fingerprint> =
        select.fingerprints.iter().flat_map(|text| text.parse()).collect();
    let causes = select.causes.join(",");
    let rows = progress.index.iter().flat_map(|index| &index.rows).filter(|row| {
        (fingerprints.is_empty() || fingerprints.contains(&row.fingerprint))
            && (causes.is_empty() || row.has_cause(&causes))
    });
    let limit = if fingerprints.is_empty() { usize::MAX } else { select.fingerprints.len() };
    SelectedActivity::new(&progress, rows.take(limit), Timestamp::now()).warning(words)
}
