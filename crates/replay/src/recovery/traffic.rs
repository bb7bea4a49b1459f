//! How the deliveries of a work queue end, estimated from the broker's counters.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use crate::settings::thresholds::{HOLD_TIME, WINDOW};

/// One read of the counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficSample {
    /// When they were read.
    pub time: Timestamp,
    /// All deliveries of the work queue that need an acknowledgement.
    pub delivered: u64,
    /// All acknowledgements.
    pub acknowledged: u64,
    /// Messages that consumers hold.
    pub held: u64,
    /// Ready and unacknowledged messages in the DLQ, so that a scan does not change the number.
    pub dead_letters: u64,
}

impl TrafficSample {
    /// Whether no restart of the broker has reset the counters since an `earlier` sample.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        earlier.time <= self.time
            && earlier.delivered <= self.delivered
            && earlier.acknowledged <= self.acknowledged
    }
}

/// The deliveries between two samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficWindow {
    /// Deliveries that consumers no longer hold.
    pub deliveries: u64,
    /// A lower bound for the successful deliveries.
    pub successes: u64,
    /// An upper bound for the failed deliveries.
    pub failures: u64,
    /// By how many messages the DLQ has grown.
    pub growth: u64,
}

impl TrafficWindow {
    pub(super) fn between(first: &TrafficSample, last: &TrafficSample) -> Self {
        let growth = last.dead_letters.saturating_sub(first.dead_letters);
        let deliveries =
            (last.delivered - first.delivered).saturating_sub(last.held.saturating_sub(first.held));
        // A consumer that publishes a failed message to the DLQ acknowledges the original.
        let successes = (last.acknowledged - first.acknowledged).saturating_sub(growth);
        Self { deliveries, successes, failures: deliveries.saturating_sub(successes).max(growth), growth }
    }
}

/// A sample, with the messages in the retry queues if they were read.
#[derive(Clone, Copy, Debug, Default)]
struct StoredSample {
    counters: TrafficSample,
    retrying: Option<u64>,
}

/// The deliveries between two samples, classified by where their messages have gone.
#[derive(Clone, Copy, Debug)]
pub(super) struct ObservedWindow {
    /// Its failures are proven: new messages of the retry queues and the DLQ, or deliveries that have ended without an
    /// acknowledgement.
    pub(super) counts: TrafficWindow,
    pub(super) has_acknowledgements: bool,
    /// Whether it covers two updates of each counter.
    pub(super) is_long: bool,
}

/// How failures appear in the counters.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailurePattern {
    /// The number of deliveries that precede a dead letter.
    pub(super) attempts: u64,
    /// The acknowledgements that may belong to failed test messages, which have one delivery and leave the depth of
    /// the DLQ unchanged.
    pub(super) failed_tests: u64,
}

impl ObservedWindow {
    /// `ended` is a lower bound for all deliveries that consumers no longer hold.
    fn between(first: &StoredSample, last: &StoredSample, pattern: FailurePattern, ended: u64) -> Self {
        let FailurePattern { attempts, failed_tests } = pattern;
        let (retrying_before, retrying) = first.retrying.zip(last.retrying).unwrap_or_default();
        let first = &first.counters;
        let last = &last.counters;
        let estimate = TrafficWindow::between(first, last);
        let acknowledged = last.acknowledged - first.acknowledged;
        // A consumer that publishes its failures to the DLQ acknowledges the last attempt of each. Any other ratio of
        // deliveries to acknowledgements shows successes.
        let tolerance =
            acknowledged / 2 + failed_tests.min(acknowledged).saturating_mul(attempts.saturating_sub(1));
        let may_be_copies = estimate.deliveries.abs_diff(acknowledged.saturating_mul(attempts)) <= tolerance;
        let successes = if may_be_copies { estimate.successes } else { acknowledged };
        let arrived = (last.dead_letters + retrying).saturating_sub(first.dead_letters + retrying_before);
        let rejected = ended.saturating_sub(first.delivered + acknowledged);
        let failures = arrived
            .max(estimate.growth)
            .max(rejected / attempts.max(1))
            .min(estimate.deliveries.saturating_sub(successes));
        Self {
            counts: TrafficWindow { successes: successes.saturating_sub(failed_tests), failures, ..estimate },
            has_acknowledgements: acknowledged > 0,
            is_long: last.time.elapsed_since(first.time) >= WINDOW,
        }
    }
}

/// The samples of the last five minutes.
#[derive(Clone, Debug, Default)]
pub struct TrafficSamples(VecDeque<StoredSample>);

impl TrafficSamples {
    /// Adds a sample. A broker restart resets the counters, and then clears the history.
    pub fn add(&mut self, sample: TrafficSample) {
        self.add_with_retries(sample, None);
    }

    /// As [`Self::add`], with the number of messages in the retry queues.
    pub fn add_with_retries(&mut self, sample: TrafficSample, retrying: Option<u64>) {
        if self.last().is_some_and(|last| !sample.continues(last)) {
            self.0.clear();
        }
        while self.0.get(1).is_some_and(|second| second.counters.time.plus(HOLD_TIME) <= sample.time) {
            self.0.pop_front();
        }
        self.0.push_back(StoredSample { counters: sample, retrying });
    }

    /// The last sample.
    #[must_use]
    pub fn last(&self) -> Option<&TrafficSample> {
        self.0.back().map(|last| &last.counters)
    }

    /// The newest sample that is at least this much older than the last one.
    pub(super) fn before(&self, age: Duration) -> Option<&TrafficSample> {
        let now = self.last()?.time;
        self.starts(Timestamp::MIN)
            .map(|sample| &sample.counters)
            .find(|sample| now.elapsed_since(sample.time) >= age)
    }

    /// The lowest depth of the DLQ since the last sample before the commit that `sample` shows.
    pub(super) fn lowest_depth_since_commit(&self, sample: &TrafficSample) -> u64 {
        let earlier =
            self.starts(Timestamp::MIN).find(|earlier| earlier.counters.acknowledged < sample.acknowledged);
        let since = earlier.map_or(Timestamp::MIN, |earlier| earlier.counters.time);
        self.starts(since).map(|later| later.counters.dead_letters).min().unwrap_or_default()
    }

    /// The counters of deliveries and of held messages have different ages. A delivery has therefore ended only if it
    /// was not held at any time of the following window.
    fn ended_deliveries(&self) -> u64 {
        let Some(earlier) = self.before(WINDOW) else { return 0 };
        let most_held = self.starts(earlier.time).map(|sample| sample.counters.held).max();
        earlier.delivered.saturating_sub(most_held.unwrap_or_default())
    }

    /// The windows that begin no earlier than `since` and end with the last sample, the shortest first.
    pub(super) fn observed(
        &self,
        since: Timestamp,
        pattern: FailurePattern,
    ) -> impl Iterator<Item = ObservedWindow> {
        let last = self.0.back().copied().unwrap_or_default();
        let ended = self.ended_deliveries();
        self.starts(since).map(move |first| ObservedWindow::between(first, &last, pattern, ended))
    }

    fn starts(&self, since: Timestamp) -> impl Iterator<Item = &StoredSample> {
        self.0.iter().rev().take_while(move |first| first.counters.time >= since)
    }
}
