//! What Redrive says differently on NATS.

use crate::words::{BrokerSentences, BrokerWords};

pub const WORDS: BrokerWords = BrokerWords {
    product: "NATS",
    work_queue: "consumer",
    work_queues: "consumers",
    key: "subject",
    ..BrokerWords::COMMON
};

pub(crate) const SENTENCES: BrokerSentences = BrokerSentences {
    unmovable: "can't be published again, as they exceed max_payload or max_msg_size with the headers of a replay, or their subject or headers are invalid: they stay in the queue",
    error_guide: "docs/reference/nats.md#errors",
    error_reporting: Some(
        "NATS records no error for a message that has used up its deliveries. To report one, a consumer\nterminates the message with a reason, or publishes its own copy: see docs/reference/nats.md.\n",
    ),
    audit_store: "the stream",
    searched_parts: "in subject, body, headers or error",
    fanout: "may reach other consumers",
    rejection: "they are terminated",
    with_consumers: "waits for a client of the consumer",
    without_consumers: "moves messages even if the consumer has no client",
    no_consumer: "no client of the consumer asks for messages",
    rejected_by_target: Some(
        "the target has rejected a message as too large or invalid, so it stayed: check the target's settings, or leave that message out of a new replay",
    ),
    secret_keys: Some("the key url"),
    describe_other_broker,
};

fn describe_other_broker(recorded: &str, found: &str) -> String {
    format!(
        "spec.broker leads to the broker {found}, but the pipeline was declared on {recorded}: correct the \
         Secret, or set the annotation redrive.dev/accept-broker: \"{found}\" to \
         declare the pipeline on the new broker"
    )
}
