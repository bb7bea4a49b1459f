//! The engine's channels, emulated by counting. Pure.

use std::collections::BTreeMap;

use redrive_replay::engine::Tag;

/// The current channel of a pass and the previous one, with a `T` for each unacknowledged message. Earlier channels get
/// no acknowledgements.
pub(super) struct EmulatedChannel<T> {
    last: Tag,
    prefetch: u16,
    unacknowledged: BTreeMap<u64, T>,
    previous: BTreeMap<u64, T>,
}

impl<T> Default for EmulatedChannel<T> {
    fn default() -> Self {
        Self::new(0, 0, 0)
    }
}

impl<T> EmulatedChannel<T> {
    fn new(pass: u32, channel: u16, prefetch: u16) -> Self {
        Self {
            last: Tag { pass, channel, number: 0 },
            prefetch,
            unacknowledged: BTreeMap::new(),
            previous: BTreeMap::new(),
        }
    }

    pub(super) fn open_next(&mut self, pass: u32, channel: u16, prefetch: u16) {
        self.previous = std::mem::replace(self, Self::new(pass, channel, prefetch)).unacknowledged;
    }

    /// How many more messages may be delivered.
    pub(super) fn credit(&self) -> usize {
        usize::from(self.prefetch).saturating_sub(self.unacknowledged.len())
    }

    pub(super) fn deliver(&mut self, message: T) -> Tag {
        self.last.number += 1;
        self.unacknowledged.insert(self.last.number, message);
        self.last
    }

    #[cfg(feature = "sqs")]
    pub(super) fn find(&self, tag: Tag) -> Option<&T> {
        let is_current = tag.pass == self.last.pass && tag.channel == self.last.channel;
        self.unacknowledged.get(&tag.number).filter(|_| is_current)
    }

    /// Removes a message as the result is iterated; with `multiple`, also all earlier ones.
    pub(super) fn acknowledge(
        &mut self,
        channel: u16,
        number: u64,
        multiple: bool,
    ) -> impl Iterator<Item = T> {
        let open = match self.last.channel.checked_sub(channel) {
            Some(0) => Some(&mut self.unacknowledged),
            Some(1) => Some(&mut self.previous),
            _ => None,
        };
        let numbers = if multiple { 0 } else { number }..=number;
        open.map(|open| open.extract_if(numbers, |_, _| true))
            .into_iter()
            .flatten()
            .map(|(_, message)| message)
    }
}
