//! Restores records that the topic still has, by an entry in the ledger instead of a copy.

use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::fingerprint::Fingerprint;

use super::claim::LedgerClaim;
use super::dead_letters::{DeadLetterTopic, identify};
use super::error::LedgerError;
use super::offset_set::OffsetSet;
use super::settled::{RecordIdentity, SettledRecords};
use super::snapshot::TopicSnapshot;
use crate::interface::{BrokerError, LoggedEvent, LoggedMessage, ReopenOutcome};

/// How long a restore waits for a running replay. It always outwaits the claim of a killed one.
const CLAIM_WAIT: Duration = Duration::from_secs(5);

impl DeadLetterTopic {
    /// One outcome for each of `wanted`.
    pub async fn reopen(
        self: &Arc<Self>,
        wanted: &[LoggedMessage],
        by: &KeptFor,
        undone_replay: Option<&str>,
    ) -> Result<Vec<ReopenOutcome>, LedgerError> {
        let snapshot = match self.snapshot().await {
            Err(LedgerError::Broker(BrokerError::Forbidden { .. })) => None,
            snapshot => Some(snapshot?).filter(|snapshot| !snapshot.ledger.may_lack_entries()),
        };
        let Some(snapshot) = snapshot else { return Ok(vec![ReopenOutcome::NeedsCopy; wanted.len()]) };
        let found = read_named(&snapshot, wanted).await?;
        let find = |message: &LoggedMessage| {
            let (fingerprint, record) = found.get(&RecordPosition::from_id(&message.id)?)?;
            (*fingerprint == message.fingerprint).then_some(*record)
        };
        let records = Vec::from_iter(wanted.iter().map(find));
        let is_settled = |record: &RecordIdentity| snapshot.settled.contains(record.position);
        let moved_again = match undone_replay {
            Some(replay) => self.shared.lock().await.contents.moves.hidden_by_others(replay),
            None => SettledRecords::default(),
        };
        let is_moved_again = |record: &RecordIdentity| moved_again.has_position(record.position);
        let settled = records
            .iter()
            .flatten()
            .copied()
            .filter(|record| is_settled(record) && !is_moved_again(record))
            .collect();
        let reopened = self.reopen_settled(&snapshot, settled, by).await?;
        let to_outcome = |record: Option<RecordIdentity>| match record {
            Some(record) if reopened.contains(record.position) => ReopenOutcome::Reopened,
            Some(record) if !is_settled(&record) => ReopenOutcome::AlreadyOpen,
            Some(record) if is_moved_again(&record) => ReopenOutcome::MovedAgain,
            _ => ReopenOutcome::NeedsCopy,
        };
        Ok(records.into_iter().map(to_outcome).collect())
    }

    /// Reopens nothing if the user can't write to a ledger.
    async fn reopen_settled(
        self: &Arc<Self>,
        snapshot: &TopicSnapshot,
        records: Vec<RecordIdentity>,
        by: &KeptFor,
    ) -> Result<OffsetSet, LedgerError> {
        let mut offsets = OffsetSet::default();
        if records.is_empty() || snapshot.ledger.refusal().is_some() {
            return Ok(offsets);
        }
        let read = snapshot.end_offsets();
        let producer = self.client.ledger_producer();
        let claim = LedgerClaim::take(self.clone(), producer, "restore", Some(&read), CLAIM_WAIT).await?;
        let reopened = claim.reopen(records, by).await;
        if let Err(error) = claim.release().await {
            tracing::debug!(%error, "the claim of the restore is left to expire");
        }
        reopened?.into_iter().for_each(|record| offsets.insert(record.position));
        Ok(offsets)
    }

    pub async fn logged_replay(&self, replay: &str) -> Result<Option<KeptFor>, LedgerError> {
        self.snapshot().await?;
        Ok(self.shared.lock().await.contents.moves.find(replay).map(|by| by.kept_for.clone()))
    }

    /// When and by whom the records with these ids were settled and reopened.
    pub async fn logged_events(&self, ids: &[String]) -> Result<Vec<LoggedEvent>, LedgerError> {
        let about = identify(self.snapshot().await?.topic());
        let mut reopenings = match &self.file {
            Some(file) => file.read(about).await?.reopenings,
            None => Default::default(),
        };
        let contents = &self.shared.lock().await.contents;
        reopenings.extend(contents.reopenings.clone());
        let mut found = Vec::new();
        for (id, record) in ids.iter().filter_map(|id| Some((id, RecordPosition::from_id(id)?))) {
            for by in contents.moves.of_record(record) {
                found.push(LoggedEvent {
                    id: id.clone(),
                    time: by.time,
                    replay: Some(by.replay.clone()),
                    kept_for: by.kept_for.clone(),
                });
            }
            for reopening in reopenings.values().filter(|reopening| reopening.records.contains(record)) {
                let requested_by = Some(reopening.by.clone());
                let kept_for = KeptFor {
                    operation: KeptOperation::Undo,
                    requested_by,
                    approved_by: None,
                    justification: reopening.justification.clone(),
                };
                found.push(LoggedEvent { id: id.clone(), time: reopening.time, replay: None, kept_for });
            }
        }
        Ok(found)
    }
}

/// The records that the topic has at the positions of `wanted`.
async fn read_named(
    snapshot: &TopicSnapshot,
    wanted: &[LoggedMessage],
) -> Result<BTreeMap<RecordPosition, (Fingerprint, RecordIdentity)>, BrokerError> {
    let mut offsets = OffsetSet::default();
    for position in wanted.iter().filter_map(|message| RecordPosition::from_id(&message.id)) {
        if snapshot.ranges.get(&position.partition).is_some_and(|range| range.contains(&position.offset)) {
            offsets.insert(position);
        }
    }
    let mut reader = snapshot.read(offsets);
    let mut found = BTreeMap::new();
    while let Some(letter) = reader.next().await? {
        found.insert(letter.identity.position, (Fingerprint::of(&letter.message), letter.identity));
    }
    Ok(found)
}
