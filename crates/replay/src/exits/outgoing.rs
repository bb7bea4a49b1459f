//! The properties of a run's messages that decide which exits they can take.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use redrive_dead_letter::kafka::outgoing::OutgoingRecords;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::{Outgoing, size};
use redrive_dead_letter::nats::outgoing::{OutgoingSubjects, subject_and_size};
use redrive_dead_letter::sqs::format::{NewMessage, SendRefusal, SendTarget};

/// The maximum number of routing keys whose routes are followed.
pub(super) const MAX_KEYS: usize = 1_000;

/// The maximum number of queues that are remembered to have dead-lettered a message.
const MAX_DEAD_LETTERING_QUEUES: usize = 10_000;

/// The bytes of one message. Some queues count only the body towards their limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageSize {
    pub body: u64,
    pub with_headers: u64,
}

/// A summary of any number of messages, in bounded memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutgoingMessages {
    keys_by_exchange: BTreeMap<String, BTreeSet<String>>,
    key_count: usize,
    has_more_keys: bool,
    pub largest: MessageSize,
    /// Whether some were replayed too often, and go to another queue.
    pub has_over_limit: bool,
    /// The shortest per-message TTL.
    pub(super) expiration: Option<Duration>,
    pub records: OutgoingRecords,
    pub subjects: OutgoingSubjects,
    /// As SQS counts it, without the attribute that Redrive can omit.
    pub largest_sqs_message: usize,
    /// Only a plan knows them, because the rewrite removes the broker's record.
    dead_lettering_queues: BTreeSet<String>,
}

fn sqs_size(Outgoing { origin, properties, body, .. }: &Outgoing) -> Option<usize> {
    let without_room = SendTarget { is_fifo: false, max_bytes: 0 };
    match NewMessage::check(origin, properties, body, without_room) {
        Err(SendRefusal::TooLarge { bytes, .. }) => Some(bytes),
        _ => None,
    }
}

impl OutgoingMessages {
    /// Messages that are published directly to a queue, and have this size on average.
    pub fn for_queue(queue: &str, size: MessageSize) -> Self {
        let mut messages = Self { largest: size, ..Self::default() };
        messages.add_key("", queue);
        messages
    }

    /// Returns whether the summary has changed.
    pub fn add(&mut self, message: &Outgoing) -> bool {
        let before = (self.key_count, self.has_more_keys, self.largest, self.expiration);
        self.add_key(&message.exchange, &message.routing_key);
        match message.origin.broker() {
            BrokerKind::RabbitMq => {}
            BrokerKind::Kafka => self.records.add(message),
            BrokerKind::Sqs => {
                self.largest_sqs_message =
                    self.largest_sqs_message.max(sqs_size(message).unwrap_or_default());
            }
            BrokerKind::Nats => {
                if let Some((subject, bytes)) = subject_and_size(message) {
                    self.subjects.add(subject, bytes);
                    self.subjects.add_failure(&message.origin, &message.properties);
                }
            }
        }
        let body = message.body.len() as u64;
        let with_headers = body + size::without_body(&message.origin, &message.properties) as u64;
        self.largest.body = self.largest.body.max(body);
        self.largest.with_headers = self.largest.with_headers.max(with_headers);
        let millis = message.properties.expiration.as_ref().and_then(|text| text.parse().ok());
        self.expiration = self.expiration.into_iter().chain(millis.map(Duration::from_millis)).min();
        before != (self.key_count, self.has_more_keys, self.largest, self.expiration)
    }

    pub(crate) fn add_dead_lettering_queues(&mut self, queues: Vec<String>) {
        if self.dead_lettering_queues.len() < MAX_DEAD_LETTERING_QUEUES {
            self.dead_lettering_queues.extend(queues);
        }
    }

    pub fn were_dead_lettered_by(&self, queue: &str) -> bool {
        self.dead_lettering_queues.contains(queue)
    }

    fn add_key(&mut self, exchange: &str, key: &str) {
        if self.keys_by_exchange.get(exchange).is_some_and(|keys| keys.contains(key)) {
            return;
        }
        if self.key_count == MAX_KEYS {
            self.has_more_keys = true;
            return;
        }
        self.keys_by_exchange.entry(exchange.to_owned()).or_default().insert(key.to_owned());
        self.key_count += 1;
    }

    pub fn is_empty(&self) -> bool {
        self.key_count == 0
    }

    /// Whether [`Self::publishes`] omits routing keys beyond [`MAX_KEYS`].
    pub(super) fn has_more_keys(&self) -> bool {
        self.has_more_keys
    }

    /// Each exchange with each of its routing keys.
    pub(super) fn publishes(&self) -> impl Iterator<Item = (&str, &str)> {
        let by_exchange = self.keys_by_exchange.iter();
        by_exchange.flat_map(|(exchange, keys)| keys.iter().map(|key| (exchange.as_str(), key.as_str())))
    }
}
