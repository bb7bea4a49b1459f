//! Finds a deleted original in the stream of `keepTerminated`.

use std::cmp::Ordering;
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use crate::brokers::nats::client::NatsError;
use crate::brokers::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};
use crate::replay::nats::desired::{StreamRole, can_follow, republishes_to_redrive};
use crate::replay::nats::ledger::SourceIdentity;
use crate::replay::nats::{Advisory, NatsTime, StoredMessage, StreamInfo};

/// How long after its advisory a message can still reach the stream.
const MAX_LAG: Duration = Duration::from_secs(5);

pub(super) enum RecentLookup {
    Found(StoredMessage),
    Late,
    Missing,
}

pub(super) struct RecentMessages<'a> {
    streams: PipelineStreams<'a>,
    stream: &'a StreamInfo,
    source: SourceIdentity,
    receives_messages: bool,
    /// The last seen difference between a republished message's sequence and that of its original.
    offset: AtomicI64,
}

impl<'a> RecentMessages<'a> {
    pub(super) fn of(streams: PipelineStreams<'a>, snapshot: &'a StreamsSnapshot) -> Option<Self> {
        let stream = snapshot.marked(StreamRole::Recent).ok()?;
        let receives_messages = snapshot.source.as_ref().is_some_and(|source| {
            can_follow(stream, source)
                && (stream.config.mirror.is_some() || republishes_to_redrive(streams.name, &source.config))
        });
        Some(Self {
            streams,
            stream,
            source: snapshot.identity(),
            receives_messages,
            offset: AtomicI64::new(0),
        })
    }

    pub(super) async fn find(&self, advisory: &Advisory) -> Result<RecentLookup, NatsError> {
        if self.stream.config.mirror.is_none() {
            return self.search_republished(advisory).await;
        }
        Ok(match self.streams.client.get_message(&self.stream.config.name, advisory.sequence).await? {
            Some(message) if self.compare(&message, advisory).is_eq() => RecentLookup::Found(message),
            _ => self.to_absence(advisory, advisory.sequence),
        })
    }

    /// Republished messages are in the order of their originals, with gaps. Guesses alternate with bisection.
    async fn search_republished(&self, advisory: &Advisory) -> Result<RecentLookup, NatsError> {
        let mut low = self.stream.state.first_seq.max(1);
        let mut high = self.stream.state.last_seq;
        let mut guesses = true;
        while low <= high {
            let guess = advisory.sequence.saturating_add_signed(self.offset.load(Relaxed));
            let probe = if guesses { guess.clamp(low, high) } else { low.midpoint(high) };
            guesses = !guesses;
            let Some((position, original)) = self.next_original(probe, high).await? else {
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

    async fn next_original(&self, mut from: u64, to: u64) -> Result<Option<(u64, StoredMessage)>, NatsError> {
        while let Some(message) =
            self.streams.client.next_message(&self.stream.config.name, from, ">").await?
            && message.sequence <= to
        {
            let position = message.sequence;
            match to_original(message) {
                Some(original) => return Ok(Some((position, original))),
                None => from = position + 1,
            }
        }
        Ok(None)
    }

    /// Whether `original` was published before or after the failed message, even if the source was recreated.
    fn compare(&self, original: &StoredMessage, advisory: &Advisory) -> Ordering {
        if !self.source.is_failed_message(advisory, original.time) {
            return Ordering::Greater;
        }
        let failed = (self.source.is_current_stream(advisory.time), advisory.sequence);
        (self.source.is_current_stream(original.time), original.sequence).cmp(&failed)
    }

    /// The result for a message that would be at `position`.
    fn to_absence(&self, advisory: &Advisory, position: u64) -> RecentLookup {
        let age = Duration::from_nanos(self.stream.ts.0.abs_diff(advisory.time.0));
        if self.receives_messages && position > self.stream.state.last_seq && age < MAX_LAG {
            RecentLookup::Late
        } else {
            RecentLookup::Missing
        }
    }
}

/// Removes the headers that the server has appended. The publisher's own headers can have the same names.
fn to_original(republished: StoredMessage) -> Option<StoredMessage> {
    const FIRST_APPENDED: &[u8] = b"\r\nNats-Stream: ";
    let StoredMessage { mut headers, body, .. } = republished;
    let start = headers.windows(FIRST_APPENDED.len()).rposition(|window| window == FIRST_APPENDED)?;
    let appended = String::from_utf8(headers.split_off(start)).ok()?;
    headers.extend_from_slice(b"\r\n\r\n");
    let value = |prefix: &str| appended.lines().find_map(|line| line.strip_prefix(prefix));
    Some(StoredMessage {
        subject: value("Nats-Subject: ")?.to_owned(),
        sequence: value("Nats-Sequence: ")?.parse().ok()?,
        time: NatsTime::parse(value("Nats-Time-Stamp: ")?)?,
        headers,
        body,
    })
}
