//! One read of a pipeline's streams, its consumer and the last entry of its ledger.

use std::time::Instant;

use redrive_dead_letter::nats::format::desired::{OWNER_KEY, SHARED_OWNER, StreamRole, needs_recent};
use redrive_dead_letter::nats::format::{ConsumerInfo, ConsumerName, StreamInfo, StreamRetention};
use redrive_replay::nats::ledger::{AdvisoryCursor, CollectorEntry, SourceIdentity};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use crate::interface::BrokerError;
use crate::nats::client::{NatsClient, NatsError, NatsErrorKind};
use crate::term::Term;

/// The access to the streams of one pipeline.
#[derive(Clone, Copy)]
pub(crate) struct PipelineStreams<'a> {
    pub client: &'a NatsClient,
    pub name: &'a ConsumerName,
    pub term: &'a Term,
}

pub(crate) struct StreamsSnapshot {
    name: ConsumerName,
    pub started: Instant,
    pub source: Option<StreamInfo>,
    pub consumer: Option<ConsumerInfo>,
    pub last_entry: CollectorEntry,
    ledger: Option<StreamInfo>,
    dead_letters: Option<StreamInfo>,
    advisories: Option<StreamInfo>,
    recent: Option<StreamInfo>,
}

impl<'a> PipelineStreams<'a> {
    /// The client, for one write.
    pub(crate) fn writer(self) -> Result<&'a NatsClient, BrokerError> {
        self.term.holds().then_some(self.client).ok_or(BrokerError::TermOver)
    }

    pub(crate) async fn read_stream(self, role: StreamRole) -> Result<Option<StreamInfo>, NatsError> {
        self.client.stream_info(&role.stream(self.name)).await
    }

    pub(crate) async fn read_consumer(self) -> Result<Option<ConsumerInfo>, NatsError> {
        self.client.consumer_info(self.name.stream(), self.name.consumer()).await
    }

    pub(crate) async fn read_source(self) -> Result<(Option<StreamInfo>, Option<ConsumerInfo>), NatsError> {
        tokio::try_join!(self.client.stream_info(self.name.stream()), self.read_consumer())
    }

    /// `None` if the entry is deleted or unreadable.
    pub(crate) async fn read_entry(self, sequence: u64) -> Result<Option<CollectorEntry>, NatsError> {
        let message = self.client.get_message(&StreamRole::Ledger.stream(self.name), sequence).await?;
        Ok(message.and_then(|message| serde_json::from_slice(&message.body).ok()))
    }

    /// Reads in the order that [`CollectorEntry::count_missed`] needs. The DLQ is read after the ledger, so a failure
    /// that is collected in between counts as waiting.
    pub(crate) async fn read(self) -> Result<StreamsSnapshot, BrokerError> {
        let started = Instant::now();
        let ledger = self.read_stream(StreamRole::Ledger).await?;
        let entry = match ledger.as_ref().map(|ledger| ledger.state.last_seq) {
            None | Some(0) => None,
            Some(sequence) => self.read_entry(sequence).await?,
        };
        let (source, consumer) = self.read_source().await?;
        let (dead_letters, advisories, recent) = tokio::try_join!(
            self.read_stream(StreamRole::DeadLetters),
            self.read_stream(StreamRole::Advisories),
            self.read_stream(StreamRole::Recent),
        )?;
        let mut last_entry = entry.unwrap_or_else(|| {
            let mut first = CollectorEntry::default();
            let streams = ledger.as_ref().zip(dead_letters.as_ref());
            first.totals.has_gap = streams.is_none_or(|(ledger, dead_letters)| {
                ledger.state.last_seq > 0 || ledger.created > dead_letters.created
            });
            first
        });
        if let Some(advisories) = &advisories
            && self.is_rewound(advisories, &last_entry.cursor).await?
        {
            last_entry.cursor.sequence = 0;
            last_entry.totals.has_gap = true;
        }
        let name = self.name.clone();
        Ok(StreamsSnapshot {
            name,
            started,
            source,
            consumer,
            last_entry,
            ledger,
            dead_letters,
            advisories,
            recent,
        })
    }

    /// Whether the pipeline of another consumer may need the stream of recent messages.
    pub(crate) async fn is_recent_shared(self) -> Result<bool, NatsError> {
        self.may_have_other_pipeline(needs_recent).await
    }

    /// Whether the stream of recent messages may have failures that another pipeline has yet to collect.
    pub(crate) async fn may_others_wait(self, snapshot: &StreamsSnapshot) -> Result<bool, NatsError> {
        Ok(snapshot.recent.is_some()
            && self.may_have_other_pipeline(|advisories| advisories.state.messages > 0).await?)
    }

    async fn may_have_other_pipeline(
        self,
        with_advisories: fn(&StreamInfo) -> bool,
    ) -> Result<bool, NatsError> {
        let subjects = format!("redrive.advisories.{}.*", self.name.stream());
        let all = match self.client.list_streams(Some(&subjects)).await {
            Err(error) if error.kind == NatsErrorKind::Unavailable => return Ok(true),
            all => all?,
        };
        Ok(all.iter().any(|other| other.config.name != self.name.advisory_stream() && with_advisories(other)))
    }

    /// Whether the stream has lost the advisory at the cursor, for example because it has returned from a backup.
    async fn is_rewound(self, advisories: &StreamInfo, cursor: &AdvisoryCursor) -> Result<bool, NatsError> {
        if cursor.sequence > advisories.state.last_seq {
            return Ok(true);
        }
        if cursor.sequence < advisories.state.first_seq.max(1) {
            return Ok(false);
        }
        let stored = self.client.get_message(&advisories.config.name, cursor.sequence).await?;
        Ok(stored.is_some_and(|stored| stored.time != cursor.stored_at))
    }
}

impl StreamsSnapshot {
    pub(crate) fn has_unlimited_stream(&self) -> bool {
        StreamRole::ALL
            .into_iter()
            .filter_map(|role| self.stream(role))
            .any(|stream| stream.config.max_bytes <= 0)
    }

    pub(crate) fn stream(&self, role: StreamRole) -> Option<&StreamInfo> {
        match role {
            StreamRole::Ledger => self.ledger.as_ref(),
            StreamRole::DeadLetters => self.dead_letters.as_ref(),
            StreamRole::Advisories => self.advisories.as_ref(),
            StreamRole::Recent => self.recent.as_ref(),
        }
    }

    /// A stream with the marker of any owner.
    pub(crate) fn marked(&self, role: StreamRole) -> Result<&StreamInfo, BrokerError> {
        let stream = self.stream(role).filter(|stream| stream.config.metadata.contains_key(OWNER_KEY));
        stream.ok_or_else(|| BrokerError::NotFound {
            action: format!("collect the dead letters of {}", self.name),
            reason: format!(
                "Redrive has not declared the stream {}; apply a RetryPipeline for this consumer",
                role.stream(&self.name)
            ),
        })
    }

    /// The name and the marker of the first stream that is not shared and belongs to none of `owners`.
    pub(crate) fn find_foreign(&self, owners: &[&str]) -> Option<(String, Option<String>)> {
        StreamRole::ALL
            .into_iter()
            .filter_map(|role| self.stream(role))
            .map(|stream| (stream.config.name.clone(), stream.config.metadata.get(OWNER_KEY).cloned()))
            .find(|(_, owner)| {
                owner.as_deref().is_none_or(|owner| owner != SHARED_OWNER && !owners.contains(&owner))
            })
    }

    pub(crate) fn identity(&self) -> SourceIdentity {
        SourceIdentity::of(self.source.as_ref(), self.consumer.as_ref())
    }

    pub(crate) fn is_work_queue(&self) -> bool {
        self.source.as_ref().is_some_and(|source| source.config.retention == StreamRetention::WorkQueue)
    }

    pub(crate) fn waiting_advisories(&self) -> u64 {
        self.advisories.as_ref().map_or(0, |advisories| {
            advisories.state.last_seq.saturating_sub(self.last_entry.to_successor(advisories).cursor.sequence)
        })
    }

    /// The finding for a snapshot without the application's stream or consumer.
    pub(crate) fn missing_source(&self) -> Finding {
        let stream = self.name.stream();
        let consumer = self.name.consumer();
        let problem = match self.source {
            None => format!("stream {stream} does not exist"),
            Some(_) => format!("stream {stream} has no consumer {consumer}"),
        };
        Finding::error(FindingCode::SourceNotFound, format!("{problem}: create it, or correct the name"))
    }
}
