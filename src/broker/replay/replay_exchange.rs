//! The exchange through which messages keep their routing key. The operator may have to repair it while a replay
//! runs: messages then go straight to the queue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use lapin::types::ShortString;

use crate::broker::convert;
use crate::replay::run::ReplayTarget;

/// Shared by all connections of a run.
#[derive(Clone, Debug)]
pub(super) struct ReplayExchange {
    name: ShortString,
    queue: ShortString,
    is_gone: Arc<AtomicBool>,
}

impl ReplayExchange {
    /// Nothing for a run that publishes elsewhere.
    pub(super) fn new(name: Option<String>, target: &ReplayTarget) -> Option<Self> {
        let ReplayTarget::Queue(queue) = target else { return None };
        let (name, queue) = (convert::short(name?).ok()?, convert::short(queue.clone()).ok()?);
        Some(Self { name, queue, is_gone: Arc::default() })
    }

    /// Whether messages for this exchange go through it.
    pub(super) fn carries(&self, exchange: &ShortString) -> bool {
        *exchange == self.name && !self.is_gone.load(Ordering::Relaxed)
    }

    /// Exchange and routing key for a message addressed to this exchange, if it has to bypass it.
    pub(super) fn detour(&self, exchange: &ShortString) -> Option<(ShortString, ShortString)> {
        let is_past = *exchange == self.name && self.is_gone.load(Ordering::Relaxed);
        is_past.then(|| (ShortString::default(), self.queue.clone()))
    }

    /// Leads all that follows past it.
    pub(super) fn give_up(&self) {
        if !self.is_gone.swap(true, Ordering::Relaxed) {
            tracing::warn!(exchange = %self.name, "the replay exchange is missing or unbound: messages get the queue's name as routing key");
        }
    }

    /// Whether the broker's refusal is about it.
    pub(super) fn is_refused(&self, reason: &str) -> bool {
        reason.contains(self.name.as_str())
    }
}
