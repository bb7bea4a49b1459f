//! The one observation that a replay makes of its consumers: how many of the moved messages they have finished.
//!
//! The pace, the replay guard, the rounds of an adaptive pace and the result all follow from it. A finished message has
//! succeeded, or is a dead letter again: `returns` finds out which.

mod deliveries;
mod position;
mod queue;
mod rejections;
#[cfg(test)]
mod tests;
mod time_series;

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use self::deliveries::DeliveryCheck;
pub use self::position::{EvidenceGrade, LEASED_COUNT_DELAY, QueueOrder, QueuePosition};
use self::queue::QueueProgress;
pub use self::queue::{FinishedMessages, MAX_JOB_TIME};
use self::rejections::RejectionCheck;
use self::time_series::TimeSeries;
use crate::settings::thresholds::TEST_MESSAGES;

/// How long a failed message may take from one queue to the next.
const TRANSIT_TIME: Duration = Duration::from_millis(400);

/// How long a message takes from its first failure to the DLQ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureTime {
    /// It waits in queues that the replay counts.
    InQueues(Duration),
    /// A user has stated the time, because the framework hides the message meanwhile.
    Stated(Duration),
}

impl Default for FailureTime {
    fn default() -> Self {
        Self::InQueues(Duration::ZERO)
    }
}

impl FailureTime {
    pub fn duration(self) -> Duration {
        let (Self::InQueues(time) | Self::Stated(time)) = self;
        time
    }

    /// Includes the delay of the queues that the broker's routes show.
    pub fn with_delay(self, delay: Duration) -> Self {
        match self {
            Self::InQueues(time) => Self::InQueues(time.max(delay)),
            stated @ Self::Stated(_) => stated,
        }
    }
}

/// One read of the queues in which a moved message can be.
#[derive(Clone, Debug, Default)]
pub struct ProgressSample {
    pub target: QueuePosition,
    pub retry_queues: Vec<QueuePosition>,
}

impl ProgressSample {
    fn retrying(&self) -> u64 {
        self.retry_queues.iter().map(QueuePosition::depth).sum()
    }
}

/// The depth of the retry queues since the last time at which no moved message was outstanding.
#[derive(Clone, Copy, Debug)]
struct RetryDepths {
    first: u64,
    last: u64,
    /// The sum of all increases.
    increases: u64,
    /// Messages that leave hide those that arrive.
    has_fallen: bool,
}

impl RetryDepths {
    fn new(depth: u64) -> Self {
        Self { first: depth, last: depth, increases: 0, has_fallen: false }
    }

    fn record(&mut self, depth: u64) {
        self.has_fallen |= depth < self.last;
        self.increases += depth.saturating_sub(self.last);
        self.last = depth;
    }

    /// How many moved messages may have entered them.
    fn entered(self) -> u64 {
        self.increases + if self.has_fallen { self.first } else { 0 }
    }
}

/// What the last sample shows of the moved messages that don't count as finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlook {
    /// One of them is still in the target.
    Unfinished,
    /// About as many have entered the target or its retry queues, but other messages can explain that.
    Suspect,
    Unknown,
}

#[derive(Debug)]
pub struct ConsumerProgress {
    target: QueueProgress,
    /// Follows the messages through the target once more, after the delays of their retries.
    last_attempt: QueueProgress,
    failure_time: FailureTime,
    retries: RetryDepths,
    has_seen_retries: bool,
    moved: TimeSeries,
    /// The messages whose first attempt is over.
    certainly_tried: TimeSeries,
    presumably_tried: TimeSeries,
    /// The moved messages for which the target has had no room since, by a count that is newer than the samples.
    displaced: u64,
    first_sample: Option<Timestamp>,
    /// How long a message that a backlog has overtaken can still fail, by the failures that were seen.
    overtaken_time: Option<Duration>,
    /// The depth of the target and its retry queues.
    total: TimeSeries,
    /// The part of that depth which is above the earlier depths.
    growth: TimeSeries,
    last_growth: u64,
    past_first_attempt: u64,
    finished: FinishedMessages,
    /// When `finished` last rose.
    finished_at: Timestamp,
    deliveries: DeliveryCheck,
    rejections: RejectionCheck,
    /// Whether the target drops the messages that its consumers reject.
    drops_rejections: bool,
}

impl ConsumerProgress {
    /// `before` must be from before the first move, or else empty.
    pub fn new(before: ProgressSample, failure_time: FailureTime) -> Self {
        Self {
            finished_at: Timestamp::UNIX_EPOCH,
            deliveries: DeliveryCheck::new(&before.target),
            rejections: RejectionCheck::new(&before.target),
            drops_rejections: false,
            retries: RetryDepths::new(before.retrying()),
            last_attempt: QueueProgress::new(before.target.clone(), Duration::ZERO),
            target: QueueProgress::new(before.target, failure_time.duration()),
            failure_time,
            has_seen_retries: false,
            moved: TimeSeries::default(),
            certainly_tried: TimeSeries::default(),
            presumably_tried: TimeSeries::default(),
            displaced: 0,
            first_sample: None,
            overtaken_time: None,
            total: TimeSeries::default(),
            growth: TimeSeries::default(),
            last_growth: 0,
            past_first_attempt: 0,
            finished: FinishedMessages::default(),
        }
    }

    /// For a `before` that can include the messages of an earlier worker.
    pub fn after_earlier_moves(mut self) -> Self {
        self.deliveries.has_seen_start = false;
        self
    }

    pub fn has_retries(&self, sample: &ProgressSample) -> bool {
        !sample.retry_queues.is_empty() || !self.failure_time.duration().is_zero()
    }

    /// For so many `outstanding` messages.
    pub fn outlook(&self, outstanding: u64) -> Outlook {
        if self.target.has_known_message || matches!(self.failure_time, FailureTime::Stated(_)) {
            Outlook::Unfinished
        } else if 2 * self.last_growth.max(self.retries.entered()) >= outstanding {
            Outlook::Suspect
        } else {
            Outlook::Unknown
        }
    }

    /// The messages that have left the target long enough ago for their failures to be in another queue.
    pub fn past_first_attempt(&self) -> u64 {
        self.past_first_attempt
    }

    /// Both numbers only grow. The failures among these messages had reached the DLQ before the last sample.
    pub fn finished(&self) -> FinishedMessages {
        self.finished
    }

    /// A lower bound for the messages that have left the target without a delivery. Moved ones among them are not
    /// finished, although [`Self::finished`] includes them, because no wait would bring their result.
    pub fn undelivered(&self) -> u64 {
        self.deliveries.undelivered
    }

    pub fn set_drops_rejections(&mut self, drops_rejections: bool) {
        self.drops_rejections = drops_rejections;
    }

    /// A lower bound for the messages that consumers have rejected, and the target has dropped.
    pub fn rejected(&self) -> u64 {
        self.rejections.rejected
    }

    /// Whether [`Self::undelivered`] can still rise because of the messages that count as finished.
    pub fn awaits_deliveries(&self) -> bool {
        self.deliveries.awaits_counter(self.finished_at)
    }

    /// Whether consumers that work in parallel may still hold messages that count as finished.
    pub fn may_be_overtaken(&self) -> bool {
        self.target.has_ignored_held
    }

    /// Takes the total of the moved messages that have failed again. Behind a backlog, a later message counts as finished
    /// only after the time that the first failures can have taken.
    pub fn record_returns(&mut self, returned: u64, now: Timestamp) {
        if self.may_be_overtaken() && returned >= TEST_MESSAGES.max(self.finished.certain) {
            let time = now.elapsed_since(self.first_sample.unwrap_or(now));
            self.overtaken_time.get_or_insert(time.min(MAX_JOB_TIME));
        }
    }

    /// The messages whose first attempt is presumably over.
    pub fn tried(&self) -> u64 {
        self.target.finished.presumed
    }

    /// When a message last moved, or consumers last came closer to it.
    pub fn last_advance(&self) -> Timestamp {
        self.target.last_advance()
    }

    /// Takes an upper bound for the depth of the target, as a hint. `moved` must be from before it was counted.
    pub fn record_max_unfinished(&mut self, moved: u64, max_unfinished: u64) {
        self.displaced = self.displaced.max(moved.saturating_sub(max_unfinished));
    }

    /// `moved` and `now` must be from before the sample was read.
    pub fn record(&mut self, moved: u64, sample: &ProgressSample, now: Timestamp) {
        self.first_sample.get_or_insert(now);
        let retrying = sample.retrying();
        self.target.record(moved, sample.target.clone(), now);
        self.deliveries.record(moved, &sample.target, now);
        self.retries.record(retrying);
        self.has_seen_retries |= retrying > 0;
        self.moved.record(moved, now);
        self.certainly_tried.record(self.target.finished.certain, now);
        self.presumably_tried.record(self.target.finished.presumed.max(self.displaced), now);
        self.total.record(sample.target.depth() + retrying, now);
        self.last_growth = self.target_growth(sample) + retrying.saturating_sub(self.retries.first);
        self.growth.record(self.last_growth, now);
        self.past_first_attempt = self.tried_before(TRANSIT_TIME, now).presumed;

        let left = match self.failure_time {
            FailureTime::Stated(time) => self.tried_before(time + TRANSIT_TIME, now),
            FailureTime::InQueues(time) if sample.retry_queues.iter().any(QueuePosition::is_hidden) => {
                FinishedMessages { certain: 0, ..self.tried_before(time + TRANSIT_TIME, now) }
            }
            FailureTime::InQueues(_) if sample.retry_queues.is_empty() || sample.target.is_hidden() => {
                self.tried_before(TRANSIT_TIME, now)
            }
            FailureTime::InQueues(time) => self.count_past_retries(sample, time, now),
        };
        let FinishedMessages { certain, presumed } =
            if self.drops_rejections { self.rejections.record(left, &sample.target, now) } else { left };
        if presumed.max(certain) > self.finished.presumed {
            self.finished_at = now;
        }
        self.finished.raise(certain, presumed);
        if moved > 0 && self.finished.presumed >= moved {
            self.retries = RetryDepths::new(retrying);
        }
    }

    fn target_growth(&self, sample: &ProgressSample) -> u64 {
        sample.target.depth().saturating_sub(self.target.depth_before())
    }

    fn tried_before(&self, age: Duration, now: Timestamp) -> FinishedMessages {
        FinishedMessages {
            certain: self.certainly_tried.earlier(age, now),
            presumed: self.presumably_tried.earlier(age + self.overtaken_time.unwrap_or_default(), now),
        }
    }

    /// Retry queues are never read, so any message in them may be a moved one until `failure_time` has passed.
    fn count_past_retries(
        &mut self,
        sample: &ProgressSample,
        failure_time: Duration,
        now: Timestamp,
    ) -> FinishedMessages {
        let delay = sample.retry_queues.iter().map(|queue| queue.delay).max().unwrap_or_default();
        let lag = delay + TRANSIT_TIME;
        let tried = self.tried_before(lag, now);
        if !self.has_seen_retries {
            return tried;
        }
        // One sample can miss a message that changes its queue.
        let window = delay.max(sample.target.delay) + TRANSIT_TIME;
        let counted = self.moved.earlier(window + sample.target.delay, now);
        let certain = counted.saturating_sub(self.total.highest(window, now));
        if self.retries.entered() == 0 {
            return FinishedMessages { certain, ..tried };
        }
        let moved = self.moved.earlier(Duration::ZERO, now);
        let unretried = tried.presumed.saturating_sub(self.retries.entered());
        let aged = self.tried_before(lag + failure_time, now).presumed;
        self.last_attempt.record(aged, sample.target.clone(), now);
        let retried = self.last_attempt.finished.presumed.max(aged.saturating_sub(sample.target.depth()));
        // Most moved messages have left, and the others can't explain the depth, so its growth shows nothing.
        if 2 * self.finished.certain > moved
            && sample.retrying() > moved.saturating_sub(self.finished.certain)
        {
            return FinishedMessages { certain, presumed: unretried.max(retried) };
        }
        // A message can pass a retry queue several times, have its own TTL, and wait in the target again.
        let not_waiting = moved.saturating_sub(self.growth.highest(window, now));
        let overdue = self.tried_before(lag + failure_time + MAX_JOB_TIME, now).presumed;
        let overdue = overdue.min(retried).min(moved.saturating_sub(self.target_growth(sample)));
        FinishedMessages { certain, presumed: unretried.max(retried).min(not_waiting).max(overdue) }
    }
}
