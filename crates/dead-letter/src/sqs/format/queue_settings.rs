//! The settings and counts of a queue, from the text that `GetQueueAttributes` returns.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use serde_json::Value;

use crate::message::origin::is_fifo;

/// `None` is unknown, unless a field says otherwise.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueueSettings {
    pub name: String,
    pub arn: String,
    pub is_fifo: bool,
    pub visibility_timeout: Option<Duration>,
    pub delay: Option<Duration>,
    pub retention: Option<Duration>,
    /// For the body and the attributes together, in bytes.
    pub max_message_size: Option<usize>,
    /// `None` only if the queue has none. A policy that can't be parsed has unknown fields.
    pub redrive_policy: Option<RedrivePolicy>,
    pub counts: Option<QueueCounts>,
}

/// Where SQS moves a message that was received too often.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RedrivePolicy {
    /// A name is enough, because SQS requires the same account and region.
    pub dead_letter_queue: Option<String>,
    pub max_receive_count: Option<u32>,
}

/// These are approximate, and can be a minute old.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueCounts {
    pub visible: u64,
    /// Received, and neither deleted nor released.
    pub hidden: u64,
    pub delayed: u64,
}

impl QueueSettings {
    /// `None` without an ARN: such an answer does not prove that the queue has no redrive policy.
    pub fn from_attributes(name: &str, attributes: &BTreeMap<String, String>) -> Option<Self> {
        let seconds = |key| number(attributes, key).map(Duration::from_secs);
        let policy = attributes.get("RedrivePolicy").filter(|policy| !policy.is_empty());
        Some(Self {
            name: name.to_owned(),
            arn: attributes.get("QueueArn")?.clone(),
            is_fifo: is_fifo(name),
            visibility_timeout: seconds("VisibilityTimeout"),
            delay: seconds("DelaySeconds"),
            retention: seconds("MessageRetentionPeriod"),
            max_message_size: number(attributes, "MaximumMessageSize"),
            redrive_policy: policy.map(|policy| RedrivePolicy::parse(policy)),
            counts: QueueCounts::from_attributes(attributes),
        })
    }

    pub fn dead_letter_queue(&self) -> Option<&str> {
        self.redrive_policy.as_ref()?.dead_letter_queue.as_deref()
    }

    pub fn max_receive_count(&self) -> Option<u32> {
        self.redrive_policy.as_ref()?.max_receive_count
    }

    /// How long a message that always fails needs from its send to the dead-letter queue.
    pub fn failure_time(&self) -> Option<Duration> {
        let attempts = self.visibility_timeout?.checked_mul(self.max_receive_count()?)?;
        attempts.checked_add(self.delay.unwrap_or_default())
    }
}

impl RedrivePolicy {
    fn parse(text: &str) -> Self {
        let policy: Value = serde_json::from_str(text).unwrap_or_default();
        let target = policy["deadLetterTargetArn"].as_str().and_then(|arn| arn.rsplit(':').next());
        let max_receive_count = match &policy["maxReceiveCount"] {
            Value::String(count) => count.parse().ok(),
            count => count.as_u64().and_then(|count| count.try_into().ok()),
        };
        Self { dead_letter_queue: target.map(str::to_owned), max_receive_count }
    }
}

impl QueueCounts {
    fn from_attributes(attributes: &BTreeMap<String, String>) -> Option<Self> {
        Some(Self {
            visible: number(attributes, "ApproximateNumberOfMessages")?,
            hidden: number(attributes, "ApproximateNumberOfMessagesNotVisible")?,
            delayed: number(attributes, "ApproximateNumberOfMessagesDelayed")?,
        })
    }

    pub fn total(self) -> u64 {
        self.visible.saturating_add(self.hidden).saturating_add(self.delayed)
    }
}

fn number<T: FromStr>(attributes: &BTreeMap<String, String>, key: &str) -> Option<T> {
    attributes.get(key)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn parse(attributes: &[(&str, &str)]) -> QueueSettings {
        let all = attributes.iter().chain(&[("QueueArn", "arn:aws:sqs:eu-west-1:111122223333:orders")]);
        let all = all.map(|&(key, value)| (key.to_owned(), value.to_owned())).collect();
        QueueSettings::from_attributes("orders", &all).expect("an ARN")
    }

    #[rstest]
    fn receive_count_is_a_number_or_a_string(#[values("3", "\"3\"")] count: &str) {
        let policy = format!(r#"{{"deadLetterTargetArn":"arn:aws:sqs:r:1:dlq","maxReceiveCount":{count}}}"#);
        let queue = parse(&[("RedrivePolicy", &policy), ("VisibilityTimeout", "30"), ("DelaySeconds", "5")]);
        assert_eq!(queue.dead_letter_queue(), Some("dlq"));
        assert_eq!(queue.failure_time(), Some(Duration::from_secs(95)));
    }

    #[test]
    fn unreadable_values_are_unknown() {
        let queue = parse(&[("RedrivePolicy", "{"), ("ApproximateNumberOfMessages", "7")]);
        assert_eq!(queue.redrive_policy, Some(RedrivePolicy::default()));
        assert_eq!(queue.counts, None);
        assert_eq!(QueueSettings::from_attributes("orders", &BTreeMap::new()), None);
    }
}
