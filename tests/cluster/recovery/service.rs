//! A producer, and a consumer whose dependency can be switched off.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::join_all;
use futures::{FutureExt, StreamExt};
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use tokio_util::task::AbortOnDropHandle;

use crate::support::amqp::{Wire, id, numbered};
use crate::support::eventually;
use crate::support::replays::SOURCE;
use crate::support::world::World;

/// The id of messages that always fail.
const POISON: &str = "poison";
/// The time between two batches of the producer, and between two polls of an empty queue.
const INTERVAL: Duration = Duration::from_millis(500);
const BATCH: usize = 5;
/// Each poll is a round trip. On a busy machine, one poller falls behind the producer, and a replay then waits.
const POLLERS: usize = 5;

/// A delivery of a message that recovery has replayed.
#[derive(Clone, Debug)]
pub(super) struct ReplayedDelivery {
    pub(super) id: String,
    pub(super) replays: i64,
    /// The replays that were not excused.
    pub(super) attempts: i64,
    pub(super) succeeds: bool,
}

#[derive(Default)]
struct State {
    is_down: bool,
    is_publishing: bool,
    published: usize,
    handled: BTreeSet<String>,
    failed: Vec<String>,
    replayed: Vec<ReplayedDelivery>,
}

pub(super) struct Service {
    state: Arc<Mutex<State>>,
    wire: Arc<Wire>,
    _tasks: [AbortOnDropHandle<()>; 2],
}

impl Service {
    /// Publishes ten messages a second.
    pub(super) async fn start(world: &World) -> Self {
        Self::with_consumer(world, false).await
    }

    /// The same with a consumer that uses `basic.get`, which the broker does not count as a consumer.
    pub(super) async fn start_polling(world: &World) -> Self {
        Self::with_consumer(world, true).await
    }

    async fn with_consumer(world: &World, polls: bool) -> Self {
        let state = Arc::new(Mutex::new(State { is_publishing: true, ..State::default() }));
        let wire = Arc::new(Wire::open(world).await);
        let consumer = match polls {
            true => {
                let wires = join_all((0..POLLERS).map(|_| Wire::open(world))).await;
                tokio::spawn(join_all(wires.into_iter().map(|wire| poll(wire, state.clone()))).map(drop))
            }
            false => tokio::spawn(consume(wire.deliveries(SOURCE).await, state.clone())),
        };
        let producer = tokio::spawn(produce(wire.clone(), state.clone()));
        Self { state, wire, _tasks: [consumer, producer].map(AbortOnDropHandle::new) }
    }

    pub(super) fn set_down(&self, is_down: bool) {
        self.state.lock().unwrap().is_down = is_down;
    }

    pub(super) async fn publish_poison(&self) {
        self.wire.publish("", SOURCE, vec![BasicProperties::default().with_message_id(POISON.into())]).await;
    }

    pub(super) fn poison_deliveries(&self) -> usize {
        self.state.lock().unwrap().failed.iter().filter(|id| *id == POISON).count()
    }

    pub(super) fn has_handled_a_replay(&self) -> bool {
        self.state.lock().unwrap().replayed.iter().any(|delivery| delivery.succeeds)
    }

    pub(super) async fn until_replayed(
        &self,
        matches: impl Fn(&ReplayedDelivery) -> bool,
    ) -> ReplayedDelivery {
        eventually("the consumer gets a replayed message", async || {
            let replayed = &self.state.lock().unwrap().replayed;
            replayed.iter().find(|one| matches(one)).cloned().ok_or_else(|| format!("{:?}", replayed.last()))
        })
        .await
    }

    /// Waits until `messages` new messages have failed. Returns how often the first of them has failed by then.
    pub(super) async fn attempts_of_next(&self, messages: usize) -> usize {
        let first = self.state.lock().unwrap().published;
        let attempts = |number: usize| {
            self.state.lock().unwrap().failed.iter().filter(|id| **id == number.to_string()).count()
        };
        eventually("new messages fail", async || {
            (attempts(first + messages) > 0).then_some(()).ok_or_else(String::new)
        })
        .await;
        attempts(first)
    }

    /// Stops publishing, and waits until every good message was handled.
    pub(super) async fn finish(&self) {
        self.state.lock().unwrap().is_publishing = false;
        eventually("all good messages are handled", async || {
            let state = self.state.lock().unwrap();
            let left = state.published - state.handled.len();
            if left == 0 { Ok(()) } else { Err(format!("{left} are left")) }
        })
        .await;
    }
}

/// Keeps its rate even if confirms are slow.
async fn produce(wire: Arc<Wire>, state: Arc<Mutex<State>>) {
    let mut ticks = tokio::time::interval(INTERVAL);
    for number in (0..).step_by(BATCH) {
        ticks.tick().await;
        {
            let mut state = state.lock().unwrap();
            if !state.is_publishing {
                return;
            }
            state.published += BATCH;
        }
        wire.publish("", SOURCE, numbered(number..number + BATCH)).await;
    }
}

async fn consume(mut deliveries: lapin::Consumer, state: Arc<Mutex<State>>) {
    while let Some(Ok(delivery)) = deliveries.next().await {
        handle_delivery(delivery, &state).await;
    }
}

async fn poll(wire: Wire, state: Arc<Mutex<State>>) {
    while let Ok(delivery) = wire.poll(SOURCE).await {
        match delivery {
            Some(delivery) => handle_delivery(delivery, &state).await,
            None => tokio::time::sleep(INTERVAL).await,
        }
    }
}

async fn handle_delivery(delivery: Delivery, state: &Mutex<State>) {
    let (id, headers) = (id(&delivery), delivery.properties.headers().clone().unwrap_or_default());
    let count = |name: &str| headers.inner().get(name).map_or(0, |value| value.as_long_long_int().unwrap());
    let succeeds = !state.lock().unwrap().is_down && id != POISON;
    let replays = count("x-redrive-recovery-count");
    if replays > 0 {
        let attempts = replays - count("x-redrive-excused-count");
        state.lock().unwrap().replayed.push(ReplayedDelivery { id: id.clone(), replays, attempts, succeeds });
    }
    if succeeds {
        state.lock().unwrap().handled.insert(id);
        let _ = delivery.acker.ack(BasicAckOptions::default()).await;
    } else {
        state.lock().unwrap().failed.push(id);
        let _ = delivery.acker.reject(BasicRejectOptions { requeue: false }).await;
    }
}
