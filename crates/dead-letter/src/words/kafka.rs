//! What Redrive says differently on Kafka.

use crate::words::{BrokerSentences, BrokerWords};

pub(crate) const WORDS: BrokerWords = BrokerWords {
    product: "Kafka",
    queue: "topic",
    queues: "topics",
    work_queue: "work topic",
    work_queues: "work topics",
    message: "record",
    messages: "records",
    key: "key",
    delete: "discard",
    deleted: "discarded",
    in_queue: "among the dead letters",
    finished: "committed",
};

pub(crate) const SENTENCES: BrokerSentences = BrokerSentences {
    unmovable: "can't be published again, as they exceed the target's max.message.bytes, a share group has written them without key and value, or a header's name is not UTF-8: they stay in the topic",
    error_guide: "docs/guides/frameworks.md",
    error_reporting: Some(
        "Consumers can report why a record has failed, in the headers x-error-type and x-error-message.\n",
    ),
    audit_store: "the topic",
    searched_parts: "in key, body, headers or error",
    fanout: "may reach several consumer groups",
    rejection: "they are rejected",
    with_consumers: "waits for a consumer",
    without_consumers: "moves records even without a consumer",
    no_consumer: "the target has no consumer (one that calls assign() is not counted)",
    rejected_by_target: Some(
        "the target has rejected a record as too large or invalid: raise its max.message.bytes, or grant DescribeConfigs on it, so that a new replay can skip large records",
    ),
    secret_keys: Some("the key bootstrapServers"),
    describe_other_broker,
};

fn describe_other_broker(recorded: &str, found: &str) -> String {
    format!(
        "spec.broker leads to the cluster {found}, but the pipeline's ledger is on {recorded}: correct the \
         Secret, or set the annotation redrive.dev/accept-broker: \"{found}\" to use the new cluster, where \
         copies of replayed records count as dead letters again"
    )
}
