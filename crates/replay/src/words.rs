//! The words in which the manuals of brokers differ. A sentence for several brokers takes them as arguments.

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
    };
}

impl Default for BrokerWords {
    fn default() -> Self {
        Self::COMMON
    }
}

pub fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}
