//! Removal of obsolete objects, which the inventory lists and the spec no longer needs.

use std::collections::BTreeSet;

use super::super::comparison::ComparisonInput;
use super::super::desired::{Desired, QueuePurpose};
use super::super::mismatch::mismatches_in_role;
use super::super::model::{Arg, Binding, BindingSpec, Destination, ObjectKey, Policy};
use super::super::names::{OWNER_EXCHANGE, exact_pattern, originals_exchange, originals_queue, replay_lock};
use super::super::observed::Observed;
use super::super::ownership::{
    Inventory, MarkerOwnership, RecordState, adopted_marker, is_marked, marker, marker_ownership, markers_of,
};
use super::super::{auxiliary, generations, temporary_queues, uses};
use super::references::RemovedObjects;
use crate::change_list::{ChangeList, Move, Stage, Step};

/// The input for finding and removing obsolete objects.
pub(crate) struct Obsolete<'a> {
    pub(crate) context: &'a ComparisonInput<'a>,
    pub(crate) desired: &'a Desired,
    /// Queues that still differ from the spec. Their policies are kept.
    pub(crate) unequal: &'a BTreeSet<String>,
}

enum ObsoleteDecision {
    /// The object is still needed.
    Keep,
    /// These bindings to the queue carry no messages. They are removed first, so that the queue can be deleted even if
    /// no other queue can be declared.
    Unbind(Vec<Binding>),
    /// The queue is removed once it is proven empty.
    Drain(String),
    /// The object is missing or foreign: it is only removed from the inventory.
    Forget,
    /// The object's marker is missing or names an earlier resource. It gets this pipeline's marker before it is
    /// removed.
    Mark(Binding, Vec<Binding>),
    /// The object is removed by these steps.
    Remove(Stage, Vec<Step>),
}

impl Obsolete<'_> {
    /// Plans the removal of all obsolete objects.
    pub(crate) fn change_list(
        &self,
        change_list: &mut ChangeList,
        inventory: &mut Inventory,
        forgotten: &mut Vec<ObjectKey>,
    ) {
        let wanted = wanted_keys(self.desired);
        let obsolete: Vec<(&ObjectKey, RecordState)> = self
            .context
            .inventory
            .iter()
            .filter(|(key, _)| !wanted.contains(key))
            .map(|(key, record)| (key, record.state))
            .collect();
        let held = self.held_exchanges(&obsolete);
        for (key, state) in obsolete {
            match self.removal_decision(key, state, &held) {
                ObsoleteDecision::Keep => {}
                ObsoleteDecision::Unbind(bindings) => {
                    for step in bindings.into_iter().map(Step::Unbind) {
                        change_list.steps.retain(|planned| planned.step != step);
                        change_list.push(Stage::Owner, step);
                    }
                }
                ObsoleteDecision::Drain(name) => {
                    change_list.moves.extend(self.destination(&name));
                    change_list.draining.push(name);
                }
                ObsoleteDecision::Mark(marker, stale) => {
                    change_list.push(Stage::Owner, Step::Mark(marker));
                    for marker in stale {
                        change_list.push(Stage::Unbind, Step::Unmark(marker));
                    }
                }
                ObsoleteDecision::Forget => {
                    inventory.remove(key);
                    forgotten.push(key.clone());
                }
                ObsoleteDecision::Remove(stage, steps) => {
                    inventory.remove(key);
                    for step in steps {
                        // `exclusive_bindings` may have planned the same step.
                        if !change_list.steps.iter().any(|planned| planned.step == step) {
                            change_list.push(stage, step);
                        }
                    }
                }
            }
        }
    }

    /// The move that empties a draining queue, if it has one.
    fn destination(&self, queue: &str) -> Option<Move> {
        let ComparisonInput { pipeline, observed, .. } = self.context;
        temporary_queues::destination(pipeline, observed, &self.desired.queues, queue)
    }

    /// The obsolete exchanges that are still in use. Queues and policies that this change list deletes still count, so
    /// their targets are deleted by the next comparison.
    fn held_exchanges(&self, obsolete: &[(&ObjectKey, RecordState)]) -> BTreeSet<String> {
        let observed = self.context.observed;
        let ours = obsolete.iter().filter_map(|(key, state)| match key {
            ObjectKey::Exchange(name) if observed.exchanges.contains_key(name) => {
                self.claim(&Destination::Exchange(name.clone()), *state).is_ok().then_some(name.as_str())
            }
            _ => None,
        });
        let going = RemovedObjects { exchanges: ours.collect(), ..RemovedObjects::nothing(observed) };
        going.held().into_iter().map(str::to_owned).collect()
    }

    fn removal_decision(
        &self,
        key: &ObjectKey,
        state: RecordState,
        held: &BTreeSet<String>,
    ) -> ObsoleteDecision {
        match key {
            ObjectKey::Queue(name) => self.decide_queue_removal(name, state),
            ObjectKey::Exchange(name) if !self.context.observed.exchanges.contains_key(name) => {
                ObsoleteDecision::Forget
            }
            ObjectKey::Exchange(name) => match self.claim(&Destination::Exchange(name.clone()), state) {
                Err(removal_decision) => removal_decision,
                Ok(()) if held.contains(name) => ObsoleteDecision::Keep,
                Ok(()) => {
                    ObsoleteDecision::Remove(Stage::RemoveExchange, vec![Step::DeleteExchange(name.clone())])
                }
            },
            ObjectKey::Policy(name) => self.decide_policy_removal(name),
            ObjectKey::Binding(binding) => self.decide_binding_removal(binding, state),
        }
    }

    /// `Ok` if the pipeline may delete the object; otherwise the decision that applies instead.
    fn claim(&self, object: &Destination, state: RecordState) -> Result<(), ObsoleteDecision> {
        let us = &self.context.pipeline.identity;
        match marker_ownership(self.context.observed, object, us) {
            MarkerOwnership::Owned { adopted: false, others }
                if others.is_empty() && state != RecordState::Adopted =>
            {
                Ok(())
            }
            // The queue appears to have lost only its marker, and may hold messages.
            MarkerOwnership::Unmarked
                if state == RecordState::Created && self.is_declared_like_ours(object) =>
            {
                Err(ObsoleteDecision::Mark(marker(us, object.clone()), Vec::new()))
            }
            // Ownership of the queue is unproven, so it is not deleted, but its messages must not be forgotten.
            MarkerOwnership::Unmarked if state != RecordState::Intended && self.keeps_messages(object) => {
                Err(match is_replaced(self.context, object.name()) {
                    // Another user has declared it.
                    Some(true) => ObsoleteDecision::Forget,
                    _ => ObsoleteDecision::Mark(adopted_marker(us, object.clone()), Vec::new()),
                })
            }
            MarkerOwnership::Inherited { stale, others, adopted } if others.is_empty() => {
                let wanted = if adopted { adopted_marker } else { marker };
                Err(ObsoleteDecision::Mark(wanted(us, object.clone()), stale))
            }
            // The object is adopted or has other owners too, so only this pipeline's marker is removed.
            MarkerOwnership::Owned { .. } => {
                let markers = markers_of(self.context.observed, object, us);
                let steps = markers.map(|marker| Step::Unmark(marker.clone())).collect();
                Err(ObsoleteDecision::Remove(Stage::Unbind, steps))
            }
            // Its declaration was interrupted before the marker. Left alone, it would be a conflict for a later edit.
            MarkerOwnership::Unmarked
                if state == RecordState::Intended && self.context.is_unfinished(object) =>
            {
                Err(ObsoleteDecision::Mark(marker(us, object.clone()), Vec::new()))
            }
            _ => Err(ObsoleteDecision::Forget),
        }
    }

    /// Whether a queue may hold or receive messages of this pipeline, and no other pipeline owns it.
    fn keeps_messages(&self, object: &Destination) -> bool {
        let ComparisonInput { pipeline, observed, inventory, .. } = self.context;
        let Destination::Queue(name) = object else { return false };
        let ownership = marker_ownership(observed, object, &pipeline.identity);
        let is_foreign = |binding: &Binding| {
            binding.source != OWNER_EXCHANGE
                && !inventory.contains_key(&ObjectKey::Exchange(binding.source.clone()))
        };
        let is_return_exchange = |target: &Arg| matches!(target, Arg::Str(target) if pipeline.names().return_number(target).is_some());
        // Totals are seconds old, so a marked queue needs a proof of emptiness, unless it has foreign bindings.
        let needs_proof = ownership.is_owned() && !observed.bindings_to(object).any(is_foreign);
        observed.queues.get(name).is_some_and(|queue| {
            (needs_proof || queue.totals.messages != Some(0))
                && *name != pipeline.spec.source.queue
                && queue.arguments.get("x-dead-letter-exchange").is_none_or(is_return_exchange)
                && !ownership.has_others()
        })
    }

    /// Whether a queue is as Redrive declared it, as far as that can be known.
    fn is_declared_like_ours(&self, object: &Destination) -> bool {
        let Destination::Queue(name) = object else { return false };
        let Some(queue) = self.context.observed.queues.get(name) else { return false };
        if is_replaced(self.context, name) != Some(false) {
            return false;
        }
        let refuses = queue.arguments.get("x-overflow") == Some(&Arg::from("reject-publish"));
        refuses
            && ["x-delivery-limit", "x-dead-letter-exchange"]
                .iter()
                .any(|key| queue.arguments.contains_key(*key))
    }

    fn decide_queue_removal(&self, name: &str, state: RecordState) -> ObsoleteDecision {
        let observed = self.context.observed;
        let object = Destination::Queue(name.to_owned());
        let Some(found) = observed.queues.get(name) else { return ObsoleteDecision::Forget };
        if let Some(purpose) = auxiliary::purpose_of(name, found) {
            return self.decide_auxiliary_removal(&object, state, &purpose);
        }
        if observed.unavailable.contains(name) {
            // The broker may not list an unavailable queue's bindings, including its marker.
            return ObsoleteDecision::Drain(name.to_owned());
        }
        if name == originals_queue(&self.context.pipeline.spec.source.queue) && !is_marked(observed, name) {
            // A user has replaced the queue of originals, and replays still use it.
            return ObsoleteDecision::Forget;
        }
        // An adopted queue is released rather than deleted, and only once it is empty.
        let let_go = match self.claim(&object, state) {
            Err(removal_decision @ ObsoleteDecision::Remove(..))
                if temporary_queues::has_replacement_queue(&self.desired.queues, observed, name)
                    || self.keeps_messages(&object) =>
            {
                Some(removal_decision)
            }
            Err(removal_decision) => return removal_decision,
            Ok(()) => None,
        };
        let bound = observed.bindings_to(&object).any(|binding| binding.source != OWNER_EXCHANGE);
        let source = &self.context.pipeline.spec.source.queue;
        let clients_publish = observed.queues.get(name).is_some_and(|queue| queue.leads_to(source));
        let idle = self.idle_bindings(&object);
        if !idle.is_empty() {
            ObsoleteDecision::Unbind(idle)
        } else if bound || clients_publish || is_dead_letter_queue(observed, name) {
            // Messages can still arrive, so a proof of emptiness would not stay valid.
            ObsoleteDecision::Keep
        } else if self.context.proven_empty.contains(name)
            && !observed.queues.contains_key(&replay_lock(name))
        {
            // The queue is kept while it is locked: a replay that has emptied it still reads its count until it ends.
            let delete =
                || ObsoleteDecision::Remove(Stage::RemoveQueue, vec![Step::DeleteQueue(name.to_owned())]);
            let_go.unwrap_or_else(delete)
        } else {
            ObsoleteDecision::Drain(name.to_owned())
        }
    }

    /// Samples are deleted with their queue. Originals can take days to expire, which does not count as a migration.
    fn decide_auxiliary_removal(
        &self,
        object: &Destination,
        state: RecordState,
        purpose: &QueuePurpose,
    ) -> ObsoleteDecision {
        let name = object.name();
        if self.context.observed.unavailable.contains(name) {
            return ObsoleteDecision::Keep;
        }
        let delete = ObsoleteDecision::Remove(Stage::RemoveQueue, vec![Step::DeleteQueue(name.to_owned())]);
        match self.claim(object, state) {
            Err(removal_decision) => removal_decision,
            Ok(()) if *purpose == QueuePurpose::RecentErrors => delete,
            Ok(()) if self.may_keep_originals(object) => ObsoleteDecision::Keep,
            Ok(()) if self.context.proven_empty.contains(name) => delete,
            Ok(()) => ObsoleteDecision::Drain(name.to_owned()),
        }
    }

    /// Whether the queue of originals may hold or receive messages. A replay that began before the edit still publishes
    /// to it, and holds the lock of the queue that it reads.
    fn may_keep_originals(&self, object: &Destination) -> bool {
        let ComparisonInput { pipeline, observed, inventory, .. } = *self.context;
        let own_exchange = originals_exchange(object.name());
        let is_foreign = |binding: &Binding| {
            binding.source != OWNER_EXCHANGE && Some(&binding.source) != own_exchange.as_ref()
        };
        let recorded = inventory.keys().filter(|key| matches!(key, ObjectKey::Queue(_)));
        let mut readable = (recorded.map(|key| key.name().to_owned()))
            .chain(pipeline.claimed_queues())
            .chain([pipeline.dlq.clone()])
            .chain(pipeline.additional_dlqs());
        observed.queues.get(object.name()).is_some_and(|found| !found.totals.proven_empty())
            || observed.bindings_to(object).any(is_foreign)
            || readable.any(|queue| observed.queues.contains_key(&replay_lock(&queue)))
    }

    /// The bindings of the pipeline's routing to a queue, while the work queue has not been declared yet.
    fn idle_bindings(&self, queue: &Destination) -> Vec<Binding> {
        let ComparisonInput { pipeline, observed, inventory, .. } = *self.context;
        let source = &pipeline.spec.source.queue;
        let is_new = inventory
            .get(&ObjectKey::Queue(source.clone()))
            .is_none_or(|record| record.state == RecordState::Intended);
        if !is_new || observed.queues.contains_key(source) || temporary_queues::is_any(inventory) {
            return Vec::new();
        }
        let is_routing = |binding: &&Binding| {
            binding.source != OWNER_EXCHANGE && uses::is_internal(pipeline, &binding.source)
        };
        observed.bindings_to(queue).filter(is_routing).cloned().collect()
    }

    /// A policy is kept while its queue differs from the spec.
    fn decide_policy_removal(&self, name: &str) -> ObsoleteDecision {
        let Some(policy) = self.context.policies.named(name) else { return ObsoleteDecision::Forget };
        let is_for = |queue: &String| exact_pattern(queue) == policy.pattern;
        if self.unequal.iter().any(is_for) {
            return ObsoleteDecision::Keep;
        }
        ObsoleteDecision::Remove(Stage::RemovePolicy, vec![Step::ClearPolicy(name.to_owned())])
    }

    fn decide_binding_removal(&self, binding: &BindingSpec, state: RecordState) -> ObsoleteDecision {
        let binding = binding.to_queue(&self.context.pipeline.spec.source.queue);
        // An adopted binding is kept, and only removed from the inventory.
        if state == RecordState::Adopted || !self.context.observed.has_binding(&binding) {
            return ObsoleteDecision::Forget;
        }
        ObsoleteDecision::Remove(Stage::Unbind, vec![Step::Unbind(binding)])
    }
}

/// Whether a queue differs from the last applied spec; `None` if the queue is missing or that spec is unknown.
pub(crate) fn is_replaced(context: &ComparisonInput<'_>, name: &str) -> Option<bool> {
    let found = context.observed.queues.get(name)?;
    let pipeline = if context.edited { context.applied? } else { context.pipeline };
    let recorded = generations::recorded(&ComparisonInput { pipeline, ..*context });
    let wanted = recorded.queues.iter().find(|wanted| wanted.queue.name == name);
    Some(wanted.is_some_and(|wanted| !mismatches_in_role(wanted, found).is_empty()))
}

/// Whether a queue dead-letters here through the default exchange.
fn is_dead_letter_queue(observed: &Observed, name: &str) -> bool {
    let is = |value: Option<&Arg>, text: &str| matches!(value, Some(Arg::Str(found)) if found == text);
    let by_argument = observed.queues.values().any(|queue| queue.leads_to(name));
    let leads_here = |policy: &Policy| {
        is(policy.definition.get("dead-letter-exchange"), "")
            && is(policy.definition.get("dead-letter-routing-key"), name)
    };
    by_argument || observed.policies.iter().any(leads_here)
}

/// The inventory keys of the desired objects.
pub(crate) fn wanted_keys(desired: &Desired) -> BTreeSet<ObjectKey> {
    let queues = desired
        .queues
        .iter()
        .filter(|queue| queue.declared)
        .map(|queue| ObjectKey::Queue(queue.queue.name.clone()));
    let exchanges =
        desired.exchanges.iter().map(|exchange| ObjectKey::Exchange(exchange.exchange.name.clone()));
    let policies = desired.policies.iter().map(|policy| ObjectKey::Policy(policy.policy.name.clone()));
    let bindings = desired
        .bindings
        .iter()
        .filter(|binding| binding.user)
        .map(|wanted| ObjectKey::Binding((&wanted.binding).into()));
    queues.chain(exchanges).chain(policies).chain(bindings).collect()
}
