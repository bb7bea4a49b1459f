//! The messages that a pass has delivered. Pure.

use std::collections::BTreeSet;

use redrive_dead_letter::nats::format::StreamState;

#[derive(Default)]
pub(super) struct DeliveredSequences {
    /// A pass delivers in order, so all later messages are ready.
    pub(super) last: u64,
    undeleted: BTreeSet<u64>,
}

impl DeliveredSequences {
    pub(super) fn on_delivered(&mut self, sequence: u64) {
        self.last = sequence;
        self.undeleted.insert(sequence);
    }

    pub(super) fn on_deleted(&mut self, sequence: u64) {
        self.undeleted.remove(&sequence);
    }

    /// Too low if another client has deleted delivered messages from the middle of the stream.
    pub(super) fn count_ready(&self, state: &StreamState) -> u64 {
        let purged = self.undeleted.range(..state.first_seq).count();
        state.messages.saturating_sub((self.undeleted.len() - purged) as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ready_count_ignores_delivered_messages_that_were_deleted_or_purged() {
        let state = |first_seq, messages| StreamState { first_seq, messages, ..StreamState::default() };
        let mut delivered = DeliveredSequences::default();
        (1..=4).for_each(|sequence| delivered.on_delivered(sequence));
        assert_eq!(delivered.count_ready(&state(1, 10)), 6);
        delivered.on_deleted(2);
        assert_eq!(delivered.count_ready(&state(1, 9)), 6);
        assert_eq!(delivered.count_ready(&state(4, 7)), 6);
    }
}
