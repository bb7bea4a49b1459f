//! Recognises the auxiliary queues on a broker: the queue of originals and the queue of recent errors.
//!
//! No failed message passes them, so they never block the pipeline's routes. Each names a dead-letter exchange that does
//! not exist, which keeps a policy from routing its expired messages to a DLQ. That argument also tells it from a user's
//! queue with the same name.
//!
//! Version 7f8b5ca declared these objects without an ownership marker or an inventory entry, and let those for recent
//! errors expire. This module is the only reader of that form.

use super::desired::QueuePurpose;
use super::model::{Arg, Destination, ObjectKey};
use super::names;
use super::observed::{Observed, ObservedQueue};
use super::ownership::{Inventory, MarkerOwnership, RecordState, marker_ownership};
use super::validate::Pipeline;

const QUEUE_EXPIRY: &str = "x-expires";

/// The purpose of a queue that Redrive has declared as an auxiliary queue.
pub(crate) fn purpose_of(name: &str, found: &ObservedQueue) -> Option<QueuePurpose> {
    let Some(Arg::Str(exchange)) = found.arguments.get("x-dead-letter-exchange") else { return None };
    if names::is_originals_queue(name) && exchange == name {
        Some(QueuePurpose::Originals)
    } else if names::is_recent_errors_queue(name) && *exchange == names::dropped_samples_exchange(name) {
        Some(QueuePurpose::RecentErrors)
    } else {
        None
    }
}

/// Whether the topology includes the queue of originals, which is the case from the first replay that needs it. A queue
/// of that name that a user or another pipeline has declared keeps originals too, but is not managed.
pub(crate) fn has_originals_queue(pipeline: &Pipeline, observed: &Observed, inventory: &Inventory) -> bool {
    let Some(name) = pipeline.originals_queue() else { return false };
    let object = Destination::Queue(name);
    let Some(found) = observed.queues.get(object.name()) else {
        return pipeline.requested_queue.as_deref() == Some(object.name())
            || is_recorded(&object.key(), inventory);
    };
    let ownership = marker_ownership(observed, &object, &pipeline.identity);
    purpose_of(object.name(), found).is_some() && !matches!(ownership, MarkerOwnership::Foreign { .. })
}

/// Whether an object's settings show that Redrive has declared it, even if it has no ownership marker.
pub(crate) fn is_declared_by_redrive(object: &Destination, observed: &Observed) -> bool {
    match object {
        Destination::Queue(name) => {
            observed.queues.get(name).is_some_and(|found| match purpose_of(name, found) {
                Some(QueuePurpose::RecentErrors) => found.arguments.contains_key(QUEUE_EXPIRY),
                purpose => purpose.is_some(),
            })
        }
        Destination::Exchange(name) => {
            names::is_recent_errors_queue(name)
                && observed.exchanges.get(name).is_some_and(|found| found.auto_delete)
        }
    }
}

/// Whether this is an auxiliary object that gets its first ownership marker. That is no drift.
pub(crate) fn is_first_marker(object: &Destination, inventory: &Inventory) -> bool {
    names::is_auxiliary_queue(object.name()) && !is_recorded(&object.key(), inventory)
}

/// Whether a setting only makes the queue or the exchange of recent errors expire. Such an object is used as it is.
pub(crate) fn is_expiry_setting(object: &str, setting: &str) -> bool {
    names::is_recent_errors_queue(object) && [QUEUE_EXPIRY, "auto_delete"].contains(&setting)
}

fn is_recorded(key: &ObjectKey, inventory: &Inventory) -> bool {
    inventory.get(key).is_some_and(|record| record.state != RecordState::Intended)
}
