//! Objects without an ownership marker that belong to the pipeline nevertheless.
//!
//! Either the marker was never written, and no client can have used the object yet ([`is_unfinished`]), or the marker
//! was deleted, and the object is still the recorded one ([`lost_markers`]).
//!
//! A queue stays without its marker if the pipeline is deleted just after the queue was declared.

use super::desired::holding_queues;
use super::mismatch::queue_mismatches;
use super::model::{Arg, Args, Binding, Destination, ObjectKey};
use super::names::{OWNER_EXCHANGE, replaced_queue};
use super::observed::{BrokerFacts, Observed};
use super::ownership::{Inventory, MarkerOwnership, PipelineMarkers, RecordState, marker_ownership};
use super::spec::Identity;
use super::validate::Pipeline;

/// Whether an object is left from an interrupted declaration: it is unused, and either the inventory lists it as
/// `Intended` or only this pipeline can have declared it.
pub(crate) fn is_unfinished(
    object: &Destination,
    pipeline: &Pipeline,
    recorded: &Inventory,
    observed: &Observed,
) -> bool {
    is_unused(object, observed)
        && match recorded.get(&object.key()).map(|record| record.state) {
            Some(RecordState::Intended) => true,
            Some(RecordState::Adopted) => false,
            // The record may be lost, or be that of an earlier declaration. A pipeline without any record has not
            // begun to declare.
            _ => !recorded.is_empty() && is_internal(object, pipeline, observed),
        }
}

/// The markers of holding queues whose declaration was interrupted before an edit changed their settings. Only a marked
/// queue is recreated. A work queue that differs can be its application's, and a retry queue gets another name.
pub(crate) fn unwritten_markers(
    pipeline: &Pipeline,
    facts: &BrokerFacts,
    recorded: &Inventory,
    observed: &Observed,
) -> Vec<Binding> {
    let markers = PipelineMarkers::new(&pipeline.identity);
    let unwritten = holding_queues(pipeline, facts).into_iter().filter_map(|wanted| {
        let object = Destination::Queue(wanted.name.clone());
        let is_unwritten = recorded.get(&object.key())?.state == RecordState::Intended
            && !queue_mismatches(&wanted, observed.queues.get(&wanted.name)?).is_empty()
            && !observed.unavailable.contains(&wanted.name)
            && !observed.leaderless.contains_key(&wanted.name)
            && is_unused(&object, observed);
        is_unwritten.then(|| markers.of(object, RecordState::Created))
    });
    unwritten.collect()
}

fn is_unused(object: &Destination, observed: &Observed) -> bool {
    observed.bindings_to(object).len() == 0
        && match object {
            Destination::Exchange(name) => observed.bindings_from(name).next().is_none(),
            Destination::Queue(name) => {
                observed.queues.get(name).is_some_and(|found| found.totals.messages == Some(0))
                    || observed.has_never_held_messages(name)
            }
        }
}

/// Whether only this pipeline can have declared an object: an exchange of the dead-letter routing, a retry queue or a
/// temporary queue. Its other queues, except the work queue, count if they have never worked and so serve no client.
fn is_internal(object: &Destination, pipeline: &Pipeline, observed: &Observed) -> bool {
    let names = pipeline.names();
    let leads_to_routing = |arguments: &Args, key: &str| matches!(arguments.get(key), Some(Arg::Str(target)) if names.is_reserved(target));
    match object {
        Destination::Exchange(name) => observed.exchanges.get(name).is_some_and(|found| {
            (found.internal || names.replays().as_ref() == Some(name) || names.failed() == *name)
                && (names.is_reserved(name) || leads_to_routing(&found.arguments, "alternate-exchange"))
        }),
        Destination::Queue(name) => observed.queues.get(name).is_some_and(|found| {
            let is_claimed = |queue: &str| pipeline.claimed_queues().any(|own| own == queue);
            let is_broken = || observed.has_never_held_messages(name) && is_claimed(name);
            replaced_queue(name).is_some_and(is_claimed)
                || (*name != pipeline.spec.source.queue
                    && (leads_to_routing(&found.arguments, "x-dead-letter-exchange") || is_broken()))
        }),
    }
}

/// The inventory key that is recorded while the markers are restored after the loss of the owner exchange. If the
/// repair is interrupted, it shows why the remaining markers are missing.
pub(crate) fn repair_key() -> ObjectKey {
    ObjectKey::Exchange(OWNER_EXCHANGE.to_owned())
}

/// Ownership markers that are missing on recorded objects, because a user deleted the exchange `redrive.owner` or a
/// single binding. An object without any binding is taken as redeclared by another client, and is not marked. The
/// exception is an object in a recreation, which removes its bindings.
pub fn lost_markers(recorded: &Inventory, observed: &Observed, owner: &Identity) -> Vec<Binding> {
    let markers = PipelineMarkers::new(owner);
    let are_all_lost =
        !observed.exchanges.contains_key(OWNER_EXCHANGE) || recorded.contains_key(&repair_key());
    let lost = recorded.iter().filter_map(|(key, record)| {
        let object = key.destination()?;
        let exists = match &object {
            Destination::Queue(name) => observed.queues.contains_key(name),
            Destination::Exchange(name) => observed.exchanges.contains_key(name),
        };
        let is_unmarked = exists
            && !markers.are_on(&object, record.state, observed)
            && marker_ownership(observed, &object, owner) == MarkerOwnership::Unmarked;
        let is_lost = is_unmarked
            && match record.state {
                RecordState::Intended => is_routed(&object, recorded, observed),
                RecordState::Deleting => false,
                RecordState::Created | RecordState::Adopted => {
                    are_all_lost
                        || observed.bindings_to(&object).len() > 0
                        || is_routed(&object, recorded, observed)
                        || is_in_recreation(key, recorded, observed)
                }
            };
        is_lost.then(|| markers.of(object, record.state))
    });
    lost.collect()
}

/// Whether an object has bindings in the pipeline's routing. Redrive marks an object before it binds it, so a bound
/// object had its marker even if the change list was interrupted.
fn is_routed(object: &Destination, recorded: &Inventory, observed: &Observed) -> bool {
    let is_routing = |binding: &Binding| {
        binding.source != OWNER_EXCHANGE
            && recorded.contains_key(&ObjectKey::Exchange(binding.source.clone()))
            && observed.exchanges.get(&binding.source).is_some_and(|exchange| exchange.internal)
    };
    observed.bindings_to(object).any(is_routing)
        || matches!(object, Destination::Exchange(name) if observed.bindings_from(name).any(is_routing))
}

/// Whether an object is a temporary queue, the queue that it replaces, or a client's retry queue that returns messages
/// to the replaced queue.
fn is_in_recreation(key: &ObjectKey, recorded: &Inventory, observed: &Observed) -> bool {
    let ObjectKey::Queue(name) = key else { return false };
    let Some(queue) = observed.queues.get(name).filter(|_| !observed.unavailable.contains(name)) else {
        return false;
    };
    let mut replaced = recorded.keys().filter_map(|key| replaced_queue(key.name()));
    replaced_queue(name).is_some() || replaced.any(|replaced| replaced == name || queue.leads_to(replaced))
}
