//! The dead letters whose copies are in a target that drops them when they expire.
//!
//! No pace protects a copy from slower jobs in front of it, or from a consumer that stops and requeues it. Its original
//! therefore stays in the replayed queue until the copy was taken before it could expire, and was then finished.

use std::time::Duration;

use super::event::Tag;
use crate::exits::TargetExpiry;

/// How much later than usual a busy broker may count an acknowledgement.
const ACK_GRACE_PERIOD: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CopyState {
    /// It may have been a ready message since this time.
    Ready(Duration),
    Taken,
    /// Consumers seemed to have finished it at this time. The broker's counters can still show a requeue.
    Finished(Duration),
    Safe,
    MayHaveExpired,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct KeptOriginal {
    tag: Tag,
    /// The position of its copy among the run's confirmed messages, from 1.
    number: u64,
    published: Duration,
    confirmed: Duration,
    state: CopyState,
    /// Whether consumers have requeued any message since then. If they requeue it after its TTL, it leaves no sign.
    has_seen_requeues: bool,
}

impl KeptOriginal {
    pub(super) fn new(tag: Tag, number: u64, published: Duration, confirmed: Duration) -> Self {
        Self {
            tag,
            number,
            published,
            confirmed,
            state: CopyState::Ready(confirmed),
            has_seen_requeues: false,
        }
    }

    /// An expiry empties a queue as a consumer does, so a depth proves something only until the copy can expire.
    fn next_state(
        &self,
        seen: &TargetExpiry,
        lacks_acks: bool,
        requested: Duration,
        now: Duration,
    ) -> CopyState {
        let expiry = self.published + seen.ttl;
        let is_older = |time: Duration, age: Option<Duration>| age.is_some_and(|age| time + age < requested);
        match self.state {
            _ if now < expiry && is_older(self.confirmed, seen.since_empty) => CopyState::Safe,
            CopyState::Ready(_) if now >= expiry => CopyState::MayHaveExpired,
            _ if seen.has_requeues => CopyState::Ready(now),
            CopyState::Ready(since) if is_older(since, seen.longest_wait) => CopyState::Taken,
            CopyState::Taken if seen.has_finished_all && self.has_seen_requeues && now >= expiry => {
                CopyState::MayHaveExpired
            }
            CopyState::Taken if seen.has_finished_all => CopyState::Finished(now),
            CopyState::Finished(time) if is_older(time, seen.counter_age) => {
                if time < expiry || !lacks_acks {
                    CopyState::Safe
                } else if is_older(time + ACK_GRACE_PERIOD, seen.counter_age) {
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
    pub(super) fn oldest_unfinished(&self) -> Option<Duration> {
        let oldest = self.messages.iter().find(|message| !matches!(message.state, CopyState::Finished(_)));
        oldest.map(|message| message.confirmed)
    }

    pub(super) fn count_confirmed_before(&self, time: Duration) -> u64 {
        self.messages.partition_point(|message| message.confirmed < time) as u64
    }

    pub(super) fn push(&mut self, message: KeptOriginal) {
        self.messages.push(message);
    }

    /// `requested` is when the check began.
    pub(super) fn observe(&mut self, expiry: Option<TargetExpiry>, requested: Duration, now: Duration) {
        let lacks_acks = expiry.as_ref().is_some_and(|seen| self.lacks_acks(seen, requested));
        for message in &mut self.messages {
            message.has_seen_requeues |= expiry.as_ref().is_some_and(|seen| seen.has_requeues);
            message.state = match &expiry {
                Some(seen) => message.next_state(seen, lacks_acks, requested, now),
                None => CopyState::Safe,
            };
        }
        self.expiry = expiry;
    }

    /// A copy that is requeued after its TTL expires at once, and leaves no other sign.
    fn lacks_acks(&self, seen: &TargetExpiry, requested: Duration) -> bool {
        let Some((acknowledged, age)) = seen.acknowledged.zip(seen.counter_age) else { return false };
        self.messages.iter().any(|message| {
            message.number > acknowledged
                && matches!(message.state, CopyState::Finished(time) if time + age < requested)
        })
    }

    /// Decides about all messages, because the run can wait no longer.
    pub(super) fn stop_waiting(&mut self) {
        let counted = self.expiry.as_ref().filter(|seen| seen.counter_age.is_some());
        let acknowledged = counted.map_or(0, |seen| seen.acknowledged.unwrap_or(u64::MAX));
        for message in &mut self.messages {
            message.state = match message.state {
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
