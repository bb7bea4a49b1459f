//! Released methods that were replaced.

use std::collections::BTreeMap;

use crate::changes::ChangeAuthors;
use crate::consumers::{ConsumerHistory, ConsumerMistake, ConsumerVerdict};

#[doc(hidden)]
impl ConsumerHistory {
    #[deprecated(note = "use `verdicts`")]
    pub fn mistakes(&self) -> BTreeMap<String, ConsumerMistake> {
        let mistake = |(queue, verdict)| match verdict {
            ConsumerVerdict::Mistake(mistake) => Some((queue, mistake)),
            ConsumerVerdict::Unknown(_) => None,
        };
        self.verdicts().into_iter().filter_map(mistake).collect()
    }
}

#[doc(hidden)]
impl ChangeAuthors {
    /// The user who last wrote a policy whose quoted name occurs in `text`.
    #[deprecated(note = "use `of`")]
    #[must_use]
    pub fn of_policy_in(&self, text: &str) -> Option<String> {
        let is_named = |name: &str| text.contains(&format!("policy {name:?}"));
        self.of_any(|object| object.strip_prefix("policy ").is_some_and(is_named))
    }
}
