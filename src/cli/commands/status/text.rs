//! The parts of the text that a cluster and a broker share.

use jiff::Timestamp;
use redrive_brokers::interface::DiscoveredQueue;
use redrive_dead_letter::cause::row::{CauseRow, describe_percent};
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::routes::roles::RouteRole;

use super::StatusArguments;
use crate::actions::access::leased_read::{APPROXIMATE_COUNTS, mark_count};
use crate::actions::overview::{CauseList, DataAge, DeadLetterOverview, OmissionReasons, QueueOverviewRow};
use crate::actions::read::collection::note_label;
use crate::cli::commands::replay::text::{number, paragraph};
use crate::cli::render::cause_cells::{RETRYING, cause_cells};
use crate::cli::render::escape::clean;

/// The causes of one queue that are shown without `--all`, unless more of them still fail.
const SHOWN_CAUSES: usize = 3;
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const NOT_SEEN: char = '·';

pub(super) fn count(messages: Option<i64>) -> String {
    messages.map_or_else(|| "unknown".to_owned(), number)
}

pub(super) fn depth(messages: Option<i64>, is_approximate: bool) -> String {
    mark_count(count(messages), is_approximate && messages.is_some())
}

/// What a list can't know without a leased read.
pub(super) fn estimate_note(overview: &DeadLetterOverview) -> Option<String> {
    let expiry = "Their messages can expire at any time within the retention period: `redrive inspect` reads them, and shows when.";
    overview.has_approximate_counts().then(|| format!("{APPROXIMATE_COUNTS} {expiry}"))
}

/// One bar for each minute, from zero to the highest depth.
pub(super) fn sparkline(depths: &[Option<u64>]) -> String {
    let minutes = Vec::from_iter(depths.iter().skip(1).step_by(2).copied());
    let Some(highest) = minutes.iter().flatten().max().filter(|highest| **highest > 0) else {
        return "-".to_owned();
    };
    let bar = |depth: u64| {
        let share = depth as f64 / *highest as f64;
        BARS[(share * (BARS.len() - 1) as f64).ceil() as usize]
    };
    minutes.iter().map(|depth| depth.map_or(NOT_SEEN, bar)).collect()
}

pub(super) fn notes(sentences: impl Iterator<Item = String>) -> String {
    let mut out = String::new();
    sentences.for_each(|sentence| paragraph(&mut out, "", &clean(&sentence)));
    out
}

pub(super) fn collection_notes(arguments: &StatusArguments, overview: &DeadLetterOverview) -> String {
    let notes = overview.collection_notes();
    let mut out = String::new();
    for note in notes.iter().take(arguments.max_rows()) {
        paragraph(&mut out, note_label(note), &clean(&note.message));
    }
    match notes.len().saturating_sub(arguments.max_rows()) {
        0 => out,
        hidden => format!("{out}and {hidden} more: add --all\n"),
    }
}

pub(super) fn queue_table(
    arguments: &StatusArguments,
    title: &str,
    queues: &[QueueOverviewRow],
    now: Timestamp,
    words: BrokerWords,
) -> String {
    let rows = queues.iter().map(|QueueOverviewRow { queue, age, trend, is_approximate, .. }| {
        let growth =
            if queue.routes.role.keeps_messages() { trend.growth.to_string() } else { "-".to_owned() };
        [
            queue.vhost.clone(),
            queue.name.clone(),
            depth(queue.messages, *is_approximate),
            growth,
            sparkline(&trend.depths),
            age.describe(now),
            describe_senders(queue, words),
        ]
    });
    let messages = words.messages.to_uppercase();
    let head = ["VHOST", title, &messages, "GROWTH", "LAST 10 MIN", "AS OF", "DEAD LETTERS OF"];
    if queues.iter().any(|row| row.queue.retention_seconds.is_some()) {
        let rows = rows
            .zip(queues)
            .map(|(cells, row)| with_expiry(cells, row.expiry_bound().unwrap_or_else(|| "-".to_owned())));
        return arguments.table_with_count_in(1, with_expiry(head, "NEXT EXPIRY"), rows);
    }
    if queues.iter().all(|row| row.queue.vhost.is_empty()) {
        let [_, head @ ..] = head;
        return arguments.table_with_count_in(1, head, rows.map(|[_, cells @ ..]| cells));
    }
    arguments.table(head, rows)
}

/// No broker has both vhosts and a retention period for every queue.
fn with_expiry<T>([_vhost, name, messages, growth, trend, age, senders]: [T; 7], expiry: T) -> [T; 7] {
    [name, messages, growth, trend, age, expiry, senders]
}

/// What the table of causes shows of one pipeline or queue.
pub(super) struct QueueCauses<'a> {
    pub(super) name: String,
    pub(super) retrying: u64,
    pub(super) recent_errors: &'a [CauseRow],
    pub(super) failure_loop: Option<&'static str>,
    pub(super) list: Option<&'a CauseList>,
}

impl QueueCauses<'_> {
    fn to_rows(&self, shows_all: bool, now: Timestamp) -> Vec<[String; 6]> {
        let plain_row = |label: &str, messages: u64, error: &str| {
            let count = count(Some(messages.cast_signed()));
            (messages > 0).then(|| [&self.name, label, &count, "-", "-", error].map(str::to_owned))
        };
        let in_loop =
            self.failure_loop.map(|text| [&self.name, "redelivered", "-", "-", "-", text].map(str::to_owned));
        let mut rows = Vec::from_iter(in_loop);
        rows.extend(plain_row("retrying", self.retrying, RETRYING).filter(|_| self.recent_errors.is_empty()));
        for row in self.recent_errors {
            let [id, _, first_seen, last_seen, error] = cause_cells(row, now);
            rows.push([self.name.clone(), id, "retrying".to_owned(), first_seen, last_seen, error]);
        }
        let Some(list) = self.list else { return rows };
        let failing = list.causes.iter().filter(|cause| cause.activity.is_failing()).count();
        let shown = if shows_all { list.causes.len() } else { failing.max(SHOWN_CAUSES) };
        for cause in list.causes.iter().take(shown) {
            let [id, mut count, first_seen, last_seen, error] = cause_cells(&cause.row, now);
            let base = if list.is_complete { "" } else { " of those read" };
            count.extend(cause.percent.map(|percent| format!(" ({}{base})", describe_percent(percent))));
            rows.push([self.name.clone(), id, count, first_seen, last_seen, error]);
        }
        rows.extend(plain_row("others", list.messages_beyond(shown), "-"));
        rows.extend(plain_row("not read", list.missing, "-"));
        rows
    }

    /// A cause may have failed again since an old read.
    fn age_note(&self, now: Timestamp) -> Option<(String, String)> {
        let age = DataAge::of_answer(self.list?.age.time()?, now);
        (!age.is_live()).then(|| (self.name.clone(), format!("read {}", age.describe(now))))
    }
}

/// `title` heads the column of the names, and `messages` that of the counts.
pub(super) fn cause_table(
    arguments: &StatusArguments,
    [title, messages]: [&str; 2],
    queues: &[QueueCauses<'_>],
    now: Timestamp,
) -> String {
    let rows = queues.iter().flat_map(|queue| queue.to_rows(arguments.all, now));
    let table = arguments.table([title, "CAUSE", messages, "FIRST SEEN", "LAST SEEN", "ERROR"], rows);
    let mut ages = OmissionReasons::default();
    for (name, age) in queues.iter().filter_map(|queue| queue.age_note(now)) {
        ages.add(name, age);
    }
    table + &notes(ages.to_sentences("Causes of").into_iter())
}

fn describe_senders(DiscoveredQueue { routes, .. }: &DiscoveredQueue, words: BrokerWords) -> String {
    let abbreviate = |names: &[String]| match names {
        [] => "unknown".to_owned(),
        [only] => only.clone(),
        [first, rest @ ..] => format!("{first} and {} more", rest.len()),
    };
    match routes.role {
        RouteRole::Other => "-".to_owned(),
        RouteRole::Retry if routes.returns_to.is_empty() => format!("- (retry {})", words.queue),
        RouteRole::Retry => format!("- (retry {} of {})", words.queue, abbreviate(&routes.returns_to)),
        _ if routes.work_queues.is_empty() && !routes.unroutable_of.is_empty() => {
            format!("- (unroutable in {})", abbreviate(&routes.unroutable_of))
        }
        RouteRole::DeadLetter | RouteRole::Unroutable => abbreviate(&routes.work_queues),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sparkline_starts_at_zero_and_marks_time_that_was_not_seen() {
        let depths = [None, Some(0), Some(1_814), Some(2_902)].map(|depth| [None, depth]).concat();
        assert_eq!(sparkline(&depths), "·▁▆█");
        assert_eq!(sparkline(&[]), "-");
    }
}
