//! When recovery replays one message. That depends only on the message's headers, so it needs no other storage.
//!
//! Times are milliseconds since 1970.

use std::time::Duration;

use super::super::cause::Cause;
use super::super::failure::{self, Failure};
use super::super::message::{HeaderValue, Message};
use super::super::rewrite::header;
use super::super::run::millis;
use super::Criteria;

/// A message is poison if so many replays, including its last one, have failed with one cause while other messages
/// succeeded.
pub const POISON_REPLAYS: u64 = 3;

/// Without an age in the selection, a message that failed longer ago is not replayed for a first time.
pub const MAX_AGE: Duration = Duration::from_secs(48 * 3_600);

/// The rule of an automatic replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoverySchedule {
    /// The least time after the first replay of a message, after the second, and so on.
    pub delays: Vec<Duration>,
    /// Whether consumers succeed with other messages.
    pub others_succeed: bool,
    /// Whether poison moves to a quarantine queue.
    pub has_quarantine: bool,
}

/// Messages that recovery gives up by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryScope {
    /// Messages without a time.
    pub includes_unknown_age: bool,
    /// Messages that exceeded the delivery limit. That suggests crashed consumers, unless the limit counts retries.
    pub includes_delivery_limit: bool,
}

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

impl RecoverySchedule {
    /// The schedule of a message that `criteria` select.
    #[must_use]
    pub fn of(&self, message: &Message, criteria: &Criteria, now: u64) -> MessageSchedule {
        let property = |name| message.properties.header(name);
        let reason = Failure::of(message, &criteria.queues).reason;
        let has_not_failed =
            criteria.reasons.is_empty() && matches!(reason.as_deref(), Some("expired" | "maxlen"));
        let replays = recoveries(message);
        if has_not_failed || property("x-opt-redrive").and_then(HeaderValue::as_text) == Some("dead") {
            return MessageSchedule::Excluded;
        }
        if repeats(message, || Cause::of(message, &criteria.queues).id()) >= POISON_REPLAYS {
            return if self.has_quarantine { MessageSchedule::Quarantine } else { MessageSchedule::GivenUp };
        }
        let is_too_old = |failed: u64| (now / 1_000).saturating_sub(failed) > MAX_AGE.as_secs();
        let RecoveryScope { includes_unknown_age, includes_delivery_limit } = criteria.recovery_scope;
        let may_be_too_old = || failure::time(message).map_or(!includes_unknown_age, is_too_old);
        let may_crash = reason.as_deref() == Some("delivery_limit")
            && criteria.reasons.is_empty()
            && !includes_delivery_limit;
        if may_crash || (replays == 0 && !criteria.selects_by_time() && may_be_too_old()) {
            return MessageSchedule::GivenUp;
        }
        // After a user's replay a message waits for the first delay.
        let delay = usize::try_from(replays.saturating_sub(1)).ok().and_then(|index| self.delays.get(index));
        let Some(delay) = delay else { return MessageSchedule::GivenUp };
        let replayed = property(header::AT).and_then(HeaderValue::as_count);
        match replayed.map(|time| time.saturating_add(millis(*delay))) {
            Some(due) if due > now => MessageSchedule::Later(due),
            _ => MessageSchedule::Due,
        }
    }

    /// Counts a replay in the headers of the message.
    pub fn record_replay(&self, message: &mut Message, criteria: &Criteria) {
        let cause = Cause::of(message, &criteria.queues).id();
        let repeats = repeats(message, || cause.clone()).saturating_add(self.others_succeed.into());
        // Before the last delay, an outage of one tenant or an overload looks the same as poison.
        let is_last = recoveries(message) >= self.delays.len() as u64;
        let repeats = if is_last { repeats } else { repeats.min(POISON_REPLAYS - 1) };
        let count = i64::try_from(recoveries(message).saturating_add(1)).unwrap_or(i64::MAX);
        message.properties.headers.get_or_insert_default().extend([
            (header::RECOVERIES.to_owned(), HeaderValue::I64(count)),
            (header::SAME_CAUSE.to_owned(), HeaderValue::from(format!("{cause}/{repeats}").as_str())),
        ]);
    }
}

/// How often recovery has replayed a message.
#[must_use]
pub fn recoveries(message: &Message) -> u64 {
    message.properties.header(header::RECOVERIES).and_then(HeaderValue::as_count).unwrap_or_default()
}

/// The replays that have failed with the message's current cause while other messages succeeded.
fn repeats(message: &Message, cause: impl FnOnce() -> String) -> u64 {
    let recorded =
        message.properties.header(header::SAME_CAUSE).and_then(|value| value.as_text()?.split_once('/'));
    recorded.filter(|(id, _)| *id == cause()).and_then(|(_, count)| count.parse().ok()).unwrap_or_default()
}
