//! The collector on three nodes, one of which is killed while messages keep failing.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_nats::jetstream::message::PublishMessage;
use redrive_brokers::interface::{Broker, CollectorCounts};
use redrive_brokers::term::Term;
use redrive_replay::count::Count;
use redrive_testkit::nats::{Answer, NatsTrio, TestMessage};
use redrive_testkit::patience::eventually;
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use crate::internal_tests::harness::{BrokerFixture, NatsFixture, ROUTING_KEY};

const STREAM: &str = NatsFixture::STREAM;
const CONSUMER: &str = NatsFixture::CONSUMER;
const DLQ_STREAM: &str = NatsFixture::DLQ_STREAM;

/// The node of the application.
const SURVIVOR: usize = 0;
const VICTIM: usize = 1;

const MESSAGES: u64 = 1000;
const KILL_AFTER: u64 = 200;
const PUBLISH_INTERVAL: Duration = Duration::from_millis(10);

struct Outage {
    trio: NatsTrio,
    fixture: NatsFixture,
}

impl Outage {
    /// The victim leads all of Redrive's streams.
    async fn prepare(source_leader: usize) -> Self {
        let trio = NatsTrio::start().await;
        let fixture = NatsFixture::declare(trio.nodes[SURVIVOR].clone(), 3).await;
        for stream in fixture.nats.stream_names().await {
            trio.move_stream_leader(&stream, if stream == STREAM { source_leader } else { VICTIM }).await;
        }
        trio.move_consumer_leader(STREAM, CONSUMER, source_leader).await;
        Self { trio, fixture }
    }

    fn start_collector(&self, broker: Arc<dyn Broker>) -> AbortOnDropHandle<()> {
        let queue = self.fixture.dlq_name();
        AbortOnDropHandle::new(tokio::spawn(async move {
            broker.storage().collector().unwrap().run(queue, &Term::unlimited(), &|_| ()).await;
        }))
    }

    async fn publish_once(&self, number: u64) {
        let id = number.to_string();
        eventually("the stream confirms a message", async || {
            let message = PublishMessage::build().message_id(&id).payload(id.clone().into());
            let sent = self.fixture.nats.jetstream.send_publish(ROUTING_KEY, message).await.unwrap();
            sent.await.map_err(|error| error.to_string())
        })
        .await;
    }

    async fn publish_and_kill(&self) {
        self.publish_once(0).await;
        self.fixture.nats.wait_for_count(DLQ_STREAM, 1).await;
        for number in 1..MESSAGES {
            self.publish_once(number).await;
            if number == KILL_AFTER {
                self.trio.nodes[VICTIM].server().kill();
            }
            tokio::time::sleep(PUBLISH_INTERVAL).await;
        }
    }

    /// Waits until each message is in the DLQ or counted as missed, and checks that none is in the DLQ twice.
    async fn wait_for_every_message(&self) -> CollectorCounts {
        let broker = self.fixture.client();
        let counts = eventually("each failure is collected or counted as missed", async || {
            let counts = broker.storage().collector().unwrap().counts(self.fixture.dlq_name()).await;
            let counts = counts.map_err(|error| error.to_string())?;
            let stored = counts.dead_letters;
            assert!(stored <= MESSAGES, "{stored} dead letters");
            let is_settled = counts.waiting_advisories == 0
                && counts.collected == Count::Complete(stored)
                && counts.missed.complete() == Some(MESSAGES - stored);
            if is_settled { Ok(counts) } else { Err(format!("{counts:?}")) }
        })
        .await;
        let stored = self.fixture.nats.messages(DLQ_STREAM).await;
        assert_eq!(BTreeSet::from_iter(stored.iter().map(TestMessage::text)).len(), stored.len());
        assert!(stored.len() as u64 >= counts.dead_letters, "{} of {counts:?}", stored.len());
        assert_eq!(counts.gone, Count::Complete(0));
        counts
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn collector_on_a_surviving_node_copies_each_failure_once() {
    let outage = Outage::prepare(SURVIVOR).await;
    let nats = &outage.fixture.nats;
    let _collector = outage.start_collector(outage.fixture.client());
    let fail = |message: &TestMessage| match message.sequence % 2 {
        0 => Answer::Nak,
        _ => Answer::term("rejected"),
    };
    let _handler = nats.consume(STREAM, CONSUMER, fail).await;

    outage.publish_and_kill().await;

    nats.wait_for_count(DLQ_STREAM, MESSAGES).await;
    assert_eq!(outage.wait_for_every_message().await.collected, Count::Complete(MESSAGES));
}

/// Advisories can die with the consumer's leader, or pass while the collector has no connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exhausted_messages_are_copied_once_or_counted_if_the_leader_of_everything_is_killed() {
    let outage = Outage::prepare(VICTIM).await;
    let nats = &outage.fixture.nats;
    let ack_wait = Duration::from_secs(3).as_nanos();
    nats.create_consumer(STREAM, CONSUMER, json!({"max_deliver": 2, "ack_wait": ack_wait})).await;
    let urls = [VICTIM, SURVIVOR].map(|node| outage.trio.nodes[node].url()).join(",");
    let _collector = outage.start_collector(NatsFixture::client_at(&urls));
    let _handler = nats.consume(STREAM, CONSUMER, |_| Answer::Nak).await;

    outage.publish_and_kill().await;

    println!("{:?}", outage.wait_for_every_message().await);
    eventually("the collector copies the last message", async || {
        let last = (MESSAGES - 1).to_string();
        let stored = nats.messages(DLQ_STREAM).await;
        stored
            .iter()
            .any(|message| message.text() == last)
            .then_some(())
            .ok_or_else(|| stored.len().to_string())
    })
    .await;
}
