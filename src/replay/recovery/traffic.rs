//! How the deliveries of a work queue end, estimated from the broker's counters.

use std::collections::VecDeque;

/// The shortest window. It covers two updates of the broker's statistics.
const WINDOW: u64 = 10_000;
/// The longest window.
pub(super) const HISTORY: u64 = 300_000;

/// One read of the counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficSample {
    /// When they were read.
    pub time: u64,
    /// All deliveries of the work queue that need an acknowledgement.
    pub delivered: u64,
    /// All acknowledgements.
    pub acknowledged: u64,
    /// Messages that consumers hold.
    pub held: u64,
    /// Ready and unacknowledged messages in the DLQ, so that a scan does not change the number.
    pub dead_letters: u64,
}

/// What has happened between two samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficWindow {
    /// Deliveries that consumers no longer hold.
    pub deliveries: u64,
    /// At least so many have succeeded.
    pub successes: u64,
    /// At most so many have failed.
    pub failures: u64,
    /// By how many messages the DLQ has grown.
    pub growth: u64,
}

impl TrafficWindow {
    fn between(first: &TrafficSample, last: &TrafficSample) -> Self {
        let growth = last.dead_letters.saturating_sub(first.dead_letters);
        let deliveries =
            (last.delivered - first.delivered).saturating_sub(last.held.saturating_sub(first.held));
        // A consumer that publishes a failed message to the DLQ acknowledges the original.
        let successes = (last.acknowledged - first.acknowledged).saturating_sub(growth);
        Self { deliveries, successes, failures: deliveries.saturating_sub(successes).max(growth), growth }
    }
}

/// The samples of the last five minutes.
#[derive(Clone, Debug, Default)]
pub struct TrafficHistory(VecDeque<TrafficSample>);

impl TrafficHistory {
    /// Adds a sample. Counters start again with the broker, and then so does the history.
    pub fn add(&mut self, sample: TrafficSample) {
        let is_continued = |last: &TrafficSample| {
            last.time <= sample.time
                && last.delivered <= sample.delivered
                && last.acknowledged <= sample.acknowledged
        };
        if !self.0.back().is_none_or(is_continued) {
            self.0.clear();
        }
        while self.0.get(1).is_some_and(|second| second.time + HISTORY <= sample.time) {
            self.0.pop_front();
        }
        self.0.push_back(sample);
    }

    /// The last sample.
    #[must_use]
    pub fn last(&self) -> Option<&TrafficSample> {
        self.0.back()
    }

    /// The last ten seconds, if they begin no earlier than `since`.
    pub(super) fn recent(&self, since: u64) -> Option<TrafficWindow> {
        self.windows(since).find(|(span, _)| *span >= WINDOW).map(|(_, window)| window)
    }

    /// The shortest window with so many deliveries that begins no earlier than `since`.
    pub(super) fn last_deliveries(&self, deliveries: u64, since: u64) -> Option<TrafficWindow> {
        self.windows(since).map(|(_, window)| window).find(|window| window.deliveries >= deliveries)
    }

    /// The windows that end with the last sample, with their length, the shortest first.
    fn windows(&self, since: u64) -> impl Iterator<Item = (u64, TrafficWindow)> {
        let last = self.last().copied().unwrap_or_default();
        let starts = self.0.iter().rev().take_while(move |first| first.time >= since);
        starts.map(move |first| (last.time - first.time, TrafficWindow::between(first, &last)))
    }
}
