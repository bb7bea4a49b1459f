//! The released members of `ChangeAuthors`.

use crate::changes::{self, BrokerEvent};

/// The users who last changed the objects of a vhost.
#[derive(Clone, Debug, Default)]
pub struct ChangeAuthors(changes::ChangeAuthors);

impl ChangeAuthors {
    /// Records the author of an event.
    pub fn record(&mut self, event: &BrokerEvent) {
        self.0.record(event);
    }

    /// The user who last changed an object.
    #[must_use]
    pub fn of(&self, object: &str) -> Option<String> {
        self.0.of(object)
    }

    /// Forgets all authors.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// The user who last wrote a policy whose quoted name occurs in `text`.
    #[deprecated(note = "use `of`")]
    #[must_use]
    pub fn of_policy_in(&self, text: &str) -> Option<String> {
        let is_named = |name: &str| text.contains(&format!("policy {name:?}"));
        self.0.of_any(|object| object.strip_prefix("policy ").is_some_and(is_named))
    }
}
