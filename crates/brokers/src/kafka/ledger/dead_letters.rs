//! A dead-letter topic with its ledger, and with the caches that outlast a single read.

use super::entry::{EntryDetails, LedgerEvent, SettledRanges};
use crate::interface::RunMarks;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, sleep};

use super::cache::{LogCache, SurvivingOffsets};
use super::entry::TopicIdentity;
use super::error::LedgerError;
use super::file::{FileContents, LedgerFile};
use super::offset_set::OffsetSet;
use super::reader::ReadSource;
use super::settled::SettledRecords;
use super::shared::SharedLedger;
use super::snapshot::TopicSnapshot;
use super::status::{LedgerAccess, LedgerStatus};
use crate::interface::BrokerError;
use crate::kafka::client::{KafkaClient, OffsetAt, Operation, Topic};
use crate::kafka::registry::SchemaReader;
use crate::kafka_options::{KafkaOptions, LEDGER_CONFIGS};

/// Most transactions end within this time.
const TRANSACTION_WAIT: Duration = Duration::from_secs(2);
const TRANSACTION_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Beyond this number, the caches of topics that are not in use are dropped.
const MAX_CACHED_TOPICS: usize = 4096;

/// The dead-letter topics that one client has used.
pub struct DeadLetterTopics {
    client: KafkaClient,
    options: KafkaOptions,
    schemas: SchemaReader,
    topics: Mutex<HashMap<String, Arc<DeadLetterTopic>>>,
}

impl DeadLetterTopics {
    pub fn new(client: KafkaClient, options: &KafkaOptions, schemas: SchemaReader) -> Self {
        Self { client, options: options.clone(), schemas, topics: Mutex::default() }
    }

    pub fn get(&self, name: &str) -> Arc<DeadLetterTopic> {
        let mut topics = self.topics.lock();
        if topics.len() > MAX_CACHED_TOPICS {
            topics.retain(|_, topic| Arc::strong_count(topic) > 1);
        }
        topics.entry(name.to_owned()).or_insert_with(|| Arc::new(self.new_topic(name))).clone()
    }

    fn new_topic(&self, name: &str) -> DeadLetterTopic {
        DeadLetterTopic {
            client: self.client.clone(),
            schemas: self.schemas.clone(),
            name: name.to_owned(),
            group: self.options.consumer_group.clone(),
            undone_replay: self.options.undone_replay.clone(),
            shared: AsyncMutex::new(SharedLedger::of_topic(self.client.clone(), name, &self.options)),
            file: self.options.ledger_file.clone().map(LedgerFile::new),
            last_holder: Arc::default(),
            cache: AsyncMutex::default(),
            counting: AsyncMutex::default(),
        }
    }
}

pub struct DeadLetterTopic {
    pub client: KafkaClient,
    pub schemas: SchemaReader,
    name: String,
    group: Option<String>,
    /// The replay whose settled records take the place of the dead letters.
    pub(super) undone_replay: Option<String>,
    pub(super) shared: AsyncMutex<SharedLedger>,
    pub(super) file: Option<LedgerFile>,
    /// The name in this client's last claim. It is locked for as long as that claim is in use.
    pub(super) last_holder: Arc<AsyncMutex<Option<String>>>,
    cache: AsyncMutex<LogCache>,
    /// Keeps two counts from reading the same records.
    counting: AsyncMutex<()>,
}

/// The ledger topic and the file together, before they are compared with the topic.
struct KnownLedger {
    status: LedgerStatus,
    settled: SettledRecords,
    only_in_file: SettledRecords,
}

impl DeadLetterTopic {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The unsettled records; `None` if the ledger can't be read, or an open transaction may hide the only ones.
    /// Safe to cancel: the next call continues.
    pub async fn count(&self) -> Result<Option<u64>, BrokerError> {
        let _turn = self.counting.lock().await;
        let snapshot = self.snapshot().await?;
        if snapshot.ledger.may_lack_entries() {
            return Ok(None);
        }
        let count = snapshot.find_records().await?.count();
        Ok((count > 0 || self.wait_for_transactions().await?).then_some(count))
    }

    /// Whether the transactions that are open now end in time. An open one hides all later records of its partition.
    pub(crate) async fn wait_for_transactions(&self) -> Result<bool, BrokerError> {
        let topic = self.describe().await?;
        let written = self.client.offsets(&topic, OffsetAt::HighWatermark).await?;
        let deadline = Instant::now() + TRANSACTION_WAIT;
        loop {
            let stable = self.client.offsets(&topic, OffsetAt::LastStable).await?;
            let have_ended = written.iter().all(|(partition, end)| stable.get(partition) >= Some(end));
            if have_ended || Instant::now() >= deadline {
                return Ok(have_ended);
            }
            tracing::debug!("waiting for open transactions of the dead-letter topic");
            sleep(TRANSACTION_POLL_INTERVAL).await;
        }
    }

    /// The oldest timestamp among the first unsettled records of all partitions.
    pub async fn oldest_time(&self) -> Result<Option<Timestamp>, BrokerError> {
        let snapshot = self.snapshot().await?;
        let oldest = snapshot.read(snapshot.unsettled.clone()).oldest_time().await?;
        Ok(oldest.and_then(|time| Timestamp::from_millisecond(time).ok()))
    }

    pub(crate) async fn ledger_status(&self) -> Result<LedgerStatus, BrokerError> {
        let mut status = self.snapshot().await?.ledger;
        if status.access == LedgerAccess::Creatable {
            status.access = self.client.check_creation(&status.topic, &LEDGER_CONFIGS).await?.into();
        }
        Ok(status)
    }

    /// Creates the ledger topic, unless it exists or the user may not.
    pub(crate) async fn create_ledger(&self) -> Result<LedgerStatus, BrokerError> {
        let topic = self.describe().await?;
        let mut shared = self.shared.lock().await;
        shared.refresh(&identify(&topic)).await?;
        shared.create().await?;
        let access = shared.access.clone();
        drop(shared);
        let mut status = self.snapshot_of(topic).await?.ledger;
        // Another reader's refresh does not know that the attempt has failed.
        if matches!(access, LedgerAccess::Missing | LedgerAccess::Refused(_))
            && status.access == LedgerAccess::Creatable
        {
            status.access = access;
        }
        Ok(status)
    }

    pub(crate) async fn read_run_marks(&self) -> Result<RunMarks, BrokerError> {
        let topic = self.describe().await?;
        let mut shared = self.shared.lock().await;
        shared.refresh(&identify(&topic)).await?;
        Ok(shared.contents.run_marks.clone())
    }

    /// It needs no claim, because it hides no record.
    pub(crate) async fn write_run_marks(&self, marks: &RunMarks) -> Result<(), BrokerError> {
        if self.create_ledger().await?.access != LedgerAccess::Writable {
            return Ok(());
        }
        let mut shared = self.shared.lock().await;
        let details = EntryDetails { finished_replays: Some(marks.to_text()), ..EntryDetails::default() };
        let record = shared.to_detailed_record(
            "finished-replays",
            LedgerEvent::Settled(SettledRanges::default()),
            details,
        );
        shared.append(&self.client.ledger_producer(), vec![record]).await
    }

    /// Reads no record of the dead-letter topic.
    pub async fn snapshot(&self) -> Result<TopicSnapshot, LedgerError> {
        let topic = self.describe().await?;
        self.shared.lock().await.refresh(&identify(&topic)).await?;
        self.snapshot_of(topic).await
    }

    pub(super) async fn describe(&self) -> Result<Topic, BrokerError> {
        match self.client.describe_topic(&self.name).await {
            Ok(topic) if topic.allows(Operation::Read) != Some(false) => Ok(topic),
            Ok(_) | Err(BrokerError::Forbidden { .. }) => {
                Err(self.client.missing_acl(Operation::Read, &self.name))
            }
            Err(error) => Err(error),
        }
    }

    /// Uses the entries of the ledger topic that were read so far.
    pub(super) async fn snapshot_of(&self, topic: Topic) -> Result<TopicSnapshot, LedgerError> {
        // What is known is copied first, so that only a truncated log can end before it.
        let KnownLedger { status: mut ledger, settled, mut only_in_file } =
            self.read_ledgers(identify(&topic)).await?;
        let undone = match &self.undone_replay {
            Some(replay) => Some(
                self.shared.lock().await.contents.moves.hidden_by(replay).into_surviving(&Default::default()),
            ),
            None => None,
        };
        let mut cache = self.cache.lock().await;
        let ranges = cache.refresh(&self.client, &topic).await?;
        let is_replaying = self.last_holder.try_lock().is_err();
        let settled = match cache.find_surviving(&self.client, &topic, &ranges, settled, is_replaying).await?
        {
            SurvivingOffsets::Known(offsets) => offsets,
            SurvivingOffsets::Unknown(why) => {
                ledger.access = LedgerAccess::Unsafe(why.to_string());
                OffsetSet::default()
            }
        };
        let mut all = OffsetSet::default();
        all.try_extend(ranges.clone())?;
        let total = all.count();
        let mut unsettled = all.clone().without(&settled);
        ledger.settled = total - unsettled.count();
        if let Some(undone) = undone {
            // Only the offsets that still have their settled record count.
            let surviving = all.without(&unsettled);
            unsettled = surviving.clone().without(&surviving.without(&undone));
        }
        only_in_file.remove_expired(&ranges);
        ledger.only_in_file = only_in_file.count();
        let mut index = cache.index.lock();
        index.examined.remove_expired(&ranges);
        index.vacant.remove_expired(&ranges);
        index.of_other_groups.remove_expired(&ranges);
        ledger.of_other_groups = index.of_other_groups.clone().without(&settled).count();
        let source = ReadSource {
            client: self.client.clone(),
            topic,
            group: self.group.clone(),
            index: cache.index.clone(),
        };
        Ok(TopicSnapshot {
            source: Arc::new(source),
            ranges,
            unsettled: unsettled.without(&index.vacant),
            settled,
            ledger,
        })
    }

    async fn read_ledgers(&self, about: TopicIdentity) -> Result<KnownLedger, LedgerError> {
        let local = match &self.file {
            Some(file) => file.read(about.clone()).await?,
            None => FileContents::default(),
        };
        let shared = self.shared.lock().await;
        if shared.contents.about != about {
            return Err(LedgerError::TopicReplaced(about.topic));
        }
        let status = LedgerStatus {
            topic: shared.name.clone(),
            access: shared.access.clone(),
            topic_id: shared.id(),
            file: self.file.as_ref().map(|file| file.path.clone()),
            start: shared.contents.started.or(local.started),
            settled: 0,
            only_in_file: 0,
            of_other_groups: 0,
            claimed_by: shared.contents.claimed_by().map(str::to_owned),
        };
        let only_in_file = local.into_settled(&shared.contents.reopenings)?.without(&shared.contents.settled);
        Ok(KnownLedger { status, settled: only_in_file.clone().with(&shared.contents.settled), only_in_file })
    }
}

pub(super) fn identify(topic: &Topic) -> TopicIdentity {
    TopicIdentity { topic: topic.name.clone(), topic_id: topic.id.clone().unwrap_or_default() }
}
