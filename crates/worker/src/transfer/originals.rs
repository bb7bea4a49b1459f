//! Stores the copy of each message in the queue for the originals, before the driver moves the message.
//!
//! Copies must not block an incident. If the queue takes none, a message whose failure provably makes it a dead letter
//! again moves without one. Any other message waits.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use redrive_brokers::interface::{
    AppendedMessage, Broker, QueueWriteError, QueueWriter, Transfer, WriteOutcome,
};
use redrive_dead_letter::kept::{KeptOperation, OriginalsPlace};
use redrive_dead_letter::message::size;
use redrive_replay::originals::{OriginalsState, describe_problem};
use redrive_replay::plan::settings::RunSettings;
use tokio::time::Instant;

/// How long a check of the queue's settings permits copies, and how long a failure is not tried again.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// After this time without a write, the broker's statistics include all copies.
const STATISTICS_DELAY: Duration = Duration::from_secs(10);

/// A message's copy that is not stored yet. `None` if it needs none.
pub(super) type UnkeptCopy = Option<AppendedMessage>;

#[derive(Clone, Debug, Default)]
pub struct OriginalsReport {
    /// The messages that may move without a copy, and why.
    pub skipped: u64,
    pub skip_reason: Option<String>,
    /// Why messages wait at present, with the remedy.
    pub obstacle: Option<String>,
}

pub struct OriginalsKeeper {
    broker: Arc<dyn Broker>,
    transfer: Arc<dyn Transfer>,
    vhost: String,
    dlq: String,
    place: OriginalsPlace,
    operation: KeptOperation,
    connection: tokio::sync::Mutex<KeeperConnection>,
    report: Mutex<OriginalsReport>,
}

#[derive(Default)]
struct KeeperConnection {
    writer: Option<Box<dyn QueueWriter>>,
    /// Its size includes the copies that were added since it was measured.
    state: OriginalsState,
    checked: Option<Instant>,
    written: Option<Instant>,
}

impl OriginalsKeeper {
    /// `None` if the run keeps no originals. It connects with the first copy.
    pub fn new(run: &RunSettings, broker: Arc<dyn Broker>, transfer: Arc<dyn Transfer>) -> Option<Self> {
        Some(Self {
            place: run.originals.clone()?,
            broker,
            transfer,
            vhost: run.vhost.clone(),
            dlq: run.from.clone(),
            operation: run.kept_for.operation,
            connection: Default::default(),
            report: Mutex::default(),
        })
    }

    pub fn report(&self) -> OriginalsReport {
        self.report.lock().clone()
    }

    pub async fn close(&self) {
        if let Some(writer) = self.connection.lock().await.writer.take() {
            writer.close().await;
        }
    }

    /// Returns the copies without which their messages must not move, each at its position.
    pub(super) async fn keep(&self, mut copies: Vec<UnkeptCopy>) -> Vec<UnkeptCopy> {
        let connection = &mut *self.connection.lock().await;
        // A connection can break while a replay pauses, so the first failure only replaces it.
        let was_connected = connection.writer.is_some();
        let mut obstacle = self.store(connection, &mut copies).await;
        if obstacle.is_some() && was_connected && connection.writer.is_none() {
            connection.checked = None;
            obstacle = self.store(connection, &mut copies).await;
        }
        let may_skip = self.operation == KeptOperation::Replay
            && self.transfer.exits().is_some_and(|exits| !exits.current().may_lose_messages());
        let report = &mut *self.report.lock();
        report.obstacle = obstacle;
        if let Some(why) = report.obstacle.take_if(|_| may_skip) {
            report.skipped += copies.iter_mut().filter_map(Option::take).count() as u64;
            report.skip_reason = Some(why);
        }
        copies
    }

    /// Takes the stored copies out of `copies`. Returns the reason why some remain, with its remedy.
    async fn store(&self, connection: &mut KeeperConnection, copies: &mut [UnkeptCopy]) -> Option<String> {
        if copies.iter().all(Option::is_none) {
            return None;
        }
        self.check_if_due(connection).await;
        let (count, obstacle) = self.find_room(&connection.state, copies);
        if count > 0
            && let Err(error) = self.append(connection, &mut copies[..count]).await
        {
            let problem = format!("takes no copies: {error}");
            let why = describe_problem(&self.place, &problem);
            // Another attempt would get the same answer, but other copies may be accepted.
            if !matches!(error, QueueWriteError::Unsendable(_)) {
                connection.state.problem = Some(problem);
                connection.checked = Some(Instant::now());
                connection.writer = None;
            }
            return Some(why);
        }
        obstacle
    }

    async fn check_if_due(&self, connection: &mut KeeperConnection) {
        if connection.checked.is_some_and(|time| time.elapsed() < CHECK_INTERVAL) {
            return;
        }
        match self.broker.check_originals(&self.vhost, &self.dlq, &self.place, true).await {
            Ok(state) if connection.written.is_none_or(|time| time.elapsed() >= STATISTICS_DELAY) => {
                connection.state = state
            }
            Ok(state) => connection.state.problem = state.problem,
            // The publish itself shows whether a queue that was safe before still takes copies.
            Err(_) if connection.written.is_some() => connection.state.problem = None,
            Err(error) => connection.state.problem = Some(format!("can't be checked: {error}")),
        }
        connection.checked = Some(Instant::now());
    }

    /// How many of the first copies fit, and why the next one does not.
    fn find_room(&self, state: &OriginalsState, copies: &[UnkeptCopy]) -> (usize, Option<String>) {
        let mut needed = 0;
        for (index, copy) in copies.iter().enumerate() {
            let Some(copy) = copy else { continue };
            needed += bytes_of(copy);
            let header_bytes = bytes_of(copy) - copy.body.len() as u64;
            if let Some(obstacle) = state.obstacle(&self.place, self.operation, needed, header_bytes) {
                return (index, Some(obstacle));
            }
        }
        (copies.len(), None)
    }

    async fn append(
        &self,
        connection: &mut KeeperConnection,
        copies: &mut [UnkeptCopy],
    ) -> Result<(), QueueWriteError> {
        let writer = match &mut connection.writer {
            Some(writer) => writer,
            none => none.insert(self.broker.open_originals(&self.vhost, &self.place).await?),
        };
        let taken = copies.iter_mut().enumerate().filter_map(|(index, copy)| Some((index, copy.take()?)));
        let (positions, batch): (Vec<_>, Vec<_>) = taken.unzip();
        let receipt = writer.append(&batch).await;
        // RabbitMQ's client can report the return of one message with the confirm of another.
        let is_deleted = matches!(receipt.error, Some(QueueWriteError::Deleted));
        for ((index, copy), outcome) in positions.into_iter().zip(batch).zip(receipt.outcomes) {
            if outcome == WriteOutcome::Confirmed && !is_deleted {
                connection.state.bytes += bytes_of(&copy);
                connection.written = Some(Instant::now());
            } else {
                copies[index] = Some(copy);
            }
        }
        receipt.error.map_or(Ok(()), Err)
    }
}

fn bytes_of(copy: &AppendedMessage) -> u64 {
    (size::without_body(&copy.origin, &copy.properties) + copy.body.len()) as u64
}
