//! How many messages a consumer requests, and the memory that selected ones take.
//!
//! The broker counts a prefetch in messages, so that it can only follow the expected size. If larger messages arrive,
//! those that don't fit are held without their content, and the next pass reads them again with a smaller prefetch.

use std::collections::BTreeMap;

use super::Engine;
use super::event::{EngineCommand, Tag};

/// If nearly all messages are held, the prefetch grows by this part of them: each consumer takes a channel.
const GROWTH: u64 = 8;
/// It grows up to so many bytes, and so many messages.
const GROWN_BYTES: u64 = 4 << 20;
const GROWN_MESSAGES: u64 = 16_384;

/// The sizes of the messages whose content the driver keeps.
#[derive(Debug, Default)]
pub(super) struct MessageMemory {
    sizes: BTreeMap<Tag, u64>,
    total: u64,
}

impl MessageMemory {
    pub(super) fn free(&mut self, tag: Tag) {
        self.total -= self.sizes.remove(&tag).unwrap_or_default();
    }
}

impl Engine {
    /// Whether a selected message fits into memory. If not, the pass ends before it.
    pub(super) fn reserve_memory(&mut self, tag: Tag, bytes: u64) -> bool {
        let (memory, resources) = (&mut self.pass.memory, &mut self.limits.resources);
        let total = memory.total.saturating_add(bytes);
        if total > resources.bytes && !memory.sizes.is_empty() {
            resources.mean_size = total / (memory.sizes.len() as u64 + 1);
            (self.pass.limit, self.pass.is_out_of_memory) = (self.pass.read, true);
            return false;
        }
        memory.sizes.insert(tag, bytes);
        memory.total = total;
        true
    }

    /// Has the driver drop the content of a message that stays in the queue.
    pub(super) fn forget_content(&mut self, tag: Tag) {
        self.pass.memory.free(tag);
        self.out.push(EngineCommand::Forget(tag));
    }

    pub(super) fn next_prefetch(&self) -> u16 {
        let prefetch =
            self.prefetch_for_window().max(self.prefetch_for_held()).max(self.prefetch_for_channels());
        u16::try_from(prefetch).unwrap_or(u16::MAX)
    }

    /// Twice the window, so that one is left where another is held; but only half of the memory, as sizes vary.
    fn prefetch_for_window(&self) -> u64 {
        let resources = self.limits.resources;
        let fitting = resources.bytes / 2 / resources.mean_size.max(1);
        (2 * u64::from(self.orders.pace.window)).min(fitting).max(1)
    }

    fn prefetch_for_held(&self) -> u64 {
        let each = (self.pass.bytes / self.pass.taken.max(1)).max(1);
        (self.ledger.unacked() / GROWTH).min(GROWN_BYTES / each).min(GROWN_MESSAGES)
    }

    /// Once half of the channels hold messages, the others must be enough for all that are left to read.
    fn prefetch_for_channels(&self) -> u64 {
        let (used, all) = (self.pass.channel, self.limits.resources.channels);
        if used < all / 2 {
            return 0;
        }
        let unread = self.pass.limit.max(self.back).saturating_sub(self.pass.taken);
        unread.div_ceil(all.saturating_sub(used).max(1).into())
    }
}
