//! Queues that Redrive declared or adopted for a pipeline and that its specification does not ask for any
//! more. The status lists them until they are deleted, because they may hold messages.

use std::cmp::Reverse;

use super::desired::{Desired, QueuePurpose};
use super::diff::Diff;
use super::model::ObjectKey;
use super::observed::{Observed, ObservedQueue};
use super::temporary_queues::{HoldingQueueKind, has_replacement_queue, holding_queue_kind};
use super::{auxiliary, names};

/// A queue that the specification does not ask for any more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetiredQueue {
    /// Its former purpose.
    pub role: QueuePurpose,
    /// Its name.
    pub name: String,
    /// Messages ready for delivery, if the broker reports them.
    pub ready: Option<i64>,
    /// Whether it holds messages that neither Redrive nor the broker moves to another queue.
    pub strands_messages: bool,
}

/// The retired queues that exist, the fullest first. Auxiliary queues are left out, because they hold only copies.
#[must_use]
pub fn list(comparison: &Diff, observed: &Observed) -> Vec<RetiredQueue> {
    let Diff { desired, inventory, change_list, recreates, .. } = comparison;
    let is_wanted = |name: &str| desired.queues.iter().any(|queue| queue.queue.name == name);
    let retired = inventory.keys().filter_map(|key| {
        let ObjectKey::Queue(name) = key else { return None };
        let found = observed
            .queues
            .get(name)
            .filter(|found| !is_wanted(name) && auxiliary::purpose_of(name, found).is_none())?;
        let role = role(desired, name, found);
        let is_emptied = (*recreates && has_replacement_queue(&desired.queues, observed, name))
            || matches!(role, QueuePurpose::Retry { .. })
            || change_list.moves.iter().any(|moved| moved.from == *name);
        let has_messages = found.totals.messages.is_some_and(|count| count > 0);
        let strands_messages = has_messages && !is_emptied;
        Some(RetiredQueue { role, name: name.clone(), ready: found.totals.ready, strands_messages })
    });
    let mut retired: Vec<RetiredQueue> = retired.collect();
    retired.sort_by_key(|queue| Reverse(queue.ready));
    retired
}

fn role(desired: &Desired, name: &str, found: &ObservedQueue) -> QueuePurpose {
    let replaced = names::replaced_queue(name).unwrap_or(name);
    if let Some(same) = desired.queues.iter().find(|queue| queue.queue.name == replaced) {
        return same.role.clone();
    }
    if found.arguments.contains_key("x-dead-letter-exchange") {
        return QueuePurpose::Retry { number: 0 };
    }
    match holding_queue_kind(replaced) {
        Some(HoldingQueueKind::Quarantine(category)) => QueuePurpose::Quarantine(category.to_owned()),
        Some(HoldingQueueKind::Parking) => QueuePurpose::ParkingLot,
        None => QueuePurpose::DeadLetter,
    }
}
