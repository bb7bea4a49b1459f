//! Remembers which broker user changed an object, so that a drift finding can name the author.

use std::collections::HashMap;
use std::sync::Arc;

use super::{BrokerChange, BrokerEvent};
use crate::names::OWNER_EXCHANGE;

/// The maximum number of remembered objects. At this limit the older half is dropped.
const MOST: usize = 1_024;

/// The user who last changed each object, keyed by the object's name in findings.
///
/// The last user is the author of a finding only if every event was received. Call `clear` if events may have been
/// missed.
#[derive(Clone, Debug, Default)]
pub struct ChangeAuthors {
    last: HashMap<String, (Author, u64)>,
    changes: u64,
}

#[derive(Clone, Debug)]
struct Author {
    name: Arc<str>,
    is_creation: bool,
}

impl ChangeAuthors {
    /// Records the author of a change.
    pub fn record(&mut self, event: &BrokerEvent) {
        let Some(user) = &event.by else { return };
        // A binding that the same user has replaced by one with other arguments is still missing.
        let is_creation = matches!(event.change, BrokerChange::Declared(_) | BrokerChange::Bound(_))
            && self.of_missing(&event.change.to_string()).as_ref() != Some(user);
        let user = Author { name: user.as_str().into(), is_creation };
        // Findings name a lost ownership marker by its object, and many lost markers by the owner exchange.
        if let BrokerChange::Unbound(binding) = &event.change
            && binding.source == OWNER_EXCHANGE
        {
            self.put(binding.destination.to_string(), &user);
            self.put(format!("exchange {OWNER_EXCHANGE}"), &user);
        } else {
            self.put(event.change.to_string(), &user);
        }
    }

    fn put(&mut self, object: String, user: &Author) {
        if self.last.len() >= MOST && !self.last.contains_key(&object) {
            let middle = self.changes.saturating_sub(u64::try_from(MOST / 2).unwrap_or_default());
            self.last.retain(|_, (_, change)| *change > middle);
        }
        self.changes += 1;
        self.last.insert(object, (user.clone(), self.changes));
    }

    /// The user who last changed an object.
    #[must_use]
    pub fn of(&self, object: &str) -> Option<String> {
        self.find(object).map(|user| user.name.to_string())
    }

    /// The user who deleted an object. Ignores creations, because a read can show the deletion before its event
    /// arrives.
    pub fn of_missing(&self, object: &str) -> Option<String> {
        self.find(object).filter(|user| !user.is_creation).map(|user| user.name.to_string())
    }

    /// Forgets the author of an object that Redrive has written since.
    pub fn forget(&mut self, change: &BrokerChange) {
        self.last.remove(&change.to_string());
    }

    /// Also tries a binding's name without its trailing arguments, which events don't report.
    fn find(&self, object: &str) -> Option<&Author> {
        let ends = object.match_indices(" {").map(|(end, _)| end).filter(|_| object.starts_with("binding "));
        let names = std::iter::once(object.len()).chain(ends).map(|end| &object[..end]);
        names.filter_map(|name| self.last.get(name)).map(|(user, _)| user).next()
    }

    /// The user who last wrote a policy.
    pub fn of_policy(&self, name: &str) -> Option<String> {
        self.of(&BrokerChange::PolicySet(name.to_owned()).to_string())
    }

    /// Forgets all authors.
    pub fn clear(&mut self) {
        self.last = HashMap::new();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Args, Binding, Destination};

    fn event(change: BrokerChange, by: &str) -> BrokerEvent {
        BrokerEvent { vhost: "/".to_owned(), change, by: Some(by.to_owned()) }
    }

    fn deleted(queue: &str, by: &str) -> BrokerEvent {
        event(BrokerChange::Deleted(Destination::Queue(queue.to_owned())), by)
    }

    #[test]
    fn missing_object_is_attributed_neither_to_its_creator_nor_to_a_repaired_deletion() {
        let mut authors = ChangeAuthors::default();
        let declared = BrokerChange::Declared(Destination::Queue("q".to_owned()));
        authors.record(&event(declared.clone(), "first"));
        assert_eq!(authors.of_missing("queue q"), None);
        authors.record(&deleted("q", "second"));
        assert_eq!(authors.of_missing("queue q").as_deref(), Some("second"));
        authors.forget(&declared);
        assert_eq!(authors.of_missing("queue q"), None);
    }

    #[test]
    fn author_is_the_last_reported_user() {
        let mut authors = ChangeAuthors::default();
        authors.record(&deleted("q", "first"));
        authors.record(&event(BrokerChange::Declared(Destination::Queue("q".to_owned())), "second"));
        authors.record(&BrokerEvent { by: None, ..deleted("q", "") });
        assert_eq!(authors.of("queue q").as_deref(), Some("second"));
        assert_eq!(authors.of("exchange q"), None);
        authors.clear();
        assert_eq!(authors.of("queue q"), None);
    }

    #[test]
    fn author_is_found_by_binding_name_or_by_marked_object() {
        let mut authors = ChangeAuthors::default();
        let binding = Binding {
            source: "a".to_owned(),
            destination: Destination::Queue("q".to_owned()),
            routing_key: "k".to_owned(),
            arguments: Args::new(),
        };
        authors.record(&event(BrokerChange::Unbound(binding.clone()), "eve"));
        let rule =
            Binding { arguments: Args::from([("x-match".to_owned(), "all".into())]), ..binding.clone() };
        let object = format!("binding {rule}");
        assert_eq!(object, "binding a -> queue q key \"k\" {x-match: \"all\"}");
        assert_eq!(authors.of(&object).as_deref(), Some("eve"));
        assert_eq!(authors.of(&format!("binding {binding}")).as_deref(), Some("eve"));
        assert_eq!(authors.of("binding a -> queue q"), None);
        assert_eq!(authors.of("queue q"), None);
        authors.record(&event(
            BrokerChange::Unbound(Binding { source: OWNER_EXCHANGE.to_owned(), ..binding }),
            "bob",
        ));
        assert_eq!(authors.of("queue q").as_deref(), Some("bob"));
        assert_eq!(authors.of("exchange redrive.owner").as_deref(), Some("bob"));
    }

    #[test]
    fn policy_author_is_found_by_the_policy_name() {
        let mut authors = ChangeAuthors::default();
        authors.record(&event(BrokerChange::PolicySet("limits".to_owned()), "eve"));
        authors.record(&deleted("limits", "bob"));
        assert_eq!(authors.of_policy("limits").as_deref(), Some("eve"));
        assert_eq!(authors.of_policy("other"), None);
    }

    #[test]
    fn authors_are_bounded_and_the_newest_are_kept() {
        let mut authors = ChangeAuthors::default();
        for number in 0..10 * MOST {
            authors.record(&deleted(&number.to_string(), "eve"));
        }
        assert!(authors.last.len() <= MOST);
        assert!(authors.of(&format!("queue {}", 10 * MOST - 1)).is_some());
        assert!(authors.of(&format!("queue {}", 10 * MOST - MOST / 4)).is_some());
    }
}
