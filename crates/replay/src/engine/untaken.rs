//! Confirmed messages in a target that drops them when they expire.
//!
//! No pace protects a waiting message from a consumer that stops, or from slower jobs in front of it. Its original
//! therefore stays in the replayed queue until the message is known to have left the target before it could expire.

use std::collections::BTreeMap;
use std::time::Duration;

use super::event::Tag;
use crate::exits::ExpiringTarget;

#[derive(Clone, Copy, Debug)]
pub(super) struct UntakenMessage {
    pub(super) tag: Tag,
    pub(super) published: Duration,
    pub(super) confirmed: Duration,
}

#[derive(Debug, Default)]
struct WatchedQueue {
    target: ExpiringTarget,
    /// The messages that were confirmed before this time have left the queue.
    left_before: Duration,
}

#[derive(Debug, Default)]
pub(super) struct UntakenMessages {
    messages: Vec<UntakenMessage>,
    queues: BTreeMap<String, WatchedQueue>,
}

/// The messages that may have expired.
pub(super) struct OverdueMessages {
    pub(super) tags: Vec<Tag>,
    pub(super) why: String,
}

impl UntakenMessages {
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Whether a confirmed message must wait here.
    pub(super) fn can_expire(&self) -> bool {
        !self.queues.is_empty()
    }

    pub(super) fn push(&mut self, message: UntakenMessage) {
        self.messages.push(message);
    }

    /// Call it before [`Self::observe`], because an expiry empties a queue as a consumer does.
    pub(super) fn remove_overdue(&mut self, now: Duration) -> Option<OverdueMessages> {
        let mut tags = Vec::new();
        let mut why = None;
        for WatchedQueue { target, left_before } in self.queues.values() {
            let is_overdue = |message: &mut UntakenMessage| {
                message.confirmed >= *left_before && message.published + target.ttl <= now
            };
            for message in self.messages.extract_if(.., is_overdue) {
                tags.push(message.tag);
                why = Some(&target.stop_reason);
            }
        }
        Some(OverdueMessages { tags, why: why?.clone() })
    }

    /// `requested` is when the check began. Only a check that `is_complete` shows that a queue has lost its TTL.
    pub(super) fn observe(&mut self, targets: &[ExpiringTarget], is_complete: bool, requested: Duration) {
        if is_complete {
            self.queues.retain(|name, _| targets.iter().any(|target| target.queue == *name));
        }
        for target in targets {
            let watched = self.queues.entry(target.queue.clone()).or_default();
            watched.target = target.clone();
            if let Some(wait) = target.longest_wait {
                watched.left_before = watched.left_before.max(requested.saturating_sub(wait));
            }
        }
    }

    pub(super) fn remove_taken(&mut self) -> impl Iterator<Item = Tag> {
        let left_before = self.queues.values().map(|queue| queue.left_before).min().unwrap_or(Duration::MAX);
        self.messages
            .extract_if(.., move |message| message.confirmed < left_before)
            .map(|message| message.tag)
    }

    pub(super) fn remove_all(&mut self) -> Vec<Tag> {
        self.messages.drain(..).map(|message| message.tag).collect()
    }
}
