//! The engine's channels, emulated by counting. Pure.

use std::collections::BTreeMap;

use crate::brokers::kafka::ledger::{OffsetSet, RecordIdentity};
use crate::replay::engine::Tag;

#[derive(Default)]
pub(super) struct Deliveries {
    /// The records of this pass. They don't count as ready.
    pub(super) delivered: OffsetSet,
    /// The records for the next entry of the ledger.
    pub(super) acknowledged: Vec<RecordIdentity>,
    /// The engine leaves a channel only when all its records stay, so earlier channels get no acknowledgements.
    channel: Channel,
}

#[derive(Default)]
struct Channel {
    pass: u32,
    number: u16,
    prefetch: u16,
    deliveries: u64,
    unacknowledged: BTreeMap<u64, RecordIdentity>,
}

impl Deliveries {
    pub(super) fn open_channel(&mut self, pass: u32, number: u16, prefetch: u16) {
        self.channel = Channel { pass, number, prefetch, ..Channel::default() };
    }

    /// How many more records may be delivered.
    pub(super) fn credit(&self) -> usize {
        usize::from(self.channel.prefetch).saturating_sub(self.channel.unacknowledged.len())
    }

    pub(super) fn deliver(&mut self, record: RecordIdentity) -> Tag {
        let channel = &mut self.channel;
        channel.deliveries += 1;
        channel.unacknowledged.insert(channel.deliveries, record);
        self.delivered.insert(record.position);
        Tag { pass: channel.pass, channel: channel.number, number: channel.deliveries }
    }

    pub(super) fn acknowledge(&mut self, channel: u16, number: u64, multiple: bool) {
        if channel == self.channel.number {
            let numbers = if multiple { 0 } else { number }..=number;
            let removed = self.channel.unacknowledged.extract_if(numbers, |_, _| true);
            self.acknowledged.extend(removed.map(|(_, record)| record));
        }
    }
}
