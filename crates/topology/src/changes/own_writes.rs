//! Tracks Redrive's own writes, to recognize their events.

use std::collections::HashMap;
use std::time::Duration;

use super::{BrokerChange, hash};
use crate::model::Destination;

/// The longest time between a write and its event. A write without an event by then changed nothing, and must not
/// hide another user's change any longer.
const LATEST: Duration = Duration::from_secs(30);

/// Redrive's own changes whose events are still expected, each as often as it was written.
///
/// Times come from any monotonic clock.
#[derive(Clone, Debug, Default)]
pub struct OwnWrites {
    written: HashMap<u64, ExpectedChange>,
    /// Objects that Redrive deleted. Their bindings are deleted with them, and reported one by one.
    deleted: HashMap<u64, Duration>,
    /// When expired entries were last removed.
    cleared: Duration,
}

#[derive(Clone, Copy, Debug)]
struct ExpectedChange {
    times: u32,
    until: Duration,
}

impl OwnWrites {
    /// Records a change before it is written.
    pub fn expect(&mut self, change: &BrokerChange, now: Duration) {
        if now >= self.cleared + LATEST {
            self.cleared = now;
            self.written.retain(|_, written| written.until > now);
            self.deleted.retain(|_, until| *until > now);
        }
        let until = now + LATEST;
        if let BrokerChange::Deleted(object) = change {
            self.deleted.insert(hash(object), until);
        }
        let written = self.written.entry(change.hash()).or_insert(ExpectedChange { times: 0, until });
        *written = ExpectedChange { times: written.times + 1, until };
    }

    /// Whether Redrive made this change. Each write matches once.
    pub fn is_own(&mut self, change: &BrokerChange, now: Duration) -> bool {
        let key = change.hash();
        if let Some(written) = self.written.get_mut(&key).filter(|written| written.until > now) {
            written.times -= 1;
            if written.times == 0 {
                self.written.remove(&key);
            }
            return true;
        }
        let BrokerChange::Unbound(binding) = change else { return false };
        let ends = [&binding.destination, &Destination::Exchange(binding.source.clone())];
        ends.into_iter().any(|end| self.deleted.get(&hash(end)).is_some_and(|until| *until > now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change_list::Step;
    use crate::model::{Args, Binding, Exchange};

    fn binding(source: &str, queue: &str) -> Binding {
        Binding {
            source: source.to_owned(),
            destination: Destination::Queue(queue.to_owned()),
            routing_key: "k".to_owned(),
            arguments: Args::new(),
        }
    }

    fn at(second: u64) -> Duration {
        Duration::from_secs(second)
    }

    #[test]
    fn own_write_matches_exactly_one_event() {
        let mut own = OwnWrites::default();
        let rule = |key: &str| {
            let arguments = Args::from([(key.to_owned(), true.into())]);
            Binding { arguments, ..binding("chain", "q") }
        };
        own.expect(&BrokerChange::of(&Step::Bind(rule("a"))), at(1));
        own.expect(&BrokerChange::of(&Step::Bind(rule("b"))), at(1));
        assert!(own.is_own(&BrokerChange::Bound(rule("a")), at(2)));
        assert!(!own.is_own(&BrokerChange::Unbound(rule("a")), at(2)), "nobody of us unbinds it");
        assert!(own.is_own(&BrokerChange::Bound(rule("b")), at(2)));
        assert!(!own.is_own(&BrokerChange::Bound(rule("a")), at(2)), "the third is not ours");
    }

    #[test]
    fn policy_change_right_after_an_own_write_is_foreign() {
        let mut own = OwnWrites::default();
        own.expect(&BrokerChange::of(&Step::ClearPolicy("p".to_owned())), at(1));
        assert!(!own.is_own(&BrokerChange::PolicySet("p".to_owned()), at(1)));
        assert!(own.is_own(&BrokerChange::PolicyCleared("p".to_owned()), at(1)));
        assert!(!own.is_own(&BrokerChange::PolicyCleared("p".to_owned()), at(1)));
    }

    #[test]
    fn own_deletion_covers_the_events_of_its_bindings() {
        let mut own = OwnWrites::default();
        own.expect(&BrokerChange::of(&Step::DeleteQueue("q".to_owned())), at(1));
        own.expect(&BrokerChange::of(&Step::DeleteExchange("e".to_owned())), at(1));
        assert!(own.is_own(&BrokerChange::Deleted(Destination::Queue("q".to_owned())), at(2)));
        for told in [binding("any", "q"), binding("other", "q"), binding("e", "any")] {
            assert!(own.is_own(&BrokerChange::Unbound(told), at(2)));
        }
        assert!(!own.is_own(&BrokerChange::Unbound(binding("q", "e")), at(2)), "a queue is no exchange");
        assert!(!own.is_own(&BrokerChange::Unbound(binding("any", "q")), at(2) + LATEST));
    }

    #[test]
    fn own_write_without_an_event_expires() {
        let mut own = OwnWrites::default();
        let exchange = |name: &str| Exchange {
            name: name.to_owned(),
            kind: "fanout".to_owned(),
            internal: true,
            arguments: Args::new(),
        };
        let create = |name: &str| Step::CreateExchange { exchange: exchange(name), marker: None };
        own.expect(&BrokerChange::of(&create("there-already")), at(1));
        let told = BrokerChange::Declared(Destination::Exchange("there-already".to_owned()));
        assert!(!own.is_own(&told, at(1) + LATEST));
        own.expect(&BrokerChange::of(&create("new")), at(1) + LATEST);
        assert_eq!(own.written.len(), 1, "only what may still be told takes memory");
    }
}
