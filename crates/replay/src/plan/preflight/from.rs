//! Findings about the replayed queue.

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting::duration;
use redrive_topology::read_safety::ReadRefusal;

use super::super::facts::{PreflightFacts, QueueFacts, QueueKind};
use super::{RequestedRun, span};
use crate::settings::setting_names::{NamedSetting, SettingNames};

pub(super) fn check(
    facts: &PreflightFacts,
    refusals: &[ReadRefusal],
    asked: &RequestedRun,
    names: SettingNames,
    found: &mut Vec<Finding>,
) {
    let name = &facts.from;
    let Some(queue) = &facts.from_queue else {
        let message = format!(
            "there is no queue {name:?}: wait until the pipeline is Ready, or correct {}",
            names.full_name(NamedSetting::FROM)
        );
        return found.push(Finding::error(FindingCode::OriginMissing, message));
    };
    if !queue.available {
        let message = format!("the queue {name:?} does not answer: wait until its nodes are running again");
        found.push(Finding::error(FindingCode::OriginUnavailable, message));
    }
    if queue.kind == QueueKind::Stream {
        let message = format!(
            "{name:?} is a stream, from which no messages can be moved: copy them to a queue with redrive export and redrive restore, and replay that queue"
        );
        return found.push(Finding::error(FindingCode::OriginIsStream, message));
    }
    refusals.iter().for_each(|refusal| found.push(Finding::error(refusal.code, &refusal.message)));
    check_expiry(queue, names, found);
    check_consumers(queue, found);
    check_deadline(facts, queue, asked, found);
    if queue.ready == Some(0) {
        found.push(Finding::info(
            FindingCode::OriginEmpty,
            format!("the queue {name:?} is empty: there is nothing to move"),
        ));
    }
}

fn check_expiry(queue: &QueueFacts, names: SettingNames, found: &mut Vec<Finding>) {
    let name = &queue.name;
    if let Some(ttl) = queue.message_ttl {
        let message = format!(
            "messages leave the queue {name:?} after {}, moved or not: replay well before that, or move them to a queue without a message TTL{}",
            duration(ttl),
            names.pipeline_advice(". If Redrive declares the queue, raise deadLetter.retention")
        );
        found.push(Finding::info(FindingCode::OriginExpires, message));
    }
}

fn check_consumers(queue: &QueueFacts, found: &mut Vec<Finding>) {
    if let Some(consumers) = queue.consumers.filter(|count| *count > 0) {
        let message = format!(
            "the queue {:?} has other consumers ({consumers}), which take messages that the plan counts: stop them during the replay",
            queue.name
        );
        found.push(Finding::warning(FindingCode::OriginHasConsumers, message));
    }
}

/// Notes that a run whose deadline exceeds the consumer timeout may read the queue more than once.
fn check_deadline(
    facts: &PreflightFacts,
    queue: &QueueFacts,
    asked: &RequestedRun,
    found: &mut Vec<Finding>,
) {
    let Some(longest) = facts.consumer_timeout().filter(|longest| asked.deadline >= *longest) else { return };
    let message = format!(
        "the consumer timeout of {:?} is {}: the replay requeues the messages that it holds after half that time, and reads the queue again",
        queue.name,
        span(longest)
    );
    found.push(Finding::info(FindingCode::ConsumerTimeout, message));
}
