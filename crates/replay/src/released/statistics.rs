//! The released members of the types that count dead letters. They read only the built-in frameworks.

use crate::cause::message_statistics::{self, MessageHistogram};
use crate::cause::sketch::ValueSketch;
use crate::cause::{self, CauseSummary};
use crate::dead_letter::failure::FailureContext;
use crate::dead_letter::pipeline_queues::PipelineQueues;
use crate::message::Message;

/// What [`CauseStatistics`] counts of one message.
#[derive(Clone)]
pub struct CauseValues {
    /// When the message has failed, in seconds since 1970.
    pub time: Option<u64>,
    inner: cause::CauseValues,
}

impl CauseValues {
    /// The values of a dead letter.
    #[must_use]
    pub fn of(message: &Message, queues: &PipelineQueues) -> Self {
        let inner = cause::CauseValues::read(message, FailureContext::built_in(queues));
        Self { time: inner.time, inner }
    }
}

/// The largest causes. A rare cause is evicted when the sketch is full.
#[derive(Debug, Default)]
pub struct CauseStatistics(cause::CauseStatistics);

impl CauseStatistics {
    /// Counts a message. `attributes` are its values that could set a cause apart, always in the same order.
    pub fn add(&mut self, values: CauseValues, attributes: &[Option<String>]) {
        let CauseValues { time, mut inner } = values;
        inner.time = time;
        self.0.add(inner, attributes);
    }

    /// The `most` largest causes, and whether their counts are lower bounds. `attributes` has the name of each
    /// attribute, and its values among all messages.
    #[must_use]
    pub fn largest(&self, most: usize, attributes: &[(String, ValueSketch)]) -> (Vec<CauseSummary>, bool) {
        self.0.largest(most, attributes)
    }
}

/// The values of one message.
pub struct MessageValues(message_statistics::MessageValues);

/// Builds a histogram. It keeps no message.
pub struct MessageStatistics(message_statistics::MessageStatistics);

impl MessageStatistics {
    /// `headers` are those whose values may be shown.
    #[must_use]
    pub fn new(queues: PipelineQueues, headers: &[String], now: u64) -> Self {
        let context = FailureContext::built_in(&queues);
        Self(message_statistics::MessageStatistics::for_queue(context, headers, now))
    }

    /// The values that [`Self::add`] counts. They outlive the message.
    #[must_use]
    pub fn values(&self, message: &Message) -> MessageValues {
        MessageValues(self.0.values(message))
    }

    /// Counts one message.
    pub fn add(&mut self, values: MessageValues) {
        self.0.add(values.0);
    }

    /// The counts so far.
    #[must_use]
    pub fn histogram(&self) -> MessageHistogram {
        self.0.histogram()
    }
}
