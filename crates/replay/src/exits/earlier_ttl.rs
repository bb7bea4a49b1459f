//! The TTL of messages that were in the target before its TTL was raised or removed.
//!
//! RabbitMQ fixes the expiry of a message when it arrives. The earlier rule therefore stays in force, and nothing more
//! moves, until the run has settled all originals that it keeps.

use std::collections::BTreeMap;
use std::time::Duration;

use super::dead_letters::{DeadLetterEnd, DeadLetterFollower, DeadLetterReason};
use super::missing_route::route_remedy;
use super::outgoing::OutgoingMessages;
use super::pace::{PaceRule, describe_time};
use super::vhost::VhostState;
use super::{ExitEffect, ExitQuery, MIN_RETENTION, TargetExit, TargetExits};

/// The exit with the shortest TTL under which copies may wait, for each queue that drops them.
#[derive(Debug, Default)]
pub(super) struct EarlierTtls {
    exits: BTreeMap<String, (Duration, TargetExit)>,
    /// Whether a check has stopped the run's publishes. Only the next check knows all of its copies.
    has_stopped_run: bool,
}

impl EarlierTtls {
    /// Remembers the rules that a new read of the vhost has relaxed.
    pub(super) fn record_change(&mut self, before: &TargetExits, after: &TargetExits) {
        for exit in &before.exits {
            let Some(ttl) = dropping_ttl(exit).filter(|ttl| *ttl < MIN_RETENTION) else { continue };
            let current = after.exits.iter().filter(|other| other.queue == exit.queue).find_map(dropping_ttl);
            if current.is_none_or(|current| current > ttl) {
                self.exits.insert(exit.queue.clone(), (ttl, exit.clone()));
            }
        }
    }

    /// Puts the earlier rules in place of the current ones. A route for expired messages applies to waiting ones too,
    /// and so ends a rule.
    pub(super) fn apply(
        &mut self,
        listed: &mut TargetExits,
        vhost: &VhostState,
        query: &ExitQuery,
        messages: &OutgoingMessages,
    ) {
        self.exits.retain(|queue, _| drops_expired(vhost, query, messages, queue));
        for (queue, (ttl, earlier)) in &self.exits {
            let current = |exit: &TargetExit| dropping_ttl(exit).filter(|_| exit.queue == *queue);
            if listed.exits.iter().find_map(current).is_none_or(|current| current > *ttl) {
                listed.exits.retain(|exit| current(exit).is_none());
                let repair = vhost.queue(queue).map(|queue| route_remedy(vhost, &queue)).unwrap_or_default();
                listed.exits.push(TargetExit { repair, ..earlier.clone() });
            }
        }
    }

    /// Forgets all rules once the run keeps no originals. Returns whether it has done that.
    pub(super) fn forget_if_settled(&mut self, keeps_originals: bool) -> bool {
        let is_settled = self.has_stopped_run && !keeps_originals;
        if is_settled {
            self.exits.clear();
        }
        self.has_stopped_run = !self.exits.is_empty();
        is_settled
    }

    /// Why no message may move.
    pub(super) fn describe_wait(&self) -> Option<String> {
        let (queue, (ttl, _)) = self.exits.first_key_value()?;
        Some(format!(
            "the messages that wait in {queue:?} keep their earlier TTL of {}: wait for the consumers to finish them",
            describe_time(*ttl)
        ))
    }
}

pub(super) fn dropping_ttl(exit: &TargetExit) -> Option<Duration> {
    match exit.effect {
        ExitEffect::NeedsPace(PaceRule::Expiring { ttl, .. }) => Some(ttl),
        _ => None,
    }
}

fn drops_expired(vhost: &VhostState, query: &ExitQuery, messages: &OutgoingMessages, name: &str) -> bool {
    let Some(queue) = vhost.queue(name) else { return false };
    let path = DeadLetterFollower::new(vhost, query, DeadLetterReason::Expired).follow_all(&queue, messages);
    path.is_none_or(|path| matches!(path.end, DeadLetterEnd::Dropped { .. }))
}
