//! What the messages of the model are like.

use redrive::replay::engine::MessageAction;
use redrive::replay::run::KeptReason;

use super::model::LATER;

/// What a message is like, by its id.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kinds {
    /// One in so many is not selected.
    pub(crate) unselected: u32,
    /// One in so many is deleted.
    pub(crate) discarded: u32,
    /// One in so many goes to the quarantine.
    pub(crate) over_limit: u32,
    /// One in so many finds no queue.
    pub(crate) unroutable: u32,
}

fn one_in(id: u32, many: u32, rest: u32) -> bool {
    many > 0 && id % many == rest % many
}

impl Kinds {
    pub(crate) fn decision(&self, id: u32) -> MessageAction {
        if id >= LATER && id.is_multiple_of(2) {
            // The other later ones were published to the queue, and have no time.
            MessageAction::Leave { why: KeptReason::BehindFence, name: None }
        } else if self.is_unselected(id) {
            MessageAction::Leave { why: KeptReason::NotSelected, name: None }
        } else if one_in(id, self.discarded, 2) {
            MessageAction::Discard
        } else {
            MessageAction::Publish { over_limit: one_in(id, self.over_limit, 3) }
        }
    }

    pub(crate) fn is_unselected(&self, id: u32) -> bool {
        one_in(id, self.unselected, 1)
    }

    pub(crate) fn is_unroutable(&self, id: u32) -> bool {
        one_in(id, self.unroutable, 4)
    }
}
