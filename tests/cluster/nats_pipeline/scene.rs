//! The pipeline `orders` for a consumer on the test's own NATS server.

use std::collections::BTreeMap;

use redrive_resources::RetryPipeline;
use redrive_testkit::nats::{Answer, Nats, TestMessage, sorted_bodies};
use serde_json::{Value, json};

use crate::support::world::{POLL, World, merge, verdict};

pub(crate) const STREAM: &str = "ORDERS";
pub(crate) const CONSUMER: &str = "billing";
pub(crate) const DLQ_STREAM: &str = "REDRIVE_DLQ_ORDERS_billing";
pub(crate) const SECRET: &str = "nats";

pub(crate) struct NatsScene {
    pub(crate) world: World,
    pub(crate) nats: Nats,
}

impl NatsScene {
    /// Creates the stream, its consumer and the Secret. No operator runs yet.
    pub(crate) async fn new(purpose: &str, retention: &str) -> Self {
        let nats = Nats::start().await;
        nats.create_stream(STREAM, json!({"subjects": ["orders.>"], "retention": retention})).await;
        nats.create_consumer(STREAM, CONSUMER, json!({"max_deliver": 2})).await;
        let mut world = World::for_replays(purpose).await;
        world.settings.poll_interval = POLL;
        world.settings.survey_interval = POLL;
        world.write_named_secret(SECRET, &BTreeMap::from([("url", nats.url())])).await;
        Self { world, nats }
    }

    pub(crate) async fn create(&self, name: &str, fields: Value) {
        let mut manifest = self.world.manifest(name, json!({}));
        manifest["spec"] = json!({
            "broker": {"nats": {"secretRef": {"name": SECRET}, "stream": STREAM, "consumer": CONSUMER, "keepTerminated": false}},
            "source": {"ownership": "External"},
        });
        merge(&mut manifest["spec"], fields);
        self.world.create(manifest).await;
    }

    /// Starts the operator, and waits until the pipeline is Ready.
    pub(crate) async fn start(&mut self, fields: Value) {
        self.world.start();
        self.create("orders", fields).await;
        self.world.ready("orders").await;
    }

    pub(crate) async fn fail(&self, bodies: &[String], answer: Answer) {
        self.nats.fail(STREAM, CONSUMER, &to_messages(bodies), answer).await;
    }

    /// Acknowledges the messages that wait for the consumer, and returns their sorted bodies.
    pub(crate) async fn take_replayed(&self) -> Vec<String> {
        sorted_bodies(&self.nats.take(STREAM, CONSUMER).await)
    }

    pub(crate) async fn dead_letters(&self) -> Vec<String> {
        sorted_bodies(&self.nats.messages(DLQ_STREAM).await)
    }

    pub(crate) async fn until_verdict(&self, condition: &str, expected: &str) -> RetryPipeline {
        self.world
            .until("orders", expected, |pipeline: &RetryPipeline| verdict(pipeline, condition) == expected)
            .await
    }

    /// Waits for a number at a JSON Pointer in the status.
    pub(crate) async fn until_count(&self, pointer: &str, count: usize) -> RetryPipeline {
        let has_count =
            |pipeline: &RetryPipeline| json!(pipeline.status).pointer(pointer) == Some(&json!(count));
        self.world.until("orders", &format!("{pointer} is {count}"), has_count).await
    }
}

pub(crate) fn to_messages(bodies: &[String]) -> Vec<TestMessage> {
    bodies.iter().map(|body| TestMessage::new("orders.created", body.as_str())).collect()
}
