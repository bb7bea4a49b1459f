//! Finds a deleted original in the stream of `keepTerminated`.

use std::cmp::Ordering;
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use redrive_dead_letter::nats::format::desired::{StreamRole, captures_republished, republishes_to_redrive};
use redrive_dead_letter::nats::format::{Advisory, StoredMessage, StreamInfo};
use redrive_replay::nats::backlog::MAX_REPUBLISH_LAG;
use redrive_replay::nats::ledger::SourceIdentity;
use redrive_replay::nats::rewinds::SourceRewinds;

use super::republished::RepublishedStream;
use crate::nats::client::NatsError;
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

pub(super) enum RecentLookup {
    Found(StoredMessage),
    Late,
    Missing,
}

pub(super) struct RecentMessages<'a> {
    streams: PipelineStreams<'a>,
    stream: &'a StreamInfo,
    source: SourceIdentity,
    rewinds: SourceRewinds,
    /// Whether messages that are older than the source can fail in it.
    is_restored: bool,
    receives_messages: bool,
    /// The last seen difference between a republished message's sequence and that of its original.
    offset: AtomicI64,
}

impl<'a> RecentMessages<'a> {
    /// Brings `rewinds` up to date.
    pub(super) async fn open(
        streams: PipelineStreams<'a>,
        snapshot: &'a StreamsSnapshot,
        rewinds: &mut SourceRewinds,
    ) -> Result<Option<Self>, NatsError> {
        let Ok(stream) = snapshot.marked(StreamRole::Recent) else { return Ok(None) };
        RepublishedStream { client: streams.client, stream }.find_rewinds(rewinds).await?;
        let source = snapshot.source.as_ref();
        let receives_messages = captures_republished(streams.name, &stream.config)
            && source.is_some_and(|source| republishes_to_redrive(streams.name, &source.config));
        Ok(Some(Self {
            streams,
            stream,
            source: snapshot.identity(),
            rewinds: rewinds.clone(),
            is_restored: source.is_some_and(|source| rewinds.is_restored(source)),
            receives_messages,
            offset: AtomicI64::new(0),
        }))
    }

    /// Whether `stored` has got the advisory's sequence only after the failure.
    pub(super) fn is_replacement(&self, stored: &StoredMessage, advisory: &Advisory) -> bool {
        self.rewinds.epoch_at(stored.time) > self.rewinds.epoch_at(advisory.time)
    }

    /// Republished messages are in the order of their originals, with gaps. Guesses alternate with bisection.
    pub(super) async fn find(&self, advisory: &Advisory) -> Result<RecentLookup, NatsError> {
        let republished = RepublishedStream { client: self.streams.client, stream: self.stream };
        let mut low = self.stream.state.first_seq.max(1);
        let mut high = self.stream.state.last_seq;
        let mut guesses = true;
        while low <= high {
            let guess = advisory.sequence.saturating_add_signed(self.offset.load(Relaxed));
            let probe = if guesses { guess.clamp(low, high) } else { low.midpoint(high) };
            guesses = !guesses;
            let Some((position, original)) = republished.next_original(probe, high).await? else {
                high = probe - 1;
                continue;
            };
            self.offset.store(position.wrapping_sub(original.sequence).cast_signed(), Relaxed);
            match self.compare(&original, advisory) {
                Ordering::Equal => return Ok(RecentLookup::Found(original)),
                Ordering::Less => low = position + 1,
                Ordering::Greater => high = probe - 1,
            }
        }
        Ok(self.to_absence(advisory, low))
    }

    /// Whether `original` was published before or after the failed message, even if the source has reused sequences.
    fn compare(&self, original: &StoredMessage, advisory: &Advisory) -> Ordering {
        if !self.source.is_failed_message(advisory, original.time) {
            return Ordering::Greater;
        }
        let is_current = |time| self.is_restored || self.source.is_current_stream(time);
        let failed_epoch = self.rewinds.epoch_of_failure(advisory.sequence, advisory.time);
        is_current(original.time)
            .cmp(&is_current(advisory.time))
            .then(self.rewinds.epoch_at(original.time).cmp(&failed_epoch))
            .then(original.sequence.cmp(&advisory.sequence))
    }

    /// The result for a message that would be at `position`.
    fn to_absence(&self, advisory: &Advisory, position: u64) -> RecentLookup {
        let age = Duration::from_nanos(self.stream.ts.0.abs_diff(advisory.time.0));
        if self.receives_messages && position > self.stream.state.last_seq && age < MAX_REPUBLISH_LAG {
            RecentLookup::Late
        } else {
            RecentLookup::Missing
        }
    }
}
