//! The attempts of one message, and when its next replay is due.
//!
//! A return is *excused* if an outage or an overload may explain it. The message is then due again immediately, and that
//! replay repeats its attempt instead of using the next one.

use std::time::Duration;

use super::super::run::millis;

/// A message is poison if this many replays, including its last one, have failed with one cause while other messages
/// succeeded.
pub const POISON_REPLAYS: u64 = 3;
/// The maximum number of excused returns of one message.
pub const MAX_EXCUSED: u64 = 20;
/// After this time and its delay, a suspect message uses its next attempt. Otherwise poison would never run out of
/// attempts in a pipeline with frequent short outages.
const SUSPECT_EXCUSE: u64 = 3_600_000;

/// What recovery does with a message that its selection matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageSchedule {
    /// It is replayed now.
    Due,
    /// It is replayed from this time on.
    Later(u64),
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
    /// The returns of replays from this time on are excused.
    pub excused_since: Option<u64>,
    /// Whether consumers succeed with other messages.
    pub others_succeed: bool,
    /// The time of the count or the plan.
    pub now: u64,
}

/// What the headers of a message record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageAttempts {
    /// All automatic replays.
    pub recoveries: u64,
    /// The automatic replays that followed an excused return.
    pub excused: u64,
    /// The attempts that have failed with the current cause while other messages succeeded.
    pub repeats: u64,
    /// The time of the last replay, including one by a user.
    pub replayed_at: Option<u64>,
}

impl MessageAttempts {
    /// When the message is replayed next.
    #[must_use]
    pub fn schedule(&self, rule: AttemptRule<'_>) -> MessageSchedule {
        match self.next_attempt(rule) {
            _ if self.is_excused(rule) => MessageSchedule::Due,
            _ if self.repeats >= POISON_REPLAYS => MessageSchedule::Quarantine,
            None => MessageSchedule::GivenUp,
            Some(due) if due > rule.now => MessageSchedule::Later(due),
            Some(_) => MessageSchedule::Due,
        }
    }

    /// Whether the message may be poison, and is due only because its return is excused.
    #[must_use]
    pub fn is_suspect(&self, rule: AttemptRule<'_>) -> bool {
        self.may_be_poison() && self.is_excused(rule)
    }

    /// The record after one more replay.
    #[must_use]
    pub fn after_replay(&self, rule: AttemptRule<'_>) -> Self {
        let is_excused = self.is_excused(rule);
        let evidence = u64::from(rule.others_succeed);
        // Before the last delay, an outage of one tenant looks the same as poison.
        let most = POISON_REPLAYS - u64::from(self.used() < rule.delays.len() as u64);
        Self {
            recoveries: self.recoveries.saturating_add(1),
            excused: self.excused + u64::from(is_excused),
            repeats: match is_excused {
                true => self.repeats.max(evidence),
                false => self.repeats.saturating_add(evidence).min(most),
            },
            replayed_at: Some(rule.now),
        }
    }

    fn used(&self) -> u64 {
        self.recoveries.saturating_sub(self.excused.min(MAX_EXCUSED))
    }

    /// After a user's replay a message waits for the first delay.
    fn next_attempt(&self, rule: AttemptRule<'_>) -> Option<u64> {
        let delay = rule.delays.get(usize::try_from(self.used().saturating_sub(1)).ok()?)?;
        Some(self.replayed_at.map_or(0, |time| time.saturating_add(millis(*delay))))
    }

    fn may_be_poison(&self) -> bool {
        self.repeats > 0 || self.recoveries > 1
    }

    fn is_excused(&self, rule: AttemptRule<'_>) -> bool {
        let Some((replayed, since)) = self.replayed_at.zip(rule.excused_since) else { return false };
        let expiry = replayed.saturating_add(SUSPECT_EXCUSE).max(self.next_attempt(rule).unwrap_or_default());
        replayed >= since
            && self.recoveries > 0
            && self.excused < MAX_EXCUSED
            && (rule.now < expiry || !self.may_be_poison())
    }
}
