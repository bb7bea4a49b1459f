//! What differs between brokers for their users: what a broker can do, and the words of its manual.

use crate::message::broker::BrokerKind;
use crate::words::{BrokerSentences, BrokerWords, kafka, nats, rabbitmq, sqs};

/// Code above the interface of the brokers asks for these, or matches on `kind`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capabilities {
    pub kind: BrokerKind,
    pub words: BrokerWords,
    /// Without vhosts, every queue is in one with an empty name.
    pub has_vhosts: bool,
    /// Whether the broker routes, dead-letters and expires single messages itself.
    pub has_exchanges: bool,
    /// Whether each message has a routing key or a subject, which a selection matches with wildcards.
    pub has_routing_keys: bool,
    /// Whether the broker only reports failures, so that Redrive declares and fills each consumer's dead-letter queue.
    pub has_collector: bool,
    /// Whether a read changes nothing and delays no other reader, so that it needs no request by a user.
    pub has_free_reads: bool,
    /// Whether a read hides messages for a time, counts as a delivery and costs money. Such a queue has no order, its
    /// counts are approximate and late, and it is read only when a user asks.
    pub has_leased_reads: bool,
    /// Whether messages can belong to a group, which a selection names in place of a routing key.
    pub has_message_groups: bool,
    /// Whether replayed and discarded messages stay on the broker, and a ledger hides them.
    pub has_ledger: bool,
    /// Whether several groups of consumers can each receive all messages of one queue.
    pub has_consumer_groups: bool,
}

impl Capabilities {
    pub const RABBITMQ: Self = Self {
        kind: BrokerKind::RabbitMq,
        words: rabbitmq::WORDS,
        has_vhosts: true,
        has_exchanges: true,
        has_routing_keys: true,
        has_collector: false,
        has_free_reads: false,
        has_leased_reads: false,
        has_message_groups: false,
        has_ledger: false,
        has_consumer_groups: false,
    };

    pub const KAFKA: Self = Self {
        kind: BrokerKind::Kafka,
        words: kafka::WORDS,
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: false,
        has_collector: false,
        has_free_reads: true,
        has_leased_reads: false,
        has_message_groups: false,
        has_ledger: true,
        has_consumer_groups: true,
    };

    pub const SQS: Self = Self {
        kind: BrokerKind::Sqs,
        words: sqs::WORDS,
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: false,
        has_collector: false,
        has_free_reads: false,
        has_leased_reads: true,
        has_message_groups: true,
        has_ledger: false,
        has_consumer_groups: false,
    };

    pub const NATS: Self = Self {
        kind: BrokerKind::Nats,
        words: nats::WORDS,
        has_vhosts: false,
        has_exchanges: false,
        has_routing_keys: true,
        has_collector: true,
        has_free_reads: true,
        has_leased_reads: false,
        has_message_groups: false,
        has_ledger: false,
        has_consumer_groups: true,
    };
}

impl Default for Capabilities {
    fn default() -> Self {
        Self::RABBITMQ
    }
}

impl BrokerKind {
    pub fn sentences(self) -> &'static BrokerSentences {
        match self {
            Self::RabbitMq => &rabbitmq::SENTENCES,
            Self::Kafka => &kafka::SENTENCES,
            Self::Sqs => &sqs::SENTENCES,
            Self::Nats => &nats::SENTENCES,
        }
    }

    pub fn capabilities(self) -> Capabilities {
        match self {
            Self::RabbitMq => Capabilities::RABBITMQ,
            Self::Kafka => Capabilities::KAFKA,
            Self::Sqs => Capabilities::SQS,
            Self::Nats => Capabilities::NATS,
        }
    }
}
