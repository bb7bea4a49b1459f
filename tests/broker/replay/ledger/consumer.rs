//! A consumer whose behaviour can change. It never fails a live message.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicConsumeOptions, BasicRejectOptions, QueueDeclareOptions};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::scenario::DEAD_LETTERS;
use crate::replay_queues::WORK;
use crate::seeded::kinds;
use crate::support::{Vhost, eventually, open_channel};

const TAG: &str = "ledger";
const SLOW_HANDLING: Duration = Duration::from_millis(300);

kinds!(Behaviour: Acknowledges, Slow, Rejects, Stalls, AutoAcknowledges);

/// The ids that the consumer has received.
#[derive(Debug, Default)]
pub(super) struct Deliveries {
    pub(super) handled: BTreeSet<usize>,
    pub(super) failed: BTreeSet<usize>,
    /// The messages that were unacknowledged when the consumer stopped.
    pub(super) held: BTreeSet<usize>,
}

pub(super) struct Consumer {
    behaviour: watch::Sender<Behaviour>,
    task: JoinHandle<Deliveries>,
    channel: lapin::Channel,
    _connection: lapin::Connection,
}

pub(super) fn id(delivery: &Delivery) -> usize {
    delivery.properties.message_id().as_ref().unwrap().as_str().parse().unwrap()
}

impl Consumer {
    /// Returns when the broker's statistics list the consumer.
    pub(super) async fn start(v: &Vhost, first: Behaviour) -> Self {
        let (connection, channel) = open_channel(v.version, &v.name).await;
        channel.basic_qos(1, Default::default()).await.unwrap();
        let options =
            BasicConsumeOptions { no_ack: first == Behaviour::AutoAcknowledges, ..Default::default() };
        let stream =
            channel.basic_consume(WORK.into(), TAG.into(), options, Default::default()).await.unwrap();
        let (behaviour, current) = watch::channel(first);
        let task = tokio::spawn(consume(stream, current));
        let is_listed = async || v.management.consumers_of(&v.name, WORK).await.unwrap().unwrap().len() == 1;
        eventually("the statistics list the consumer", is_listed).await;
        Self { behaviour, task, channel, _connection: connection }
    }

    pub(super) fn switch_to(&self, behaviour: Behaviour) {
        self.behaviour.send_replace(behaviour);
    }

    /// Returns when the work queue has processed the consumer's last answer.
    pub(super) async fn stop(self) -> Deliveries {
        self.channel.basic_cancel(TAG.into(), Default::default()).await.unwrap();
        drop(self.behaviour);
        let deliveries = self.task.await.unwrap();
        let passive = QueueDeclareOptions { passive: true, ..Default::default() };
        self.channel.queue_declare(WORK.into(), passive, Default::default()).await.unwrap();
        self.channel.close(200, "OK".into()).await.unwrap();
        deliveries
    }
}

async fn consume(mut stream: lapin::Consumer, mut current: watch::Receiver<Behaviour>) -> Deliveries {
    let mut deliveries = Deliveries::default();
    while let Some(Ok(delivery)) = stream.next().await {
        let id = id(&delivery);
        let Ok(behaviour) = current.wait_for(|now| *now != Behaviour::Stalls).await.map(|now| *now) else {
            deliveries.held.insert(id);
            continue;
        };
        let fails =
            id < DEAD_LETTERS && matches!(behaviour, Behaviour::Rejects | Behaviour::AutoAcknowledges);
        if behaviour == Behaviour::Slow {
            tokio::time::sleep(SLOW_HANDLING).await;
        }
        match behaviour {
            Behaviour::AutoAcknowledges => {}
            _ if fails => {
                assert!(delivery.acker.reject(BasicRejectOptions { requeue: false }).await.unwrap())
            }
            _ => assert!(delivery.acker.ack(Default::default()).await.unwrap()),
        }
        let settled = if fails { &mut deliveries.failed } else { &mut deliveries.handled };
        settled.insert(id);
    }
    deliveries
}
