//! The state of each unacknowledged message of a pass, and the fewest acknowledgements that settle them.

use std::collections::VecDeque;

use super::event::{EngineCommand, MessageLabel, Tag};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageState {
    /// Selected, and not published yet.
    Waiting,
    /// Published, and not confirmed yet.
    InFlight,
    /// Confirmed, or to be discarded, and not recorded yet.
    Confirmed,
    /// Recorded, and not acknowledged yet.
    Recorded,
    /// Stays unacknowledged until the pass requeues it.
    Held,
    Acknowledged,
}

/// A message's state and what it counts as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LedgerSlot {
    pub(super) state: MessageState,
    pub(super) label: MessageLabel,
    /// It goes to the queue for messages that were replayed too often.
    pub(super) over_limit: bool,
    /// It needs no publish.
    pub(super) discard: bool,
    /// It may have arrived after the fence.
    pub(super) may_be_newer: bool,
}

impl LedgerSlot {
    pub(super) fn new(state: MessageState) -> Self {
        Self { state, label: MessageLabel::default(), over_limit: false, discard: false, may_be_newer: false }
    }
}

/// The maximum number of messages to acknowledge on one channel.
#[derive(Clone, Copy, Debug)]
pub(super) struct AckLimit {
    pub(super) channel: u16,
    pub(super) messages: usize,
}

#[derive(Debug, Default)]
struct LedgerChannel {
    /// The delivery tag of the first slot.
    first: u64,
    slots: VecDeque<LedgerSlot>,
    unacked: u64,
    /// The unacknowledged messages that stay until the pass ends.
    held: u64,
    /// Delivery tags that are recorded and not yet acknowledged.
    recorded: Vec<u64>,
}

/// What was acknowledged, by kind.
#[derive(Debug, Default)]
pub(super) struct AcknowledgedMessages {
    pub(super) replayed: Vec<MessageLabel>,
    pub(super) quarantined: Vec<MessageLabel>,
    pub(super) may_be_newer: u64,
}

impl AcknowledgedMessages {
    pub(super) fn total(&self) -> u64 {
        (self.replayed.len() + self.quarantined.len()) as u64
    }
}

/// The unacknowledged messages of one pass.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    channels: Vec<LedgerChannel>,
    unacked: u64,
}

impl Ledger {
    /// Adds a delivered message.
    pub(super) fn insert(&mut self, tag: Tag, slot: LedgerSlot) {
        let index = usize::from(tag.channel);
        while self.channels.len() <= index {
            self.channels.push(LedgerChannel { first: 1, ..LedgerChannel::default() });
        }
        self.channels[index].slots.push_back(slot);
        self.channels[index].unacked += 1;
        self.channels[index].held += u64::from(slot.state == MessageState::Held);
        self.unacked += 1;
    }

    /// The slot of a message that is unacknowledged.
    pub(super) fn slot(&mut self, tag: Tag) -> Option<&mut LedgerSlot> {
        let channel = self.channels.get_mut(usize::from(tag.channel))?;
        let index = usize::try_from(tag.number.checked_sub(channel.first)?).ok()?;
        channel.slots.get_mut(index)
    }

    /// Marks a message as recorded, to be acknowledged by the next [`Ledger::acks`].
    pub(super) fn record(&mut self, tag: Tag) {
        if let Some(slot) = self.slot(tag) {
            slot.state = MessageState::Recorded;
            self.channels[usize::from(tag.channel)].recorded.push(tag.number);
        }
    }

    /// Messages that are unacknowledged.
    pub(super) fn unacked(&self) -> u64 {
        self.unacked
    }

    /// Messages of a channel that are unacknowledged.
    pub(super) fn unacked_on(&self, channel: u16) -> u64 {
        self.channels.get(usize::from(channel)).map_or(0, |channel| channel.unacked)
    }

    /// Drops the slots of a channel whose messages are all held. Their number suffices to requeue them.
    pub(super) fn seal(&mut self, channel: u16) {
        if let Some(channel) = self.channels.get_mut(usize::from(channel)) {
            channel.slots = VecDeque::new();
        }
    }

    /// The number of a channel's messages that are held until the pass ends.
    pub(super) fn held_on(&self, channel: u16) -> u64 {
        self.channels.get(usize::from(channel)).map_or(0, |channel| channel.held)
    }

    /// Marks a message as held until the pass ends.
    pub(super) fn hold(&mut self, tag: Tag) {
        if let Some(slot) = self.slot(tag).filter(|slot| slot.state != MessageState::Held) {
            slot.state = MessageState::Held;
            self.channels[usize::from(tag.channel)].held += 1;
        }
    }

    /// Messages that are recorded, and not acknowledged yet.
    pub(super) fn recorded(&self) -> u64 {
        self.channels.iter().map(|channel| channel.recorded.len() as u64).sum()
    }

    /// Acknowledges recorded messages. A contiguous prefix takes one acknowledgement with `multiple`. Messages behind a
    /// held or refused message are acknowledged individually: the refused message may need the space
    /// that they occupy. Messages behind one that is still in flight wait for it.
    pub(super) fn acks(
        &mut self,
        limit: Option<AckLimit>,
        commands: &mut Vec<EngineCommand>,
    ) -> AcknowledgedMessages {
        let mut acked = AcknowledgedMessages::default();
        for (index, channel) in (0u16..).zip(&mut self.channels) {
            let count = acked.total();
            let most =
                limit.filter(|limit| limit.channel == index).map_or(usize::MAX, |limit| limit.messages);
            channel.acks(index, most, &mut acked, commands);
            self.unacked -= acked.total() - count;
            channel.unacked -= acked.total() - count;
        }
        acked
    }

    /// The commands that requeue all unacknowledged messages in their order.
    pub(super) fn requeue_commands(&self) -> Vec<EngineCommand> {
        let channels = (0u16..).zip(&self.channels);
        let counted = channels.map(|(channel, slots)| (channel, slots.unacked));
        let held = counted.filter(|(_, messages)| *messages > 0);
        held.map(|(channel, messages)| EngineCommand::Requeue { channel, messages }).collect()
    }
}

impl LedgerChannel {
    fn acks(
        &mut self,
        index: u16,
        mut most: usize,
        acked: &mut AcknowledgedMessages,
        commands: &mut Vec<EngineCommand>,
    ) {
        if self.recorded.is_empty() {
            return;
        }
        let mut prefix = None;
        while let Some(slot) = self.slots.front().copied() {
            match slot.state {
                MessageState::Recorded if most > 0 => {
                    most -= 1;
                    count(slot, acked);
                    prefix = Some(self.first);
                }
                MessageState::Acknowledged => {}
                _ => break,
            }
            self.slots.pop_front();
            self.first += 1;
        }
        if let Some(number) = prefix {
            commands.push(EngineCommand::Ack { channel: index, number, multiple: true });
        }
        let first = self.first;
        self.recorded.retain(|number| *number >= first);
        let front = self.slots.front().map(|slot| slot.state);
        if matches!(front, Some(MessageState::Held | MessageState::Waiting)) {
            let now = self.recorded.len().min(most);
            for number in self.recorded.drain(..now) {
                let slot = usize::try_from(number - first).ok().and_then(|at| self.slots.get_mut(at));
                if let Some(slot) = slot {
                    count(*slot, acked);
                    slot.state = MessageState::Acknowledged;
                    commands.push(EngineCommand::Ack { channel: index, number, multiple: false });
                }
            }
        }
    }
}

fn count(slot: LedgerSlot, acked: &mut AcknowledgedMessages) {
    if slot.over_limit {
        acked.quarantined.push(slot.label);
    } else {
        acked.replayed.push(slot.label);
    }
    acked.may_be_newer += u64::from(slot.may_be_newer);
}
