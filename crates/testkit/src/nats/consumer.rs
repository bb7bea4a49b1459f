//! The application's handlers, and the ledger of their deliveries.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use async_nats::jetstream::Message;
use futures::StreamExt;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::super::patience::{PATIENCE, eventually};
use super::{Nats, TestMessage};

const BATCH: usize = 200;
const DRAIN_WAIT: Duration = Duration::from_millis(20);
const CONSUME_WAIT: Duration = Duration::from_millis(500);
/// A killed server never ends its pull requests.
const MAX_SILENCE: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Ack,
    Nak,
    Term(String),
    /// Leaves the delivery unanswered.
    Hold,
}

impl Answer {
    pub fn term(reason: impl Into<String>) -> Self {
        Self::Term(reason.into())
    }

    fn to_body(&self) -> Option<String> {
        match self {
            Self::Ack => Some("+ACK".to_owned()),
            Self::Nak => Some("-NAK".to_owned()),
            Self::Term(reason) => Some(format!("+TERM {reason}")),
            Self::Hold => None,
        }
    }
}

/// Every delivery to a handler, which runs until its ledger is dropped.
pub struct Ledger {
    deliveries: Arc<Mutex<Vec<(TestMessage, Answer)>>>,
    _handler: AbortOnDropHandle<()>,
}

impl Ledger {
    pub fn deliveries(&self) -> Vec<(TestMessage, Answer)> {
        self.deliveries.lock().unwrap().clone()
    }

    /// The sorted bodies of the acknowledged deliveries.
    pub fn handled(&self) -> Vec<String> {
        self.sorted_bodies(|answer| *answer == Answer::Ack)
    }

    /// The sorted bodies of the deliveries that got `nak` or `term`.
    pub fn failed(&self) -> Vec<String> {
        self.sorted_bodies(|answer| matches!(answer, Answer::Nak | Answer::Term(_)))
    }

    pub async fn wait_for_handled(&self, least: usize) {
        eventually(&format!("{least} messages are handled"), async || {
            let handled = self.handled().len();
            if handled >= least { Ok(()) } else { Err(handled.to_string()) }
        })
        .await;
    }

    fn sorted_bodies(&self, is_wanted: impl Fn(&Answer) -> bool) -> Vec<String> {
        let wanted = self.deliveries().into_iter().filter(|(_, answer)| is_wanted(answer));
        super::sorted_bodies(&Vec::from_iter(wanted.map(|(message, _)| message)))
    }
}

pub(super) fn pull_subject(stream: &str, consumer: &str) -> String {
    format!("$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}")
}

fn count_unanswered(consumer_info: &Value) -> u64 {
    consumer_info["num_ack_pending"].as_u64().unwrap()
}

impl Nats {
    /// Answers the deliveries of one pull request, and returns their number.
    async fn pull(
        &self,
        subject: &str,
        wait: Duration,
        mut handle: impl FnMut(TestMessage) -> Answer,
    ) -> usize {
        let inbox = self.client.new_inbox();
        let mut responses = self.client.subscribe(inbox.clone()).await.unwrap().take(BATCH);
        let request = json!({"batch": BATCH, "expires": wait.as_nanos()}).to_string();
        self.client.publish_with_reply(subject.to_owned(), inbox, request.into()).await.unwrap();
        let mut count = 0;
        // The status that ends a request has no reply subject.
        while let Ok(Some(message)) = timeout(MAX_SILENCE, responses.next()).await
            && let Some(reply) = message.reply.clone()
        {
            let delivery = Message { message, context: self.jetstream.clone() };
            if let Some(body) = handle(TestMessage::from_delivery(&delivery)).to_body() {
                self.client.publish(reply, body.into()).await.unwrap();
            }
            count += 1;
        }
        count
    }

    /// Answers until nothing is left, and the server has processed the answers. Returns redeliveries too.
    pub async fn drain(
        &self,
        stream: &str,
        consumer: &str,
        mut handle: impl FnMut(&TestMessage) -> Answer,
    ) -> Vec<TestMessage> {
        let began = Instant::now();
        let mut held = count_unanswered(&self.consumer_info(stream, consumer).await);
        let mut deliveries = Vec::new();
        loop {
            let record = |message: TestMessage| {
                let answer = handle(&message);
                held += u64::from(answer == Answer::Hold);
                deliveries.push(message);
                answer
            };
            // After a `nak`, the server finds that a message is exhausted only while a request waits.
            let count = self.pull(&pull_subject(stream, consumer), DRAIN_WAIT, record).await;
            let info = self.consumer_info(stream, consumer).await;
            if count == 0 && info["num_pending"] == 0 && count_unanswered(&info) <= held {
                return deliveries;
            }
            assert!(began.elapsed() < PATIENCE, "the consumer still has messages: {info}");
        }
    }

    pub async fn take(&self, stream: &str, consumer: &str) -> Vec<TestMessage> {
        self.drain(stream, consumer, |_| Answer::Ack).await
    }

    /// Publishes the messages, and gives this answer to everything that waits. Returns their stream sequences.
    pub async fn fail(
        &self,
        stream: &str,
        consumer: &str,
        messages: &[TestMessage],
        answer: Answer,
    ) -> Vec<u64> {
        let sequences = self.publish(messages).await;
        self.drain(stream, consumer, |_| answer.clone()).await;
        sequences
    }

    /// Starts a handler, and returns when the server has its first request.
    /// A test that blocks on a command meanwhile needs `#[tokio::test(flavor = "multi_thread")]`.
    pub async fn consume<Handler>(&self, stream: &str, consumer: &str, mut handle: Handler) -> Ledger
    where
        Handler: FnMut(&TestMessage) -> Answer + Send + 'static,
    {
        let deliveries = Arc::new(Mutex::new(Vec::new()));
        let recorded = deliveries.clone();
        let mut record = move |message: TestMessage| {
            let answer = handle(&message);
            recorded.lock().unwrap().push((message, answer.clone()));
            answer
        };
        let nats = self.clone();
        let subject = pull_subject(stream, consumer);
        let handler = AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                // A request ends immediately if the consumer is missing or has no leader.
                tokio::join!(nats.pull(&subject, CONSUME_WAIT, &mut record), sleep(DRAIN_WAIT));
            }
        }));
        eventually("the handler has sent a request", async || {
            let info = self.consumer_info(stream, consumer).await;
            let has_pulled = info["num_waiting"] != 0 || !deliveries.lock().unwrap().is_empty();
            has_pulled.then_some(()).ok_or_else(String::new)
        })
        .await;
        Ledger { deliveries, _handler: handler }
    }
}
