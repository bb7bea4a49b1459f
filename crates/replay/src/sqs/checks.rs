//! The settings with which a work queue of SQS loses failed messages, or gives up on them too early.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting;

use crate::sqs::routes::DeadLetterSources;

const MAX_RETENTION: Duration = Duration::from_hours(14 * 24);

/// What a user can find out about a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueueLookup {
    Found(QueueSettings),
    Missing,
    /// The user may not read its attributes.
    Forbidden,
}

impl QueueLookup {
    pub fn found(&self) -> Option<&QueueSettings> {
        match self {
            Self::Found(queue) => Some(queue),
            Self::Missing | Self::Forbidden => None,
        }
    }
}

/// The findings, each with its queue. `queues` includes the dead-letter queues of the others.
pub fn check_queues(queues: &BTreeMap<String, QueueLookup>) -> Vec<(String, Finding)> {
    let sources = DeadLetterSources::new(queues.values().filter_map(QueueLookup::found));
    let mut findings = Vec::new();
    for (name, lookup) in queues {
        let found = match lookup {
            QueueLookup::Found(queue) if queue.redrive_policy.is_some() => {
                check_policy(queue, queue.dead_letter_queue().and_then(|name| queues.get(name)))
            }
            QueueLookup::Found(_) if !sources.has_dead_letters(name) => vec![no_policy_finding(name)],
            QueueLookup::Forbidden => {
                vec![unchecked_finding(name, "allow sqs:GetQueueUrl and sqs:GetQueueAttributes on it")]
            }
            QueueLookup::Found(_) | QueueLookup::Missing => Vec::new(),
        };
        findings.extend(found.into_iter().map(|finding| (name.clone(), finding)));
    }
    findings
}

/// The findings of a pipeline's work queue.
pub fn check_source(source: &QueueSettings, dlq: &QueueSettings) -> Vec<Finding> {
    if let Some(other) = source.dead_letter_queue().filter(|name| *name != dlq.name) {
        let message = format!(
            "the redrive policy of {:?} leads to {other:?}: correct deadLetter.name, unless SNS, EventBridge or the \
             consumer writes to {:?}",
            source.name, dlq.name
        );
        return vec![Finding::warning(FindingCode::OtherDeadLetterQueue, message)];
    }
    let queues = [source, dlq].map(|queue| (queue.name.clone(), QueueLookup::Found(queue.clone())));
    let findings = check_queues(&queues.into()).into_iter().filter(|(queue, _)| *queue == source.name);
    // A setting that could not be checked must not count as healthy.
    findings.map(|(_, finding)| Finding { severity: Severity::Warning, ..finding }).collect()
}

pub fn unchecked_finding(queue: &str, why: &str) -> Finding {
    Finding::info(FindingCode::QueueUnchecked, format!("not all settings of {queue:?} were checked: {why}"))
}

fn no_policy_finding(queue: &str) -> Finding {
    let message = format!(
        "{queue:?} has no dead-letter queue, so a failing message returns until it expires: set a RedrivePolicy"
    );
    Finding::warning(FindingCode::NoDeadLetterQueue, message)
}

fn check_policy(work: &QueueSettings, dead_letters: Option<&QueueLookup>) -> Vec<Finding> {
    let name = &work.name;
    let mut findings = Vec::new();
    if work.max_receive_count() == Some(1) {
        let message = format!(
            "{name:?} has maxReceiveCount 1, so one lost response or restarted consumer makes a dead letter: raise it, \
             for example to 5"
        );
        findings.push(Finding::warning(FindingCode::SingleReceive, message));
    }
    match dead_letters {
        Some(QueueLookup::Found(dead_letters)) => findings.extend(check_retention(work, dead_letters)),
        Some(QueueLookup::Missing) => {
            let message = format!(
                "the dead-letter queue {:?} of {name:?} is not found: create it, correct the RedrivePolicy, or allow \
                 sqs:GetQueueUrl on it",
                work.dead_letter_queue().unwrap_or_default()
            );
            findings.push(Finding::warning(FindingCode::NoDeadLetterQueue, message));
        }
        // That queue has its own finding.
        Some(QueueLookup::Forbidden) => {}
        None => findings.push(unchecked_finding(name, "its dead-letter queue was not read")),
    }
    findings
}

fn check_retention(work: &QueueSettings, dead_letters: &QueueSettings) -> Option<Finding> {
    // A FIFO queue starts the retention of a dead letter again.
    if dead_letters.is_fifo {
        return None;
    }
    let Some((source, own)) = work.retention.zip(dead_letters.retention) else {
        return Some(unchecked_finding(&work.name, "the server reports no MessageRetentionPeriod"));
    };
    if own > source {
        return None;
    }
    let remedy = if source < MAX_RETENTION {
        "raise the dead-letter queue's MessageRetentionPeriod, at most to 14 days"
    } else {
        "give the dead-letter queue a MessageRetentionPeriod of 14 days, and lower the work queue's while it has no \
         old messages"
    };
    let span = |span: Duration| formatting::duration(i64::try_from(span.as_millis()).unwrap_or(i64::MAX));
    let message = format!(
        "{:?} keeps messages for {}, and its work queue {:?} for {}. Both count from the first send, so a dead letter \
         can expire as it arrives: {remedy}",
        dead_letters.name,
        span(own),
        work.name,
        span(source),
    );
    Some(Finding::warning(FindingCode::ShortRetention, message))
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::sqs::format::queue_settings::RedrivePolicy;
    use rstest::rstest;

    use super::*;

    fn queue(days: u64) -> QueueSettings {
        QueueSettings { retention: Some(Duration::from_hours(24 * days)), ..QueueSettings::default() }
    }

    #[rstest]
    #[case(5, QueueLookup::Found(queue(14)), &[])]
    #[case(1, QueueLookup::Found(queue(4)), &[FindingCode::SingleReceive, FindingCode::ShortRetention])]
    #[case(5, QueueLookup::Found(QueueSettings { is_fifo: true, ..queue(4) }), &[])]
    #[case(5, QueueLookup::Found(QueueSettings::default()), &[FindingCode::QueueUnchecked])]
    #[case(5, QueueLookup::Missing, &[FindingCode::NoDeadLetterQueue])]
    #[case(5, QueueLookup::Forbidden, &[FindingCode::QueueUnchecked])]
    fn policy_is_checked_with_its_target(
        #[case] receives: u32,
        #[case] target: QueueLookup,
        #[case] wanted: &[FindingCode],
    ) {
        let policy =
            RedrivePolicy { dead_letter_queue: Some("parked".to_owned()), max_receive_count: Some(receives) };
        let work = QueueLookup::Found(QueueSettings { redrive_policy: Some(policy), ..queue(4) });
        let findings = check_queues(&[("orders".to_owned(), work), ("parked".to_owned(), target)].into());
        assert_eq!(Vec::from_iter(findings.iter().map(|(_, finding)| finding.code)), wanted);
    }

    #[test]
    fn only_work_queues_need_a_policy() {
        let names = ["deadlines", "mail-dead-letters", "Shop-OrdersDLQ5F3A-x1", "ResizeDeadLetterQueue"];
        let queues = names.map(|name| (name.to_owned(), QueueLookup::Found(queue(4))));
        assert_eq!(check_queues(&queues.into()), [("deadlines".to_owned(), no_policy_finding("deadlines"))]);
    }
}
