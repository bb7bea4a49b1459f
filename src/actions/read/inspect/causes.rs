//! The causes in an inspection. Unlike those in a status they include error texts.

use k8s_openapi::jiff::Timestamp;
use redrive_dead_letter::cause::activity::{CauseActivity, CauseEvidence};
use redrive_dead_letter::cause::header_spread::HeaderSpread;
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::cause::row::SeenPeriod;
use redrive_dead_letter::cause::{
    Cause, CauseExample, CauseGroup, CauseSummary, SharedValue, VariantSummary,
};
use redrive_replay::inspection::body_traits::TraitCount;
use redrive_resources::timestamp;
use serde::Serialize;

/// A cause, or a row of similar causes, and its messages.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CauseReport {
    pub(crate) id: String,
    /// All causes of the row. The first is `id`.
    #[serde(skip_serializing_if = "is_single")]
    pub(crate) ids: Vec<String>,
    pub(crate) count: u64,
    /// The cause's share of the counted messages, from 0 to 1.
    pub(crate) share: f64,
    /// The summary that statuses and metrics use.
    pub(crate) summary: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_type: Option<String>,
    /// The error message without its variable parts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pattern: Option<String>,
    /// The routing key and `message_type` group the messages that have no error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) routing_key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) message_type: Option<String>,
    /// The queue whose redrive policy has moved the messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) source_queue: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_failure: Option<Timestamp>,
    /// Instead of the times of failure, which a redrive policy does not record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_sent: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_sent: Option<Timestamp>,
    #[serde(skip)]
    pub(crate) period: SeenPeriod,
    pub(crate) activity: CauseActivity,
    /// How long after a release of the consumer it was first seen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) after_release: Option<String>,
    /// For a cause without an error text: the command that prints the consumer's log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) logs_command: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) min_attempts: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_attempts: Option<u64>,
    pub(crate) example: CauseExample,
    /// Values that nearly all messages of this cause have, and most other messages lack.
    pub(crate) distinguished_by: Vec<SharedValue>,
    /// The cause's variants. Empty unless there are at least two.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) variants: Vec<VariantReport>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) traits: Vec<TraitReport>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) headers: Vec<HeaderSpread>,
    /// The trace of the first message that has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) trace_url: Option<String>,
    /// The command that replays the messages of this cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) replay_command: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VariantReport {
    pub(crate) id: String,
    pub(crate) count: u64,
    pub(crate) label: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failure: Option<Timestamp>,
    pub(crate) example: CauseExample,
    pub(crate) replay_command: String,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TraitReport {
    pub(crate) count: u64,
    pub(crate) description: String,
    /// An expression that selects the counted messages within the cause. It needs no escaping for a terminal.
    pub(crate) expression: String,
    pub(crate) replay_command: String,
}

impl VariantReport {
    fn new(VariantSummary { id, label, count, times, example, .. }: VariantSummary) -> Self {
        let (first, last) = times.unzip();
        let first_failure = first.and_then(timestamp);
        let last_failure = last.and_then(timestamp);
        Self { id, count, label, first_failure, last_failure, example, replay_command: String::new() }
    }
}

impl TraitReport {
    pub(super) fn new(counted: &TraitCount) -> Self {
        let description = counted.description();
        let expression = counted.body_trait.expression();
        Self { count: counted.count, description, expression, replay_command: String::new() }
    }
}

impl CauseReport {
    pub(super) fn of_group(CauseGroup { ids, summary, variants }: CauseGroup, counted: u64) -> Self {
        Self {
            ids,
            variants: variants.into_iter().map(VariantReport::new).collect(),
            ..Self::new(summary, counted)
        }
    }

    pub(super) fn new(summary: CauseSummary, counted: u64) -> Self {
        let CauseSummary { id, cause, count, times, attempts, example, shared_values } = summary;
        let (first, last) = times.unzip();
        let (min_attempts, max_attempts) = attempts.unzip();
        let report = Self {
            ids: vec![id.clone()],
            id,
            count,
            share: count as f64 / counted.max(1) as f64,
            summary: cause.summary().to_owned(),
            source_queue: cause.source_queue().map(str::to_owned),
            first_failure: first.and_then(timestamp),
            last_failure: last.and_then(timestamp),
            period: SeenPeriod::new(times, true),
            min_attempts,
            max_attempts,
            example,
            distinguished_by: shared_values,
            ..Self::default()
        };
        let pattern = cause.shown_pattern();
        match cause {
            Cause::Error { error_type, .. } => Self { error_type, pattern, ..report },
            Cause::Unreported { message_type, .. } if report.source_queue.is_some() => Self {
                first_sent: report.first_failure,
                last_sent: report.last_failure,
                first_failure: None,
                last_failure: None,
                message_type,
                ..report
            },
            Cause::Unreported { routing_key, message_type, .. } => {
                Self { routing_key: Some(routing_key), message_type, ..report }
            }
        }
    }

    pub(super) fn set_activity(
        &mut self,
        statistics: &MessageStatistics,
        has_counted_all: bool,
        read: Timestamp,
    ) {
        let has_failure_times = statistics.has_failure_times(&self.ids);
        let evidence = CauseEvidence {
            times: statistics.dead_letter_times(&self.ids),
            count: self.count,
            is_complete: has_counted_all && has_failure_times,
            read,
        };
        self.activity = CauseActivity::of(&evidence, read);
        self.period.has_send_times = !has_failure_times;
    }

    pub(super) fn strings_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let shared =
            self.distinguished_by.iter_mut().flat_map(|shared| [&mut shared.name, &mut shared.value]);
        let variants = self
            .variants
            .iter_mut()
            .flat_map(|one| example_strings(&mut one.example).chain([&mut one.label]));
        let headers = self
            .headers
            .iter_mut()
            .flat_map(|header| header.values.iter_mut().map(|one| &mut one.value).chain([&mut header.name]));
        [
            &mut self.error_type,
            &mut self.pattern,
            &mut self.routing_key,
            &mut self.source_queue,
            &mut self.message_type,
            &mut self.trace_url,
            &mut self.after_release,
            &mut self.logs_command,
        ]
        .into_iter()
        .flatten()
        .chain(example_strings(&mut self.example))
        .chain(shared.chain(variants).chain(headers))
        .chain(self.traits.iter_mut().map(|one| &mut one.description))
        .chain([&mut self.summary])
    }
}

fn example_strings(example: &mut CauseExample) -> impl Iterator<Item = &mut String> {
    example.message_id.iter_mut().chain(&mut example.error_message)
}

fn is_single(ids: &[String]) -> bool {
    ids.len() == 1
}
