//! The prefetch of a consumer, and the memory that selected messages take.
//!
//! The broker counts a prefetch in messages, so it can only follow the expected size. If larger messages arrive, those
//! that don't fit are held without their content, and the next pass reads them again with a smaller prefetch.

use std::collections::BTreeMap;

use super::event::Tag;
use crate::settings::ReadResources;

/// Each consumer takes a channel, so the prefetch grows to this fraction of the held messages.
const GROWTH_DIVISOR: u64 = 8;
const MAX_GROWN_BYTES: u64 = 4 << 20;
const MAX_GROWN_MESSAGES: u64 = 16_384;

/// The sizes of the messages whose content the driver keeps.
#[derive(Debug, Default)]
pub(super) struct MessageMemory {
    sizes: BTreeMap<Tag, u64>,
    total: u64,
}

impl MessageMemory {
    /// Whether a message fits. If not, the expected size in `resources` is corrected.
    pub(super) fn reserve(&mut self, tag: Tag, bytes: u64, resources: &mut ReadResources) -> bool {
        let total = self.total.saturating_add(bytes);
        if total > resources.bytes && !self.sizes.is_empty() {
            resources.mean_size = total / (self.sizes.len() as u64 + 1);
            return false;
        }
        self.sizes.insert(tag, bytes);
        self.total = total;
        true
    }

    pub(super) fn free(&mut self, tag: Tag) {
        self.total -= self.sizes.remove(&tag).unwrap_or_default();
    }
}

/// Twice the window, so that a full window is available while another one is held. At most half of the memory, as
/// sizes vary.
pub(super) fn for_window(window: u32, resources: ReadResources) -> u64 {
    let fitting = resources.bytes / 2 / resources.mean_size.max(1);
    (2 * u64::from(window)).min(fitting).max(1)
}

pub(super) fn for_held(held: u64, mean_size: u64) -> u64 {
    (held / GROWTH_DIVISOR).min(MAX_GROWN_BYTES / mean_size.max(1)).min(MAX_GROWN_MESSAGES)
}

/// Once half of the channels are used, the others must suffice for all unread messages.
pub(super) fn for_channels(used: u16, available: u16, unread: u64) -> u64 {
    if used < available / 2 {
        return 0;
    }
    unread.div_ceil(available.saturating_sub(used).max(1).into())
}
