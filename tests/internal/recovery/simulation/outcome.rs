//! The measures of one run, in seconds and messages.

use std::fmt;

use redrive_resources::{BreakerState, RecoveryStatus};

use super::operator::OperatorLog;
use super::service::LedgerEntry;

#[derive(Default)]
pub(super) struct Outcome {
    /// Those of all pipelines.
    pub messages: Vec<LedgerEntry>,
    /// That of the last pipeline.
    pub log: OperatorLog,
    pub collapses: u64,
    pub outage_end: u64,
}

impl Outcome {
    fn good(&self) -> impl Iterator<Item = &LedgerEntry> {
        self.messages.iter().filter(|message| !message.is_poison)
    }

    /// From the end of the outage until all earlier good messages are handled. `u64::MAX` if one is left.
    pub(super) fn recovery_time(&self) -> u64 {
        let earlier = self.good().filter(|message| message.published < self.outage_end);
        let times = earlier
            .map(|message| message.handled.map_or(u64::MAX, |time| time.saturating_sub(self.outage_end)));
        times.max().unwrap_or_default()
    }

    /// The good dead letters that are not handled at the end.
    pub(super) fn unhandled(&self) -> usize {
        self.good().filter(|message| message.was_dead && message.handled.is_none()).count()
    }

    pub(super) fn failed_calls(&self) -> u64 {
        self.good().map(|message| message.failed_calls).sum()
    }

    /// The good messages from after the last outage that have failed at least once.
    pub(super) fn harmed(&self) -> usize {
        self.good().filter(|message| message.published >= self.outage_end && message.failed_calls > 0).count()
    }

    pub(super) fn longest_live_wait(&self) -> u64 {
        let later = self.good().filter(|message| message.published > self.outage_end);
        later.filter_map(|message| Some(message.first_call? - message.published)).max().unwrap_or_default()
    }

    pub(super) fn moved_into_outage(&self) -> u64 {
        self.messages
            .iter()
            .flat_map(|message| &message.replays)
            .filter(|time| **time < self.outage_end)
            .count() as u64
    }

    pub(super) fn failed_replays(&self) -> usize {
        self.messages
            .iter()
            .map(|message| message.replays.len().saturating_sub(message.handled.is_some().into()))
            .sum()
    }

    pub(super) fn most_replays(&self) -> usize {
        self.messages.iter().map(|message| message.replays.len()).max().unwrap_or_default()
    }

    pub(super) fn status(&self) -> &RecoveryStatus {
        &self.log.statuses.last().unwrap().1
    }

    pub(super) fn has_shown(&self, reason: &str) -> bool {
        self.log.statuses.iter().any(|(_, status)| status.reason == reason)
    }

    pub(super) fn given_up(&self) -> Vec<(&str, i64)> {
        self.status().given_up_because.iter().map(|entry| (entry.reason.as_str(), entry.count)).collect()
    }

    /// The seconds at which the circuit breaker has opened and closed.
    pub(super) fn switches(&self) -> Vec<u64> {
        let is_open = |status: &RecoveryStatus| {
            status.circuit_breaker.iter().any(|one| one.state == BreakerState::Open)
        };
        self.log
            .statuses
            .windows(2)
            .filter(|pair| is_open(&pair[0].1) != is_open(&pair[1].1))
            .map(|pair| pair[1].0)
            .collect()
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Outcome")
            .field("time", &self.recovery_time())
            .field("unhandled", &self.unhandled())
            .field("failed_calls", &self.failed_calls())
            .field("harmed", &self.harmed())
            .field("into_outage", &self.moved_into_outage())
            .field("failed_replays", &self.failed_replays())
            .field("most_replays", &self.most_replays())
            .field("replays", &self.log.replays)
            .field("among_successes", &self.log.replays_among_successes)
            .field("live_wait", &self.longest_live_wait())
            .field("collapses", &self.collapses)
            .field("limit", &self.status().rate_limit)
            .field("overload", &self.status().overload.as_ref().map(|overload| overload.rate))
            .field("switches", &self.switches())
            .field("given_up", &self.given_up())
            .finish()
    }
}
