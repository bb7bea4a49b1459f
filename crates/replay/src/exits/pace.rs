//! How many messages a queue can take before one of its exits drops a message.
//!
//! The run measures how fast consumers finish its own messages, because a dead letter can be a much slower job than a
//! live message.
//!
//! A limit in bytes uses the size that the broker reports, and the largest replayed message.
//!
//! With a TTL, consumers must be able to take all ready messages in half of it, and to finish the moved ones in a
//! quarter. Until their speed is known, one message waits at a time, or one for every two hours of the TTL.
//!
//! With a TTL of under an hour, one job may outlast the message behind it. Until a job has ended within a third of the
//! TTL, only as many messages move as fit into the consumers' prefetch, less one for live messages. Behind a lasting
//! backlog, the run instead speeds up while consumers keep most of their usual rate.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_topology::formatting;

use super::MIN_RETENTION;
use super::departures::SeenDepartures;
use super::job_time::JobTimes;
use super::outgoing::MessageSize;
use super::vhost::{LengthLimits, QueueStatistics, VhostState};
use crate::count::Count;

/// A temporary queue holds only as many ready messages as its consumers finish in this time.
const TEMPORARY_BACKLOG: Duration = Duration::from_secs(1);

/// The ready copies of a run that keeps its originals are work for at most this time, so that it can pause or end soon.
const KEPT_BACKLOG: Duration = Duration::from_secs(8);

const NOT_TAKEN: &str = "its consumers have not taken the waiting messages";

/// Consumers that finish this share of their deliveries count as having no failures. The two rates are never exactly
/// equal.
const MIN_HANDLED_SHARE: f64 = 0.95;

/// The size that a message is assumed to have if the broker reports none: RabbitMQ 4's default `max_message_size`.
const MAX_UNMEASURED_SIZE: u64 = 16 << 20;

/// A run leaves the limit divided by this number to other publishers.
const RESERVE_DIVISOR: u64 = 5;

/// The part of a limit that a run may fill.
pub(crate) fn without_reserve(limit: u64) -> u64 {
    limit - limit / RESERVE_DIVISOR
}

impl LengthLimits {
    fn size_of(self, message: MessageSize) -> u64 {
        if self.counts_header_bytes { message.with_headers } else { message.body }
    }
}

/// The condition under which an exit drops no message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PaceRule {
    /// The queue stays within its limits.
    Room { queue: String, limits: LengthLimits, leaves_reserve: bool },
    /// The receiver has room for every message of the target. If it `is_replayed`, each moved message frees room for
    /// itself.
    DeadLetterRoom { target: String, receiver: String, limits: LengthLimits, is_replayed: bool },
    /// The replayed queue has room for a duplicate of each message in flight.
    DuplicateRoom { queue: String, limits: LengthLimits },
    /// Consumers take each message within half of its time to live.
    Expiring { queue: String, ttl: Duration },
    /// As `Expiring`, if the queue has consumers. Its expired messages are kept, but a backlog would turn other
    /// publishers' messages into dead letters.
    ExpiringToDlq { queue: String, ttl: Duration },
    /// Few messages wait in a queue that can disappear.
    Temporary(String),
}

/// The current counts of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueDepth {
    pub ready: u64,
    pub consumers: u64,
    /// Whether they come from the statistics, because the user may not declare the queue passively.
    pub is_delayed: bool,
}

impl QueueDepth {
    /// An upper bound for the ready and unacknowledged messages, which is more current than the statistics. `None`
    /// unless each unacknowledged message takes a place in the prefetch of a known consumer.
    pub fn max_unfinished(self, statistics: &QueueStatistics) -> Option<u64> {
        let is_bounded = !self.is_delayed
            && statistics.consumers == Some(self.consumers)
            && !statistics.has_auto_acknowledgement
            && !statistics.is_polled
            && !statistics.has_delayed_retries;
        statistics.prefetch.filter(|prefetch| is_bounded && *prefetch < u64::MAX)?.checked_add(self.ready)
    }
}

/// A queue that can't be counted has no entry.
pub type QueueDepths = BTreeMap<String, QueueDepth>;

/// Why a rule permits no message now, as a clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PaceHold {
    /// The hold may end with the next statistics.
    Unmeasured(String),
    /// The hold may end when consumers take messages.
    Passing(String),
    Lasting(String),
}

/// Everything that the rules measure.
pub(super) struct PaceMeasurements<'a> {
    pub(super) vhost: &'a VhostState,
    pub(super) depths: &'a QueueDepths,
    pub(super) departures: &'a BTreeMap<String, SeenDepartures>,
    pub(super) jobs: &'a BTreeMap<String, JobTimes>,
    pub(super) largest: MessageSize,
    /// The moved messages that the statistics may lack.
    pub(super) recently_moved: u64,
    /// The number of messages of the replayed queue that the run holds. `min_replayed_depth` is a lower bound for that
    /// queue's depth.
    pub(super) held: u64,
    pub(super) min_replayed_depth: u64,
}

/// The ready and unacknowledged messages of a queue. Requeued messages count towards its limits again.
struct QueueContents {
    messages: u64,
    bytes: Count,
}

impl PaceRule {
    pub(super) fn queues(&self) -> Vec<&str> {
        match self {
            Self::Room { queue, .. }
            | Self::DuplicateRoom { queue, .. }
            | Self::Expiring { queue, .. }
            | Self::ExpiringToDlq { queue, .. }
            | Self::Temporary(queue) => vec![queue],
            Self::DeadLetterRoom { target, receiver, .. } => vec![target, receiver],
        }
    }

    /// Whether the run keeps each original until a consumer has finished its copy. A long TTL outlasts the time for which the
    /// broker lets it hold a message, and late counts can't tell a delivery from an expiry.
    pub(super) fn keeps_originals(&self, depths: &QueueDepths) -> bool {
        let Self::Expiring { queue, ttl } = self else { return false };
        *ttl < MIN_RETENTION && depths.get(queue).is_none_or(|depth| !depth.is_delayed)
    }

    /// Whether the queue has no room for one more message by its statistics, and so may have dropped some.
    pub(super) fn is_full(&self, vhost: &VhostState, largest: MessageSize) -> bool {
        let (queue, limits) = match self {
            Self::Room { queue, limits, leaves_reserve: true } => (queue, limits),
            Self::DeadLetterRoom { receiver, limits, .. } => (receiver, limits),
            Self::Room { .. }
            | Self::DuplicateRoom { .. }
            | Self::Expiring { .. }
            | Self::ExpiringToDlq { .. }
            | Self::Temporary(_) => {
                return false;
            }
        };
        let Some(statistics) = vhost.statistics.get(queue) else { return false };
        let Some(ready @ 1..) = statistics.ready else { return false };
        let size = limits.size_of(largest);
        let mean =
            statistics.bytes.zip(statistics.messages).and_then(|(bytes, count)| bytes.checked_div(count));
        let bytes = ready.saturating_mul(mean.unwrap_or(size));
        limits.messages.is_some_and(|limit| ready >= limit)
            || limits.bytes.is_some_and(|limit| bytes.saturating_add(size) > limit)
    }

    /// The number of messages that may move, which is at least one.
    pub(super) fn allowance(&self, measured: &PaceMeasurements<'_>) -> Result<u64, PaceHold> {
        match self {
            Self::Room { queue, limits, leaves_reserve } => measured.room(queue, *limits, *leaves_reserve),
            Self::DeadLetterRoom { target, receiver, limits, is_replayed } => {
                measured.dead_letter_room(target, receiver, *limits, *is_replayed)
            }
            Self::DuplicateRoom { queue, limits } => measured.duplicate_room(queue, *limits),
            // Such a queue stores messages until a consumer starts.
            Self::Expiring { queue, ttl } if *ttl >= MIN_RETENTION && measured.is_unused(queue)? => {
                Ok(u64::MAX)
            }
            Self::ExpiringToDlq { queue, .. } if measured.is_unused(queue)? => Ok(u64::MAX),
            Self::Expiring { queue, ttl } | Self::ExpiringToDlq { queue, ttl } => {
                let mut room = measured.short_backlog(queue, *ttl / 2)?;
                if self.keeps_originals(measured.depths) {
                    room = room.min(measured.room_for_kept_originals(queue, *ttl)?);
                }
                Ok(room.min(measured.room_for_own_jobs(queue, *ttl)?))
            }
            Self::Temporary(queue) => measured.short_backlog(queue, TEMPORARY_BACKLOG),
        }
    }
}

impl PaceMeasurements<'_> {
    fn depth(&self, queue: &str) -> Result<QueueDepth, PaceHold> {
        self.depths
            .get(queue)
            .copied()
            .ok_or_else(|| PaceHold::Passing(format!("{queue:?} can't be counted")))
    }

    fn statistics(&self, queue: &str) -> QueueStatistics {
        self.vhost.statistics.get(queue).cloned().unwrap_or_default()
    }

    /// The count of a quorum queue can be some seconds old, but each client that holds a message is its consumer.
    fn unacknowledged(&self, queue: &str) -> Result<u64, PaceHold> {
        let depth = self.depth(queue)?;
        if self.vhost.is_quorum_queue(queue) && depth.consumers == 0 && !depth.is_delayed {
            return Ok(0);
        }
        match self.statistics(queue).unacknowledged {
            Some(count) => Ok(count),
            None if depth.consumers == 0 => Ok(0),
            None => Err(PaceHold::Unmeasured(format!(
                "the broker has not reported the messages that consumers of {queue:?} hold"
            ))),
        }
    }

    /// The ready messages of a queue that gets the moved messages.
    fn ready_in_target(&self, queue: &str) -> Result<u64, PaceHold> {
        let depth = self.depth(queue)?;
        Ok(depth.ready + if depth.is_delayed { self.recently_moved } else { 0 })
    }

    fn target_contents(&self, queue: &str, size: u64) -> Result<QueueContents, PaceHold> {
        let statistics = self.statistics(queue);
        let messages = self.ready_in_target(queue)? + self.unacknowledged(queue)?;
        let bytes = estimate_bytes(queue, &statistics, messages, self.recently_moved, size);
        Ok(QueueContents { messages, bytes })
    }

    fn receiver_contents(
        &self,
        queue: &str,
        size: u64,
        is_replayed: bool,
    ) -> Result<QueueContents, PaceHold> {
        let statistics = self.statistics(queue);
        let ready = self.depth(queue)?.ready;
        let messages = match is_replayed {
            // Messages in transit to the run are neither ready nor held.
            true => (ready + self.held).max(self.min_replayed_depth),
            false => ready + self.unacknowledged(queue)?,
        };
        Ok(QueueContents { messages, bytes: estimate_bytes(queue, &statistics, messages, 0, size) })
    }

    fn room(&self, queue: &str, limits: LengthLimits, leaves_reserve: bool) -> Result<u64, PaceHold> {
        let size = limits.size_of(self.largest);
        let contents = self.target_contents(queue, size)?;
        let usable = |limit: u64| if leaves_reserve { without_reserve(limit) } else { limit };
        let mut room =
            limits.messages.map_or(u64::MAX, |limit| usable(limit).saturating_sub(contents.messages));
        if let Some(limit) = limits.bytes {
            // One large message may use the reserve of an empty queue.
            let usable =
                if contents.messages == 0 { usable(limit).max(size.min(limit)) } else { usable(limit) };
            let worst_case = contents.messages.saturating_mul(size.max(MAX_UNMEASURED_SIZE));
            let fitting_anyway =
                Some(fitting(usable.saturating_sub(worst_case), size)).filter(|count| *count > 0);
            room = room.min(match known(&contents.bytes) {
                Ok(bytes) => fitting(usable.saturating_sub(bytes), size),
                Err(hold) => fitting_anyway.ok_or(hold)?,
            });
        }
        at_least_one(room, || format!("{queue:?} is nearly full, and would drop or refuse messages"))
    }

    fn dead_letter_room(
        &self,
        target: &str,
        receiver: &str,
        limits: LengthLimits,
        is_replayed: bool,
    ) -> Result<u64, PaceHold> {
        let size = limits.size_of(self.largest);
        let waiting = match is_replayed && self.consumers_succeed(target) {
            // No other message of the target will take the room that a moved message has freed.
            true => QueueContents { messages: 0, bytes: Count::Complete(0) },
            false => self.target_contents(target, size)?,
        };
        // Arrivals push out messages whether or not the run holds them, so waiting would only lose more.
        if is_replayed && limits.drops_head && waiting.messages == 0 {
            return Ok(u64::MAX);
        }
        let stored = self.receiver_contents(receiver, size, is_replayed)?;
        let full = || format!("{receiver:?} has no room for the messages of {target:?} if they fail");
        let left = |limit: u64, used: u64| limit.checked_sub(used).ok_or_else(|| PaceHold::Passing(full()));
        let mut room = u64::MAX;
        if let Some(limit) = limits.messages {
            if is_replayed && self.depth(receiver)?.ready > limit {
                let why = format!(
                    "{receiver:?} is above its limit of {limit} messages, so one that fails again is lost"
                );
                return Err(PaceHold::Lasting(why));
            }
            room = left(limit, stored.messages + waiting.messages)?;
        }
        let frees_enough = is_replayed && waiting.messages == 0 && stored.bytes.complete().is_none();
        if let Some(limit) = limits.bytes.filter(|_| !frees_enough) {
            room = room.min(fitting(left(limit, known(&stored.bytes)? + known(&waiting.bytes)?)?, size));
        }
        if is_replayed { Ok(u64::MAX) } else { at_least_one(room, full) }
    }

    fn duplicate_room(&self, queue: &str, limits: LengthLimits) -> Result<u64, PaceHold> {
        let size = limits.size_of(self.largest);
        let stored = self.receiver_contents(queue, size, true)?;
        let mut room = limits.messages.map_or(u64::MAX, |limit| limit.saturating_sub(stored.messages));
        if let Some(limit) = limits.bytes {
            room = room.min(fitting(limit.saturating_sub(known(&stored.bytes)?), size));
        }
        at_least_one(room, || {
            format!(
                "{queue:?} has filled up; if this replay is interrupted, messages that fail again can push out others"
            )
        })
    }

    fn consumers_succeed(&self, queue: &str) -> bool {
        let QueueStatistics { handled_per_second, delivered_per_second, .. } = self.statistics(queue);
        handled_per_second > 0.0 && handled_per_second >= delivered_per_second * MIN_HANDLED_SHARE
    }

    fn is_unused(&self, queue: &str) -> Result<bool, PaceHold> {
        let statistics = self.statistics(queue);
        Ok(self.depth(queue)?.consumers == 0 && statistics.handled_per_second <= 0.0 && !statistics.is_polled)
    }

    /// Until one of the run's jobs is known to be short, no message may have to wait for the end of another.
    fn room_for_own_jobs(&self, queue: &str, ttl: Duration) -> Result<u64, PaceHold> {
        let depth = self.depth(queue)?;
        let jobs = &self.jobs[queue];
        let prefetch = self.statistics(queue).prefetch.unwrap_or(depth.consumers.max(1));
        let mut room = jobs.room(ttl, self.ready_in_target(queue)?);
        if ttl < MIN_RETENTION && !jobs.has_seen_short_job(ttl, prefetch) {
            let mut occupied = depth.ready + self.unacknowledged(queue)? + jobs.uncounted;
            if self.departures[queue].has_turnover(ttl / 2, depth.consumers) {
                // Live jobs are short.
                occupied = occupied.min(jobs.outstanding());
            }
            room = room.min(prefetch.saturating_sub(occupied));
            let without_one_for_live_messages = prefetch.saturating_sub(1).max(1);
            room = room.min(without_one_for_live_messages.saturating_sub(occupied.min(jobs.outstanding())));
        }
        room = room.max(jobs.room_behind_backlog());
        at_least_one(room, || "its consumers may still be busy with earlier messages".to_owned())
    }

    fn room_for_kept_originals(&self, queue: &str, ttl: Duration) -> Result<u64, PaceHold> {
        let departures = &self.departures[queue];
        if !departures.can_follow_message(ttl) {
            return Err(PaceHold::Passing(NOT_TAKEN.to_owned()));
        }
        let waiting = self.jobs[queue].outstanding().min(self.depth(queue)?.ready);
        let room = departures.expected_within(KEPT_BACKLOG, 0).saturating_sub(waiting);
        at_least_one(room, || NOT_TAKEN.to_owned())
    }

    /// Permits as many ready messages as the consumers have been seen to take in `time`.
    fn short_backlog(&self, queue: &str, time: Duration) -> Result<u64, PaceHold> {
        if self.is_unused(queue)? {
            return Err(PaceHold::Passing("it has no consumer".to_owned()));
        }
        let in_work =
            self.statistics(queue).unacknowledged.unwrap_or_default().max(self.depth(queue)?.consumers);
        let backlog = self.departures.get(queue).map_or(1, |seen| seen.expected_within(time, in_work));
        let room = backlog.saturating_sub(self.ready_in_target(queue)?);
        at_least_one(room, || NOT_TAKEN.to_owned())
    }
}

/// An upper estimate of the size of `messages`. Up to `recent` of them are the run's, of at most `size` bytes each.
fn estimate_bytes(queue: &str, statistics: &QueueStatistics, messages: u64, recent: u64, size: u64) -> Count {
    let own = messages.min(recent);
    if own == messages && statistics.bytes.is_none_or(|bytes| bytes == 0) || messages == 0 {
        return Count::Complete(own.saturating_mul(size));
    }
    // The broker collects a queue's count and its size separately, so one of them can still be zero.
    let (Some(sized @ 1..), Some(bytes @ 1..)) = (statistics.messages, statistics.bytes) else {
        return Count::unknown(format!(
            "the broker has not reported the size of {queue:?}, which a limit depends on"
        ));
    };
    let others = (messages - own).saturating_sub(sized);
    let newer = own.saturating_mul(size).saturating_add(others.saturating_mul(bytes.div_ceil(sized)));
    Count::Complete(bytes.saturating_add(newer))
}

fn known(count: &Count) -> Result<u64, PaceHold> {
    count.complete().ok_or_else(|| PaceHold::Unmeasured(count.gap().unwrap_or_default().to_owned()))
}

fn fitting(bytes: u64, size: u64) -> u64 {
    bytes.checked_div(size).unwrap_or(u64::MAX)
}

fn at_least_one(room: u64, why: impl FnOnce() -> String) -> Result<u64, PaceHold> {
    if room > 0 { Ok(room) } else { Err(PaceHold::Passing(why())) }
}

pub fn describe_time(time: Duration) -> String {
    formatting::duration(i64::try_from(time.as_millis()).unwrap_or(i64::MAX))
}
