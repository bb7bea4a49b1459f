//! The released functions of recovery. They know nothing of skipped retries, undated messages and held messages.

use crate::framework::FrameworkTable;
use crate::message::Message;
use crate::recovery::count::{DeadLetterCensus, RecoveryCount};
use crate::released::selection::ReplayClassifier;
use crate::selection::Criteria;
use crate::selection::attempts::{AttemptRule, MessageAttempts, MessageSchedule, NextAttempt};
use crate::selection::schedule::{MessageScheduler, RecoveryContext, RecoverySchedule};
use crate::settings::thresholds::EARLY_REPEATS;

/// The maximum number of excused returns of a message that has had all its retries.
pub const MAX_EXCUSED: u64 = EARLY_REPEATS;

#[doc(hidden)]
impl MessageAttempts {
    #[deprecated = "ignores the retries that the circuit breaker has skipped"]
    pub fn schedule(&self, rule: AttemptRule<'_>) -> MessageSchedule {
        NextAttempt { past: *self, skipped_retries: 0, rule }.schedule()
    }

    #[deprecated = "ignores the retries that the circuit breaker has skipped"]
    pub fn is_suspect(&self, rule: AttemptRule<'_>) -> bool {
        NextAttempt { past: *self, skipped_retries: 0, rule }.is_early()
    }

    #[deprecated = "ignores the retries that the circuit breaker has skipped"]
    pub fn after_replay(&self, rule: AttemptRule<'_>) -> Self {
        NextAttempt { past: *self, skipped_retries: 0, rule }.to_record()
    }
}

#[doc(hidden)]
impl RecoverySchedule {
    #[deprecated = "does not know which undated messages are new"]
    pub fn of(&self, message: &Message, criteria: &Criteria, now: u64) -> MessageSchedule {
        let scheduler = MessageScheduler {
            rule: self,
            frameworks: FrameworkTable::BUILT_IN,
            criteria,
            context: &RecoveryContext::default(),
            now,
        };
        scheduler.schedule(message).unwrap_or(MessageSchedule::GivenUp)
    }

    #[deprecated = "the classifier counts each replay"]
    pub fn record_replay(&self, message: &mut Message, criteria: &Criteria) {
        MessageScheduler {
            rule: self,
            frameworks: FrameworkTable::BUILT_IN,
            criteria,
            context: &RecoveryContext::default(),
            now: 0,
        }
        .record_replay(message);
    }
}

#[doc(hidden)]
impl RecoveryCount {
    #[deprecated = "does not count the reasons for giving up"]
    pub fn add(&mut self, message: Message, classifier: &mut ReplayClassifier, now: u64) {
        let mut census = DeadLetterCensus { count: *self, ..DeadLetterCensus::default() };
        census.add(message, false, None, &mut classifier.inner, now);
        *self = census.count;
    }
}
