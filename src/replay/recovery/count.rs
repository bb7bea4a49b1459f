//! Counts the messages of a DLQ that are due, and those that are given up.

use super::super::classifier::{MessageClassifier, ReplayClassifier};
use super::super::failure;
use super::super::message::Message;
use super::super::run::{KeptReason, MessageDecision, RunFence, millis};
use super::super::selection::schedule::{MessageSchedule, recoveries};
use super::super::selection::{CompiledSelection, SelectionAnswer};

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

impl RecoveryCount {
    /// Counts a message. One that can't be published again is given up.
    pub fn add(&mut self, mut message: Message, classifier: &mut ReplayClassifier, now: u64) {
        classifier.prepare(&mut message);
        self.depth += 1;
        match schedule_or_exclude(&message, classifier.selection(), now) {
            MessageSchedule::Due | MessageSchedule::Quarantine => {
                match classifier.classify(message, RunFence { count: 0, time: now }) {
                    MessageDecision::Leave(KeptReason::Unmovable | KeptReason::Incompatible) => {
                        self.given_up += 1
                    }
                    _ => self.due += 1,
                }
            }
            MessageSchedule::Later(time) => self.next_due = Some(self.next_due.unwrap_or(time).min(time)),
            MessageSchedule::GivenUp => self.given_up += 1,
            MessageSchedule::Excluded => {}
        }
    }
}

/// The schedule of any message, including one that is not selected yet or not any more.
fn schedule_or_exclude(message: &Message, selection: &CompiledSelection, now: u64) -> MessageSchedule {
    let criteria = selection.criteria();
    let old_enough = criteria.older_than.zip(failure::time(message));
    let old_enough =
        old_enough.map(|(age, failed)| failed.saturating_mul(1_000).saturating_add(millis(age) + 1));
    let time = old_enough.unwrap_or(now).max(now);
    match (&criteria.recovery, selection.answer(message, RunFence { count: 0, time })) {
        (Some(schedule), SelectionAnswer::Yes) => match schedule.of(message, criteria, time) {
            MessageSchedule::Due | MessageSchedule::Quarantine if time > now => MessageSchedule::Later(time),
            schedule => schedule,
        },
        _ if recoveries(message) > 0 => MessageSchedule::GivenUp,
        _ => MessageSchedule::Excluded,
    }
}
