//! The messages to which an exact plan or a round restricts the classifier.

use std::collections::BTreeSet;

use redrive_replay::engine::MessageAction;
use redrive_replay::settings::KeptReason;

use super::kinds::Kinds;
use super::model::LATER;

/// The number of rounds of a run that has rounds.
pub(crate) const ROUNDS: u32 = 3;

#[derive(Default)]
pub(crate) struct Scope {
    /// The messages of an exact plan.
    pub(crate) planned: Option<BTreeSet<u32>>,
    /// Counts from 0. Each round adds messages, and the last one has all that were there at the start.
    pub(crate) round: Option<u32>,
}

impl Scope {
    pub(crate) fn decision(&self, kinds: Kinds, id: u32) -> MessageAction {
        let is_planned = self.planned.as_ref().is_none_or(|planned| planned.contains(&id));
        let is_in_round = self.round.is_none_or(|round| id < LATER && id % ROUNDS <= round);
        match kinds.decision(id) {
            left @ MessageAction::Leave { .. } => left,
            selected if is_planned && is_in_round => selected,
            _ => MessageAction::Leave { why: KeptReason::NotSelected, name: None },
        }
    }
}
