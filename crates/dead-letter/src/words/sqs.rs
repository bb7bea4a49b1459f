//! What Redrive says differently on SQS.

use crate::words::{BrokerSentences, BrokerWords};

pub(crate) const WORDS: BrokerWords =
    BrokerWords { product: "SQS", key: "message group", ..BrokerWords::COMMON };

pub(crate) const SENTENCES: BrokerSentences = BrokerSentences {
    unmovable: "can't be sent to this target, as they only point to the records of a stream or a scheduled call, are too large, have more than ten attributes, lack the group that a FIFO queue needs, or are not the JSON of Lambda or EventBridge that a function needs: they stay in the queue",
    error_guide: "docs/guides/frameworks.md",
    error_reporting: Some(
        "A redrive policy records no error. A consumer can send a failed message to this queue itself,\nwith the attributes x-error-type and x-error-message.\n",
    ),
    audit_store: "the queue",
    searched_parts: "in body, attributes or error",
    fanout: "may be copied to several queues",
    rejection: "they are rejected",
    with_consumers: "waits for test messages to leave the target",
    without_consumers: "moves messages even without a consumer",
    no_consumer: "the target has no consumer (one that polls is not counted)",
    rejected_by_target: Some(
        "the target has rejected a message as too large or invalid, so it stayed: check the target's settings, or leave that message out of a new replay",
    ),
    secret_keys: Some("the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
    describe_other_broker,
};

fn describe_other_broker(recorded: &str, found: &str) -> String {
    format!(
        "spec.broker leads to the account {found}, but the pipeline's queues are in {recorded}: correct the \
         role or the Secret, or set the annotation redrive.dev/accept-broker: \"{found}\" to use the new account"
    )
}
