//! When recovery replays one message. That depends on the message's headers, unless its consumer drops them.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::header_types::read_integer;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::time::{from_epoch_millis, to_epoch_seconds};

use super::attempts::{AttemptRule, MessageAttempts, NextAttempt};
pub use super::attempts::{MessageSchedule, POISON_REPLAYS};
use super::{Criteria, rollout_repeats};
use crate::return_key::ReturnKey;
pub use crate::settings::thresholds::MAX_AGE;

/// The attempts of replayed messages, for those that return without their headers.
pub type AttemptsByKey = HashMap<ReturnKey, MessageAttempts>;

/// The rule of an automatic replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoverySchedule {
    /// The minimum delay after the first replay of a message, after the second, and so on.
    pub delays: Vec<Duration>,
    /// Whether consumers succeed with other messages.
    pub others_succeed: bool,
    /// Whether poison moves to a quarantine queue.
    pub has_quarantine: bool,
}

/// Messages that an automatic replay moves only on request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryScope {
    /// Messages without a time.
    pub includes_unknown_age: bool,
    /// Messages that exceeded the delivery limit. That suggests crashed consumers, unless the limit counts retries.
    pub includes_delivery_limit: bool,
    /// Early repeats. A last attempt is repeated only if it was at this time or later.
    pub excused_since: Option<Timestamp>,
    /// The other messages of a cause whose tests fail.
    pub searches_all: bool,
    /// The successes just before the replay. They permit its first early repeats.
    pub recent_successes: u64,
}

/// What recovery knows about a pipeline, beyond its rule and the headers of its dead letters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryContext {
    /// The retries that the circuit breaker can skip.
    pub skippable_retries: u64,
    /// The rate limit that follows from the traffic.
    pub default_limit: Option<u32>,
    /// Whether an earlier replay has overloaded the dependency.
    pub follows_overload: bool,
    /// The end of a rollout that recovery has not tested yet.
    pub after_rollout: Option<Timestamp>,
    /// The undated messages that were in the DLQ before recovery watched it, if they are known. All others are new.
    pub old_undated: Option<Arc<HashSet<Fingerprint>>>,
    pub remembered: Arc<AttemptsByKey>,
    /// When the queue's ledger began. Earlier records may have been replayed by other means. Without a time, recovery
    /// takes no record.
    pub ledger_start: Option<Timestamp>,
}

/// Why recovery does not replay a message any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GiveUpReason {
    NoAttemptLeft,
    Poison,
    TooOld,
    BeforeLedger,
    UnknownAge,
    DeliveryLimit,
    NotSelected,
    Unmovable,
    Incompatible,
    Outdated,
    PossiblyOutdated,
}

/// Applies the rule of an automatic replay to messages that its criteria select.
#[derive(Clone, Copy)]
pub struct MessageScheduler<'a> {
    pub rule: &'a RecoverySchedule,
    pub criteria: &'a Criteria,
    pub frameworks: &'a FrameworkTable,
    pub context: &'a RecoveryContext,
    pub now: Timestamp,
}

impl MessageScheduler<'_> {
    fn failure_context(&self) -> FailureContext<'_> {
        FailureContext { queues: &self.criteria.queues, frameworks: self.frameworks }
    }

    /// The schedule of a message, or why it is given up.
    pub fn schedule(&self, message: &Message) -> Result<MessageSchedule, GiveUpReason> {
        let criteria = self.criteria;
        // A selection that lists reasons asks for them.
        let reason =
            Failure::read(message, self.failure_context()).reason.filter(|_| criteria.reasons.is_empty());
        let has_not_failed = matches!(reason.as_deref(), Some("expired" | "maxlen"));
        let is_dead =
            message.properties.header("x-opt-redrive").and_then(HeaderValue::as_text) == Some("dead");
        if has_not_failed || is_dead || criteria.leaves_superseded(message) {
            return Ok(MessageSchedule::Excluded);
        }
        if self.precedes_ledger(message) {
            return Err(GiveUpReason::BeforeLedger);
        }
        let may_crash =
            reason.as_deref() == Some("delivery_limit") && !criteria.recovery_scope.includes_delivery_limit;
        match self.next_attempt(message).schedule() {
            _ if !may_crash && self.follows_rollout(message) => {
                self.check_age(message).map(|()| MessageSchedule::Due)
            }
            MessageSchedule::Quarantine if self.rule.has_quarantine => Ok(MessageSchedule::Quarantine),
            MessageSchedule::Quarantine => Err(GiveUpReason::Poison),
            MessageSchedule::GivenUp => Err(GiveUpReason::NoAttemptLeft),
            _ if may_crash => Err(GiveUpReason::DeliveryLimit),
            schedule => self.check_age(message).map(|()| schedule),
        }
    }

    /// Whether a message is due only because its consumer has a new release.
    fn follows_rollout(&self, message: &Message) -> bool {
        let Some(end) = self.context.after_rollout else { return false };
        let attempt = self.next_attempt(message);
        let is_due = |last| rollout_repeats::is_due(rollout_repeats::count(message), last, end);
        attempt.schedule() != MessageSchedule::Due && attempt.past.replayed_at.is_some_and(is_due)
    }

    fn precedes_ledger(&self, message: &Message) -> bool {
        let Some(timestamp) = message.origin.log_timestamp() else { return false };
        self.context.ledger_start.is_none_or(|start| timestamp < start.as_millisecond())
    }

    fn check_age(&self, message: &Message) -> Result<(), GiveUpReason> {
        if recoveries(message) > 0 || self.criteria.selects_by_time() {
            return Ok(());
        }
        let is_new = |old: &HashSet<_>| {
            is_undated(message, self.frameworks) && !old.contains(&Fingerprint::of(message))
        };
        match self.frameworks.failure_time(message) {
            Some(failed) if to_epoch_seconds(self.now).saturating_sub(failed) <= MAX_AGE.as_secs() => Ok(()),
            _ if self.context.old_undated.as_deref().is_some_and(is_new) => Ok(()),
            Some(_) => Err(GiveUpReason::TooOld),
            None if self.criteria.recovery_scope.includes_unknown_age => Ok(()),
            None => Err(GiveUpReason::UnknownAge),
        }
    }

    /// Counts a replay in the headers of the message.
    pub(crate) fn record_replay(&self, message: &mut Message) {
        if self.follows_rollout(message) {
            let count = HeaderValue::I64(rollout_repeats::count(message).cast_signed() + 1);
            message
                .properties
                .headers
                .get_or_insert_default()
                .insert(header::ROLLOUT_REPEATS.to_owned(), count);
            return;
        }
        let attempt = self.next_attempt(message);
        let next = attempt.to_record();
        let same_cause = format!("{}/{}", Cause::read(message, self.failure_context()).id(), next.repeats);
        let headers = message.properties.headers.get_or_insert_default();
        headers.insert(header::SAME_CAUSE.to_owned(), same_cause.as_str().into());
        let counts = [
            (header::RECOVERIES, next.recoveries),
            (header::EXCUSED, next.excused),
            (header::SKIPPED_RETRIES, attempt.skipped_retries),
        ];
        for (name, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
            headers.insert(name.to_owned(), HeaderValue::I64(i64::try_from(count).unwrap_or(i64::MAX)));
        }
    }

    fn remembered_attempts(&self, message: &Message) -> Option<MessageAttempts> {
        let remembered = &self.context.remembered;
        if remembered.is_empty() || has_replay_headers(message) {
            return None;
        }
        remembered.get(&ReturnKey::of(message)).copied()
    }

    pub fn next_attempt(&self, message: &Message) -> NextAttempt<'_> {
        let past =
            self.remembered_attempts(message).unwrap_or_else(|| attempts(message, self.failure_context()));
        let retries = self.context.skippable_retries;
        let skipped = match past.replayed_at {
            _ if retries == 0 => None,
            Some(_) => message.properties.header(header::SKIPPED_RETRIES).and_then(read_integer),
            None => self.failure_context().attempts(message).map(|made| (retries + 1).saturating_sub(made)),
        };
        let rule = AttemptRule {
            delays: &self.rule.delays,
            excused_since: self.criteria.recovery_scope.excused_since,
            others_succeed: self.rule.others_succeed,
            now: self.now,
        };
        NextAttempt { past, skipped_retries: skipped.unwrap_or_default().min(retries), rule }
    }
}

/// Whether nothing in a message shows when it has failed.
pub(crate) fn is_undated(message: &Message, frameworks: &FrameworkTable) -> bool {
    recoveries(message) == 0 && frameworks.recorded_time(message).is_none()
}

pub(crate) fn has_replay_headers(message: &Message) -> bool {
    message.properties.header(header::AT).is_some()
}

/// How often recovery has replayed a message.
#[must_use]
pub fn recoveries(message: &Message) -> u64 {
    message.properties.header(header::RECOVERIES).and_then(read_integer).unwrap_or_default()
}

fn attempts(message: &Message, context: FailureContext<'_>) -> MessageAttempts {
    let property = |name| message.properties.header(name);
    let same_cause = property(header::SAME_CAUSE).and_then(|value| value.as_text()?.split_once('/'));
    let same_cause = same_cause.filter(|(id, _)| *id == Cause::read(message, context).id());
    MessageAttempts {
        recoveries: recoveries(message),
        excused: property(header::EXCUSED).and_then(read_integer).unwrap_or_default(),
        repeats: same_cause.and_then(|(_, count)| count.parse().ok()).unwrap_or_default(),
        replayed_at: property(header::AT).and_then(read_integer).map(from_epoch_millis),
    }
}
