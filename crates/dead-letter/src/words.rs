//! The words in which the manuals of brokers differ. A sentence for several brokers takes them as arguments.

pub(crate) mod kafka;
pub mod nats;
pub(crate) mod rabbitmq;
pub(crate) mod sqs;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerWords {
    pub product: &'static str,
    pub queue: &'static str,
    pub queues: &'static str,
    pub work_queue: &'static str,
    pub work_queues: &'static str,
    pub message: &'static str,
    pub messages: &'static str,
    pub key: &'static str,
    /// What a discard does to a message.
    pub delete: &'static str,
    pub deleted: &'static str,
    /// Where a dead letter is until it is replayed or discarded.
    pub in_queue: &'static str,
    /// What the broker can show of a message that has not failed again.
    pub finished: &'static str,
}

impl BrokerWords {
    /// For a text about several brokers, or about an unknown one.
    pub const COMMON: Self = Self {
        product: "the broker",
        queue: "queue",
        queues: "queues",
        work_queue: "work queue",
        work_queues: "work queues",
        message: "message",
        messages: "messages",
        key: "routing key",
        delete: "delete",
        deleted: "deleted",
        in_queue: "in the queue",
        finished: "succeeded",
    };
}

impl Default for BrokerWords {
    fn default() -> Self {
        Self::COMMON
    }
}

/// The sentences that differ between brokers in more than their nouns. Each broker's folder has them in `words.rs`.
pub struct BrokerSentences {
    /// Follows "some messages".
    pub unmovable: &'static str,
    /// The page that shows how a consumer reports an error.
    pub error_guide: &'static str,
    /// How a consumer reports an error. `None` if `redrive client` prints the code for that.
    pub error_reporting: Option<&'static str>,
    /// Precedes the location of the audit records.
    pub audit_store: &'static str,
    pub searched_parts: &'static str,
    /// The effects of `allowFanout`, `acceptLoss: [Rejection]` and both values of `requireConsumers`, in a plan.
    pub fanout: &'static str,
    pub rejection: &'static str,
    pub with_consumers: &'static str,
    pub without_consumers: &'static str,
    pub no_consumer: &'static str,
    /// `None` if a target turns down only the messages that it can't route.
    pub rejected_by_target: Option<&'static str>,
    /// What a connection Secret needs, if not `uri` and a login.
    pub secret_keys: Option<&'static str>,
    /// Why a pipeline waits whose connection leads elsewhere now.
    pub describe_other_broker: fn(recorded: &str, found: &str) -> String,
}

pub fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}
