//! What the retrying messages of a DLQ show: since when they fail, their keys, what they have in common, and their errors.

use jiff::Timestamp;
use redrive_brokers::interface::{Broker, MessageVisitor};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::message::Message;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_resources::timestamp;
use redrive_topology::pipeline::Tier;
use redrive_worker::clock;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::inspect::{CauseReport, InspectRequest, InspectionCounter};
use super::retries::read_waiting;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::kubernetes::recent_errors::{MAX_RECENT_CAUSES, read_recent_errors};

const MAX_NAMED: usize = 5;
const MAX_COMMON: usize = 4;

/// Its strings are unescaped text from messages.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RetryReport {
    /// The messages that the other fields describe.
    pub(crate) read: u64,
    /// The earliest first failure among them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) since: Option<Timestamp>,
    /// When the first of them becomes a dead letter if it keeps failing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_dead_letter: Option<Timestamp>,
    /// The keys or ids of those that have failed first.
    pub(crate) oldest: Vec<String>,
    /// Each begins with a number of messages.
    pub(crate) in_common: Vec<String>,
    /// From the queue of recent errors, whose counts are those of its samples, or else from the messages.
    pub(crate) errors: Vec<CauseRow>,
    /// How long after a release of the consumer the first error was seen, or else the first failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) after_release: Option<String>,
    /// Without errors: the command that prints the consumer's log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) logs_command: Option<String>,
    /// Each with its reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) not_read: Vec<String>,
}

impl RetryReport {
    pub(crate) async fn read(dlq: &ReadableQueue, broker: &dyn Broker, stop: &CancellationToken) -> Self {
        let mut counter = RetryCounter::new(dlq, clock::now());
        let read = read_waiting(dlq, broker, stop, &mut |queue, message| counter.add(queue, message)).await;
        let mut report = Self { not_read: read.gaps, ..counter.into_report() };
        let Some(pipeline) = &dlq.pipeline else { return report };
        match stop.run_until_cancelled(read_recent_errors(pipeline, broker)).await {
            Some(Ok(errors)) if !errors.is_empty() => report.errors = errors,
            Some(Err(error)) => report.not_read.push(format!("the recent errors ({error})")),
            _ => {}
        }
        let first_error = report.errors.first().and_then(|row| row.period.first_seen);
        report.after_release = pipeline.describe_release_before(first_error.or(report.since));
        report.logs_command = pipeline.logs_command(report.since).filter(|_| report.errors.is_empty());
        report
    }

    pub(crate) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let errors = self.errors.iter_mut().flat_map(|row| row.text.iter_mut().chain([&mut row.summary]));
        errors
            .chain(&mut self.oldest)
            .chain(&mut self.in_common)
            .chain(&mut self.not_read)
            .chain(&mut self.after_release)
            .chain(&mut self.logs_command)
    }

    /// What [`Self::after_release`] is the time of. Messages before the oldest one can have left the retry queues.
    pub(crate) fn release_label(&self) -> &'static str {
        if self.errors.is_empty() { "the oldest failed" } else { "first seen" }
    }

    /// The oldest messages, and the number of the others.
    pub(crate) fn list_oldest(&self) -> Option<String> {
        let others = self.read.saturating_sub(self.oldest.len() as u64);
        let more = if others > 0 { format!(" and {others} more") } else { String::new() };
        (!self.oldest.is_empty()).then(|| self.oldest.join(", ") + &more)
    }

    /// When the first message becomes a dead letter, as a time span from `now`.
    pub(crate) fn describe_first_dead_letter(&self, now: Timestamp) -> Option<String> {
        let span = match self.first_dead_letter?.duration_since(now).as_secs() {
            ..=0 => "now".to_owned(),
            seconds @ ..120 => format!("in {seconds} s"),
            seconds @ ..7_200 => format!("in {} min", seconds / 60),
            seconds => format!("in {} h", seconds / 3_600),
        };
        Some(format!("{span}, if it keeps failing"))
    }
}

struct RetryCounter<'a> {
    dlq: &'a ReadableQueue,
    tiers: Vec<Tier>,
    inspection: InspectionCounter,
    /// The first failures and the names of the oldest messages, in their order.
    oldest: Vec<(u64, String)>,
    report: RetryReport,
}

impl<'a> RetryCounter<'a> {
    fn new(dlq: &'a ReadableQueue, now: Timestamp) -> Self {
        let checked = dlq.pipeline.as_ref().and_then(|pipeline| pipeline.to_pipeline().ok());
        Self {
            dlq,
            tiers: checked.map(|pipeline| pipeline.tiers).unwrap_or_default(),
            inspection: InspectionCounter::new(dlq, InspectRequest::default(), now),
            oldest: Vec::new(),
            report: RetryReport::default(),
        }
    }

    fn add(&mut self, queue: &str, mut message: Message) {
        let context = self.dlq.failure_context();
        context.queues.remove_foreign_headers(&mut message);
        if context.is_hidden(&message) || self.dlq.withholds(&message) {
            return;
        }
        let last = context.frameworks.recorded_time(&message);
        let first = last.map(|last| context.first_failure(&message, last));
        let dead = last.zip(self.remaining_delays(queue)).map(|(last, delays)| last.saturating_add(delays));
        let RetryReport { read, since, first_dead_letter, .. } = &mut self.report;
        *read += 1;
        *since = since.iter().copied().chain(first.and_then(timestamp)).min();
        *first_dead_letter = first_dead_letter.iter().copied().chain(dead.and_then(timestamp)).min();
        let order = first.unwrap_or(u64::MAX);
        let position = self.oldest.partition_point(|(other, _)| *other <= order);
        if position < MAX_NAMED
            && let Some(name) = self.dlq.key_label(&message).or_else(|| message.properties.message_id.clone())
        {
            self.oldest.insert(position, (order, name));
            self.oldest.truncate(MAX_NAMED);
        }
        self.inspection.visit(message);
    }

    /// In seconds: the delays of this retry queue and of all later ones.
    fn remaining_delays(&self, queue: &str) -> Option<u64> {
        let is_in = |tier: &Tier| {
            queue.strip_prefix(&tier.name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let later = &self.tiers[self.tiers.iter().position(is_in)?..];
        Some(later.iter().map(|tier| tier.delay.unsigned_abs()).sum::<u64>() / 1_000)
    }

    fn into_report(self) -> RetryReport {
        let rows = self.inspection.into_report(ReadCoverage::Complete).rows;
        RetryReport {
            oldest: self.oldest.into_iter().map(|(_, name)| name).collect(),
            in_common: rows.iter().flat_map(describe_common).take(MAX_COMMON).collect(),
            errors: rows.iter().filter_map(to_error).take(MAX_RECENT_CAUSES).collect(),
            ..self.report
        }
    }
}

/// `None` for messages that record no error.
fn to_error(row: &CauseReport) -> Option<CauseRow> {
    (row.error_type.is_some() || row.pattern.is_some()).then(|| CauseRow {
        id: row.id.clone(),
        summary: row.summary.clone(),
        text: row.pattern.clone(),
        count: row.count,
        period: row.period,
    })
}

fn describe_common(row: &CauseReport) -> Vec<String> {
    let traits = row.traits.iter().map(|one| format!("{} {}", one.count, one.description));
    let headers = row.headers.iter().filter_map(|header| {
        let most = header.values.first().filter(|value| 2 * value.count > row.count)?;
        Some(format!("{} with {} = {}", most.count, header.name, most.value))
    });
    let properties = [("the type", &row.message_type), ("the routing key", &row.routing_key)];
    let properties = properties
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{} with {name} {:?}", row.count, value.as_ref()?)));
    traits.chain(headers).chain(properties).collect()
}
