//! The records that a pass has delivered and acknowledged. Pure.

use crate::brokers::channel::EmulatedChannel;
use crate::brokers::kafka::ledger::{OffsetSet, RecordIdentity};
use crate::replay::engine::Tag;

#[derive(Default)]
pub(super) struct Deliveries {
    /// The records of this pass. They don't count as ready.
    pub(super) delivered: OffsetSet,
    /// The records for the next entry of the ledger.
    pub(super) acknowledged: Vec<RecordIdentity>,
    channel: EmulatedChannel<RecordIdentity>,
}

impl Deliveries {
    pub(super) fn open_channel(&mut self, pass: u32, number: u16, prefetch: u16) {
        self.channel = EmulatedChannel::new(pass, number, prefetch);
    }

    pub(super) fn credit(&self) -> usize {
        self.channel.credit()
    }

    pub(super) fn deliver(&mut self, record: RecordIdentity) -> Tag {
        self.delivered.insert(record.position);
        self.channel.deliver(record)
    }

    pub(super) fn acknowledge(&mut self, channel: u16, number: u64, multiple: bool) {
        self.acknowledged.extend(self.channel.acknowledge(channel, number, multiple));
    }
}
