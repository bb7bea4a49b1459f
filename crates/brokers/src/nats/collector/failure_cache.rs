//! The failures in a ledger's entries, cached between passes.

use std::collections::VecDeque;

use futures::{StreamExt, TryStreamExt};
use redrive_dead_letter::nats::format::desired::LEDGER_ENTRIES;
use redrive_dead_letter::nats::format::{Advisory, NatsTime, StreamInfo};
use redrive_replay::nats::ledger::{HandledFailures, SourceIdentity};

use crate::interface::BrokerError;
use crate::nats::streams::snapshot::PipelineStreams;

const PARALLEL_ENTRY_READS: usize = 64;

#[derive(Default)]
pub(super) struct FailureCache {
    ledger_created: NatsTime,
    last_sequence: u64,
    /// The newest first.
    entries: VecDeque<HandledFailures>,
}

impl FailureCache {
    pub(super) async fn update(
        &mut self,
        streams: PipelineStreams<'_>,
        ledger: &StreamInfo,
    ) -> Result<(), BrokerError> {
        let last = ledger.state.last_seq;
        if ledger.created != self.ledger_created || last < self.last_sequence {
            *self = Self { ledger_created: ledger.created, ..Self::default() };
        }
        self.last_sequence = self.last_sequence.max(last.saturating_sub(LEDGER_ENTRIES.into()));
        let reads = (self.last_sequence + 1..=last).map(|sequence| streams.read_entry(sequence));
        let mut entries = futures::stream::iter(reads).buffered(PARALLEL_ENTRY_READS).boxed();
        while let Some(entry) = entries.try_next().await? {
            self.entries.push_front(entry.unwrap_or_default().handled);
            self.entries.truncate(LEDGER_ENTRIES.into());
            self.last_sequence += 1;
        }
        Ok(())
    }

    pub(super) fn find_latest(&self, advisory: &Advisory, source: SourceIdentity) -> Option<NatsTime> {
        self.entries.iter().find_map(|handled| handled.find_latest(advisory, source))
    }
}
