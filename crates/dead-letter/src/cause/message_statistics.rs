//! Counts dead letters by cause, reason, error type, origin and age, in bounded memory.

use jiff::Timestamp;

use crate::broker_rules::describe_source;
use crate::cause::row::CauseRow;
use crate::cause::sketch::{TopValues, ValueSketch};
use crate::cause::{
    Cause, CauseGroup, CauseStatistics, CauseSummary, CauseValues, CauseVariant, VariantSummary,
};
use crate::failure::{Failure, FailureContext};
use crate::framework::FrameworkTable;
use crate::message::{HeaderValue, Message};
use crate::origin;
use crate::pipeline_queues::PipelineQueues;
use crate::time::to_epoch_seconds;

/// The maximum number of values in each part of the histogram.
const MAX_SHOWN: usize = 20;

/// Upper bounds in seconds, with the name of their range.
const AGES: [(u64, &str); 7] = [
    (60, "under 1m"),
    (600, "1m to 10m"),
    (3_600, "10m to 1h"),
    (21_600, "1h to 6h"),
    (86_400, "6h to 1d"),
    (604_800, "1d to 7d"),
    (2_592_000, "7d to 30d"),
];

/// The most frequent values of several properties.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageHistogram {
    /// The largest causes, the largest first.
    pub causes: Vec<CauseSummary>,
    /// Whether there were too many causes to count each exactly.
    pub has_uncounted_causes: bool,
    /// When the oldest message has failed, in seconds since 1970.
    pub oldest: Option<u64>,
    /// By the broker's reason for the dead-lettering.
    pub reasons: TopValues,
    /// By the type of the consumer's error.
    pub error_types: TopValues,
    /// By `x-opt-category`.
    pub categories: TopValues,
    /// By `x-error-stack-hash`.
    pub stack_hashes: TopValues,
    /// By exchange and routing key of the first publish.
    pub origins: TopValues,
    /// By the time since the failure.
    pub ages: TopValues,
    /// By each header that may be shown.
    pub headers: Vec<(String, TopValues)>,
}

impl MessageHistogram {
    /// All parts except the headers, each with its name.
    #[must_use]
    pub fn parts(&self) -> [(&'static str, &TopValues); 6] {
        [
            ("reason", &self.reasons),
            ("error type", &self.error_types),
            ("category", &self.categories),
            ("stack hash", &self.stack_hashes),
            ("origin", &self.origins),
            ("age", &self.ages),
        ]
    }
}

/// The values of one message.
pub struct MessageValues {
    cause: CauseValues,
    parts: [Option<String>; 5],
    attributes: Vec<Option<String>>,
}

impl MessageValues {
    pub fn time(&self) -> Option<u64> {
        self.cause.time
    }

    /// The time of the first failure, before any retries.
    pub fn first_time(&self) -> Option<u64> {
        self.cause.first_time
    }

    pub fn cause(&self) -> &Cause {
        &self.cause.cause
    }

    /// `None` without [`MessageStatistics::with_variants`].
    pub fn variant(&self) -> Option<&CauseVariant> {
        self.cause.variant.as_ref()
    }
}

/// Builds a histogram. It keeps no message.
pub struct MessageStatistics {
    queues: PipelineQueues,
    frameworks: FrameworkTable,
    headers: Vec<String>,
    /// The time from which ages count.
    now: Timestamp,
    causes: CauseStatistics,
    counts_variants: bool,
    oldest: Option<u64>,
    parts: [ValueSketch; 5],
    /// The attributes that can distinguish a cause: the origin, and then each header.
    attributes: Vec<(String, ValueSketch)>,
}

impl MessageStatistics {
    /// `headers` are those whose values may be shown.
    pub fn for_queue(context: FailureContext<'_>, headers: &[String], now: Timestamp) -> Self {
        let names =
            ["origin".to_owned()].into_iter().chain(headers.iter().map(|name| format!("header {name}")));
        let attributes = names.map(|name| (name, ValueSketch::default())).collect();
        Self {
            queues: context.queues.clone(),
            frameworks: context.frameworks.clone(),
            headers: headers.to_vec(),
            now,
            causes: Default::default(),
            counts_variants: false,
            oldest: Default::default(),
            parts: Default::default(),
            attributes,
        }
    }

    /// Counts the variants of each cause too.
    pub fn with_variants(self) -> Self {
        Self { counts_variants: true, ..self }
    }

    /// All counted causes as rows, the largest first.
    pub fn cause_groups(&self) -> Vec<CauseGroup> {
        self.causes.groups(&self.attributes)
    }

    /// All counted causes, the largest first.
    pub fn all_causes(&self) -> Vec<CauseSummary> {
        self.causes.largest(usize::MAX, &[]).0
    }

    /// All counted causes with their error texts, the largest first.
    pub fn cause_rows(&self) -> Vec<CauseRow> {
        self.causes.rows(usize::MAX)
    }

    /// When the first and the last dead letter of these causes failed for good.
    pub fn dead_letter_times(&self, cause_ids: &[String]) -> Option<(u64, u64)> {
        self.causes.dead_letter_times(cause_ids)
    }

    /// Whether every message of these causes records when it failed.
    pub fn has_failure_times(&self, cause_ids: &[String]) -> bool {
        cause_ids.iter().all(|id| self.causes.has_failure_times(id))
    }

    /// The largest variants of a cause; empty unless it has several.
    pub fn variants(&self, cause_id: &str) -> Vec<VariantSummary> {
        self.causes.variants(cause_id)
    }

    /// The values that [`Self::add`] counts. They outlive the message.
    #[must_use]
    pub fn values(&self, message: &Message) -> MessageValues {
        let cause = CauseValues::read(message, self.context());
        let cause = if self.counts_variants { cause.with_variant(message, &self.frameworks) } else { cause };
        self.values_with_cause(message, cause, Failure::read(message, self.context()))
    }

    /// As [`Self::values`], for a caller that has read the cause.
    pub fn values_with_cause(
        &self,
        message: &Message,
        cause: CauseValues,
        failure: Failure,
    ) -> MessageValues {
        let header = |name: &str| message.properties.header(name).and_then(HeaderValue::printed);
        let origin = describe_source(message, &self.frameworks).or_else(|| self.published_origin(message));
        let origin = Some(origin.unwrap_or_else(|| "unknown origin".to_owned()));
        let error_type = match &cause.cause {
            Cause::Error { error_type: Some(known), .. } => Some(known.clone()),
            _ => self.frameworks.error_type(message),
        };
        let parts = [
            failure.reason,
            error_type,
            header("x-opt-category"),
            header("x-error-stack-hash"),
            Some(self.age(cause.time).to_owned()),
        ];
        let attributes = [origin].into_iter().chain(self.headers.iter().map(|name| header(name))).collect();
        MessageValues { cause, parts, attributes }
    }

    fn context(&self) -> FailureContext<'_> {
        FailureContext { queues: &self.queues, frameworks: &self.frameworks }
    }

    fn published_origin(&self, message: &Message) -> Option<String> {
        let collected = || self.queues.collected_route(message).map(|_| origin::by_arrival(message));
        origin::origin(message).or_else(collected).map(|origin| match origin.exchange.as_str() {
            "" => origin.routing_key,
            exchange => format!("{exchange}: {}", origin.routing_key),
        })
    }

    /// Counts one message.
    pub fn add(&mut self, MessageValues { cause, parts, attributes }: MessageValues) {
        self.oldest = self.oldest.into_iter().chain(cause.time).min();
        self.causes.add(cause, &attributes);
        let sketches = self.parts.iter_mut().chain(self.attributes.iter_mut().map(|(_, sketch)| sketch));
        for (sketch, value) in sketches.zip(parts.into_iter().chain(attributes)) {
            if let Some(value) = value {
                sketch.add(&value);
            }
        }
    }

    /// The counts so far.
    #[must_use]
    pub fn histogram(&self) -> MessageHistogram {
        let [reasons, error_types, categories, stack_hashes, ages] =
            self.parts.each_ref().map(|sketch| sketch.top(MAX_SHOWN));
        let mut attributes = self.attributes.iter().map(|(_, sketch)| sketch.top(MAX_SHOWN));
        let origins = attributes.next().unwrap_or_default();
        let headers = self.headers.iter().cloned().zip(attributes).collect();
        let (causes, has_uncounted_causes) = self.causes.largest(MAX_SHOWN, &self.attributes);
        let oldest = self.oldest;
        MessageHistogram {
            causes,
            has_uncounted_causes,
            oldest,
            reasons,
            error_types,
            categories,
            stack_hashes,
            origins,
            ages,
            headers,
        }
    }

    fn age(&self, failed: Option<u64>) -> &'static str {
        let Some(failed) = failed else { return "unknown" };
        let age = to_epoch_seconds(self.now).saturating_sub(failed);
        AGES.iter().find(|(below, _)| age < *below).map_or("30d and more", |(_, name)| name)
    }
}
