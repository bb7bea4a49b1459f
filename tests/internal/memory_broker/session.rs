//! Transfers. A channel is the list of the deliveries that one consumer has got.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, ExitWatch, PendingPublish, Published, ReadCommand, Requeue,
    ScanError, SessionEnded, SessionOutput, SessionSignal, TargetCheck, TargetReport, Transfer,
    TransferFacts, TransferSession,
};
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::{Tag, TargetObservation};
use redrive_replay::exits::{QueueDepth, RunDepth, TargetExits, TargetPermit, UnverifiedExits};
use redrive_replay::plan::settings::RunSettings;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::MemoryBroker;
use super::expiry::ExpiringTarget;
use super::queue::{MAX_HEADER_SIZE, MemoryPlanCheck, OpenQueue};
use super::state::{BrokerState, Connection};

/// The time between a publish and its confirm, in which a session can end.
const CONFIRM_DELAY: Duration = Duration::from_millis(1);

pub(super) struct MemoryTransfer {
    broker: MemoryBroker,
    facts: TransferFacts,
    from: String,
    /// `None` for a discard.
    target: Option<String>,
    expiring: Option<Mutex<ExpiringTarget>>,
}

impl MemoryTransfer {
    pub(super) fn prepare(broker: MemoryBroker, settings: &RunSettings) -> Result<Self, BrokerError> {
        let check = broker.connect()?.read(|state| Ok(MemoryPlanCheck::new(state, settings, false)))?;
        let target = settings.target.only_queue(&check.facts.routes);
        let facts = TransferFacts {
            refusal: check.refusal,
            routes: check.facts.routes,
            queues: settings.criteria.queues.clone(),
            max_header_size: MAX_HEADER_SIZE,
            channels: u16::MAX,
            replay_exchange: check.facts.replay_exchange,
            ..TransferFacts::default()
        };
        let expiring = target.as_ref().and_then(|name| {
            let state = broker.state.0.borrow();
            let queue =
                state.queues.get(name).filter(|queue| queue.ttl.is_some() || queue.drops_rejections)?;
            Some(Mutex::new(ExpiringTarget::new(name, queue)))
        });
        Ok(Self { broker, facts, from: settings.from.clone(), target, expiring })
    }
}

impl TargetCheck for MemoryTransfer {
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let Some(name) = &self.target else { return Ok(TargetReport::default()) };
            let target = session.count_queue(name).await?.into_target_state(name);
            let state = self.broker.state.0.borrow();
            let observation = match (state.queues.get(name), &self.expiring) {
                (Some(queue), Some(expiring)) => expiring.lock().observe(queue, run),
                (Some(queue), None) => TargetObservation {
                    max_unfinished: queue.prefetch.map(|prefetch| prefetch + queue.ready()),
                    ..TargetObservation::new(queue.permit(name))
                },
                (None, _) => TargetObservation::new(TargetPermit::Allows(0)),
            };
            Ok(TargetReport { target: Some(target), observation: Some(observation) })
        })
    }
}

impl Transfer for MemoryTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        self.target.as_ref().map(|_| self as &dyn ExitWatch)
    }

    fn can_publish(&self, _: &Outgoing) -> bool {
        true
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        Box::pin(async move {
            let (commands, received) = mpsc::unbounded_channel();
            let shared = Arc::new(SessionState {
                connection: Arc::new(self.broker.connect()?),
                from: self.from.clone(),
                channels: Mutex::default(),
            });
            let task = AbortOnDropHandle::new(tokio::spawn(shared.clone().run(received, output)));
            Ok(Arc::new(MemorySession { shared, commands, _task: task }) as Arc<dyn TransferSession>)
        })
    }
}

/// The only exits are the length limit and the TTL, which each check of the queues reads.
impl ExitWatch for MemoryTransfer {
    fn current(&self) -> TargetExits {
        let state = self.broker.state.0.borrow();
        let delays = state.queues.iter().filter_map(|(name, queue)| Some((name.clone(), queue.delay?)));
        let delays = BTreeMap::from_iter(delays);
        TargetExits {
            delay: delays.values().sum(),
            delay_queues: delays.into_keys().collect(),
            ..self.expiring.as_ref().map(|target| target.lock().monitor.exits().clone()).unwrap_or_default()
        }
    }

    fn unverified(&self) -> UnverifiedExits {
        self.expiring.as_ref().map(|target| target.lock().monitor.unverified()).unwrap_or_default()
    }

    fn add(&self, _: &Outgoing) {}

    fn add_over_limit(&self) {}

    fn reserve_duplicate_room(&self) {}

    fn revision(&self) -> u64 {
        0
    }

    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move { Ok(()) })
    }
}

enum SessionCommand {
    Read(ReadCommand),
    Publish(Tag, Arc<PendingPublish>),
}

#[derive(Default)]
struct Channel {
    /// The id of each unacknowledged message, by its delivery number.
    unacknowledged: BTreeMap<u64, u64>,
    last_number: u64,
}

#[derive(Clone, Copy)]
struct ActiveConsumer {
    pass: u32,
    channel: u16,
    prefetch: u16,
}

struct SessionState {
    connection: Arc<Connection>,
    from: String,
    channels: Mutex<BTreeMap<u16, Channel>>,
}

impl SessionState {
    fn channels(&self) -> MutexGuard<'_, BTreeMap<u16, Channel>> {
        self.channels.lock()
    }

    async fn run(
        self: Arc<Self>,
        mut commands: mpsc::UnboundedReceiver<SessionCommand>,
        output: SessionOutput,
    ) {
        let mut consumer = None;
        loop {
            let can_deliver = |state: &BrokerState| {
                self.credit(consumer) > 0
                    && state.queues.get(&self.from).is_none_or(|queue| queue.ready() > 0)
            };
            let command = tokio::select! {
                biased;
                command = commands.recv() => command,
                () = self.connection.wait_for(can_deliver) => None,
            };
            let result = match command {
                Some(SessionCommand::Read(ReadCommand::Consume { pass, channel, prefetch })) => {
                    self.channels().insert(channel, Channel::default());
                    consumer = Some(ActiveConsumer { pass, channel, prefetch });
                    Ok(())
                }
                Some(SessionCommand::Read(ReadCommand::Cancel)) if consumer.take().is_some() => {
                    output.confirm_cancellation().await
                }
                Some(SessionCommand::Read(ReadCommand::Cancel)) => Ok(()),
                Some(SessionCommand::Publish(tag, message)) => self.publish(tag, message, &output).await,
                None => self.deliver(consumer, &output).await,
            };
            if result.is_err() {
                let _ = output.signal(SessionSignal::Lost).await;
                return;
            }
        }
    }

    /// How many more messages the consumer may hold.
    fn credit(&self, consumer: Option<ActiveConsumer>) -> usize {
        let Some(consumer) = consumer else { return 0 };
        let held = self.channels().get(&consumer.channel).map(|channel| channel.unacknowledged.len());
        held.map_or(0, |held| usize::from(consumer.prefetch).saturating_sub(held))
    }

    async fn deliver(
        &self,
        consumer: Option<ActiveConsumer>,
        output: &SessionOutput,
    ) -> Result<(), SessionEnded> {
        let held = self.connection.deliver(&self.from, self.credit(consumer)).map_err(|_| SessionEnded)?;
        let ActiveConsumer { pass, channel, .. } = consumer.ok_or(SessionEnded)?;
        let mut messages = Vec::new();
        if let Some(open) = self.channels().get_mut(&channel) {
            for one in held {
                open.last_number += 1;
                open.unacknowledged.insert(open.last_number, one.id);
                messages.push((Tag { pass, channel, number: open.last_number }, one.message));
            }
        }
        output.deliver(messages).await
    }

    async fn publish(
        &self,
        tag: Tag,
        pending: Arc<PendingPublish>,
        output: &SessionOutput,
    ) -> Result<(), SessionEnded> {
        let is_routed = self
            .connection
            .change(|state| Ok(state.publish(pending.message.clone())))
            .map_err(|_| SessionEnded)?;
        let answer = if is_routed { Published::Confirmed(tag) } else { Published::Unroutable(tag) };
        sleep(CONFIRM_DELAY).await;
        if !self.connection.is_open() {
            return Err(SessionEnded);
        }
        output.signal(SessionSignal::Published(vec![answer])).await
    }
}

struct MemorySession {
    shared: Arc<SessionState>,
    commands: mpsc::UnboundedSender<SessionCommand>,
    _task: AbortOnDropHandle<()>,
}

impl TransferSession for MemorySession {
    fn lock(&self, wait: Duration) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async move { Ok(self.shared.connection.lock(&self.shared.from, wait).await?) })
    }

    fn unlock(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.shared.connection.unlock();
        })
    }

    fn count_ready(&self, expected: u64, wait: Duration) -> BoxFuture<'_, Result<u64, BrokerError>> {
        Box::pin(async move {
            let SessionState { connection, from, .. } = &*self.shared;
            let is_settled =
                |state: &BrokerState| state.queues.get(from).is_none_or(|queue| queue.ready() >= expected);
            let _ = timeout(wait, connection.wait_for(is_settled)).await;
            connection.read(|state| Ok(state.queue(from)?.ready()))
        })
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        Box::pin(async move {
            self.shared.connection.read(|state| {
                let Some(queue) = state.queues.get(queue) else { return Ok(CountedQueue::Missing) };
                let consumers = queue.consumers.len() as u64;
                let ready = queue.activity().ready;
                Ok(CountedQueue::Counted(QueueDepth { ready, consumers, is_delayed: false }))
            })
        })
    }

    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded> {
        self.commands.send(SessionCommand::Read(command)).map_err(|_| SessionEnded)
    }

    fn publish(&self, tag: Tag, message: Arc<PendingPublish>) -> Result<(), SessionEnded> {
        self.commands.send(SessionCommand::Publish(tag, message)).map_err(|_| SessionEnded)
    }

    fn acknowledge(&self, channel: u16, number: u64, multiple: bool) {
        let numbers = if multiple { 0 } else { number }..=number;
        let ids = match self.shared.channels().get_mut(&channel) {
            Some(open) => {
                Vec::from_iter(open.unacknowledged.extract_if(numbers, |_, _| true).map(|(_, id)| id))
            }
            None => return,
        };
        // The next flush reports a closed connection.
        let _ = self.shared.connection.change(|state| {
            let queue = state.queue_mut(&self.shared.from)?;
            ids.into_iter().for_each(|id| queue.acknowledge(id));
            Ok(())
        });
    }

    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let closed = Vec::from_iter(
                requeues.iter().filter_map(|requeue| self.shared.channels().remove(&requeue.channel)),
            );
            self.shared.connection.change(|state| {
                let queue = state.queue_mut(&self.shared.from)?;
                closed
                    .iter()
                    .flat_map(|channel| channel.unacknowledged.values())
                    .for_each(|id| queue.requeue(*id));
                Ok(())
            })
        })
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(
                OpenQueue::open(self.shared.connection.clone(), &self.shared.from, Duration::ZERO).await?,
            ) as Box<dyn DeadLetterQueue>)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.shared.connection.close();
        })
    }
}
