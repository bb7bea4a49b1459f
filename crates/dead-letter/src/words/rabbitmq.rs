//! What Redrive says differently on RabbitMQ.

use crate::words::{BrokerSentences, BrokerWords};

pub(crate) const WORDS: BrokerWords = BrokerWords { product: "RabbitMQ", ..BrokerWords::COMMON };

pub(crate) const SENTENCES: BrokerSentences = BrokerSentences {
    unmovable: "can't be published again, as their headers or body are too large or they expect a reply on a closed channel: they stay in the queue",
    error_guide: "docs/guides/frameworks.md",
    error_reporting: None,
    audit_store: "redrive.audit in the vhost",
    searched_parts: "in body, properties, headers or error",
    fanout: "may be copied to several queues",
    rejection: "they are rejected",
    with_consumers: "waits for a consumer",
    without_consumers: "moves messages even without a consumer",
    no_consumer: "the target has no consumer (one that polls is not counted)",
    rejected_by_target: None,
    secret_keys: None,
    describe_other_broker,
};

fn describe_other_broker(recorded: &str, found: &str) -> String {
    format!(
        "spec.broker leads to the broker {found}, but the pipeline was declared on {recorded}: correct the \
         Secret or the RabbitmqCluster, or set the annotation redrive.dev/accept-broker: \"{found}\" to \
         declare the pipeline on the new broker"
    )
}
