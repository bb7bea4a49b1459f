//! The messages to which an exact plan restricts the classifier.

use std::collections::BTreeSet;

use redrive_replay::engine::MessageAction;
use redrive_replay::settings::KeptReason;

use super::kinds::Kinds;

#[derive(Default)]
pub(crate) struct Scope {
    /// The messages of an exact plan.
    pub(crate) planned: Option<BTreeSet<u32>>,
}

impl Scope {
    pub(crate) fn decision(&self, kinds: Kinds, id: u32) -> MessageAction {
        let is_planned = self.planned.as_ref().is_none_or(|planned| planned.contains(&id));
        match kinds.decision(id) {
            left @ MessageAction::Leave { .. } => left,
            selected if is_planned => selected,
            _ => MessageAction::Leave { why: KeptReason::NotSelected, name: None },
        }
    }
}
