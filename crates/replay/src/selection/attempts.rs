//! The attempts of one message, and when its next replay is due.
//!
//! A message runs once for each delay. In addition it has one *early repeat*, for the end of an outage or an overload,
//! and one for each retry that the circuit breaker has skipped. Headers and fields call such a repeat *excused*.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use crate::settings::thresholds::EARLY_REPEATS;
pub use crate::settings::thresholds::POISON_REPLAYS;

/// What recovery does with a message that its selection matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageSchedule {
    /// It is replayed now.
    Due,
    /// It is replayed from this time on.
    Later(Timestamp),
    /// It is poison, and moves to the quarantine queue.
    Quarantine,
    /// It is poison, may crash consumers, may be too old, or has had its last replay.
    GivenUp,
    /// It has not failed, or its consumer has ruled out a retry.
    Excluded,
}

/// The inputs of the schedule for one replay or count.
#[derive(Clone, Copy, Debug)]
pub struct AttemptRule<'a> {
    /// The minimum delay after the first attempt, after the second, and so on.
    pub delays: &'a [Duration],
    /// Set if early repeats are due. A last attempt is repeated only if it was at this time or later.
    pub excused_since: Option<Timestamp>,
    /// Whether consumers succeed with other messages.
    pub others_succeed: bool,
    /// The time of the count or the plan.
    pub now: Timestamp,
}

/// What the headers of a message record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageAttempts {
    /// All automatic replays.
    pub recoveries: u64,
    /// The automatic replays that were early repeats.
    pub excused: u64,
    /// The attempts that have failed with the current cause while other messages succeeded.
    pub repeats: u64,
    /// The time of the last replay, including one by a user.
    pub replayed_at: Option<Timestamp>,
}

/// Decides the next replay of one message.
#[derive(Clone, Copy, Debug)]
pub struct NextAttempt<'a> {
    pub past: MessageAttempts,
    /// The retries of the message that the circuit breaker has skipped.
    pub skipped_retries: u64,
    pub rule: AttemptRule<'a>,
}

impl NextAttempt<'_> {
    pub fn schedule(&self) -> MessageSchedule {
        match self.end_of_delay() {
            _ if self.is_early() => MessageSchedule::Due,
            _ if self.past.repeats >= POISON_REPLAYS => MessageSchedule::Quarantine,
            None => MessageSchedule::GivenUp,
            Some(due) if due > self.rule.now => MessageSchedule::Later(due),
            Some(_) => MessageSchedule::Due,
        }
    }

    /// Whether the message is due only as an early repeat.
    pub fn is_early(&self) -> bool {
        let Some(since) = self.rule.excused_since else { return false };
        let is_waiting = match self.end_of_delay() {
            Some(due) => due > self.rule.now && self.past.repeats < POISON_REPLAYS,
            None => self.past.replayed_at >= Some(since),
        };
        is_waiting && self.past.recoveries > 0 && self.past.excused < EARLY_REPEATS + self.skipped_retries
    }

    /// The record after this replay.
    pub fn to_record(self) -> MessageAttempts {
        let is_early = self.is_early();
        let evidence = u64::from(self.rule.others_succeed && !is_early);
        // Before the last delay, an outage of one tenant looks the same as poison.
        let is_last = self.used().saturating_add(u64::from(!is_early)) > self.rule.delays.len() as u64;
        MessageAttempts {
            recoveries: self.past.recoveries.saturating_add(1),
            excused: self.past.excused + u64::from(is_early),
            repeats: self.past.repeats.saturating_add(evidence).min(POISON_REPLAYS - u64::from(!is_last)),
            replayed_at: Some(self.rule.now),
        }
    }

    /// A count of early repeats that exceeds the count of replays is not Redrive's, and must not add attempts.
    fn used(&self) -> u64 {
        self.past.recoveries.checked_sub(self.past.excused).unwrap_or(self.past.recoveries)
    }

    /// `None` after the last attempt. After a user's replay a message waits for the first delay.
    fn end_of_delay(&self) -> Option<Timestamp> {
        let delay = self.rule.delays.get(usize::try_from(self.used().saturating_sub(1)).ok()?)?;
        Some(self.past.replayed_at.map_or(Timestamp::MIN, |time| time.plus(*delay)))
    }
}
