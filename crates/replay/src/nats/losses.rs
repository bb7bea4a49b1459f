//! What an application's stream and consumer can lose before the collector has copied it.

use redrive_dead_letter::nats::format::desired::{republished_subject, republishes_to_redrive};
use redrive_dead_letter::nats::format::{
    ConsumerAckPolicy, ConsumerConfig, ConsumerName, NatsVersion, StreamConfig, StreamDiscard,
    StreamRetention, StreamStorage,
};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;

/// The server's default, in nanoseconds.
const DEFAULT_ACK_WAIT: i64 = 30_000_000_000;
const OWN_COPY_REMEDY: &str = "let the consumer publish its own copy to the DLQ instead of calling term";

#[derive(Clone, Copy, Debug)]
pub enum KeepTerminated {
    /// The author has not chosen.
    Unset,
    /// The author has stated that the consumer terminates no messages.
    Off,
    On,
    /// Its stream exists, but no longer receives messages.
    Interrupted,
}

/// The texts depend only on settings, so they are fit for conditions.
pub fn loss_findings(
    name: &ConsumerName,
    stream: &StreamConfig,
    consumer: &ConsumerConfig,
    keep_terminated: KeepTerminated,
) -> Vec<Finding> {
    let findings = [
        check_ack_policy(name, consumer),
        check_terminated(name, stream, keep_terminated),
        check_deliveries(name, consumer),
        check_backoff(name, consumer),
        check_limits(name, stream),
    ];
    findings.into_iter().flatten().collect()
}

impl From<Option<bool>> for KeepTerminated {
    fn from(field: Option<bool>) -> Self {
        match field {
            None => Self::Unset,
            Some(false) => Self::Off,
            Some(true) => Self::On,
        }
    }
}

/// With [`KeepTerminated::Off`], a stream that deletes terminated messages does no harm until one is lost.
pub fn weigh_by_losses(findings: &mut [Finding], stream: &StreamConfig, lost: u64) {
    if lost == 0 && !stream.deletes_exhausted() {
        for finding in
            findings.iter_mut().filter(|finding| finding.code == FindingCode::TerminatedMessagesLost)
        {
            finding.severity = Severity::Info;
        }
    }
}

/// For one of Redrive's own streams.
pub fn check_size(config: &StreamConfig) -> Option<Finding> {
    let message = format!(
        "stream {} has no max_bytes, and can fill the account: apply the pipeline again, if necessary after a replay",
        config.name
    );
    (config.max_bytes <= 0).then(|| Finding::info(FindingCode::StreamUnlimited, message))
}

pub fn check_version(name: &ConsumerName, stream: &StreamConfig, version: NatsVersion) -> Option<Finding> {
    let message = format!(
        "on this server, the replicated work queue {} can delete a message that has used up its deliveries before Redrive copies it: upgrade to 2.12.9, 2.14.1 or later",
        name.stream()
    );
    let is_affected = stream.retention == StreamRetention::WorkQueue && stream.num_replicas > 1;
    (is_affected && version.loses_exhausted())
        .then(|| Finding::warning(FindingCode::TerminatedMessagesLost, message))
}

pub fn check_ack_policy(name: &ConsumerName, consumer: &ConsumerConfig) -> Option<Finding> {
    (consumer.ack_policy != ConsumerAckPolicy::Explicit).then(|| {
        let message = format!(
            "consumer {name} does not acknowledge single messages: recreate it with ack_policy explicit"
        );
        Finding::error(FindingCode::AckPolicy, message)
    })
}

fn check_terminated(
    name: &ConsumerName,
    config: &StreamConfig,
    keep_terminated: KeepTerminated,
) -> Option<Finding> {
    let stream = name.stream();
    let mut loss = format!("stream {stream} deletes a terminated message before Redrive can copy it");
    if config.deletes_exhausted() {
        loss.push_str(", and within minutes also one that has used up its deliveries");
    }
    let republish = format!("make the stream republish \">\" to \"{}\"", republished_subject(name, ">"));
    let lost = |remedy: &str| {
        let message = format!("{loss}: {remedy}");
        Finding::warning(FindingCode::TerminatedMessagesLost, message)
    };
    Some(match (&config.retention, keep_terminated) {
        (
            StreamRetention::Limits,
            KeepTerminated::Unset | KeepTerminated::Off | KeepTerminated::Interrupted,
        ) => return None,
        (StreamRetention::Limits, KeepTerminated::On) => Finding::info(
            FindingCode::KeepTerminatedUnneeded,
            format!("stream {stream} keeps terminated messages itself, so keepTerminated adds no stream"),
        ),
        (_, KeepTerminated::Interrupted) => lost("apply the pipeline again, to reconnect keepTerminated"),
        (_, KeepTerminated::Unset) => Finding::error(
            FindingCode::TerminatedMessagesLost,
            format!(
                "{loss}: set keepTerminated to true and {republish}, or to false if the consumer never calls term"
            ),
        ),
        (_, KeepTerminated::Off) if republishes_to_redrive(name, config) => lost("set keepTerminated"),
        (_, KeepTerminated::Off) => {
            lost(&format!("{OWN_COPY_REMEDY}, or set keepTerminated and {republish}"))
        }
        (_, KeepTerminated::On) if !republishes_to_redrive(name, config) => {
            Finding::error(FindingCode::RepublishMissing, format!("{loss}: for keepTerminated, {republish}"))
        }
        (_, KeepTerminated::On) => {
            let message = format!(
                "keepTerminated saves a message that is collected within an hour of its publication and within the \
                 max_bytes of stream {}, unless it has a \
                 Nats-Expected-* or Nats-Rollup header: for those, {OWN_COPY_REMEDY}",
                name.recent_stream()
            );
            Finding::info(FindingCode::TerminatedMessagesKept, message)
        }
    })
}

fn check_deliveries(name: &ConsumerName, consumer: &ConsumerConfig) -> Option<Finding> {
    (consumer.max_deliver <= 0).then(|| {
        let message = format!(
            "consumer {name} redelivers without limit, so only terminated messages become dead letters: set \
             max_deliver, before NATS 2.15 above the deliveries of any message that is failing now"
        );
        Finding::warning(FindingCode::UnlimitedDeliveries, message)
    })
}

fn check_backoff(name: &ConsumerName, consumer: &ConsumerConfig) -> Option<Finding> {
    let first = consumer.backoff.first().filter(|first| **first < DEFAULT_ACK_WAIT)?;
    let message = format!(
        "the first backoff of consumer {name} replaces its ack_wait, so a handler that takes over {} ms runs twice: \
         make it longer than the slowest handler",
        first / 1_000_000
    );
    Some(Finding::warning(FindingCode::ShortBackOff, message))
}

fn check_limits(name: &ConsumerName, config: &StreamConfig) -> Option<Finding> {
    let evicts = config.discard == StreamDiscard::Old;
    let settings = [
        (config.max_age > 0, "max_age"),
        (evicts && config.max_msgs > 0, "max_msgs"),
        (evicts && config.max_bytes > 0, "max_bytes"),
        (config.max_msgs_per_subject > 0 && !config.discard_new_per_subject, "max_msgs_per_subject"),
        (config.allow_msg_ttl, "allow_msg_ttl"),
        (config.allow_rollup_hdrs, "allow_rollup_hdrs"),
        (config.storage == StreamStorage::Memory, "memory storage"),
    ];
    let active: Vec<&str> =
        settings.into_iter().filter_map(|(is_set, setting)| is_set.then_some(setting)).collect();
    let remedy = match config.storage {
        StreamStorage::Memory => "only file storage keeps messages across a restart",
        StreamStorage::File => "leave room for the longest outage",
    };
    (!active.is_empty()).then(|| {
        let message = format!(
            "stream {} can delete a message before it is delivered or collected ({}): {remedy}",
            name.stream(),
            active.join(", ")
        );
        Finding::info(FindingCode::StreamLimits, message)
    })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, from_value, json};

    use super::*;

    const OFF: KeepTerminated = KeepTerminated::Off;

    fn checks(stream: Value, consumer: Value, keep_terminated: KeepTerminated) -> Vec<FindingCode> {
        let name = ConsumerName::from_queue("S/c").unwrap();
        let findings = loss_findings(
            &name,
            &from_value(stream).unwrap(),
            &from_value(consumer).unwrap(),
            keep_terminated,
        );
        findings.iter().map(|finding| finding.code).collect()
    }

    fn republishing(dest: &str, headers_only: bool) -> Value {
        json!({"retention": "workqueue", "republish": {"src": ">", "dest": dest, "headers_only": headers_only}})
    }

    #[rstest]
    #[case(json!({"max_msgs": 5, "discard": "new"}), OFF, None)]
    #[case(json!({"max_msgs": 5, "discard": "old"}), OFF, Some(FindingCode::StreamLimits))]
    #[case(json!({"retention": "interest"}), OFF, Some(FindingCode::TerminatedMessagesLost))]
    #[case(json!({"retention": "workqueue"}), OFF, Some(FindingCode::TerminatedMessagesLost))]
    #[case(republishing("other.>", false), KeepTerminated::On, Some(FindingCode::RepublishMissing))]
    #[case(republishing("redrive.recent.S.>", true), KeepTerminated::On, Some(FindingCode::RepublishMissing))]
    #[case(
        republishing("redrive.recent.S.>", false),
        KeepTerminated::On,
        Some(FindingCode::TerminatedMessagesKept)
    )]
    fn stream_that_can_lose_messages_is_reported(
        #[case] stream: Value,
        #[case] keep_terminated: KeepTerminated,
        #[case] expected: Option<FindingCode>,
    ) {
        let consumer = json!({"ack_policy": "explicit", "max_deliver": 3});
        assert_eq!(checks(stream, consumer, keep_terminated), Vec::from_iter(expected));
    }

    #[rstest]
    #[case(OFF, "set keepTerminated")]
    #[case(KeepTerminated::On, "make the stream republish")]
    #[case(KeepTerminated::Interrupted, "apply the pipeline again")]
    fn remedy_for_terminated_messages_is_one_that_works(#[case] keep: KeepTerminated, #[case] remedy: &str) {
        let stream = from_value(json!({"retention": "interest"})).unwrap();
        let finding = check_terminated(&ConsumerName::from_queue("S/c").unwrap(), &stream, keep).unwrap();
        assert!(finding.message.contains(remedy), "{}", finding.message);
    }

    #[rstest]
    #[case(json!({"retention": "workqueue"}), None, true)]
    #[case(json!({"retention": "workqueue"}), Some(false), false)]
    #[case(json!({"retention": "workqueue"}), Some(true), true)]
    #[case(republishing("redrive.recent.S.>", false), Some(true), false)]
    #[case(json!({"retention": "limits"}), None, false)]
    fn loss_of_terminated_messages_is_an_error_until_it_is_prevented_or_ruled_out(
        #[case] stream: Value,
        #[case] field: Option<bool>,
        #[case] is_error: bool,
    ) {
        let name = ConsumerName::from_queue("S/c").unwrap();
        let finding = check_terminated(&name, &from_value(stream).unwrap(), field.into());
        assert_eq!(finding.is_some_and(|finding| finding.is_error()), is_error);
    }

    #[test]
    fn only_a_replicated_interest_stream_is_said_to_delete_exhausted_messages() {
        let is_said = |(retention, replicas)| {
            let stream = from_value(json!({"retention": retention, "num_replicas": replicas})).unwrap();
            let finding = check_terminated(&ConsumerName::from_queue("S/c").unwrap(), &stream, OFF).unwrap();
            finding.message.contains("used up its deliveries")
        };
        assert_eq!([("interest", 3), ("interest", 1), ("workqueue", 3)].map(is_said), [true, false, false]);
    }

    #[test]
    fn each_mistake_of_a_consumer_is_reported() {
        let consumer = json!({"ack_policy": "all", "max_deliver": -1, "backoff": [1_000_000_000]});
        assert_eq!(
            checks(json!({}), consumer, OFF),
            [FindingCode::AckPolicy, FindingCode::UnlimitedDeliveries, FindingCode::ShortBackOff]
        );
    }
}
