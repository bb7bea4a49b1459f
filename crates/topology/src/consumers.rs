//! Mistakes of a work queue's consumers, detected from the broker's statistics.
//!
//! A consumer should reject failed messages. If it requeues, crashes or settles nothing, its messages are redelivered
//! more often than retries explain, or stay unacknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::statistics::STATISTICS_DELAY;

/// The initial limit on how long consumers may hold several messages each without settling any.
const MAX_HOLDING_TIME: Duration = Duration::from_secs(45);

/// The factor by which that limit grows after a handler turned out to be merely slow.
const MORE_TIME: u32 = 4;

/// How long a crashed consumer may take to reconnect: Kubernetes restarts a container within five minutes.
const LONGEST_RESTART: Duration = Duration::from_secs(330);

/// The number of consecutive observations that confirms a mistake.
const REQUIRED_OBSERVATIONS: u32 = 2;

/// The broker's counters for a work queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueCounts {
    /// Deliveries to consumers since the statistics began.
    pub delivered: i64,
    /// Deliveries of messages that had been delivered before, in this queue or before a retry.
    pub redelivered: i64,
    /// All acknowledgements.
    pub acknowledged: i64,
    /// Deliveries to consumers that don't acknowledge.
    pub without_acknowledgement: i64,
    /// Messages in the queue, in any state.
    pub messages: i64,
    /// Unacknowledged messages.
    pub held: i64,
    /// Requeued messages that wait for redelivery (4.3.1 and newer, if a policy delays them).
    pub delayed: i64,
    /// Messages that a consumer has returned and that wait for another consumer (quorum queues).
    pub given_back: i64,
}

/// A work queue's counters and retry settings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorkQueue {
    /// The broker's counters.
    pub counts: QueueCounts,
    /// Messages that wait for a retry.
    pub retrying: i64,
    /// The delays between attempts.
    pub delays: Vec<Duration>,
    /// Whether consumers are right to requeue (mode Native).
    pub is_native: bool,
    /// Whether it is a quorum queue, which counts each retry as a redelivery.
    pub is_quorum: bool,
}

/// A consumer of a queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Consumer {
    /// Its channel and tag, which a restart changes.
    pub id: String,
    /// The broker's user.
    pub user: String,
    /// Whether it uses manual acknowledgement, as required.
    pub acknowledges: bool,
    /// Its prefetch count; 0 for no limit.
    pub prefetch: i64,
    /// Whether it uses AMQP 1.0. The broker then reports no channel, user or prefetch, and counts no deliveries.
    pub is_amqp10: bool,
}

/// A wrong way for consumers to treat messages that fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConsumerMistake {
    /// Consumers use automatic acknowledgement.
    AutoAcknowledging,
    /// Consumers requeue failed messages.
    Requeueing,
    /// Consumers exit or disconnect with unacknowledged messages.
    Crashing,
    /// Consumers neither acknowledge nor reject messages.
    NotSettling,
}

impl ConsumerMistake {
    /// Describes the mistake, its effect and the fix.
    #[must_use]
    pub fn describe(self, queue: &str) -> String {
        let (what, cure) = match self {
            Self::AutoAcknowledging => (
                "take messages with automatic acknowledgement, so each message that fails is lost",
                "turn that off (noAck, autoAck), acknowledge after the work, and reject failed messages",
            ),
            Self::Requeueing => (
                "requeue messages that fail, which are redelivered immediately and never retried with a delay",
                "reject them with requeue=false",
            ),
            Self::Crashing => (
                "crash or disconnect while they hold messages, which counts as a failed delivery of every prefetched message, so that valid messages reach the dead-letter queue as well",
                "catch the error and reject the message; keep the prefetch small",
            ),
            Self::NotSettling => (
                "hold messages and neither acknowledge nor reject any",
                "acknowledge after the work, and reject failed messages; if the work takes that long, lower the prefetch",
            ),
        };
        format!("consumers of {queue} {what}: {cure} (`redrive client` prints the lines for your framework)")
    }
}

/// Why the statistics can't show whether consumers make a mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BlindSpot {
    /// The broker keeps no statistics.
    NoStatistics,
    /// The broker does not count deliveries to AMQP 1.0 consumers.
    Amqp10,
    /// Messages were returned to the queue, but the broker has counted no delivery.
    UncountedDeliveries,
    /// Consumers keep reconnecting, and the redeliveries may be retries.
    ShortLivedConsumers,
}

impl BlindSpot {
    /// Why the statistics show nothing.
    #[must_use]
    pub fn reason(self) -> &'static str {
        match self {
            Self::NoStatistics => "the broker keeps no statistics",
            Self::Amqp10 => "RabbitMQ does not count deliveries to AMQP 1.0 consumers",
            Self::UncountedDeliveries => {
                "one has disconnected while it held messages, and RabbitMQ has counted no delivery, as with AMQP 1.0 or after a restart"
            }
            Self::ShortLivedConsumers => {
                "they keep reconnecting, and RabbitMQ does not distinguish a retry from a redelivery after a crash"
            }
        }
    }

    /// What is unknown, and why.
    #[must_use]
    pub fn describe(self, queue: &str) -> String {
        let why = self.reason();
        format!("Redrive can't tell whether the consumers of {queue} settle their messages correctly: {why}")
    }
}

/// A finding about a work queue's consumers. There is none if the statistics are conclusive and show no mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ConsumerVerdict {
    /// The consumers make this mistake.
    Mistake(ConsumerMistake),
    /// The statistics are inconclusive.
    Unknown(BlindSpot),
}

/// Observations of a vhost's work queues over time.
#[derive(Clone, Debug, Default)]
pub struct ConsumerSamples {
    queues: BTreeMap<String, QueueSamples>,
    /// Mistakes restored from a status, for queues that were not observed yet.
    recalled: BTreeMap<String, ConsumerMistake>,
}

#[derive(Clone, Debug)]
struct QueueSamples {
    at: Duration,
    before: WorkQueue,
    /// The consumers at the last read, if read.
    consumers: Option<BTreeSet<String>>,
    /// Consecutive observations of consumers that requeue.
    requeues: u32,
    /// Whether messages were redelivered too often while the consumers were unknown.
    has_burst: bool,
    /// Whether the last observation counted new deliveries without acknowledgement. The broker collects the consumers
    /// separately, so it may list the one that took them only at the next observation.
    has_automatic_deliveries: bool,
    /// Consecutive observations of consumers that exit with unacknowledged messages.
    restarts: u32,
    /// Like `restarts`, including observations whose redeliveries could be retries.
    possible_restarts: u32,
    /// Whether the consumers that were seen last included one with AMQP 1.0.
    has_amqp10: bool,
    /// When the queue last delivered a message.
    last_delivery: Duration,
    holding_since: Option<Duration>,
    max_holding_time: Duration,
    /// The mistake, and the consumers that made it.
    mistake: Option<(ConsumerMistake, BTreeSet<String>)>,
}

impl ConsumerSamples {
    /// Restores a mistake from a status. It is reported until its consumers are gone.
    pub fn restore(&mut self, queue: &str, mistake: ConsumerMistake) {
        self.recalled.insert(queue.to_owned(), mistake);
    }

    /// The queues whose consumers must be read for a verdict, least recently observed first.
    #[must_use]
    pub fn suspects(&self, queues: &BTreeMap<String, WorkQueue>) -> Vec<String> {
        let is_suspect = |(name, queue): &(&String, &WorkQueue)| match self.queues.get(*name) {
            Some(history) => history.is_suspect(&queue.counts),
            None => queue.counts.without_acknowledgement > 0 || self.recalled.contains_key(*name),
        };
        let mut suspects: Vec<&String> = queues.iter().filter(is_suspect).map(|(name, _)| name).collect();
        suspects.sort_by_key(|name| self.queues.get(*name).map(|history| history.at));
        suspects.into_iter().cloned().collect()
    }

    /// Records an observation. Queues that no longer exist are forgotten; a suspect whose consumers were not read
    /// is unchanged. `now` comes from any monotonic clock.
    pub fn observe(
        &mut self,
        now: Duration,
        queues: &BTreeMap<String, WorkQueue>,
        consumers: &BTreeMap<String, Vec<Consumer>>,
    ) {
        self.queues.retain(|name, _| queues.contains_key(name));
        let suspects: BTreeSet<String> = self.suspects(queues).into_iter().collect();
        for (name, queue) in queues {
            let consumers = consumers.get(name).map(Vec::as_slice);
            if consumers.is_none() && suspects.contains(name) {
                continue;
            }
            match self.queues.get_mut(name) {
                Some(history) if now.saturating_sub(history.at) < STATISTICS_DELAY => {}
                Some(history) => history.observe(now, queue, consumers),
                None => {
                    let recalled = self.recalled.remove(name);
                    self.queues.insert(name.clone(), QueueSamples::new(now, queue, consumers, recalled));
                }
            }
        }
    }

    /// The verdicts, by queue.
    #[must_use]
    pub fn verdicts(&self) -> BTreeMap<String, ConsumerVerdict> {
        self.queues.iter().filter_map(|(name, history)| Some((name.clone(), history.verdict()?))).collect()
    }

    /// Whether a suspected mistake awaits confirmation, so that an early observation is useful.
    #[must_use]
    pub fn is_suspicious(&self) -> bool {
        self.queues.values().any(|history| {
            let has_begun = history.requeues > 0 || history.restarts > 0 || history.has_burst;
            history.mistake.is_none() && (has_begun || history.holding_since.is_some())
        })
    }
}

fn is_automatic(consumers: &[Consumer]) -> bool {
    consumers.iter().any(|consumer| !consumer.acknowledges)
}

/// The maximum number of retries of one message within this time, allowing for the lag of the statistics.
fn possible_retries(delays: &[Duration], within: Duration) -> i64 {
    let mut delays = delays.to_vec();
    delays.sort_unstable();
    let most = within + 2 * STATISTICS_DELAY;
    let sums = delays.iter().scan(Duration::ZERO, |sum, delay| {
        *sum += *delay;
        Some(*sum)
    });
    // Plus one for a message that was already in a retry queue.
    1 + i64::try_from(sums.take_while(|sum| *sum <= most).count()).unwrap_or(i64::MAX - 1)
}

impl QueueSamples {
    fn new(
        now: Duration,
        queue: &WorkQueue,
        consumers: Option<&[Consumer]>,
        recalled: Option<ConsumerMistake>,
    ) -> Self {
        let present = ids(consumers.unwrap_or_default());
        let automatic = consumers.is_some_and(is_automatic).then_some(ConsumerMistake::AutoAcknowledging);
        Self {
            at: now,
            before: queue.clone(),
            consumers: consumers.map(ids),
            requeues: 0,
            has_burst: false,
            has_automatic_deliveries: queue.counts.without_acknowledgement > 0,
            restarts: 0,
            possible_restarts: 0,
            has_amqp10: false,
            last_delivery: now,
            holding_since: None,
            max_holding_time: MAX_HOLDING_TIME,
            mistake: automatic.or(recalled).map(|mistake| (mistake, present)),
        }
    }

    fn verdict(&self) -> Option<ConsumerVerdict> {
        let counts = &self.before.counts;
        let blind_spot = if self.has_amqp10 {
            Some(BlindSpot::Amqp10)
        } else if counts.given_back > 0 && counts.delivered == 0 {
            Some(BlindSpot::UncountedDeliveries)
        } else {
            (self.possible_restarts >= REQUIRED_OBSERVATIONS).then_some(BlindSpot::ShortLivedConsumers)
        };
        let mistake = self.mistake.as_ref().map(|(mistake, _)| ConsumerVerdict::Mistake(*mistake));
        mistake.or(blind_spot.map(ConsumerVerdict::Unknown))
    }

    fn is_suspect(&self, counts: &QueueCounts) -> bool {
        let before = &self.before.counts;
        counts.redelivered != before.redelivered
            || counts.without_acknowledgement != before.without_acknowledgement
            || counts.delayed > 0
            || counts.given_back > 0
            || (counts.held > 1 && !has_settled(before, counts))
            || self.verdict().is_some()
            || self.possible_restarts > 0
            || self.has_burst
            || self.has_automatic_deliveries
    }

    fn observe(&mut self, now: Duration, queue: &WorkQueue, consumers: Option<&[Consumer]>) {
        let before = std::mem::replace(&mut self.before, queue.clone());
        let known = std::mem::replace(&mut self.consumers, consumers.map(ids));
        let elapsed = now.saturating_sub(std::mem::replace(&mut self.at, now));
        self.has_automatic_deliveries =
            queue.counts.without_acknowledgement > before.counts.without_acknowledgement;
        if queue.counts.delivered < before.counts.delivered {
            // The broker has reset its statistics.
            return;
        }
        if queue.counts.delivered > before.counts.delivered {
            self.last_delivery = now;
        }
        self.has_amqp10 = match consumers {
            Some(consumers @ [_, ..]) => consumers.iter().any(|consumer| consumer.is_amqp10),
            _ => self.has_amqp10 && queue.counts.messages > 0,
        };
        let present = self.consumers.clone().unwrap_or_default();
        let has_stayed = known.as_ref().is_some_and(|known| !known.is_disjoint(&present));
        self.observe_requeues(&before, elapsed, known.as_ref(), &present);
        self.observe_restarts(&before, has_stayed);
        self.observe_holding(now, &before, consumers.map(<[Consumer]>::len));
        let is_held_too_long =
            self.holding_since.is_some_and(|since| now.saturating_sub(since) >= self.max_holding_time);
        let mistake = if consumers.is_some_and(is_automatic) {
            Some(ConsumerMistake::AutoAcknowledging)
        } else if self.requeues >= REQUIRED_OBSERVATIONS && !queue.is_native {
            Some(ConsumerMistake::Requeueing)
        } else if self.restarts >= REQUIRED_OBSERVATIONS {
            Some(ConsumerMistake::Crashing)
        } else if is_held_too_long {
            Some(ConsumerMistake::NotSettling)
        } else {
            None
        };
        self.mistake = match (mistake, self.mistake.take()) {
            (Some(mistake), Some((_, by))) if !by.is_disjoint(&present) => {
                Some((mistake, by.intersection(&present).cloned().collect()))
            }
            (Some(mistake), _) => Some((mistake, present)),
            (None, Some((mistake, by))) => {
                self.is_still_made(mistake, &by, &present).then_some((mistake, by))
            }
            (None, None) => None,
        };
    }

    /// Whether an earlier mistake still applies, although the last observation did not show it.
    fn is_still_made(
        &self,
        mistake: ConsumerMistake,
        by: &BTreeSet<String>,
        present: &BTreeSet<String>,
    ) -> bool {
        match mistake {
            ConsumerMistake::AutoAcknowledging | ConsumerMistake::Requeueing => !by.is_disjoint(present),
            ConsumerMistake::Crashing => {
                self.restarts > 0
                    || (present.is_empty() && self.may_restart() && self.before.counts.messages > 0)
            }
            ConsumerMistake::NotSettling => self.holding_since.is_some(),
        }
    }

    /// Counts observations of messages that were redelivered more often than retries explain.
    fn observe_requeues(
        &mut self,
        before: &WorkQueue,
        elapsed: Duration,
        known: Option<&BTreeSet<String>>,
        present: &BTreeSet<String>,
    ) {
        let counts = &self.before.counts;
        // Redeliveries by basic.get are counted as well.
        let delivered = counts.delivered - before.counts.delivered;
        let again = (counts.redelivered - before.counts.redelivered).min(delivered);
        let first = delivered - again;
        let messages = before.counts.messages + before.retrying + first + 1;
        let is_burst = again > messages * possible_retries(&self.before.delays, elapsed);
        let had_burst = std::mem::replace(&mut self.has_burst, is_burst && known.is_none());
        let have_stayed = known.is_some_and(|known| !known.is_empty() && known.is_subset(present));
        self.requeues = match (have_stayed, is_burst || had_burst, counts.delayed > 0) {
            (true, true, _) => REQUIRED_OBSERVATIONS,
            (_, false, true) if have_stayed || known.is_none() => self.requeues + 1,
            _ => 0,
        };
    }

    /// Counts consecutive observations in which consumers disconnected and their messages were requeued.
    fn observe_restarts(&mut self, before: &WorkQueue, has_stayed: bool) {
        let counts = &self.before.counts;
        let redelivers = counts.redelivered > before.counts.redelivered;
        // A retry with a short delay begins and ends between two observations.
        let may_be_retries = before.is_quorum && (before.is_native || !before.delays.is_empty());
        let gave_back = counts.given_back > 0 || (redelivers && !may_be_retries);
        // A consumer that crashes leaves its messages in the queue.
        if has_stayed || !self.may_restart() || counts.messages == 0 {
            self.restarts = 0;
            self.possible_restarts = 0;
        } else if counts.delivered > before.counts.delivered {
            self.restarts += u32::from(gave_back);
            self.possible_restarts += u32::from(gave_back || redelivers);
        }
    }

    /// Whether absent consumers may just be waiting for their restart.
    fn may_restart(&self) -> bool {
        self.at.saturating_sub(self.last_delivery) < LONGEST_RESTART
    }

    /// Tracks since when consumers have held messages without settling any.
    fn observe_holding(&mut self, now: Duration, before: &WorkQueue, consumers: Option<usize>) {
        let counts = &self.before.counts;
        let holds_several =
            consumers.is_some_and(|count| counts.held > i64::try_from(count.max(1)).unwrap_or(i64::MAX));
        if holds_several && !self.has_amqp10 && !has_settled(&before.counts, counts) {
            self.holding_since.get_or_insert(now);
            return;
        }
        if matches!(self.mistake, Some((ConsumerMistake::NotSettling, _))) {
            self.max_holding_time *= MORE_TIME;
        }
        self.holding_since = None;
    }
}

fn ids(consumers: &[Consumer]) -> BTreeSet<String> {
    consumers.iter().map(|consumer| consumer.id.clone()).collect()
}

/// Whether consumers have acknowledged, rejected or requeued any message between two observations.
fn has_settled(before: &QueueCounts, after: &QueueCounts) -> bool {
    after.delivered - before.delivered > after.held - before.held
}

#[cfg(test)]
mod tests;
