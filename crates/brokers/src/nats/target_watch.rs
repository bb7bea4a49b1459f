//! Reads the consumer to which a run replays, with its stream and the other receivers of its subjects.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::nats::format::desired::{REPLAY_SUBJECT_KEY, captures_republished};
use redrive_dead_letter::nats::format::{ConsumerName, StreamInfo, StreamRetention};
use redrive_dead_letter::nats::outgoing::{OutgoingSubjects, subject_and_size};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::{ExitBuilder, ExitQuery, TargetExit};
use redrive_replay::nats::target::{
    ApplicationDlq, ConsumerTarget, OtherReceiver, StreamContext, StreamContextError, collection_problem,
    find_settled_sequence, list_other_receivers,
};
use redrive_topology::finding_code::FindingCode;
use tokio::time::Instant;

use super::client::NatsClient;
use super::collector::NatsCollector;
use super::dead_letters::DeadLetterStream;
use crate::interface::{BrokerError, Capabilities, DeadLetterCollector};
use crate::polled_target::{REFRESH_INTERVAL, TargetReader};

#[derive(Clone)]
pub(super) enum ConsumerLookup {
    Found(Arc<ConsumerTarget>),
    Missing,
    /// With the missing permission.
    Forbidden(String),
}

impl ConsumerLookup {
    pub(super) fn found(self) -> Option<Arc<ConsumerTarget>> {
        if let Self::Found(target) = self { Some(target) } else { None }
    }
}

pub(super) struct NatsTargetReader {
    client: NatsClient,
    name: ConsumerName,
    allows_fanout: bool,
    application_dlq: Option<DeadLetterStream>,
    /// The read that decides which messages can move, and their subject.
    first: OnceLock<Arc<ConsumerTarget>>,
    subjects: Mutex<OutgoingSubjects>,
    context: tokio::sync::Mutex<Option<CachedStreamContext>>,
}

struct CachedStreamContext {
    context: Arc<StreamContext>,
    read_at: Instant,
    consumer_count: u64,
}

struct StreamReceivers {
    others: Result<Vec<OtherReceiver>, StreamContextError>,
    offline_stream: Option<String>,
    settled_sequence: Option<u64>,
}

impl StreamReceivers {
    fn unknown(why: StreamContextError) -> Self {
        Self { others: Err(why), offline_stream: None, settled_sequence: None }
    }
}

struct FailuresOutsideDlq {
    blocked: u64,
    given_up: u64,
}

impl NatsTargetReader {
    pub(super) fn new(origin: &DeadLetterStream, name: ConsumerName, allows_fanout: bool) -> Self {
        Self {
            client: origin.client.clone(),
            name,
            allows_fanout,
            application_dlq: origin.consumer.is_none().then(|| origin.clone()),
            first: OnceLock::new(),
            subjects: Mutex::default(),
            context: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn first(&self) -> Option<&Arc<ConsumerTarget>> {
        self.first.get()
    }

    /// Of the messages that the run has selected so far.
    pub(super) fn subjects(&self) -> MutexGuard<'_, OutgoingSubjects> {
        self.subjects.lock()
    }

    /// The subject and size of a message, if the consumer would get it.
    pub(super) fn admit<'a>(&self, message: &'a Outgoing) -> Option<(&'a str, u64)> {
        let first = self.first()?;
        subject_and_size(message).filter(|(subject, bytes)| first.accepts(subject, *bytes))
    }

    async fn read_target(&self) -> Result<ConsumerLookup, BrokerError> {
        let Self { client, name, .. } = self;
        let (stream, consumer) = tokio::try_join!(
            client.stream_info(name.stream()),
            client.consumer_info(name.stream(), name.consumer())
        )?;
        let Some((stream, consumer)) = stream.zip(consumer) else { return Ok(ConsumerLookup::Missing) };
        let context = self.current_context(&stream).await?;
        let subject_counts = match stream.config.max_msgs_per_subject {
            1.. => client.count_each_subject(name.stream()).await?,
            _ => None,
        };
        let target =
            Arc::new(ConsumerTarget { name: name.clone(), stream, consumer, subject_counts, context });
        self.first.get_or_init(|| target.clone());
        Ok(ConsumerLookup::Found(target))
    }

    async fn current_context(&self, stream: &StreamInfo) -> Result<Arc<StreamContext>, BrokerError> {
        let consumer_count = stream.state.consumer_count;
        let mut cached = self.context.lock().await;
        // While the collector is blocked, only the context shows new failures.
        if let Some(last) = &*cached
            && last.context.blocked_advisories == 0
            && last.consumer_count == consumer_count
            && last.read_at.elapsed() < REFRESH_INTERVAL
        {
            return Ok(last.context.clone());
        }
        let context = Arc::new(self.read_context(stream).await?);
        *cached =
            Some(CachedStreamContext { context: context.clone(), read_at: Instant::now(), consumer_count });
        Ok(context)
    }

    async fn read_context(&self, stream: &StreamInfo) -> Result<StreamContext, BrokerError> {
        let dead_letters = self.client.stream_info(&self.name.dead_letter_stream()).await?;
        let StreamReceivers { others, offline_stream, settled_sequence } =
            match self.list_receivers(stream).await {
                Err(error @ BrokerError::Forbidden { .. }) => {
                    StreamReceivers::unknown(StreamContextError::Refused(error.to_string()))
                }
                listed => listed?,
            };
        let advisories = self.client.stream_info(&self.name.advisory_stream()).await?;
        let problem = dead_letters.as_ref().zip(advisories).and_then(|(dead_letters, advisories)| {
            collection_problem(&self.name, &dead_letters.config, &advisories.config)
        });
        let counted = match problem {
            _ if self.application_dlq.is_some() => Ok(FailuresOutsideDlq { blocked: 0, given_up: 0 }),
            Some(why) => Err(why),
            None => match self.count_uncollected().await {
                Err(error @ (BrokerError::Forbidden { .. } | BrokerError::NotFound { .. })) => {
                    Err(StreamContextError::Refused(error.to_string()))
                }
                counted => Ok(counted?),
            },
        };
        let recent = self.client.stream_info(&self.name.recent_stream()).await?;
        let recent = recent.filter(|recent| captures_republished(&self.name, &recent.config));
        Ok(StreamContext {
            replay_subject: dead_letters
                .and_then(|mut found| found.config.metadata.remove(REPLAY_SUBJECT_KEY)),
            max_payload: self.client.max_payload().await? as u64,
            others,
            offline_stream,
            settled_sequence,
            application_dlq: self.read_application_dlq().await?,
            has_recent_stream: recent.is_some(),
            recent_room: recent
                .filter(|recent| recent.config.max_bytes > 0)
                .map(|recent| recent.config.max_bytes.unsigned_abs().saturating_sub(recent.state.bytes)),
            blocked_advisories: counted.as_ref().map_or(0, |failures| failures.blocked),
            uncollected: counted.map(|failures| failures.given_up),
        })
    }

    async fn read_application_dlq(&self) -> Result<Option<ApplicationDlq>, BrokerError> {
        let Some(dlq) = &self.application_dlq else { return Ok(None) };
        let stream = dlq.describe().await?;
        let counts = match stream.config.max_msgs_per_subject {
            1.. => self.client.count_each_subject(&dlq.name).await?,
            _ => None,
        };
        let largest_subject =
            counts.and_then(|counts| counts.into_values().max()).unwrap_or(stream.state.messages);
        Ok(Some(ApplicationDlq { stream, largest_subject }))
    }

    async fn list_receivers(&self, stream: &StreamInfo) -> Result<StreamReceivers, BrokerError> {
        let consumers = self.client.list_consumers(self.name.stream()).await?;
        // The consumers of a work queue share no subject.
        if stream.config.retention != StreamRetention::WorkQueue
            && let Some(consumer) = consumers.offline.into_iter().min()
        {
            return Ok(StreamReceivers::unknown(StreamContextError::Offline { consumer }));
        }
        // The list of consumers leaves out most of those that feed a mirror or a source.
        let streams = self.client.list_online_streams().await?;
        let others = list_other_receivers(&self.name, &consumers.entries, &streams.entries);
        Ok(StreamReceivers {
            settled_sequence: find_settled_sequence(stream, &consumers.entries, &others)
                .filter(|_| streams.offline.is_empty()),
            offline_stream: streams.offline.into_iter().min(),
            others: Ok(others),
        })
    }

    async fn count_uncollected(&self) -> Result<FailuresOutsideDlq, BrokerError> {
        let collector = NatsCollector::new(self.client.clone());
        let queue = self.name.queue();
        let obstacle = collector.collect(&queue).await?;
        let counts = collector.counts(&queue).await?;
        Ok(FailuresOutsideDlq {
            blocked: if obstacle.is_some() { counts.waiting_advisories } else { 0 },
            given_up: (counts.gone + counts.uncopyable).at_least(),
        })
    }
}

impl TargetReader for NatsTargetReader {
    type Lookup = ConsumerLookup;

    const WORDS: BrokerWords = Capabilities::NATS.words;
    const NOUN: &str = "consumer";

    fn look_up<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<ConsumerLookup, BrokerError>> {
        Box::pin(async move {
            match self.read_target().await {
                Err(error @ BrokerError::Forbidden { .. }) => {
                    Ok(ConsumerLookup::Forbidden(error.to_string()))
                }
                found => found,
            }
        })
    }

    fn list_exits(&self, _: &str, target: &ConsumerLookup, query: &ExitQuery) -> Vec<TargetExit> {
        let builder = ExitBuilder::new(Self::NOUN, self.name.consumer(), query, Capabilities::NATS.words);
        match target {
            ConsumerLookup::Found(target) => {
                let mut exits = target.list_exits(query, &self.subjects(), self.allows_fanout);
                exits.extend(target.list_changes(self.first().unwrap_or(target), query));
                exits
            }
            ConsumerLookup::Missing => {
                let cause = format!("of the stream {:?} does not exist", self.name.stream());
                vec![builder.refuse(FindingCode::TargetMissing, &cause, "create it")]
            }
            ConsumerLookup::Forbidden(why) => {
                vec![builder.refuse(FindingCode::TargetForbidden, "can't be checked", why)]
            }
        }
    }

    /// A stream confirms messages even after its consumer was deleted.
    fn takes_messages(target: &ConsumerLookup) -> bool {
        !matches!(target, ConsumerLookup::Forbidden(_))
    }

    fn was_deleted(before: &ConsumerLookup, now: &ConsumerLookup) -> bool {
        let (ConsumerLookup::Found(before), ConsumerLookup::Found(now)) = (before, now) else { return false };
        before.consumer.created != now.consumer.created
    }

    fn add(&self, message: &Outgoing) -> bool {
        let mut subjects = self.subjects();
        let window_end = |subjects: &OutgoingSubjects| self.first()?.duplicate_window_end(subjects);
        let earlier_end = window_end(&subjects);
        subjects.add_failure(&message.origin, &message.properties);
        self.admit(message).is_some_and(|(subject, bytes)| subjects.add(subject, bytes))
            || window_end(&subjects) > earlier_end
    }
}
