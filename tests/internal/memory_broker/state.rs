//! The queues of the broker, and the connections that hold their messages and locks.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::{BrokerError, ClientActivity, RunMarks};
use redrive_dead_letter::kafka::record::{NewRecord, Record};
use redrive_dead_letter::message::{Message, Outgoing};
use redrive_replay::exits::TargetPermit;
use redrive_replay::results::progress::{EvidenceGrade, QueueOrder, QueuePosition};
use redrive_replay::settings::thresholds::STATISTICS_DELAY;
use redrive_worker::clock;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::USER;

pub(super) type ConnectionId = u64;

#[derive(Default)]
pub(super) struct BrokerState {
    pub(super) queues: BTreeMap<String, MemoryQueue>,
    /// The queue behind each replay exchange.
    pub(super) exchanges: BTreeMap<String, String>,
    /// The connection that has the lock on a queue, by the queue's name.
    pub(super) locks: BTreeMap<String, ConnectionId>,
    pub(super) connections: BTreeSet<ConnectionId>,
    pub(super) is_down: bool,
    pub(super) hides_counts: bool,
    pub(super) run_marks: RunMarks,
    /// The last id of a connection or a message.
    last_id: u64,
}

#[derive(Default)]
pub(super) struct MemoryQueue {
    /// By the order of arrival. A requeued message keeps its place.
    pub(super) messages: BTreeMap<u64, StoredMessage>,
    pub(super) consumers: BTreeSet<ConnectionId>,
    /// Above it the queue drops its oldest ready message.
    pub(super) max_length: Option<u64>,
    /// It drops ready messages that have arrived longer ago.
    pub(super) ttl: Option<Duration>,
    /// The sum of its consumers' prefetch, if observers see it.
    pub(super) prefetch: Option<u64>,
    pub(super) dead_letter_queue: Option<String>,
    /// Whether its exits report that it has no dead-letter exchange.
    pub(super) drops_rejections: bool,
    pub(super) redeliveries: u64,
    /// Set once it has had a message with a priority.
    pub(super) has_priorities: bool,
    pub(super) counters: ClientActivity,
    /// What observers see, once a test updates the statistics itself. Until then they are always current.
    pub(super) statistics: Option<ClientActivity>,
    /// Set for an application's delay queue. The test moves its messages.
    pub(super) delay: Option<Duration>,
    /// Set if observers see only offsets, as on Kafka. An acknowledgement is then a commit.
    pub(super) offsets_per_message: Option<u64>,
    /// Whether a record has failed after its commit.
    pub(super) has_late_failures: bool,
    /// Set if it keeps each message as a record, even after its acknowledgement.
    pub(super) log: Option<Vec<Record>>,
}

pub(super) struct StoredMessage {
    pub(super) message: Message,
    pub(super) holder: Option<ConnectionId>,
    /// By the TTL at its arrival.
    expires: Option<Instant>,
}

/// A delivered message, and its key in [`MemoryQueue::messages`].
pub(crate) struct HeldMessage {
    pub(super) id: u64,
    pub(crate) message: Message,
}

impl MemoryQueue {
    pub(super) fn depth(&self) -> u64 {
        self.messages.len() as u64
    }

    pub(super) fn ready(&self) -> u64 {
        self.messages.values().filter(|stored| stored.holder.is_none()).count() as u64
    }

    pub(super) fn activity(&self) -> ClientActivity {
        if let Some(offsets) = self.offsets_per_message {
            let committed = offsets * self.counters.acknowledged;
            let lag = offsets * self.depth();
            return ClientActivity {
                ready: lag,
                delivered: committed,
                acknowledged: committed,
                ..self.counters
            };
        }
        let ready = self.ready();
        ClientActivity { ready, held: self.depth() - ready, ..self.counters }
    }

    pub(super) fn to_position(&self, reported: ClientActivity) -> QueuePosition {
        let ClientActivity { ready, held, delivered, acknowledged, .. } = reported;
        let order = match self.offsets_per_message {
            Some(_) => QueueOrder::Offsets([(0, delivered..delivered + ready)].into()),
            None => QueueOrder::Deliveries(Some(delivered.saturating_sub(self.redeliveries))),
        };
        let delay = if self.statistics.is_some() { STATISTICS_DELAY } else { Duration::ZERO };
        let deliveries = Some(delivered).filter(|count| *count > 0 && self.offsets_per_message.is_none());
        let grade = match self.offsets_per_message {
            Some(_) if self.has_late_failures => EvidenceGrade::Contradicted,
            Some(_) => EvidenceGrade::Hint,
            None => EvidenceGrade::Proof,
        };
        let unacknowledged =
            delivered.saturating_sub(self.redeliveries).cast_signed() - acknowledged.cast_signed();
        QueuePosition {
            unacknowledged_deliveries: self.offsets_per_message.is_none().then_some(unacknowledged),
            ready,
            held,
            delay,
            order,
            grade,
            deliveries,
            has_priorities: self.has_priorities,
            ..QueuePosition::default()
        }
    }

    /// Delivers at most `limit` ready messages, by their priority and then by their age.
    pub(super) fn deliver(&mut self, holder: ConnectionId, limit: usize) -> Vec<HeldMessage> {
        let mut ready =
            Vec::from_iter(self.messages.iter_mut().filter(|(_, stored)| stored.holder.is_none()));
        if self.has_priorities {
            ready.sort_by_key(|(_, stored)| Reverse(stored.message.properties.priority));
        }
        let delivered = Vec::from_iter(ready.into_iter().take(limit).map(|(id, stored)| {
            let message = stored.message.clone();
            self.redeliveries += u64::from(message.redelivered);
            stored.holder = Some(holder);
            stored.message.redelivered = true;
            HeldMessage { id: *id, message }
        }));
        self.counters.delivered += delivered.len() as u64;
        delivered
    }

    /// Returns the message as a consumer gets it.
    fn keep_record(&mut self, topic: &str, message: Message) -> Message {
        let Some(log) = &mut self.log else { return message };
        let NewRecord { key, value, headers } =
            NewRecord::from_parts(message.origin, message.properties, message.body);
        let offset = i64::try_from(log.len()).expect("a short log");
        let timestamp = clock::now().as_millisecond();
        let record = Record { partition: 0, offset, timestamp, key, value, headers };
        log.push(record.clone());
        record.into_message(topic, topic)
    }

    pub(super) fn drop_expired(&mut self) {
        let now = Instant::now();
        self.messages
            .retain(|_, stored| stored.holder.is_some() || stored.expires.is_none_or(|time| now < time));
    }

    pub(super) fn acknowledge(&mut self, id: u64) {
        self.counters.acknowledged += u64::from(self.messages.remove(&id).is_some());
    }

    pub(super) fn requeue(&mut self, id: u64) {
        self.messages.entry(id).and_modify(|stored| stored.holder = None);
    }

    /// How many messages the queue can take without dropping one.
    pub(super) fn permit(&self, name: &str) -> TargetPermit {
        match self.max_length.map_or(u64::MAX, |limit| limit.saturating_sub(self.depth())) {
            0 => TargetPermit::Wait(format!("{name:?} is nearly full")),
            room => TargetPermit::Allows(room),
        }
    }
}

impl BrokerState {
    pub(super) fn queue(&self, name: &str) -> Result<&MemoryQueue, BrokerError> {
        self.queues.get(name).ok_or_else(|| missing_queue(name))
    }

    pub(super) fn queue_mut(&mut self, name: &str) -> Result<&mut MemoryQueue, BrokerError> {
        self.queues.get_mut(name).ok_or_else(|| missing_queue(name))
    }

    /// Routes a message by its exchange, or else by its routing key. Returns whether a queue has it.
    pub(super) fn publish(&mut self, outgoing: Outgoing) -> bool {
        let name = self.exchanges.get(&outgoing.exchange).unwrap_or(&outgoing.routing_key).clone();
        let Some(queue) = self.queues.get_mut(&name) else { return false };
        let message = queue.keep_record(&name, outgoing.into());
        self.last_id += 1;
        // Only a work queue is declared with priorities.
        queue.has_priorities |= message.properties.priority.is_some() && queue.dead_letter_queue.is_some();
        let expires = queue.ttl.map(|ttl| Instant::now() + ttl);
        queue.messages.insert(self.last_id, StoredMessage { message, holder: None, expires });
        if queue.max_length.is_some_and(|limit| queue.ready() > limit) {
            queue.messages.extract_if(.., |_, stored| stored.holder.is_none()).next();
        }
        true
    }

    pub(super) fn disconnect(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
        self.locks.retain(|_, owner| *owner != connection);
        for queue in self.queues.values_mut() {
            queue.consumers.remove(&connection);
            for stored in queue.messages.values_mut() {
                stored.holder.take_if(|holder| *holder == connection);
            }
        }
    }
}

fn missing_queue(name: &str) -> BrokerError {
    BrokerError::NotFound {
        action: format!("use the queue {name:?}"),
        reason: "it does not exist".to_owned(),
    }
}

fn unreachable() -> BrokerError {
    BrokerError::Unreachable { address: "memory".to_owned(), why: "connection refused", source: None }
}

/// Every change wakes the tasks that wait for one.
#[derive(Clone, Default)]
pub(super) struct SharedState(pub(super) Arc<watch::Sender<BrokerState>>);

impl SharedState {
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut BrokerState) -> T) -> T {
        let mut result = None;
        self.0.send_modify(|state| result = Some(change(state)));
        result.expect("the change has run")
    }

    pub(super) fn connect(&self, may_read: bool) -> Result<Connection, BrokerError> {
        let id = self.change(|state| {
            state.last_id += 1;
            (!state.is_down && state.connections.insert(state.last_id)).then_some(state.last_id)
        });
        Ok(Connection { id: id.ok_or_else(unreachable)?, state: self.clone(), may_read })
    }
}

/// Dropping it requeues its messages and releases its locks.
pub(super) struct Connection {
    pub(super) id: ConnectionId,
    pub(super) state: SharedState,
    may_read: bool,
}

impl Connection {
    pub(super) fn is_open(&self) -> bool {
        self.state.0.borrow().connections.contains(&self.id)
    }

    pub(super) fn read<T>(
        &self,
        read: impl FnOnce(&BrokerState) -> Result<T, BrokerError>,
    ) -> Result<T, BrokerError> {
        if self.is_open() { read(&self.state.0.borrow()) } else { Err(unreachable()) }
    }

    pub(super) fn change<T>(
        &self,
        change: impl FnOnce(&mut BrokerState) -> Result<T, BrokerError>,
    ) -> Result<T, BrokerError> {
        if self.is_open() { self.state.change(change) } else { Err(unreachable()) }
    }

    /// Waits until the condition is true, or the connection is closed.
    pub(super) async fn wait_for(&self, condition: impl Fn(&BrokerState) -> bool) {
        let mut changes = self.state.0.subscribe();
        drop(changes.wait_for(|state| !state.connections.contains(&self.id) || condition(state)).await);
    }

    pub(super) fn deliver(&self, queue: &str, limit: usize) -> Result<Vec<HeldMessage>, BrokerError> {
        if !self.may_read {
            return Err(BrokerError::Forbidden {
                username: Some(USER.to_owned()),
                action: format!("read queue {queue:?}"),
                reason: "no read permission".to_owned(),
            });
        }
        self.change(|state| Ok(state.queue_mut(queue)?.deliver(self.id, limit)))
    }

    pub(super) async fn lock(&self, queue: &str, wait: Duration) -> Result<(), BrokerError> {
        let is_free = |state: &BrokerState| state.locks.get(queue).is_none_or(|owner| *owner == self.id);
        let _ = timeout(wait, self.wait_for(is_free)).await;
        self.change(|state| {
            if !is_free(state) {
                return Err(BrokerError::InUse { action: format!("read the queue {queue:?}") });
            }
            state.locks.insert(queue.to_owned(), self.id);
            Ok(())
        })
    }

    pub(super) fn unlock(&self) {
        self.state.change(|state| state.locks.retain(|_, owner| *owner != self.id));
    }

    pub(super) fn close(&self) {
        self.state.change(|state| state.disconnect(self.id));
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
    }
}
