//! Counts the messages of a DLQ that are due, and those that are given up.

use std::collections::BTreeMap;

use crate::cause::Cause;
use crate::message::Message;
use crate::message::fingerprint::Fingerprint;
use crate::selection::SelectionAnswer;
use crate::selection::classifier::{MessageClassifier, ReplayClassifier};
use crate::selection::schedule::{GiveUpReason, MessageSchedule, is_undated, recoveries};
use crate::settings::{KeptReason, MessageDecision, RunFence, millis};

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
    pub next_due: Option<u64>,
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
}

impl DeadLetterCensus {
    pub fn add(
        &mut self,
        mut message: Message,
        is_withheld: bool,
        classifier: &mut ReplayClassifier,
        now: u64,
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
        match schedule_or_exclude(&message, classifier, now) {
            Ok(MessageSchedule::Due | MessageSchedule::Quarantine) => {
                match classifier.classify(message, RunFence { count: 0, time: now }) {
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

/// The schedule of any message, including one that is not selected yet or not any more.
fn schedule_or_exclude(
    message: &Message,
    classifier: &ReplayClassifier,
    now: u64,
) -> Result<MessageSchedule, GiveUpReason> {
    let selection = classifier.selection();
    let failed = selection.failure_context().frameworks.failure_time(message);
    let old_enough = selection.criteria().older_than.zip(failed);
    let old_enough =
        old_enough.map(|(age, failed)| failed.saturating_mul(1_000).saturating_add(millis(age) + 1));
    let time = old_enough.unwrap_or(now).max(now);
    match (classifier.scheduler(time), selection.answer(message, RunFence { count: 0, time })) {
        (Some(scheduler), SelectionAnswer::Yes) => Ok(match scheduler.schedule(message)? {
            MessageSchedule::Due | MessageSchedule::Quarantine if time > now => MessageSchedule::Later(time),
            schedule => schedule,
        }),
        (_, SelectionAnswer::OtherQueue) => Ok(MessageSchedule::Excluded),
        _ if recoveries(message) > 0 => Err(GiveUpReason::NotSelected),
        _ => Ok(MessageSchedule::Excluded),
    }
}
