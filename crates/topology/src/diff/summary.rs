//! Summaries of the desired topology, for the status and the change list.

use super::super::desired::{Desired, DesiredQueue, QueuePurpose};
use super::super::mismatch::{mismatches_in_role, redeclared};
use super::super::model::{Queue, QueueType};
use super::super::observed::{Observed, ObservedQueue};
use super::super::spec::Mode;
use super::super::validate::Pipeline;
use crate::change_list::Stage;

/// The queues that prevent at-least-once dead-lettering, because they are classic in the spec or on the broker.
#[must_use]
pub fn at_most_once_queues<'a>(desired: &'a Desired, observed: &Observed) -> Vec<&'a str> {
    let classic = |DesiredQueue { queue, .. }: &&DesiredQueue| {
        queue.kind != QueueType::Quorum
            || observed.queues.get(&queue.name).is_some_and(|found| found.kind == QueueType::Classic)
    };
    let routed = desired.queues.iter().filter(|queue| !queue.role.is_auxiliary());
    routed.filter(classic).map(|queue| queue.queue.name.as_str()).collect()
}

/// The queues whose names and arguments an application may rely on: the DLQ, the work queue unless it is External and,
/// in mode Application, the retry queues.
#[must_use]
pub fn client_contract(pipeline: &Pipeline, desired: &Desired, observed: &Observed) -> Vec<Queue> {
    let application = pipeline.spec.mode == Mode::Application;
    desired
        .queues
        .iter()
        .filter(|queue| queue.declared)
        .filter(|queue| match queue.role {
            QueuePurpose::Source | QueuePurpose::DeadLetter => true,
            QueuePurpose::Retry { .. } => application,
            QueuePurpose::Quarantine(_)
            | QueuePurpose::ParkingLot
            | QueuePurpose::Originals
            | QueuePurpose::RecentErrors => false,
        })
        .map(|queue| match observed.queues.get(&queue.queue.name) {
            Some(found) if queue.is_shared() || mismatches_in_role(queue, found).is_empty() => {
                with_arguments(&queue.queue, found)
            }
            _ => redeclared(pipeline, desired, queue),
        })
        .collect()
}

/// A queue with the arguments that it was declared with, which are immutable.
fn with_arguments(queue: &Queue, found: &ObservedQueue) -> Queue {
    let mut arguments = found.arguments.clone();
    arguments.insert("x-queue-type".to_owned(), found.kind.as_str().into());
    Queue { arguments, kind: found.kind, ..queue.clone() }
}

/// Whether the circuit breaker has removed the rule that leads to the first retry queue.
#[must_use]
pub fn has_paused_retries(pipeline: &Pipeline, desired: &Desired, observed: &Observed) -> bool {
    let mut first = desired.exchanges.iter().filter(|wanted| wanted.stage == Stage::First);
    (pipeline.pauses_retries || pipeline.switches_retries)
        && first.any(|wanted| observed.bindings_from(&wanted.exchange.name).next().is_none())
}
