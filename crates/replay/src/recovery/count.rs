//! Counts the messages of a DLQ that are due, and those that are given up.

use std::collections::BTreeMap;

use jiff::Timestamp;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;

use super::attempt_memory::UnmarkedMessages;
use crate::keys::{KeyRecords, KeyState, ReplayContent};
use crate::selection::classifier::{MessageClassifier, ReplayClassifier};
use crate::selection::schedule::{GiveUpReason, MessageSchedule, is_undated};
use crate::settings::{KeptReason, MessageDecision, RunFence};

/// The messages of a DLQ, by their schedule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryCount {
    /// All messages, including those that are not selected.
    pub depth: u64,
    /// Messages that a replay would move now.
    pub due: u64,
    /// Messages that recovery does not replay any more.
    pub given_up: u64,
    /// When the next message becomes due.
    pub next_due: Option<Timestamp>,
}

/// Everything that recovery learns from one read of a DLQ.
#[derive(Clone, Debug, Default)]
pub struct DeadLetterCensus {
    pub count: RecoveryCount,
    pub given_up: BTreeMap<GiveUpReason, u64>,
    /// Due messages that a user's replay has planned. They don't count as due.
    pub withheld: u64,
    /// Messages that a consumer has published to the DLQ, and messages that the broker has dead-lettered.
    pub copies: u64,
    pub rejected: u64,
    /// The messages without a time of failure, in the order of the queue.
    pub undated: Vec<Fingerprint>,
    /// The messages that have no headers of a replay.
    pub unmarked: UnmarkedMessages,
}

impl DeadLetterCensus {
    pub fn add(
        &mut self,
        mut message: Message,
        is_withheld: bool,
        traffic: Option<&KeyRecords>,
        classifier: &mut ReplayClassifier,
        now: Timestamp,
    ) {
        classifier.prepare(&mut message);
        self.count.depth += 1;
        let context = classifier.failure_context();
        if is_undated(&message, context.frameworks) {
            self.undated.push(Fingerprint::of(&message));
        }
        match Cause::read(&message, context) {
            Cause::Unreported { reason: Some(_), .. } => self.rejected += 1,
            _ => self.copies += 1,
        }
        let schedule = classifier.schedule(&message, now);
        let schedule = schedule.and_then(|schedule| apply_history(schedule, &message, traffic));
        if let Some(scheduler) = classifier.scheduler(now) {
            self.unmarked.add(&message, schedule == Ok(MessageSchedule::Due), scheduler);
        }
        match schedule {
            Ok(MessageSchedule::Due | MessageSchedule::Quarantine) => {
                match classifier.classify(message, RunFence::at(0, now)) {
                    MessageDecision::Leave(KeptReason::Unmovable) => self.give_up(GiveUpReason::Unmovable),
                    MessageDecision::Leave(KeptReason::Incompatible) => {
                        self.give_up(GiveUpReason::Incompatible)
                    }
                    _ if is_withheld => self.withheld += 1,
                    _ => self.count.due += 1,
                }
            }
            Ok(MessageSchedule::Later(time)) => {
                self.count.next_due = Some(self.count.next_due.unwrap_or(time).min(time))
            }
            Ok(_) => {}
            Err(reason) => self.give_up(reason),
        }
    }

    fn give_up(&mut self, reason: GiveUpReason) {
        self.count.given_up += 1;
        *self.given_up.entry(reason).or_default() += 1;
    }
}

/// A record behind a delayed one needs no time of its own, because recovery counts again when that one is due.
fn apply_history(
    schedule: MessageSchedule,
    message: &Message,
    traffic: Option<&KeyRecords>,
) -> Result<MessageSchedule, GiveUpReason> {
    let Some(traffic) = traffic.filter(|_| schedule != MessageSchedule::Excluded) else {
        return Ok(schedule);
    };
    match traffic.state(message).filter(|state| !traffic.selector.takes(*state)) {
        Some(KeyState::Outdated(_)) => Err(GiveUpReason::Outdated),
        Some(KeyState::Unknown(_)) => Err(GiveUpReason::PossiblyOutdated),
        Some(KeyState::Current) => Ok(MessageSchedule::Excluded),
        None if schedule == MessageSchedule::Due && traffic.is_behind_delayed(message) => {
            Ok(MessageSchedule::Excluded)
        }
        None if schedule == MessageSchedule::Due
            && matches!(traffic.content(message), ReplayContent::Incompatible(_)) =>
        {
            Err(GiveUpReason::Incompatible)
        }
        None => Ok(schedule),
    }
}
