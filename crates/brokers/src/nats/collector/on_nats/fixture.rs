//! A stream `S` with the consumer `c`. Each call uses a new collector, like a new process.

use redrive_testkit::nats::{Answer, Nats, TestMessage, merged, sorted_bodies};
use redrive_testkit::patience::eventually;
use redrive_topology::finding_code::FindingCode;
use serde_json::{Value, json};

use crate::interface::{CollectorCounts, CollectorSpec, DeadLetterCollector, StreamComparison};
use crate::nats::client::NatsClient;
use crate::nats::collector::NatsCollector;
use crate::term::Term;

pub(super) const QUEUE: &str = "S/c";
pub(super) const OWNER: &str = "cluster/shop/orders";
pub(super) const DLQ: &str = "REDRIVE_DLQ_S_c";
pub(super) const ADVISORIES: &str = "REDRIVE_ADVISORIES_S_c";
pub(super) const LEDGER: &str = "REDRIVE_LEDGER_S_c";
pub(super) const RECENT: &str = "REDRIVE_RECENT_S";

pub(super) struct CollectedStream {
    pub(super) nats: Nats,
    pub(super) spec: CollectorSpec,
}

pub(super) fn numbered(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{number:04}")).collect()
}

pub(super) fn to_messages(bodies: &[impl AsRef<str>]) -> Vec<TestMessage> {
    bodies.iter().map(|body| TestMessage::new("in.a", body.as_ref())).collect()
}

impl CollectedStream {
    pub(super) async fn undeclared(nats: Nats, config: Value) -> Self {
        let spec =
            CollectorSpec { queue: QUEUE.to_owned(), owner: OWNER.to_owned(), ..CollectorSpec::default() };
        let stream = Self { nats, spec };
        stream.create_source(config).await;
        stream
    }

    pub(super) async fn declared(retention: &str, keep_terminated: bool) -> Self {
        let mut stream = Self::undeclared(Nats::start().await, json!({"retention": retention})).await;
        stream.spec.keep_terminated = Some(keep_terminated);
        assert_eq!(stream.declare().await.blockers, []);
        stream
    }

    pub(super) async fn create_source(&self, config: Value) {
        let base = json!({"subjects": ["in.>"], "republish": {"src": ">", "dest": "redrive.recent.S.>"}});
        self.nats.create_stream("S", merged(base, &config)).await;
        self.nats.create_consumer("S", "c", json!({"max_deliver": 2})).await;
    }

    pub(super) fn collector(&self) -> NatsCollector {
        NatsCollector::new(NatsClient::for_test(&self.nats.url()))
    }

    pub(super) async fn declare(&self) -> StreamComparison {
        self.collector().declare(&self.spec, &Term::unlimited()).await.unwrap()
    }

    /// Returns the check that has stopped the collector.
    pub(super) async fn collect(&self) -> Option<FindingCode> {
        self.collector().collect(QUEUE).await.unwrap().map(|finding| finding.code)
    }

    pub(super) async fn counts(&self) -> CollectorCounts {
        self.collector().counts(QUEUE).await.unwrap()
    }

    /// The collected, gone and uncopyable messages.
    pub(super) async fn totals(&self) -> [u64; 3] {
        let counts = self.counts().await;
        [counts.collected, counts.gone, counts.uncopyable].map(|count| count.complete().unwrap())
    }

    pub(super) async fn fail(&self, bodies: &[impl AsRef<str>], answer: Answer) {
        self.fail_messages(&to_messages(bodies), answer).await;
    }

    /// Returns when the advisories are stored.
    pub(super) async fn fail_messages(&self, messages: &[TestMessage], answer: Answer) {
        let expected = self.last_sequence(ADVISORIES).await + messages.len() as u64;
        self.nats.fail("S", "c", messages, answer).await;
        eventually("the advisories are stored", async || {
            let stored = self.last_sequence(ADVISORIES).await;
            if stored >= expected { Ok(()) } else { Err(stored.to_string()) }
        })
        .await;
    }

    pub(super) async fn last_sequence(&self, stream: &str) -> u64 {
        self.nats.stream_info(stream).await["state"]["last_seq"].as_u64().unwrap()
    }

    pub(super) async fn dead_letters(&self) -> Vec<String> {
        sorted_bodies(&self.nats.messages(DLQ).await)
    }

    pub(super) async fn purge(&self, stream: &str) {
        self.nats.api(&format!("STREAM.PURGE.{stream}"), json!({})).await;
    }

    pub(super) async fn restart_server(&self) {
        self.nats.server().kill();
        self.nats.server().restart().await;
        eventually("the server answers", async || {
            self.nats.try_api("CONSUMER.INFO.S.c", Value::Null).await.map_err(|error| error.to_string())
        })
        .await;
    }
}
