//! Findings about the replayed queue.

use super::super::facts::{PreflightFacts, QueueFacts, QueueKind};
use super::{PreflightFindings, RequestedRun, span};
use crate::topology::names;

pub(super) fn check(facts: &PreflightFacts, asked: &RequestedRun, found: &mut PreflightFindings) {
    let name = &facts.from;
    let Some(queue) = &facts.from_queue else {
        let message =
            format!("there is no queue {name:?}: wait until the pipeline is Ready, or correct spec.from");
        return found.error("OriginMissing", message);
    };
    if !queue.available {
        let message = format!("the queue {name:?} does not answer: wait until its nodes are running again");
        found.error("OriginUnavailable", message);
    }
    if queue.kind == QueueKind::Stream {
        let message = format!(
            "{name:?} is a stream, from which no messages can be moved: read it with redrive inspect, and copy the messages that you need"
        );
        return found.error("OriginIsStream", message);
    }
    check_reading(queue, found);
    check_holding(queue, found);
    check_consumers(queue, found);
    check_deadline(facts, queue, asked, found);
    if queue.ready == Some(0) {
        found.info("OriginEmpty", format!("the queue {name:?} is empty: there is nothing to move"));
    }
}

/// Whether reading and returning would destroy messages.
pub(super) fn check_reading(queue: &QueueFacts, found: &mut PreflightFindings) {
    let name = &queue.name;
    let unlimited = queue.delivery_limit.is_some_and(|limit| limit < 0);
    if queue.kind == QueueKind::Quorum && !unlimited {
        let limit =
            queue.delivery_limit.map_or("the broker's default of 20".to_owned(), |limit| limit.to_string());
        let message = format!(
            "the queue {name:?} drops messages after {limit} deliveries, so reading could delete them: {}",
            queue.delivery_limit_remedy
        );
        found.error("OriginDeliveryLimit", message);
    }
    if queue.exclusive {
        let message = format!("the queue {name:?} is exclusive to another connection: close that connection");
        found.error("OriginExclusive", message);
    }
    if queue.single_active_consumer {
        let message = format!(
            "the queue {name:?} has a single active consumer, behind which a replay would wait forever: declare it without x-single-active-consumer"
        );
        found.error("OriginSingleActiveConsumer", message);
    }
}

/// Checks whether messages could be lost while they are held, or when they are requeued.
pub(super) fn check_holding(queue: &QueueFacts, found: &mut PreflightFindings) {
    let name = &queue.name;
    let limited = queue.max_length.is_some() || queue.max_length_bytes.is_some();
    if limited && !queue.rejects {
        let message = format!(
            "the queue {name:?} drops its oldest messages when it is full, including messages that are requeued after a read: set overflow to reject-publish, or remove its limit"
        );
        found.error("OriginDropsHead", message);
    }
    if let Some(ttl) = queue.message_ttl {
        let message = format!(
            "messages leave the queue {name:?} after {}, moved or not: replay well before that, or raise deadLetter.retention",
            names::duration(ttl)
        );
        found.info("OriginExpires", message);
    }
}

fn check_consumers(queue: &QueueFacts, found: &mut PreflightFindings) {
    if let Some(consumers) = queue.consumers.filter(|count| *count > 0) {
        let message = format!(
            "the queue {:?} has other consumers ({consumers}), which take messages that the plan counts: stop them during the replay",
            queue.name
        );
        found.warning("OriginHasConsumers", message);
    }
}

/// A run that may last longer than the broker lets it hold messages reads more than once.
fn check_deadline(
    facts: &PreflightFacts,
    queue: &QueueFacts,
    asked: &RequestedRun,
    found: &mut PreflightFindings,
) {
    let Some(longest) = facts.consumer_timeout().filter(|longest| asked.deadline >= *longest) else { return };
    let message = format!(
        "the broker takes messages of {:?} back from a consumer after {}: the replay returns them after half that time, and reads the queue again",
        queue.name,
        span(longest)
    );
    found.info("ConsumerTimeout", message);
}
