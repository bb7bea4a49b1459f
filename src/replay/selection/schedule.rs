//! When recovery replays one message. That depends only on the message's headers, so it needs no other storage.
//!
//! Times are milliseconds since 1970.

use std::time::Duration;

use super::super::cause::Cause;
use super::super::failure::{self, Failure};
use super::super::header_types::read_integer;
use super::super::message::{HeaderValue, Message};
use super::super::rewrite::header;
use super::Criteria;
use super::attempts::{AttemptRule, MessageAttempts};
pub use super::attempts::{MessageSchedule, POISON_REPLAYS};

/// Without an age in the selection, a message that failed longer ago gets no first replay.
pub const MAX_AGE: Duration = Duration::from_secs(48 * 3_600);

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
    /// Messages that have returned from a replay since this time, before their delay has passed.
    pub excused_since: Option<u64>,
    /// The other messages of a cause whose tests fail.
    pub searches_all: bool,
    /// The successes of recent replays. They raise the size limit for searching a failing cause without a reported
    /// error.
    pub recent_successes: u64,
}

impl RecoverySchedule {
    /// The schedule of a message that `criteria` select.
    #[must_use]
    pub fn of(&self, message: &Message, criteria: &Criteria, now: u64) -> MessageSchedule {
        let property = |name| message.properties.header(name);
        let reason = Failure::of(message, &criteria.queues).reason;
        let has_not_failed =
            criteria.reasons.is_empty() && matches!(reason.as_deref(), Some("expired" | "maxlen"));
        let replays = recoveries(message);
        let is_dead = property("x-opt-redrive").and_then(HeaderValue::as_text) == Some("dead");
        if has_not_failed || is_dead || criteria.leaves_superseded(message) {
            return MessageSchedule::Excluded;
        }
        let schedule = attempts(message, criteria).schedule(self.rule(criteria, now));
        if schedule == MessageSchedule::Quarantine {
            return if self.has_quarantine { schedule } else { MessageSchedule::GivenUp };
        }
        let is_too_old = |failed: u64| (now / 1_000).saturating_sub(failed) > MAX_AGE.as_secs();
        let RecoveryScope { includes_unknown_age, includes_delivery_limit, .. } = criteria.recovery_scope;
        let may_be_too_old = || failure::time(message).map_or(!includes_unknown_age, is_too_old);
        let may_crash = reason.as_deref() == Some("delivery_limit")
            && criteria.reasons.is_empty()
            && !includes_delivery_limit;
        if may_crash || (replays == 0 && !criteria.selects_by_time() && may_be_too_old()) {
            return MessageSchedule::GivenUp;
        }
        schedule
    }

    /// Counts a replay in the headers of the message.
    pub(crate) fn record_replay_at(&self, message: &mut Message, criteria: &Criteria, now: u64) {
        let next = attempts(message, criteria).after_replay(self.rule(criteria, now));
        let same_cause = format!("{}/{}", Cause::of(message, &criteria.queues).id(), next.repeats);
        let headers = message.properties.headers.get_or_insert_default();
        headers.insert(header::SAME_CAUSE.to_owned(), same_cause.as_str().into());
        for (name, count) in [(header::RECOVERIES, next.recoveries), (header::EXCUSED, next.excused)] {
            if count > 0 {
                headers.insert(name.to_owned(), HeaderValue::I64(i64::try_from(count).unwrap_or(i64::MAX)));
            }
        }
    }

    pub(crate) fn is_suspect(&self, message: &Message, criteria: &Criteria, now: u64) -> bool {
        attempts(message, criteria).is_suspect(self.rule(criteria, now))
    }

    fn rule(&self, criteria: &Criteria, now: u64) -> AttemptRule<'_> {
        let excused_since = criteria.recovery_scope.excused_since;
        AttemptRule { delays: &self.delays, excused_since, others_succeed: self.others_succeed, now }
    }
}

/// How often recovery has replayed a message.
#[must_use]
pub fn recoveries(message: &Message) -> u64 {
    message.properties.header(header::RECOVERIES).and_then(read_integer).unwrap_or_default()
}

fn attempts(message: &Message, criteria: &Criteria) -> MessageAttempts {
    let property = |name| message.properties.header(name);
    let same_cause = property(header::SAME_CAUSE).and_then(|value| value.as_text()?.split_once('/'));
    let same_cause = same_cause.filter(|(id, _)| *id == Cause::of(message, &criteria.queues).id());
    MessageAttempts {
        recoveries: recoveries(message),
        excused: property(header::EXCUSED).and_then(read_integer).unwrap_or_default(),
        repeats: same_cause.and_then(|(_, count)| count.parse().ok()).unwrap_or_default(),
        replayed_at: property(header::AT).and_then(read_integer),
    }
}
