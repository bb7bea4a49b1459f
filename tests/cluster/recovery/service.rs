//! A producer, and a consumer whose dependency can be switched off.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use tokio_util::task::AbortOnDropHandle;

use crate::support::amqp::{Wire, id, numbered};
use crate::support::eventually;
use crate::support::replays::SOURCE;
use crate::support::world::World;

/// The id of messages that always fail.
const POISON: &str = "poison";

#[derive(Default)]
struct State {
    is_down: bool,
    is_publishing: bool,
    published: usize,
    handled: BTreeSet<String>,
    failed: Vec<String>,
}

pub(super) struct Service {
    state: Arc<Mutex<State>>,
    wire: Arc<Wire>,
    _tasks: [AbortOnDropHandle<()>; 2],
}

impl Service {
    /// Publishes ten messages a second.
    pub(super) async fn start(world: &World) -> Self {
        let state = Arc::new(Mutex::new(State { is_publishing: true, ..State::default() }));
        let wire = Arc::new(Wire::open(world).await);
        let consumer = tokio::spawn(consume(wire.deliveries(SOURCE).await, state.clone()));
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

    /// Waits until so many new messages have failed, and returns how often the first of them has by then.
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

async fn produce(wire: Arc<Wire>, state: Arc<Mutex<State>>) {
    for number in 0.. {
        {
            let mut state = state.lock().unwrap();
            if !state.is_publishing {
                return;
            }
            state.published += 1;
        }
        wire.publish("", SOURCE, numbered(number..number + 1)).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn consume(mut deliveries: lapin::Consumer, state: Arc<Mutex<State>>) {
    while let Some(Ok(delivery)) = deliveries.next().await {
        let id = id(&delivery);
        if state.lock().unwrap().is_down || id == POISON {
            state.lock().unwrap().failed.push(id);
            let _ = delivery.acker.reject(BasicRejectOptions { requeue: false }).await;
        } else {
            state.lock().unwrap().handled.insert(id);
            let _ = delivery.acker.ack(BasicAckOptions::default()).await;
        }
    }
}
