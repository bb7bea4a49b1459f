//! A stream `ORDERS` whose consumer `billing` has a dead-letter queue.

use std::ops::Range;

use redrive_testkit::nats::{Answer, Nats, TestMessage};
use redrive_testkit::patience::eventually;
use serde_json::json;

use crate::interface::{CollectorSpec, DeadLetterCollector};
use crate::nats::client::NatsClient;
use crate::nats::collector::NatsCollector;
use crate::term::Term;

pub(super) const QUEUE: &str = "ORDERS/billing";
pub(super) const DLQ_STREAM: &str = "REDRIVE_DLQ_ORDERS_billing";

pub(super) struct BillingQueue {
    pub(super) nats: Nats,
}

impl BillingQueue {
    pub(super) async fn new() -> Self {
        Self::declare(Nats::start().await, 1).await
    }

    pub(super) async fn declare(nats: Nats, replicas: u32) -> Self {
        nats.create_stream("ORDERS", json!({"subjects": ["orders"], "num_replicas": replicas})).await;
        nats.create_consumer("ORDERS", "billing", json!({"max_deliver": 2})).await;
        let queue = Self { nats };
        queue.apply_pipeline().await;
        queue
    }

    pub(super) fn collector(&self) -> NatsCollector {
        NatsCollector::new(NatsClient::for_test(&self.nats.url()))
    }

    pub(super) async fn apply_pipeline(&self) {
        let owner = "test/shop/orders".to_owned();
        let spec = CollectorSpec { queue: QUEUE.to_owned(), owner, ..CollectorSpec::default() };
        assert_eq!(self.collector().declare(&spec, &Term::unlimited()).await.unwrap().blockers, []);
    }

    /// Returns when a message for each number is in the dead-letter queue.
    pub(super) async fn dead_letter(&self, numbers: Range<u32>) {
        let messages = Vec::from_iter(numbers.map(|number| TestMessage::new("orders", number.to_string())));
        let expected = self.collect().await + messages.len() as u64;
        self.nats.fail("ORDERS", "billing", &messages, Answer::term("rejected")).await;
        eventually("the messages are collected", async || {
            let count = self.collect().await;
            if count == expected { Ok(()) } else { Err(count.to_string()) }
        })
        .await;
    }

    /// Returns the number of dead letters.
    async fn collect(&self) -> u64 {
        assert_eq!(self.collector().collect(QUEUE).await.unwrap(), None);
        self.nats.count(DLQ_STREAM).await
    }
}
