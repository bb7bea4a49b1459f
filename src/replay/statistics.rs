//! Counts dead letters by reason, error type, origin and age, in bounded memory.

use super::error_type::error_type;
use super::failure::{self, Failure};
use super::message::{HeaderValue, Message};
use super::origin;
use super::pipeline_queues::PipelineQueues;
use super::sketch::{TopValues, ValueSketch};

/// The values that each part of the histogram shows.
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

/// The values of one message, in the order of [`MessageHistogram`].
pub struct MessageValues([Option<String>; 6], Vec<Option<String>>);

/// Builds a histogram. It keeps no message.
pub struct MessageStatistics {
    queues: PipelineQueues,
    /// The time from which ages count, in milliseconds since 1970.
    now: u64,
    parts: [ValueSketch; 6],
    headers: Vec<(String, ValueSketch)>,
}

impl MessageStatistics {
    /// `headers` are those whose values may be shown.
    #[must_use]
    pub fn new(queues: PipelineQueues, headers: &[String], now: u64) -> Self {
        let headers = headers.iter().map(|name| (name.clone(), ValueSketch::default())).collect();
        Self { queues, now, parts: Default::default(), headers }
    }

    /// The values that [`Self::add`] counts. They outlive the message.
    #[must_use]
    pub fn values(&self, message: &Message) -> MessageValues {
        let header = |name: &str| message.properties.header(name).and_then(HeaderValue::printed);
        let origin = origin::origin(message).map(|origin| match origin.exchange.as_str() {
            "" => origin.routing_key,
            exchange => format!("{exchange}: {}", origin.routing_key),
        });
        let parts = [
            Failure::of(message, &self.queues).reason,
            error_type(message),
            header("x-opt-category"),
            header("x-error-stack-hash"),
            Some(origin.unwrap_or_else(|| "unknown origin".to_owned())),
            Some(self.age(message).to_owned()),
        ];
        MessageValues(parts, self.headers.iter().map(|(name, _)| header(name)).collect())
    }

    /// Counts one message.
    pub fn add(&mut self, MessageValues(parts, headers): MessageValues) {
        let sketches = self.parts.iter_mut().chain(self.headers.iter_mut().map(|(_, sketch)| sketch));
        for (sketch, value) in sketches.zip(parts.into_iter().chain(headers)) {
            if let Some(value) = value {
                sketch.add(&value);
            }
        }
    }

    /// The counts so far.
    #[must_use]
    pub fn histogram(&self) -> MessageHistogram {
        let [reasons, error_types, categories, stack_hashes, origins, ages] =
            self.parts.each_ref().map(|sketch| sketch.top(MAX_SHOWN));
        let headers =
            self.headers.iter().map(|(name, sketch)| (name.clone(), sketch.top(MAX_SHOWN))).collect();
        MessageHistogram { reasons, error_types, categories, stack_hashes, origins, ages, headers }
    }

    fn age(&self, message: &Message) -> &'static str {
        let Some(failed) = failure::time(message) else { return "unknown" };
        let age = (self.now / 1_000).saturating_sub(failed);
        AGES.iter().find(|(below, _)| age < *below).map_or("30d and more", |(_, name)| name)
    }
}
