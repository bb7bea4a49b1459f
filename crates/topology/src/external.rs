//! Dead-letter queues that an application declares.

use super::effective::PolicyIndex;
use super::model::PRIORITIES;
use super::observed::Observed;
use super::routes::senders::dead_letter_senders;
use super::validate::Pipeline;

/// Whether a queue other than the work queue may dead-letter to the DLQ.
#[must_use]
pub fn has_other_senders(pipeline: &Pipeline, observed: &Observed, policies: &PolicyIndex) -> bool {
    dead_letter_senders(&pipeline.dlq, observed, policies)
        .iter()
        .any(|(name, _)| *name != pipeline.spec.source.queue)
}

/// Warnings about External queues that differ from the spec or can lose messages.
pub fn warnings(pipeline: &Pipeline, observed: &Observed) -> Vec<String> {
    let spec = &pipeline.spec;
    let queues = [
        (&spec.source.queue, spec.source.kind, "source.queue.type"),
        (&pipeline.dlq, spec.dead_letter.kind, "deadLetter.queueType"),
    ];
    let mut warnings = Vec::new();
    for (name, kind, field) in queues.into_iter().filter(|_| spec.dead_letter.is_external) {
        let Some(found) = observed.queues.get(name) else { continue };
        if found.kind != kind {
            warnings.push(format!("queue {name} is a {} queue, and {field} is {kind}", found.kind));
        }
        if *name == pipeline.dlq && found.arguments.contains_key(PRIORITIES) {
            warnings.push(format!("queue {name} has priorities, so that new dead letters can overtake those that a replay has selected"));
        }
        if !found.durable {
            warnings
                .push(format!("queue {name} is not durable, and loses its messages when its node restarts"));
        }
    }
    warnings
}
