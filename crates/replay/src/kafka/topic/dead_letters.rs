//! Findings about a dead-letter topic. Conditions show them, so their texts change only with the settings.

use std::time::Duration;

use redrive_dead_letter::kafka::record::DEFAULT_RECORD_LIMIT;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::facts::{TopicFacts, TopicSettings};
use crate::exits::describe_time;

/// The bytes that a consumer adds to a failed record, mostly for its stack trace.
pub const FAILURE_HEADERS_ROOM: u64 = 64 << 10;

/// Records are about to expire if less than their retention divided by this number is left.
const EXPIRY_DIVISOR: u32 = 5;

pub fn missing_topic_finding(topic: &str) -> Finding {
    let message = format!("there is no dead-letter topic {topic:?}: create it, or correct its name");
    Finding::error(FindingCode::DeadLetterTopicMissing, message)
}

pub fn unreadable_topic_finding(topic: &str) -> Finding {
    let message = format!("the user may not read {topic:?}: grant the ACL Read on that topic");
    Finding::error(FindingCode::DeadLetterTopicForbidden, message)
}

pub fn unknown_expiry_finding(topic: &str) -> Finding {
    let message = format!(
        "it is unknown whether records of {topic:?} expire soon: its oldest dead letters were not found in time"
    );
    Finding::warning(FindingCode::DeadLetterTopicUnknown, message)
}

/// A mistyped group hides the dead letters of the real one. `watched` is the group whose lag counts, if it is known.
pub fn check_own_group(own: &str, watched: Option<&str>, work_topic: &str) -> Option<Finding> {
    let Some(watched) = watched else {
        let message = format!(
            "it is unknown whether the consumer group {own:?} reads {work_topic:?}: check its name, and grant the ACL Describe on that group"
        );
        return Some(Finding::warning(FindingCode::ConsumerGroupUnknown, message));
    };
    let message = format!(
        "the consumer group {own:?} has no members and no offsets on {work_topic:?}, and dead letters of other groups are not counted: start the consumer, or correct the group's name"
    );
    (watched != own).then(|| Finding::warning(FindingCode::ConsumerGroupMissing, message))
}

/// The most severe findings first. `oldest_age` is that of the oldest record that was neither replayed nor discarded.
pub fn check_dead_letter_topic(
    topic: &TopicFacts,
    work_topic: Option<&TopicFacts>,
    oldest_age: Option<Duration>,
) -> Vec<Finding> {
    let name = &topic.name;
    let mut findings = Vec::new();
    if !topic.may_read {
        findings.push(unreadable_topic_finding(name));
    }
    if let Some(settings) = topic.settings {
        findings.extend(check_cleanup(name, settings, oldest_age));
    } else {
        let message = format!(
            "it is unknown whether {name:?} is compacted, is too small or expires records: grant the ACL DescribeConfigs on that topic"
        );
        findings.push(Finding::warning(FindingCode::DeadLetterTopicUnknown, message));
    }
    if let Some(work_topic) = work_topic {
        findings.extend(compare_size(topic, work_topic));
        findings.extend(compare_retention(topic, work_topic));
        findings.extend(compare_partitions(topic, work_topic));
    }
    findings
}

fn check_cleanup(name: &str, settings: TopicSettings, oldest_age: Option<Duration>) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(setting) = settings.unreported {
        let message = format!(
            "the broker does not report the {setting} of {name:?}: check it with your provider's tools"
        );
        findings.push(Finding::warning(FindingCode::DeadLetterTopicUnknown, message));
    }
    if settings.is_compacted {
        let message = format!(
            "{name:?} is compacted, so it keeps only the last dead letter of each key, and refuses those without a key: set its cleanup.policy to delete"
        );
        findings.push(Finding::error(FindingCode::DeadLetterTopicCompacted, message));
    }
    if let Some(retention) = settings.retention
        && oldest_age.is_some_and(|age| age >= retention - retention / EXPIRY_DIVISOR)
    {
        let message = format!(
            "{name:?} deletes records after {}, and its oldest dead letters have less than {} left: replay or export them, or raise its retention.ms",
            describe_time(retention),
            describe_time(retention / EXPIRY_DIVISOR)
        );
        findings.push(Finding::warning(FindingCode::DeadLettersExpiring, message));
    }
    if let Some(bytes) = settings.retention_bytes {
        let message = format!(
            "{name:?} deletes its oldest dead letters when a partition exceeds {bytes} bytes: set its retention.bytes to -1"
        );
        findings.push(Finding::warning(FindingCode::DeadLetterTopicLimited, message));
    }
    findings
}

fn compare_size(topic: &TopicFacts, work_topic: &TopicFacts) -> Option<Finding> {
    let limit = topic.settings?.max_message_bytes?;
    let Some(work_settings) = work_topic.settings else {
        let message = format!(
            "it is unknown whether {:?} is large enough for the records of {1:?}: grant the ACL DescribeConfigs on {1:?}",
            topic.name, work_topic.name
        );
        return Some(Finding::warning(FindingCode::DeadLetterTopicUnknown, message));
    };
    let needed = work_settings.max_message_bytes? + FAILURE_HEADERS_ROOM;
    let message = format!(
        "{:?} has no room for the largest records of {:?} with their stack trace, and such a record blocks its partition: raise the dead-letter topic's max.message.bytes from {limit} to {needed}",
        topic.name, work_topic.name
    );
    // A team whose records come near the default has raised it.
    let has_defaults = limit == DEFAULT_RECORD_LIMIT as u64 && work_settings.max_message_bytes == Some(limit);
    (limit < needed).then(|| match has_defaults {
        true => Finding::info(FindingCode::DeadLetterTopicSize, message),
        false => Finding::warning(FindingCode::DeadLetterTopicTooSmall, message),
    })
}

fn compare_retention(topic: &TopicFacts, work_topic: &TopicFacts) -> Option<Finding> {
    let retention = topic.settings?.retention?;
    let message = format!(
        "{:?} deletes records after {}, which is sooner than {:?} does",
        topic.name,
        describe_time(retention),
        work_topic.name
    );
    let is_shorter = work_topic.settings?.retention.is_none_or(|other| retention < other);
    is_shorter.then(|| Finding::info(FindingCode::DeadLetterTopicRetention, message))
}

fn compare_partitions(topic: &TopicFacts, work_topic: &TopicFacts) -> Option<Finding> {
    let message = format!(
        "{:?} has fewer partitions than {:?} ({} and {}), so a consumer can't write each dead letter to the partition in which it has failed",
        topic.name, work_topic.name, topic.partitions, work_topic.partitions
    );
    (topic.partitions < work_topic.partitions)
        .then(|| Finding::info(FindingCode::DeadLetterTopicPartitions, message))
}
