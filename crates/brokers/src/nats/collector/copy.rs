//! Copies the originals of one batch to the DLQ.

use std::time::{Duration, Instant};

use futures::future::join_all;
use futures::{StreamExt, TryStreamExt};
use redrive_dead_letter::nats::format::desired::{DUPLICATE_WINDOW, StreamRole};
use redrive_dead_letter::nats::format::{Advisory, AdvisoryKind, NatsTime, NatsVersion, NewStreamMessage};
use redrive_replay::nats::ledger::{CollectionOutcome, CollectorEntry, SourceIdentity};

use super::batch::{MAX_HELD_BYTES, ReportedFailure, parallel_reads};
use super::recent::{RecentLookup, RecentMessages};
use crate::interface::BrokerError;
use crate::nats::client::{NatsError, NatsErrorKind, PendingAck};
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

/// A shorter duplicate window would leave no time for a batch. A repeated dead letter is the lesser harm.
/// With a shorter window, a slow collector can therefore copy a message again that was just replayed.
const MIN_WINDOW: Duration = Duration::from_secs(10);

/// Why a batch is incomplete.
#[derive(Debug)]
pub(super) enum BatchInterruption {
    Full,
    /// Another collector is writing, or a stream is changing. A new snapshot can help.
    Retry,
    Failed(BrokerError),
}

impl From<BrokerError> for BatchInterruption {
    fn from(error: BrokerError) -> Self {
        Self::Failed(error)
    }
}

impl From<NatsError> for BatchInterruption {
    fn from(error: NatsError) -> Self {
        Self::Failed(error.into())
    }
}

enum FetchedOriginal {
    Copy(NewStreamMessage),
    NoCopy(CollectionOutcome),
    /// The stream of recent messages may still receive it.
    Late,
    /// An earlier advisory has reported the same message.
    Repeat,
}

pub(super) struct BatchCopier<'a> {
    streams: PipelineStreams<'a>,
    snapshot: &'a StreamsSnapshot,
    recent: Option<RecentMessages<'a>>,
    max_payload: usize,
    /// Later, the DLQ could have forgotten the id of another collector's copy.
    deadline: Instant,
}

impl<'a> BatchCopier<'a> {
    pub(super) async fn new(
        streams: PipelineStreams<'a>,
        snapshot: &'a StreamsSnapshot,
        recent: Option<RecentMessages<'a>>,
    ) -> Result<Self, NatsError> {
        let dead_letters = snapshot.stream(StreamRole::DeadLetters);
        let window = Duration::from_nanos(
            dead_letters.map_or(0, |stream| stream.config.duplicate_window).unsigned_abs(),
        );
        Ok(Self {
            streams,
            snapshot,
            recent,
            max_payload: streams.client.max_payload().await?,
            deadline: snapshot.started + window.clamp(MIN_WINDOW, DUPLICATE_WINDOW) / 2,
        })
    }

    /// Records each finished failure in `entry`, even if others fail. It continues while the DLQ is full, in order to
    /// record all copies of a killed collector.
    pub(super) async fn copy(
        &self,
        failures: &[ReportedFailure],
        entry: &mut CollectorEntry,
    ) -> Result<(), BatchInterruption> {
        let reads = failures.iter().map(|failure| self.fetch(failure));
        let mut originals = futures::stream::iter(reads).buffered(parallel_reads(self.max_payload)).boxed();
        let mut remaining = failures.iter();
        let mut result = Ok(());
        while remaining.len() > 0 && !matches!(result, Err(BatchInterruption::Failed(_))) {
            let mut fetched = Vec::new();
            let mut bytes = 0;
            while bytes < MAX_HELD_BYTES
                && let Some((failure, original)) = remaining.next().zip(originals.try_next().await?)
            {
                if let FetchedOriginal::Copy(copy) = &original {
                    bytes += copy.size();
                }
                fetched.push((&failure.advisory, original));
            }
            let (stream, consumer) = self.streams.read_source().await?;
            if SourceIdentity::of(stream.as_ref(), consumer.as_ref()) != self.snapshot.identity() {
                return Err(BatchInterruption::Retry);
            }
            entry.read_at = stream.map(|stream| stream.ts).unwrap_or_default();
            result = self.store(fetched, entry).await.and(result);
        }
        result
    }

    async fn fetch(&self, failure: &ReportedFailure) -> Result<FetchedOriginal, NatsError> {
        let advisory = &failure.advisory;
        let PipelineStreams { client, name, .. } = self.streams;
        let source = self.snapshot.identity();
        let stored = match self.snapshot.source {
            Some(_) => client.get_message(name.stream(), advisory.sequence).await?,
            None => None,
        };
        let mut original = stored.filter(|message| {
            source.is_failed_message(advisory, message.time)
                && !self.recent.as_ref().is_some_and(|recent| recent.is_replacement(message, advisory))
        });
        if self.snapshot.is_work_queue()
            && !failure.is_repeat(original.as_ref())
            && advisory.kind == AdvisoryKind::Exhausted
            && source.is_current_stream(advisory.time)
            && !source.is_current_consumer(advisory.time)
        {
            let outcome = original.map_or(CollectionOutcome::Untraceable, |_| CollectionOutcome::Requeued);
            return Ok(FetchedOriginal::NoCopy(outcome));
        }
        if original.is_none()
            && let Some(recent) = &self.recent
        {
            match recent.find(advisory).await? {
                RecentLookup::Found(message) => original = Some(message),
                RecentLookup::Late => return Ok(FetchedOriginal::Late),
                RecentLookup::Missing => {}
            }
        }
        if failure.is_repeat(original.as_ref()) {
            let is_certain = original.is_some() || client.version().await? >= NatsVersion::SHOWS_RESTORES;
            return Ok(if is_certain {
                FetchedOriginal::Repeat
            } else {
                FetchedOriginal::NoCopy(CollectionOutcome::Untraceable)
            });
        }
        Ok(match original {
            Some(original) => NewStreamMessage::collected(name, original, advisory, self.max_payload)
                .map_or(FetchedOriginal::NoCopy(CollectionOutcome::Uncopyable), FetchedOriginal::Copy),
            None if self.has_copy(advisory).await? => FetchedOriginal::NoCopy(CollectionOutcome::Copied),
            None => FetchedOriginal::NoCopy(CollectionOutcome::Gone),
        })
    }

    /// Whether a collector has copied the message before it left its stream.
    async fn has_copy(&self, advisory: &Advisory) -> Result<bool, NatsError> {
        let PipelineStreams { client, name, .. } = self.streams;
        let subjects = format!("{}.collected.{}.*", name.own_subject("dlq"), advisory.sequence);
        let copy = client.last_message(&name.dead_letter_stream(), &subjects).await?;
        let published = copy.and_then(|copy| copy.subject.rsplit('.').next()?.parse().ok()).map(NatsTime);
        let source = self.snapshot.identity();
        Ok(published
            .is_some_and(|time| source.is_current_stream(time) == source.is_current_stream(advisory.time)))
    }

    async fn store(
        &self,
        fetched: Vec<(&Advisory, FetchedOriginal)>,
        entry: &mut CollectorEntry,
    ) -> Result<(), BatchInterruption> {
        let source = self.snapshot.identity();
        let mut result = Ok(());
        let mut sent = Vec::new();
        let mut confirmations = Vec::new();
        for (advisory, original) in fetched {
            match original {
                FetchedOriginal::Repeat => {}
                FetchedOriginal::NoCopy(outcome) => entry.record(advisory, outcome, source),
                FetchedOriginal::Copy(copy) if Instant::now() < self.deadline => {
                    match self.streams.writer()?.start_publish(&copy).await {
                        Err(error)
                            if matches!(error.kind, NatsErrorKind::TooLarge | NatsErrorKind::Invalid) =>
                        {
                            entry.record(advisory, CollectionOutcome::Uncopyable, source);
                        }
                        pending => {
                            confirmations.push(self.confirm(copy.subject, pending?));
                            sent.push(advisory);
                        }
                    }
                }
                FetchedOriginal::Copy(_) | FetchedOriginal::Late => result = Err(BatchInterruption::Retry),
            }
        }
        for (advisory, confirmation) in sent.into_iter().zip(join_all(confirmations).await) {
            match confirmation {
                Ok(()) => entry.record(advisory, CollectionOutcome::Copied, source),
                Err(interruption) => result = Err(interruption),
            }
        }
        result
    }

    async fn confirm(&self, subject: String, pending: PendingAck) -> Result<(), BatchInterruption> {
        let queue = self.streams.name.dead_letter_stream();
        let is_stored = match pending.await {
            Ok(answer) => answer.stream == queue && answer.sequence > 0,
            Err(error) => match error.kind {
                NatsErrorKind::WrongLastSequence => {
                    self.streams.client.last_message(&queue, &subject).await?.is_some()
                }
                NatsErrorKind::Unavailable => false,
                NatsErrorKind::Full => return Err(BatchInterruption::Full),
                _ => return Err(error.into()),
            },
        };
        is_stored.then_some(()).ok_or(BatchInterruption::Retry)
    }
}
