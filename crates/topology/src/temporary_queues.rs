//! Temporary queues, which replace queues whose names must not change while those are recreated.
//!
//! Type and arguments of a queue can't be changed, and users know the DLQ, the quarantine queues and the parking lot by
//! name. So a temporary queue, `Q.moving`, receives new messages while those of `Q` are moved there. Once `Q` is proven
//! empty, it is deleted and declared with the new settings. Then the messages are moved back, and the temporary queue
//! is deleted:
//!
//! ```text
//! chain -> Q (old)                     messages wait in Q
//! chain -> Q.moving    Q  ==> Q.moving the chain is switched in one step, then messages move
//! chain -> Q.moving                    Q is proven empty, and deleted
//! chain -> Q (new)     Q.moving ==> Q  the same way back
//! chain -> Q (new)                     Q.moving is proven empty, and deleted
//! ```
//!
//! The current step is derived from the existing objects, so that a killed operator continues where it stopped, and a
//! reverted edit is rolled back.

use super::desired::{self, DesiredQueue, QueuePurpose};
use super::mismatch::{SettingMismatch, queue_mismatches};
use super::model::{Destination, ObjectKey, Queue};
use super::names;
use super::observed::{BrokerFacts, Observed};
use super::ownership::{Inventory, RecordState, marker_ownership};
use super::validate::Pipeline;
use crate::change_list::Move;

/// The number of temporary queue names to try. An edit may arrive while the previous edit's temporary queue, which has
/// other settings, still holds messages.
const CANDIDATES: u32 = 4;

/// Chooses the temporary queues that are needed.
pub(crate) fn choose(
    pipeline: &Pipeline,
    facts: &BrokerFacts,
    observed: &Observed,
    inventory: &Inventory,
    edited: bool,
) -> desired::TemporaryQueues {
    // Without dead-letter routing, the work queue's own arguments set the dead-letter route.
    if !pipeline.has_routing() {
        return desired::TemporaryQueues::default();
    }
    let is_deletable = |queue: &str| is_deletable(pipeline, observed, inventory, queue);
    let needed = |queue: Queue| {
        let found = observed.queues.get(&queue.name)?;
        if !asks_for_another(&queue_mismatches(&queue, found)) || !is_deletable(&queue.name) {
            return None;
        }
        let candidates = || (1..=CANDIDATES).map(|number| names::temporary_queue(&queue.name, number));
        let fits = |name: &String| {
            observed.queues.get(name).is_some_and(|found| queue_mismatches(&queue, found).is_empty())
        };
        let under_way = candidates().any(|name| is_deletable(&name));
        let free = |name: &String| !observed.queues.contains_key(name);
        let chosen = candidates().find(fits).or_else(|| candidates().find(free))?;
        ((edited || under_way) && chosen.len() <= names::MAX_NAME_BYTES).then_some((queue.name, chosen))
    };
    desired::TemporaryQueues(
        desired::holding_queues(pipeline, facts).into_iter().filter_map(needed).collect(),
    )
}

/// Whether a queue has mismatches, and all of them are caused by fields of the spec.
fn asks_for_another(mismatches: &[SettingMismatch]) -> bool {
    let fields = ["x-queue-type", "x-quorum-initial-group-size", "x-message-ttl", "x-max-length"];
    let of_fields = || mismatches.iter().all(|found| fields.contains(&found.key.as_str()));
    // If the type differs, all other mismatches follow from that.
    mismatches.iter().any(|found| found.key == "x-queue-type") || (!mismatches.is_empty() && of_fields())
}

/// Whether a queue exists that this pipeline declared, and that no other pipeline owns.
fn is_deletable(pipeline: &Pipeline, observed: &Observed, inventory: &Inventory, queue: &str) -> bool {
    let recorded = inventory.get(&ObjectKey::Queue(queue.to_owned()));
    let object = Destination::Queue(queue.to_owned());
    observed.queues.contains_key(queue)
        && !observed.unavailable.contains(queue)
        && recorded.is_some_and(|record| record.state != RecordState::Adopted)
        && marker_ownership(observed, &object, &pipeline.identity).is_owned_alone()
}

/// Whether the pipeline has a temporary queue, in use or not yet proven empty.
pub fn is_any(inventory: &Inventory) -> bool {
    inventory.keys().any(|key| matches!(key, ObjectKey::Queue(name) if names::replaced_queue(name).is_some()))
}

/// The destination for the messages of a queue that is no longer wanted: for a holding queue, its successor. `None`
/// for every other queue, which drains without a move or is kept.
pub fn destination(
    pipeline: &Pipeline,
    observed: &Observed,
    desired: &[DesiredQueue],
    queue: &str,
) -> Option<Move> {
    let found = observed.queues.get(queue)?;
    let ends_the_line = !found.arguments.contains_key("x-dead-letter-exchange");
    if !ends_the_line || queue == pipeline.spec.source.queue {
        return None;
    }
    let to = replacement_queue(desired, queue)?;
    // A queue of that name without the marker may be another user's.
    let is_owned = marker_ownership(observed, &Destination::Queue(to.clone()), &pipeline.identity).is_owned();
    is_owned.then(|| Move { from: queue.to_owned(), to })
}

/// Whether this is a holding queue, and a desired queue has the same purpose.
pub(crate) fn has_replacement_queue(desired: &[DesiredQueue], observed: &Observed, queue: &str) -> bool {
    let ends_the_line = observed
        .queues
        .get(queue)
        .is_some_and(|found| !found.arguments.contains_key("x-dead-letter-exchange"));
    ends_the_line && replacement_queue(desired, queue).is_some()
}

/// The desired queue with the same purpose as this one.
fn replacement_queue(desired: &[DesiredQueue], queue: &str) -> Option<String> {
    let base = names::replaced_queue(queue).unwrap_or(queue);
    let named = desired.iter().find(|wanted| {
        let name = wanted.queue.name.as_str();
        names::replaced_queue(name).unwrap_or(name) == base
    });
    let is_for = |role: &QueuePurpose| match (role, holding_queue_kind(base)) {
        (QueuePurpose::DeadLetter, None) => true,
        (QueuePurpose::Quarantine(category), Some(HoldingQueueKind::Quarantine(of))) => category == of,
        (QueuePurpose::ParkingLot, Some(HoldingQueueKind::Parking)) => true,
        _ => false,
    };
    // A quarantine or parking lot that nothing replaces keeps the messages that users put there.
    let wanted = named.or_else(|| desired.iter().find(|wanted| is_for(&wanted.role)))?;
    Some(wanted.queue.name.clone())
}

/// The holding queues that are declared in addition to a DLQ.
pub(crate) enum HoldingQueueKind<'a> {
    Quarantine(&'a str),
    Parking,
}

/// The kind of a holding queue, by its name; `None` for a DLQ.
pub(crate) fn holding_queue_kind(queue: &str) -> Option<HoldingQueueKind<'_>> {
    if queue.ends_with(".parking") {
        return Some(HoldingQueueKind::Parking);
    }
    let (_, category) = queue.rsplit_once(".quarantine.")?;
    Some(HoldingQueueKind::Quarantine(category))
}
