//! The kinds of messages in the model.

use redrive_replay::engine::MessageAction;
use redrive_replay::settings::KeptReason;

use super::model::LATER;

/// Assigns each message a kind by its id. Each field means "one in N messages", and 0 means none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kinds {
    /// Not selected.
    pub(crate) unselected: u32,
    /// Deleted.
    pub(crate) discarded: u32,
    /// Moved to the quarantine queue.
    pub(crate) over_limit: u32,
    /// Routed to no queue.
    pub(crate) unroutable: u32,
}

fn one_in(id: u32, many: u32, rest: u32) -> bool {
    many > 0 && id % many == rest % many
}

impl Kinds {
    pub(crate) fn decision(&self, id: u32) -> MessageAction {
        if id >= LATER && id.is_multiple_of(2) {
            // The other later messages were published directly to the queue, and have no failure time.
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
