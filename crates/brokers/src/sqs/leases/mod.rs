//! Hides the messages of one read or pass, and makes them visible again however it ends.
//!
//! Receives, renewals and the release run in their own tasks. A receive that is dropped in flight would hide messages
//! whose receipts are lost.

mod spool;
mod table;

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use futures::{StreamExt, stream};
use parking_lot::Mutex;
pub(super) use redrive_dead_letter::sqs::format::ReceivedMessage;
use tokio::sync::{RwLock, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

pub(super) use self::spool::MessageSpool;
use self::table::LeaseTable;
pub(super) use self::table::{IdHash, LEASE, MAX_HOLD};
use super::client::{EntryError, LeasedMessage, MAX_BATCH_ENTRIES, Receipt, ReceiveOptions, SqsClient};
use crate::interface::BrokerError;

/// The maximum number of concurrent requests of one kind.
pub(super) const MAX_REQUESTS: usize = 16;

/// The shortest long poll. A short poll would ask only some of the queue's servers.
const POLL_WAIT: Duration = Duration::from_secs(1);

const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);

/// The messages that a run has moved and recorded. SQS can deliver one again even after its delete.
pub(super) type MovedIds = Arc<Mutex<HashSet<IdHash>>>;

pub(super) struct PollResult {
    /// Without duplicates and moved messages.
    pub(super) messages: Vec<ReceivedMessage>,
    /// Whether the queue has delivered nothing, not even a duplicate.
    pub(super) is_empty: bool,
    pub(super) may_hide_others: bool,
}

pub(super) struct Leases {
    pub(super) client: SqsClient,
    pub(super) queue: String,
    table: Mutex<LeaseTable<Receipt>>,
    pub(super) moved: MovedIds,
    spool: Mutex<MessageSpool>,
    started: (Instant, SystemTime),
    /// Each receive in flight has a read lock.
    receives: RwLock<()>,
    /// The number of messages for which [`Self::acknowledge`] has succeeded.
    acknowledged: watch::Sender<u64>,
    may_have_deleted: AtomicBool,
    renewal_refusal: OnceLock<BrokerError>,
    end: CancellationToken,
    /// Set when the release is over.
    unreleased: watch::Sender<Option<u64>>,
}

impl Leases {
    /// Dropping the guard releases the messages in the background.
    pub(super) fn start(client: SqsClient, queue: &str, moved: MovedIds) -> (Arc<Self>, DropGuard) {
        let end = CancellationToken::new();
        let leases = Arc::new(Self {
            client,
            queue: queue.to_owned(),
            table: Mutex::new(LeaseTable::new()),
            moved,
            spool: Mutex::default(),
            started: (Instant::now(), SystemTime::now()),
            receives: RwLock::default(),
            acknowledged: watch::Sender::default(),
            may_have_deleted: AtomicBool::new(false),
            renewal_refusal: OnceLock::new(),
            end: end.clone(),
            unreleased: watch::Sender::default(),
        });
        tokio::spawn(leases.clone().renew_then_release());
        (leases, end.drop_guard())
    }

    /// Copies the messages of all later polls.
    pub(super) fn set_spool(&self, spool: MessageSpool) {
        *self.spool.lock() = spool;
    }

    /// Returns whether the next polls will bring all held messages again.
    pub(super) async fn rewind(&self) -> bool {
        let _no_receives = self.receives.write().await;
        self.spool.lock().rewind()
    }

    /// The monotonic clock stops while a laptop sleeps, but leases don't.
    fn now(&self) -> Duration {
        let (monotonic, wall) = self.started;
        monotonic.elapsed().max(wall.elapsed().unwrap_or_default())
    }

    pub(super) fn count(&self) -> u64 {
        self.table.lock().count()
    }

    /// As [`Self::count`], without the messages that are being deleted.
    pub(super) fn count_unmoved(&self) -> u64 {
        let table = self.table.lock();
        let moved = self.moved.lock();
        table.ids().filter(|id| !moved.contains(id)).count() as u64
    }

    pub(super) fn acknowledged(&self) -> watch::Receiver<u64> {
        self.acknowledged.subscribe()
    }

    /// Whether enough of the lease is left for a send and a delete.
    pub(super) fn has_time_to_move(&self, id: IdHash) -> bool {
        !self.end.is_cancelled() && self.table.lock().is_held_at(id, self.now() + LEASE / 8)
    }

    /// The error for a message that another reader may have by now.
    pub(super) fn lapse_error(&self) -> BrokerError {
        let action = format!("keep a message of {:?} hidden", self.queue);
        self.renewal_refusal.get().cloned().unwrap_or(BrokerError::InUse { action })
    }

    pub(super) fn poll(self: &Arc<Self>, max: usize) -> JoinHandle<Result<PollResult, BrokerError>> {
        tokio::spawn(self.clone().receive(max))
    }

    async fn receive(self: Arc<Self>, max: usize) -> Result<PollResult, BrokerError> {
        let _in_flight = self.receives.read().await;
        if self.end.is_cancelled() || self.renewal_refusal.get().is_some() {
            return Err(self.lapse_error());
        }
        let messages = self.take_spooled(max)?;
        if !messages.is_empty() {
            return Ok(PollResult { messages, is_empty: false, may_hide_others: false });
        }
        let asked_at = self.now();
        let options = ReceiveOptions { max, lease: LEASE, wait: POLL_WAIT };
        let batch = self.client.receive(&self.queue, options).await?;
        let is_empty = batch.messages.is_empty();
        let mut messages = Vec::new();
        let mut moved = Vec::new();
        for LeasedMessage { receipt, message } in batch.messages {
            let id = IdHash::of(&message.id);
            let is_new = self.table.lock().add(id, receipt, asked_at, self.now());
            if self.moved.lock().contains(&id) {
                moved.push(id);
            } else if is_new {
                messages.push(message);
            }
        }
        self.spool.lock().add(&messages);
        self.delete_batch(moved).await?;
        Ok(PollResult { messages, is_empty, may_hide_others: batch.may_hide_others })
    }

    /// An error ends the pass, and the next one receives the messages again.
    fn take_spooled(&self, max: usize) -> Result<Vec<ReceivedMessage>, BrokerError> {
        let messages = self.spool.lock().take(max).map_err(|error| {
            tracing::warn!(%error, "the messages of the plan can't be read from their temporary file");
            self.lapse_error()
        })?;
        let are_held = messages.iter().all(|message| self.has_time_to_move(IdHash::of(&message.id)));
        if are_held { Ok(messages) } else { Err(self.lapse_error()) }
    }

    /// Deletes moved messages. Succeeds only if each delete is known to have had a valid receipt.
    pub(super) async fn acknowledge(&self, ids: &[IdHash]) -> Result<(), BrokerError> {
        self.moved.lock().extend(ids);
        let deletes = stream::iter(to_batches(ids)).map(|batch| self.delete_batch(batch));
        let results: Vec<_> = deletes.buffer_unordered(MAX_REQUESTS).collect().await;
        results.into_iter().collect::<Result<(), _>>()?;
        let has_leftovers = || ids.iter().any(|id| self.table.lock().receipt(*id).is_some());
        if has_leftovers() {
            // A receive in flight may have got a duplicate, which it deletes with the newer receipt.
            let _no_receives = self.receives.write().await;
            if has_leftovers() {
                return Err(self.lapse_error());
            }
        }
        self.acknowledged.send_modify(|count| *count += ids.len() as u64);
        Ok(())
    }

    /// A message stays in the table unless it is known to be deleted.
    async fn delete_batch(&self, ids: Vec<IdHash>) -> Result<(), BrokerError> {
        let (ids, receipts) = self.find_receipts(ids);
        let explain =
            |error: EntryError| error.into_broker_error(&format!("delete a message of {:?}", self.queue));
        let concurrent = self.table.lock().concurrent_receipts(&ids);
        let results = self.delete(&concurrent).await;
        if let Some(error) =
            results.into_iter().filter_map(Result::err).find(|error| !error.is_outdated_receipt())
        {
            return Err(explain(error));
        }
        let results = self.delete(&receipts).await;
        self.record_results(&ids, &receipts, results, |table, id, receipt| {
            table.on_deleted(id, receipt, self.now());
        })
        .map_err(explain)
    }

    async fn delete(&self, receipts: &[Receipt]) -> Vec<Result<(), EntryError>> {
        let results = self.client.delete(&self.queue, receipts).await;
        let has_no_effect = results.iter().all(|result| matches!(result, Err(EntryError::Failed(_))));
        self.may_have_deleted.fetch_or(!has_no_effect, Ordering::Relaxed);
        results
    }

    pub(super) fn may_have_deleted(&self) -> bool {
        self.may_have_deleted.load(Ordering::Relaxed)
    }

    /// Ends all leases. Returns the number of messages that stay hidden nevertheless.
    pub(super) async fn release(&self) -> u64 {
        self.end.cancel();
        let mut unreleased = self.unreleased.subscribe();
        unreleased.wait_for(Option::is_some).await.ok().and_then(|count| *count).unwrap_or_default()
    }

    async fn renew_then_release(self: Arc<Self>) {
        // A renewal is never cancelled: it could arrive after the release.
        while self.end.run_until_cancelled(sleep(RENEWAL_INTERVAL)).await.is_some() {
            let due = self.table.lock().list_due(self.now());
            let renewals = stream::iter(to_batches(&due));
            renewals.for_each_concurrent(MAX_REQUESTS, |batch| self.renew_batch(batch)).await;
        }
        let _no_receives = self.receives.write().await;
        let ids = Vec::from_iter(self.table.lock().ids());
        self.release_all(&ids).await;
        let unreleased = self.filter_held(ids).len() as u64;
        *self.table.lock() = LeaseTable::new();
        self.unreleased.send_replace(Some(unreleased));
    }

    /// Gives up when as many requests as are in flight fail in a row, so that an outage does not delay the end.
    async fn release_all(&self, ids: &[IdHash]) {
        let releases = stream::iter(to_batches(ids)).map(|batch| self.release_batch(batch));
        let mut results = releases.buffer_unordered(MAX_REQUESTS);
        let mut failures = 0;
        while failures < MAX_REQUESTS {
            match results.next().await {
                Some(Ok(())) => failures = 0,
                Some(Err(error)) => {
                    tracing::warn!(%error, queue = self.queue, "messages stay hidden until their lease ends");
                    failures += 1;
                }
                None => break,
            }
        }
    }

    async fn renew_batch(&self, ids: Vec<IdHash>) {
        if self.end.is_cancelled() || self.renewal_refusal.get().is_some() {
            return;
        }
        let asked_at = self.now();
        let (ids, receipts) = self.find_receipts(self.filter_held(ids));
        let results = self.client.change_visibility(&self.queue, &receipts, LEASE).await;
        let renewed = self.record_results(&ids, &receipts, results, |table, id, receipt| {
            table.on_renewed(id, receipt, asked_at, self.now());
        });
        // After any other error, the lease is due again in the next interval.
        if let Err(EntryError::Failed(error @ BrokerError::Forbidden { .. })) = renewed {
            self.renewal_refusal.get_or_init(|| error);
        }
    }

    /// Fails only if the whole request has failed.
    async fn release_batch(&self, ids: Vec<IdHash>) -> Result<(), EntryError> {
        let (ids, receipts) = self.find_receipts(self.filter_held(ids));
        let concurrent = self.table.lock().concurrent_receipts(&ids);
        self.client.change_visibility(&self.queue, &concurrent, Duration::ZERO).await;
        let results = self.client.change_visibility(&self.queue, &receipts, Duration::ZERO).await;
        let is_answered =
            results.iter().any(|result| matches!(result, Ok(()) | Err(EntryError::Rejected { .. })));
        let released = self.record_results(&ids, &receipts, results, LeaseTable::on_outdated);
        if is_answered { Ok(()) } else { released }
    }

    fn filter_held(&self, mut ids: Vec<IdHash>) -> Vec<IdHash> {
        let now = self.now();
        let table = self.table.lock();
        ids.retain(|id| table.is_held_at(*id, now));
        ids
    }

    fn find_receipts(&self, ids: Vec<IdHash>) -> (Vec<IdHash>, Vec<Receipt>) {
        let table = self.table.lock();
        ids.into_iter().filter_map(|id| Some((id, table.receipt(id)?.clone()))).unzip()
    }

    /// Applies every entry's result to the table. Returns the last error that is not an outdated receipt.
    fn record_results(
        &self,
        ids: &[IdHash],
        receipts: &[Receipt],
        results: Vec<Result<(), EntryError>>,
        on_success: impl Fn(&mut LeaseTable<Receipt>, IdHash, &Receipt),
    ) -> Result<(), EntryError> {
        let mut table = self.table.lock();
        let mut outcome = Ok(());
        for ((id, receipt), result) in ids.iter().zip(receipts).zip(results) {
            match result {
                Ok(()) => on_success(&mut table, *id, receipt),
                Err(error) if error.is_outdated_receipt() => table.on_outdated(*id, receipt),
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }
}

fn to_batches(ids: &[IdHash]) -> Vec<Vec<IdHash>> {
    ids.chunks(MAX_BATCH_ENTRIES).map(<[IdHash]>::to_vec).collect()
}
