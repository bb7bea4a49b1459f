//! The exchange through which messages keep their routing key. If it breaks while a replay runs, messages go to the
//! queue through the default exchange.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use lapin::types::ShortString;
use redrive_replay::settings::ReplayTarget;

use crate::rabbitmq::convert;

/// Shared by all connections of a run.
#[derive(Clone, Debug)]
pub(crate) struct ReplayExchange {
    name: ShortString,
    queue: ShortString,
    is_gone: Arc<AtomicBool>,
}

impl ReplayExchange {
    /// `None` unless the target is a queue and the exchange has a name.
    pub(crate) fn new(name: Option<String>, target: &ReplayTarget) -> Option<Self> {
        let ReplayTarget::Queue(queue) = target else { return None };
        let name = convert::short(name?).ok()?;
        let queue = convert::short(queue.clone()).ok()?;
        Some(Self { name, queue, is_gone: Arc::default() })
    }

    /// Whether `exchange` is the replay exchange, and is not bypassed.
    pub(super) fn carries(&self, exchange: &str) -> bool {
        exchange == self.name.as_str() && !self.is_gone.load(Ordering::Relaxed)
    }

    /// The queue to which a message for `exchange` goes through the default exchange, if it has to bypass this one.
    pub(super) fn detour(&self, exchange: &str) -> Option<ShortString> {
        (exchange == self.name.as_str() && self.is_gone.load(Ordering::Relaxed)).then(|| self.queue.clone())
    }

    /// Bypasses the exchange for all later messages.
    pub(super) fn give_up(&self) {
        if !self.is_gone.swap(true, Ordering::Relaxed) {
            tracing::warn!(exchange = %self.name, "the replay exchange is missing or unbound: messages get the queue's name as routing key");
        }
    }

    /// Whether the broker's error text names this exchange.
    pub(super) fn is_refused(&self, reason: &str) -> bool {
        reason.contains(&format!("'{}'", self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_of_an_exchange_with_a_longer_name_is_not_its_own() {
        let target = ReplayTarget::Queue("orders".to_owned());
        let exchange = ReplayExchange::new(Some("orders.return.replay".to_owned()), &target).unwrap();

        assert!(exchange.is_refused("NOT_FOUND - no exchange 'orders.return.replay' in vhost '/'"));
        assert!(!exchange.is_refused("NOT_FOUND - no exchange 'big-orders.return.replay' in vhost '/'"));
    }
}
