//! The dead letters whose copies are in a target that drops them when they expire.
//!
//! No pace protects a copy from slower jobs in front of it, or from a consumer that stops and requeues it. Its original
//! therefore stays in the replayed queue until the copy was taken before it could expire, and was then finished.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::Tag;
use crate::exits::TargetExpiry;
use crate::settings::thresholds::STATISTICS_INTERVAL;

/// How much later than usual a busy broker may count an acknowledgement.
const ACK_GRACE_PERIOD: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CopyState {
    /// It may have been a ready message since this time.
    Ready(Timestamp),
    Taken,
    /// Consumers seemed to have finished it at this time. The broker's counters can still show a requeue.
    Finished(Timestamp),
    Safe,
    MayHaveExpired,
}

/// The broker's count of acknowledgements, compared with the finished copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AckCount {
    TooLow,
    Sufficient,
    /// Those of other messages can hide a missing one.
    IncludesOthers,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct KeptOriginal {
    tag: Tag,
    /// The position of its copy among the run's confirmed messages, from 1.
    number: u64,
    published: Timestamp,
    confirmed: Timestamp,
    state: CopyState,
    /// Whether consumers have held a message for long, or have requeued one, since it was confirmed.
    has_seen_trouble: bool,
}

impl KeptOriginal {
    pub(super) fn new(tag: Tag, number: u64, published: Timestamp, confirmed: Timestamp) -> Self {
        Self {
            tag,
            number,
            published,
            confirmed,
            state: CopyState::Ready(confirmed),
            has_seen_trouble: false,
        }
    }

    /// An expiry empties a queue as a consumer does, so a depth proves something only until the copy can expire.
    fn next_state(
        &self,
        seen: &TargetExpiry,
        acks: AckCount,
        requested: Timestamp,
        now: Timestamp,
    ) -> CopyState {
        let expiry = self.published.plus(seen.ttl);
        let is_older =
            |time: Timestamp, age: Option<Duration>| age.is_some_and(|age| time.plus(age) < requested);
        match self.state {
            _ if now < expiry && is_older(self.confirmed, seen.since_empty) => CopyState::Safe,
            CopyState::Ready(_) if now >= expiry => CopyState::MayHaveExpired,
            _ if seen.has_requeues => CopyState::Ready(now),
            CopyState::Ready(since) if is_older(since, seen.longest_wait) => CopyState::Taken,
            CopyState::Taken if seen.has_finished_all => CopyState::Finished(now),
            CopyState::Finished(time) if is_older(time, seen.counter_age) => {
                if self.has_seen_trouble && now >= expiry && acks == AckCount::IncludesOthers {
                    CopyState::MayHaveExpired
                } else if time < expiry || acks != AckCount::TooLow {
                    CopyState::Safe
                } else if is_older(time.plus(ACK_GRACE_PERIOD), seen.counter_age) {
                    CopyState::MayHaveExpired
                } else {
                    self.state
                }
            }
            unchanged => unchanged,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct KeptOriginals {
    messages: Vec<KeptOriginal>,
    /// The number of the last copy.
    confirmed: u64,
    /// Since when consumers hold messages, and acknowledge none.
    stalled_since: Option<Timestamp>,
    /// The last report. `None` if the target drops no expired messages.
    pub(super) expiry: Option<TargetExpiry>,
}

impl KeptOriginals {
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(super) fn has_ready_copies(&self) -> bool {
        self.messages.iter().any(|message| matches!(message.state, CopyState::Ready(_)))
    }

    /// When the target confirmed the oldest copy that consumers have not finished.
    pub(super) fn oldest_unfinished(&self) -> Option<Timestamp> {
        let oldest = self.messages.iter().find(|message| !matches!(message.state, CopyState::Finished(_)));
        oldest.map(|message| message.confirmed)
    }

    pub(super) fn count_confirmed_before(&self, time: Timestamp) -> u64 {
        self.messages.partition_point(|message| message.confirmed < time) as u64
    }

    pub(super) fn push(&mut self, message: KeptOriginal) {
        self.confirmed = message.number;
        self.messages.push(message);
    }

    /// `requested` is when the check began.
    pub(super) fn observe(&mut self, expiry: Option<TargetExpiry>, requested: Timestamp, now: Timestamp) {
        let acks = expiry.as_ref().map_or(AckCount::Sufficient, |seen| self.compare_acks(seen, requested));
        let may_hang = expiry.as_ref().is_some_and(|seen| seen.counter_age.is_none());
        self.stalled_since = may_hang.then(|| self.stalled_since.unwrap_or(now));
        let has_trouble = expiry.as_ref().is_some_and(|seen| seen.has_requeues)
            || self.stalled_since.is_some_and(|since| now >= since.plus(STATISTICS_INTERVAL));
        for message in &mut self.messages {
            message.has_seen_trouble |= has_trouble;
            message.state = match &expiry {
                Some(seen) => message.next_state(seen, acks, requested, now),
                None => CopyState::Safe,
            };
        }
        self.expiry = expiry;
    }

    /// A copy that is requeued after its TTL expires at once, and leaves no other sign.
    fn compare_acks(&self, seen: &TargetExpiry, requested: Timestamp) -> AckCount {
        let Some((acknowledged, age)) = seen.acknowledged.zip(seen.counter_age) else {
            return AckCount::Sufficient;
        };
        let lacks_ack = |message: &KeptOriginal| {
            message.number > acknowledged
                && matches!(message.state, CopyState::Finished(time) if time.plus(age) < requested)
        };
        if self.messages.iter().any(lacks_ack) {
            AckCount::TooLow
        } else if acknowledged > self.confirmed {
            AckCount::IncludesOthers
        } else {
            AckCount::Sufficient
        }
    }

    /// Decides about all messages, because the run can wait no longer.
    pub(super) fn stop_waiting(&mut self) {
        let counted = self.expiry.as_ref().filter(|seen| seen.counter_age.is_some());
        let acknowledged = counted.map_or(0, |seen| seen.acknowledged.unwrap_or(u64::MAX));
        for message in &mut self.messages {
            message.state = match message.state {
                _ if message.has_seen_trouble && acknowledged > self.confirmed => CopyState::MayHaveExpired,
                CopyState::Finished(_) if message.number <= acknowledged => CopyState::Safe,
                _ => CopyState::MayHaveExpired,
            };
        }
    }

    pub(super) fn remove_safe(&mut self) -> Vec<Tag> {
        self.remove(CopyState::Safe)
    }

    pub(super) fn remove_doubtful(&mut self) -> Vec<Tag> {
        self.remove(CopyState::MayHaveExpired)
    }

    fn remove(&mut self, state: CopyState) -> Vec<Tag> {
        self.messages.extract_if(.., |message| message.state == state).map(|message| message.tag).collect()
    }
}
