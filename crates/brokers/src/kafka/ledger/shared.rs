//! The ledger topic, which all users share. Each of its records is read once for each leader.
//!
//! Entries name their dead-letter topics by id, so several topics can share a ledger. If the ledger loses its last
//! entries, their records count as dead letters again, except in a process that has already read those entries.

use super::entry::EntryDetails;
use std::collections::BTreeMap;

use redrive_dead_letter::kafka::record::NewRecord;
use redrive_replay::kafka::topic::LEDGER_SUFFIX;

use super::entry::{LedgerEntry, LedgerEvent, TopicIdentity};
use super::log_end::TopicInstance;
use super::names::LedgerNames;
use super::state::LedgerContents;
use super::status::LedgerAccess;
use crate::interface::BrokerError;
use crate::kafka::client::{
    KafkaClient, LeaderConnection, LeaderEpochs, OffsetRanges, Operation, RecordProducer, Topic,
    TopicCreation,
};
use crate::kafka_options::{KafkaOptions, LEDGER_CONFIGS, MAX_TOPIC_LENGTH};

pub(super) struct SharedLedger {
    client: KafkaClient,
    pub(super) name: String,
    /// Whether the user or the pipeline has chosen the name.
    is_named: bool,
    names: LedgerNames,
    /// `None` unless its entries can be read.
    topic: Option<Topic>,
    pub(super) access: LedgerAccess,
    pub(super) contents: LedgerContents,
    /// `contents` has all records below this offset.
    position: i64,
    /// `position` is valid only in the log of this leader: a new or restarted one can have lost its last records.
    leader: LedgerLeader,
    instance: TopicInstance,
}

#[derive(Default, PartialEq)]
struct LedgerLeader {
    epochs: LeaderEpochs,
    connections: BTreeMap<i32, LeaderConnection>,
}

fn default_name(topic: &str) -> String {
    format!("{topic}{LEDGER_SUFFIX}")
}

impl SharedLedger {
    /// Unless `options` name the ledger, it is the default one, or the one that this machine remembers.
    pub(super) fn of_topic(client: KafkaClient, topic: &str, options: &KafkaOptions) -> Self {
        let name = options.ledger_topic.clone().unwrap_or_else(|| default_name(topic));
        let names = LedgerNames { directory: options.ledger_names.clone() };
        Self { is_named: options.ledger_topic.is_some(), names, ..Self::new(client, name) }
    }

    fn new(client: KafkaClient, name: String) -> Self {
        let contents = LedgerContents::default();
        Self {
            client,
            name,
            is_named: true,
            names: LedgerNames::default(),
            topic: None,
            access: LedgerAccess::default(),
            contents,
            position: 0,
            leader: LedgerLeader::default(),
            instance: TopicInstance::default(),
        }
    }

    /// Without topic ids, the time of its start tells a ledger from its successor.
    pub(super) fn id(&self) -> Option<String> {
        self.topic.as_ref()?.id.clone().or_else(|| Some(self.contents.started?.to_string()))
    }

    fn forget_entries(&mut self, about: TopicIdentity) {
        self.contents = LedgerContents::new(about);
        self.position = 0;
    }

    /// Checks the topic, and reads its new records. Safe to cancel.
    pub(super) async fn refresh(&mut self, about: &TopicIdentity) -> Result<(), BrokerError> {
        // The name must not change while a replay holds the ledger's lock.
        if !self.is_named && self.contents.about != *about {
            self.name = self.find_usual_name(about).await?;
        }
        let access = self.read(about).await?;
        let is_known = !matches!(access, LedgerAccess::Hidden | LedgerAccess::Unsafe(_));
        self.access = match is_known && self.contents.started.is_none() {
            true => self.check_other_ledgers(about).await?.map_or(access, LedgerAccess::Unsafe),
            false => access,
        };
        Ok(())
    }

    /// A default ledger that is in use comes before a remembered one, because all other users read it.
    async fn find_usual_name(&self, about: &TopicIdentity) -> Result<String, BrokerError> {
        let default = default_name(&about.topic);
        Ok(match self.names.recall(about) {
            Some(remembered) if !self.is_started(&default, about).await? => remembered,
            _ => default,
        })
    }

    /// Why this ledger must not be started: with two ledgers, each would repeat the replays of the other.
    async fn check_other_ledgers(&self, about: &TopicIdentity) -> Result<Option<String>, BrokerError> {
        let known = [default_name(&about.topic)].into_iter().chain(self.names.recall(about));
        for name in known.filter(|name| *name != self.name) {
            if self.is_started(&name, about).await? {
                return Ok(Some(format!(
                    "lists no replay of this topic, whose ledger is {name:?}: correct the name, or leave it out"
                )));
            }
        }
        Ok(None)
    }

    async fn is_started(&self, name: &str, about: &TopicIdentity) -> Result<bool, BrokerError> {
        if name.len() > MAX_TOPIC_LENGTH {
            return Ok(false);
        }
        let mut other = Self::new(self.client.clone(), name.to_owned());
        let is_fit = matches!(other.read(about).await?, LedgerAccess::Writable | LedgerAccess::ReadOnly);
        Ok(is_fit && other.contents.started.is_some())
    }

    async fn read(&mut self, about: &TopicIdentity) -> Result<LedgerAccess, BrokerError> {
        let described = match self.client.describe_topic(&self.name).await {
            Ok(topic) if topic.allows(Operation::Read) == Some(false) => Err(LedgerAccess::Hidden),
            Ok(topic) => Ok(topic),
            Err(BrokerError::NotFound { .. }) => Err(LedgerAccess::Creatable),
            Err(BrokerError::Forbidden { .. }) => Err(LedgerAccess::Hidden),
            Err(error) => return Err(error),
        };
        if described.is_err() || self.contents.about != *about {
            self.forget_entries(about.clone());
        }
        self.topic = described.as_ref().ok().cloned();
        match described {
            Ok(topic) => self.check_and_read(&topic).await,
            Err(access) => Ok(access),
        }
    }

    async fn check_and_read(&mut self, topic: &Topic) -> Result<LedgerAccess, BrokerError> {
        let connections = self.client.leader_connections(topic).await?;
        let (ranges, epochs) = self.client.ranges_and_epochs(topic).await?;
        if let Some(instance) = self.instance.find_successor(&self.client, topic, &ranges).await? {
            self.instance = instance;
            self.forget_entries(self.contents.about.clone());
        }
        if let Some(why) = self.check_settings(topic, &ranges).await? {
            return Ok(LedgerAccess::Unsafe(why.to_owned()));
        }
        let leader = LedgerLeader { epochs, connections };
        if leader != self.leader {
            self.leader = leader;
            self.contents.rewind();
            self.position = 0;
        }
        self.read_until(ranges.get(&0).map_or(0, |offsets| offsets.end)).await?;
        if !self.contents.foreign_keys.is_empty() {
            let why = "has records that this version of Redrive has not written: upgrade Redrive, remove them with tombstones, or name another topic";
            return Ok(LedgerAccess::Unsafe(why.to_owned()));
        }
        Ok(match topic.allows(Operation::Write) {
            Some(false) => LedgerAccess::ReadOnly,
            _ => LedgerAccess::Writable,
        })
    }

    /// Why the topic can't serve as a ledger. A topic policy can require further partitions, which stay empty.
    async fn check_settings(
        &self,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<&'static str>, BrokerError> {
        if ranges.range(1..).any(|(_, offsets)| !offsets.is_empty()) {
            return Ok(Some("has records outside its first partition: name another topic"));
        }
        Ok(match self.client.known_configs(topic).await?.get("cleanup.policy") {
            Some(policy) => (policy != "compact").then_some(
                "would lose its entries: set its cleanup.policy to compact, or name another topic",
            ),
            // Compaction alone never raises the first offset.
            None => ranges.get(&0).is_some_and(|offsets| offsets.start > 0).then_some(
                "has lost entries: set its cleanup.policy to compact, and grant DescribeConfigs on it",
            ),
        })
    }

    async fn read_until(&mut self, end: i64) -> Result<(), BrokerError> {
        let Some(topic) = self.topic.as_ref().filter(|_| self.position < end) else { return Ok(()) };
        let mut reader = self.client.read(topic, BTreeMap::from([(0, self.position..end)])).await?;
        while !self.contents.is_foreign_topic()
            && let Some(record) = reader.next().await?
        {
            self.contents.add_record(record.offset, record.key.unwrap_or_default(), record.value.as_deref());
            self.position = record.offset + 1;
        }
        self.position = end;
        Ok(())
    }

    /// Creates the topic if the last refresh has not found it, and records the start once.
    pub(super) async fn create(&mut self) -> Result<(), BrokerError> {
        if self.access == LedgerAccess::Creatable {
            match self.create_topic().await? {
                TopicCreation::Possible(_) => self.refresh(&self.contents.about.clone()).await?,
                refusal => self.access = refusal.into(),
            }
        }
        if self.access == LedgerAccess::Writable && self.contents.started.is_none() {
            let start = self.to_record("start", LedgerEvent::Started(jiff::Timestamp::now()));
            self.append(&self.client.ledger_producer(), vec![start]).await?;
        }
        let about = &self.contents.about;
        let is_unusual = self.name != default_name(&about.topic) || self.names.recall(about).is_some();
        if self.access == LedgerAccess::Writable && is_unusual {
            self.names.remember(about, &self.name);
        }
        Ok(())
    }

    /// Some services validate less than they check at the creation.
    async fn create_topic(&self) -> Result<TopicCreation<'static>, BrokerError> {
        let creation = self.client.check_creation(&self.name, &LEDGER_CONFIGS).await?;
        let TopicCreation::Possible(configs) = creation else { return Ok(creation) };
        let dead_letters = [self.client.read_durability(&self.contents.about.topic).await?];
        let created = match self.client.create_topic(&self.name, configs, &dead_letters).await {
            Err(BrokerError::Refused { .. }) => {
                self.client.create_topic(&self.name, &configs[..1], &dead_letters).await
            }
            created => created,
        };
        match created {
            Err(BrokerError::Forbidden { .. }) => Ok(TopicCreation::Forbidden),
            Err(BrokerError::Refused { reason, .. }) => Ok(TopicCreation::Refused(reason)),
            created => created.map(|()| creation),
        }
    }

    /// Compaction keeps the last entry of each `name`.
    pub(super) fn to_record(&self, name: &str, event: LedgerEvent) -> NewRecord {
        self.to_detailed_record(name, event, EntryDetails::default())
    }

    pub(super) fn to_detailed_record(
        &self,
        name: &str,
        event: LedgerEvent,
        details: EntryDetails,
    ) -> NewRecord {
        let entry = LedgerEntry { details, about: self.contents.about.clone(), event };
        NewRecord { key: Some(self.to_key(name)), value: Some(entry.to_json()), headers: Vec::new() }
    }

    pub(super) fn to_key(&self, name: &str) -> Vec<u8> {
        let about = &self.contents.about;
        let topic = if about.topic_id.is_empty() { &about.topic } else { &about.topic_id };
        format!("{topic}/{name}").into_bytes()
    }

    /// Afterwards, `contents` shows whether the entry was valid.
    pub(super) async fn write_claim(
        &mut self,
        producer: &RecordProducer,
        holder: Option<String>,
    ) -> Result<(), BrokerError> {
        let claim = self.to_record("claim", LedgerEvent::Claimed { holder, seen: self.position });
        self.append(producer, vec![claim]).await
    }

    /// Returns when the records are durable, and `contents` has them and all before them. That takes a read only if
    /// their offsets show another writer.
    pub(super) async fn append(
        &mut self,
        producer: &RecordProducer,
        records: Vec<NewRecord>,
    ) -> Result<(), BrokerError> {
        let mut pending = Vec::new();
        for record in &records {
            pending.push(producer.enqueue(&self.name, Some(0), record.clone()).await);
        }
        let mut is_in_sequence = true;
        for (record, written) in records.into_iter().zip(pending) {
            is_in_sequence &= written.await?.offset == self.position;
            if is_in_sequence {
                self.contents.add_record(
                    self.position,
                    record.key.unwrap_or_default(),
                    record.value.as_deref(),
                );
                self.position += 1;
            }
        }
        if !is_in_sequence {
            self.refresh(&self.contents.about.clone()).await?;
        }
        Ok(())
    }
}
