//! The right to settle the records of a topic, which one replay has at a time.
//!
//! The holder renews its claim in the ledger topic. Another replay takes over after it has itself seen no renewal for
//! [`CLAIM_LEASE`], so no clocks are compared. A holder that was frozen finds that out with its next entry, and has by then
//! repeated at most one window.

use super::entry::{EntryDetails, LedgerMove};
use redrive_dead_letter::kept::KeptFor;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use redrive_dead_letter::kafka::record::NewRecord;
use redrive_replay::selection::end_offsets::EndOffsets;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep, timeout};

use super::dead_letters::{DeadLetterTopic, identify};
use super::entry::{LedgerEntry, LedgerEvent, Reopening, SettledRanges, TopicIdentity};
use super::error::LedgerError;
use super::file::LockedFile;
use super::settled::RecordIdentity;
use super::shared::SharedLedger;
use super::snapshot::TopicSnapshot;
use super::status::LedgerAccess;
use crate::interface::BrokerError;
use crate::kafka::client::{OffsetRanges, Operation, RecordProducer};
use crate::log_session::{CLAIM_LEASE, POLL_INTERVAL};

/// An entry is extended and written again under its key until it has this many gaps. Compaction thus leaves one entry of
/// a replay that has taken all records.
const MAX_REWRITTEN_GAPS: usize = 16;

/// Entries are merged once that saves this many.
const MAX_SURPLUS_ENTRIES: usize = 64;

pub(crate) struct LedgerClaim {
    topic: Arc<DeadLetterTopic>,
    about: TopicIdentity,
    producer: RecordProducer,
    /// A random name, which makes the keys of its entries unique.
    name: String,
    /// `name`, and after a space the replay and its user, which a waiting replay reports.
    holder: String,
    /// The id of the ledger topic; `None` if only the file is written.
    pub ledger_id: Option<String>,
    file: Option<LockedFile>,
    last_entry: Mutex<OpenEntry>,
    last_holder: OwnedMutexGuard<Option<String>>,
}

#[derive(Default)]
struct OpenEntry {
    number: u64,
    ranges: SettledRanges,
}

impl LedgerClaim {
    /// Creates the ledger if necessary, and waits for `wait` if another replay is running.
    pub(crate) async fn take(
        topic: Arc<DeadLetterTopic>,
        producer: RecordProducer,
        replay: &str,
        planned: Option<&EndOffsets>,
        wait: Duration,
    ) -> Result<Self, LedgerError> {
        let deadline = Instant::now() + wait;
        let last_holder = timeout(wait.max(POLL_INTERVAL), topic.last_holder.clone().lock_owned()).await;
        let Ok(last_holder) = last_holder else {
            return Err(to_held_error(&*topic.shared.lock().await, topic.name()));
        };
        let snapshot = topic.snapshot().await?;
        let about = identify(&snapshot.source.topic);
        check_unchanged(&snapshot, planned)?;
        let status = topic.create_ledger().await?;
        if let Some(why) = status.refusal() {
            return Err(LedgerError::Unusable(why));
        }
        let ledger_id = status.topic_id.filter(|_| status.access == LedgerAccess::Writable);
        let file = lock_file(&topic, &about, deadline).await?;
        if ledger_id.is_none() && file.is_none() {
            return Err(LedgerError::Unusable(format!(
                "the new topic {:?} is not visible yet",
                status.topic
            )));
        }
        let random = getrandom::u64().map_err(|error| LedgerError::Unusable(error.to_string()))?;
        let name = format!("{random:016x}");
        let holder = format!("{name} {replay} of {}", topic.client.endpoint().user());
        let mut claim = Self {
            topic,
            about,
            producer,
            name,
            holder,
            ledger_id,
            file,
            last_entry: Mutex::default(),
            last_holder,
        };
        if claim.ledger_id.is_some() {
            claim.take_in_topic(deadline).await?;
        }
        claim.copy_reopenings_to_file().await?;
        if claim.ledger_id.is_some() {
            claim.append_file().await?;
            claim.merge_entries(&snapshot.ranges).await?;
            claim.remove_expired_reopenings(&snapshot.ranges).await?;
        }
        Ok(claim)
    }

    async fn take_in_topic(&mut self, deadline: Instant) -> Result<(), LedgerError> {
        let mut claimed_at = self.topic.shared.lock().await.contents.claimed_at;
        let mut silent_since = Instant::now();
        loop {
            let mut shared = self.topic.shared.lock().await;
            shared.refresh(&self.about).await?;
            self.check_ledger(&shared)?;
            let contents = &shared.contents;
            let is_free = contents.holder.is_none() || contents.holder == *self.last_holder;
            if !is_free && contents.claimed_at != claimed_at {
                claimed_at = contents.claimed_at;
                silent_since = Instant::now();
                if silent_since >= deadline {
                    return Err(to_held_error(&shared, self.topic.name()));
                }
            }
            if is_free || silent_since.elapsed() >= CLAIM_LEASE {
                *self.last_holder = Some(self.holder.clone());
                shared.write_claim(&self.producer, Some(self.holder.clone())).await?;
                if self.check_held(&shared).is_ok() {
                    return Ok(());
                }
            }
            drop(shared);
            tracing::debug!("waiting for the claim of another replay");
            sleep(POLL_INTERVAL).await;
        }
    }

    fn check_ledger(&self, shared: &SharedLedger) -> Result<(), LedgerError> {
        match &shared.access {
            _ if shared.contents.about != self.about => {
                Err(LedgerError::TopicReplaced(self.about.topic.clone()))
            }
            LedgerAccess::Hidden => Err(self.topic.client.missing_acl(Operation::Read, &shared.name).into()),
            _ if shared.id() != self.ledger_id => Err(LedgerError::LedgerReplaced(shared.name.clone())),
            LedgerAccess::Unsafe(why) => {
                Err(LedgerError::Unusable(format!("the topic {:?} {why}", shared.name)))
            }
            _ => Ok(()),
        }
    }

    fn check_held(&self, shared: &SharedLedger) -> Result<(), LedgerError> {
        self.check_ledger(shared)?;
        if shared.contents.holder.as_ref() != Some(&self.holder) {
            return Err(to_held_error(shared, self.topic.name()));
        }
        Ok(())
    }

    async fn copy_reopenings_to_file(&self) -> Result<(), LedgerError> {
        let Some(file) = &self.file else { return Ok(()) };
        let local = file.ledger.read(self.about.clone()).await?;
        let shared = self.topic.shared.lock().await.contents.reopenings.clone();
        let missing = local.missing_reopenings(&shared).into_iter();
        file.append(
            missing.map(|reopening| self.to_entry(LedgerEvent::Reopened(reopening.clone()))).collect(),
        )
        .await
    }

    fn to_entry(&self, event: LedgerEvent) -> LedgerEntry {
        LedgerEntry { details: Default::default(), about: self.about.clone(), event }
    }

    /// Shares the entries that only the file has.
    async fn append_file(&self) -> Result<(), LedgerError> {
        let Some(file) = &self.file else { return Ok(()) };
        let local = file.ledger.read(self.about.clone()).await?.settled;
        let mut shared = self.topic.shared.lock().await;
        let entries = SettledRanges::default().extended(local.without(&shared.contents.settled).identities());
        self.append(&mut shared, "file", 0, entries.into_iter().map(|ranges| (None, ranges)).collect()).await
    }

    /// Replaces many entries by few, without the offsets that have expired. The old ones are removed last.
    async fn merge_entries(&self, ranges: &OffsetRanges) -> Result<(), LedgerError> {
        let mut shared = self.topic.shared.lock().await;
        shared.contents.settled.remove_expired(ranges);
        let keys = shared.contents.replaceable_keys.clone();
        let surplus = if shared.contents.settled.count() == 0 { 0 } else { MAX_SURPLUS_ENTRIES };
        if keys.len() <= surplus {
            return Ok(());
        }
        let merged = shared.contents.moves.to_entries(&shared.contents.settled);
        if keys.len() <= merged.len() + surplus {
            return Ok(());
        }
        self.append(&mut shared, "merged", 0, merged).await?;
        let tombstones =
            keys.into_iter().map(|key| NewRecord { key: Some(key), ..NewRecord::default() }).collect();
        Ok(shared.append(&self.producer, tombstones).await?)
    }

    async fn remove_expired_reopenings(&self, ranges: &OffsetRanges) -> Result<(), LedgerError> {
        let mut shared = self.topic.shared.lock().await;
        let has_expired = |reopening: &&Reopening| {
            reopening.records.ranges().all(|(partition, offsets, _)| {
                ranges.get(&partition).is_some_and(|kept| offsets.end <= kept.start)
            })
        };
        let expired = shared.contents.reopenings.values().filter(has_expired);
        let keys = expired.map(|reopening| shared.to_key(&reopening.name()));
        let tombstones = keys.map(|key| NewRecord { key: Some(key), ..NewRecord::default() }).collect();
        Ok(shared.append(&self.producer, tombstones).await?)
    }

    /// The keys of the entries are those of a `series`, from the number `first` on.
    async fn append(
        &self,
        shared: &mut SharedLedger,
        series: &str,
        first: u64,
        entries: Vec<(Option<LedgerMove>, SettledRanges)>,
    ) -> Result<(), LedgerError> {
        // The offsets of a deleted topic must not be recorded for its successor.
        self.check_ledger(shared)?;
        let mut records = Vec::new();
        for (number, (by, ranges)) in (first..).zip(entries) {
            let name = format!("{}/{series}/{number}", self.name);
            records.push(shared.to_detailed_record(
                &name,
                LedgerEvent::Settled(ranges),
                EntryDetails { by, ..EntryDetails::default() },
            ));
        }
        let written = shared.append(&self.producer, records).await;
        if matches!(written, Err(BrokerError::NotFound { .. })) {
            return Err(LedgerError::LedgerReplaced(shared.name.clone()));
        }
        written?;
        self.check_held(shared)
    }

    /// Returns when the records are durable in the ledger.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] if another replay has taken over. The records are listed nevertheless.
    pub(crate) async fn settle(
        &self,
        mut records: Vec<RecordIdentity>,
        by: &LedgerMove,
    ) -> Result<(), LedgerError> {
        if self.topic.undone_replay.is_some() {
            return self.reopen(records, &by.kept_for).await.map(drop);
        }
        records.sort_unstable();
        if let Some(file) = &self.file {
            let to_entry = |ranges| self.to_entry(LedgerEvent::Settled(ranges));
            let entries =
                SettledRanges::default().extended(records.clone()).into_iter().map(to_entry).collect();
            file.append(entries).await?;
        }
        if self.ledger_id.is_none() {
            return Ok(());
        }
        let mut last = self.last_entry.lock().await;
        let first = last.number;
        let entries = std::mem::take(&mut last.ranges).extended(records);
        last.number += entries.len() as u64;
        if let Some(open) = entries.last().filter(|entry| entry.count_gaps() < MAX_REWRITTEN_GAPS) {
            *last = OpenEntry { number: last.number - 1, ranges: open.clone() };
        }
        let entries = entries.into_iter().map(|ranges| (Some(by.clone()), ranges)).collect();
        self.append(&mut *self.topic.shared.lock().await, "settled", first, entries).await
    }

    /// Makes settled records dead letters again. Returns them, without those that only a write to the ledger topic could
    /// reopen.
    pub(super) async fn reopen(
        &self,
        mut records: Vec<RecordIdentity>,
        by: &KeptFor,
    ) -> Result<Vec<RecordIdentity>, LedgerError> {
        let mut shared = self.topic.shared.lock().await;
        if self.ledger_id.is_none() {
            records.retain(|record| !shared.contents.settled.contains(*record));
        }
        records.sort_unstable();
        let now = Timestamp::now();
        for (number, ranges) in (0..).zip(SettledRanges::default().extended(records.clone())) {
            let time = now + SignedDuration::from_nanos(number);
            let reopening = Reopening {
                time,
                by: by.describe_users().unwrap_or_default(),
                justification: by.justification.clone(),
                records: ranges,
            };
            let name = reopening.name();
            let event = LedgerEvent::Reopened(reopening);
            if self.ledger_id.is_some() {
                self.check_held(&shared)?;
                let record = shared.to_record(&name, event.clone());
                shared.append(&self.producer, vec![record]).await?;
            }
            if let Some(file) = &self.file {
                file.append(vec![self.to_entry(event)]).await?;
            }
        }
        Ok(records)
    }

    /// The topic now. The holder knows the ledger without reading it.
    pub(crate) async fn snapshot(&self) -> Result<TopicSnapshot, LedgerError> {
        let topic = self.topic.describe().await?;
        if identify(&topic) != self.about {
            return Err(LedgerError::TopicReplaced(topic.name));
        }
        let snapshot = self.topic.snapshot_of(topic).await?;
        if self.ledger_id.is_some() && snapshot.ledger.topic_id != self.ledger_id {
            self.check_ledger(&*self.topic.shared.lock().await)?;
        }
        match snapshot.ledger.refusal() {
            Some(why) => Err(LedgerError::Unusable(why)),
            None => Ok(snapshot),
        }
    }

    pub(crate) async fn renew(&self) -> Result<(), LedgerError> {
        self.replace_holder(Some(self.holder.clone())).await
    }

    pub(crate) async fn release(&self) -> Result<(), LedgerError> {
        self.replace_holder(None).await
    }

    async fn replace_holder(&self, holder: Option<String>) -> Result<(), LedgerError> {
        if self.ledger_id.is_none() {
            return Ok(());
        }
        let mut shared = self.topic.shared.lock().await;
        shared.refresh(&self.about).await?;
        // An entry is void after an interrupted one that has still arrived.
        loop {
            self.check_held(&shared)?;
            shared.write_claim(&self.producer, holder.clone()).await?;
            if shared.contents.holder == holder {
                return Ok(());
            }
            tracing::debug!("the claim's entry is void, and is written again");
            sleep(POLL_INTERVAL).await;
        }
    }
}

fn to_held_error(shared: &SharedLedger, topic: &str) -> LedgerError {
    let Some(replay) = shared.contents.claimed_by() else {
        return LedgerError::in_use(topic);
    };
    BrokerError::InUse { action: format!("take over the topic {topic:?} from the replay {replay:?}") }.into()
}

/// A plan is valid only for the topic and the ledger from which it was made.
fn check_unchanged(snapshot: &TopicSnapshot, planned: Option<&EndOffsets>) -> Result<(), LedgerError> {
    let Some(planned) = planned else { return Ok(()) };
    let now = snapshot.end_offsets();
    if planned.topic_id != now.topic_id {
        return Err(LedgerError::TopicReplaced(snapshot.source.topic.name.clone()));
    }
    if let Some(why) = snapshot.ledger.refusal() {
        return Err(LedgerError::Unusable(why));
    }
    if planned.ledger_id.is_some() && planned.ledger_id != now.ledger_id {
        return Err(LedgerError::LedgerReplaced(snapshot.ledger.topic.clone()));
    }
    Ok(())
}

async fn lock_file(
    topic: &DeadLetterTopic,
    about: &TopicIdentity,
    deadline: Instant,
) -> Result<Option<LockedFile>, LedgerError> {
    let Some(file) = &topic.file else { return Ok(None) };
    loop {
        if let Some(locked) = file.try_lock(about.clone()).await? {
            return Ok(Some(locked));
        }
        if Instant::now() >= deadline {
            return Err(BrokerError::InUse { action: format!("lock the ledger file {:?}", file.path) }.into());
        }
        tracing::debug!(path = ?file.path, "waiting for the lock of the ledger file");
        sleep(POLL_INTERVAL).await;
    }
}
