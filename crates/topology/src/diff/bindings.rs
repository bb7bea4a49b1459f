//! Compares bindings: the chain's rules, the slots, the return routes and the user's bindings.

use std::collections::BTreeSet;

use super::super::desired::{Desired, DesiredExchange, DesiredQueue, QueuePurpose, Slots};
use super::super::generations::is_routing_stage;
use super::super::model::{Args, Binding, Destination, ObjectKey};
use super::super::names::OWNER_EXCHANGE;
use super::super::ownership::{RecordState, marker_ownership};
use super::super::spec::Mode;
use super::super::uses;
use super::{ComparisonInput, DiffBuilder};
use crate::change_list::{BlockedBy, ChangeList, Stage, Step};

impl DiffBuilder<'_> {
    /// Binds where both ends are usable, and unbinds what the spec does not list; never
    /// to or from an object that the pipeline does not own.
    pub(super) fn bindings(&mut self, desired: &Desired) {
        let extra = self.extra_bindings(desired);
        for wanted in &desired.bindings {
            if wanted.user {
                self.user_binding(desired, &wanted.binding);
                continue;
            }
            let binding = &wanted.binding;
            let source = Destination::Exchange(binding.source.clone());
            let usable = self.is_usable(&source) && self.is_usable(&binding.destination);
            // A fanout exchange copies a message to every destination. So the wrong destination is unbound first, and
            // the next comparison binds the right one.
            let would_copy = binding.arguments == Args::new()
                && wanted.stage != Stage::Spread
                && extra.iter().any(|(_, other)| other.source == binding.source);
            if usable && !would_copy && !self.context.observed.has_binding(binding) {
                let stage = self.stage_of(wanted.stage);
                self.change_list.push(stage, Step::Bind(binding.clone()));
            }
        }
        for (stage, binding) in extra {
            self.change_list.push(stage, Step::Unbind(binding));
        }
    }

    /// Orders the return route before the route to the retry queue, unless the work queue does not exist yet.
    fn stage_of(&self, wanted: Stage) -> Stage {
        let source = &self.context.pipeline.spec.source.queue;
        let exists = self.context.observed.queues.contains_key(source);
        if wanted == Stage::Return && exists { Stage::Tier } else { wanted }
    }

    /// Compares one of the user's bindings, and records it if it exists.
    fn user_binding(&mut self, desired: &Desired, binding: &Binding) {
        let observed = self.context.observed;
        let ours = desired.exchanges.iter().any(|exchange| exchange.exchange.name == binding.source);
        let source = Destination::Exchange(binding.source.clone());
        let there =
            if ours { self.is_usable(&source) } else { observed.exchanges.contains_key(&binding.source) };
        if !there && !ours {
            let why = "does not exist: declare it as source.exchange, or create it first";
            self.block(BlockedBy::Missing, format!("exchange {}", binding.source), why);
        }
        if !there || !self.is_usable(&binding.destination) {
            return;
        }
        let key = ObjectKey::Binding(binding.into());
        if observed.has_binding(binding) {
            // Redrive does not remove a binding that existed before the pipeline.
            let state = match self.known(&key) {
                Some(RecordState::Created | RecordState::Intended | RecordState::Deleting) => {
                    RecordState::Created
                }
                Some(RecordState::Adopted) | None => RecordState::Adopted,
            };
            self.record(key, state, 1);
        } else {
            self.inflow.push((key, binding.clone()));
        }
    }

    /// Adds the user's missing bindings as the last steps. A blocked pipeline gets no new bindings; those that it had
    /// before are restored.
    pub(super) fn bind_inflow(&mut self) {
        let whole = self.change_list.blocked.is_empty();
        for (key, binding) in std::mem::take(&mut self.inflow) {
            let flowed = matches!(self.known(&key), Some(RecordState::Created | RecordState::Adopted));
            if whole || flowed {
                self.change_list.push(Stage::UserBinding, Step::Bind(binding));
                self.record(key, RecordState::Created, 1);
            }
        }
    }

    /// Activates the desired chain in one atomic step, and removes all other bindings from the slots.
    pub(super) fn slots(&mut self, slots: &Slots) {
        let usable = [&slots.head, &slots.alternate, &slots.entry]
            .into_iter()
            .all(|name| self.is_usable(&Destination::Exchange(name.clone())));
        if !usable {
            return;
        }
        let observed = self.context.observed;
        let at_head = Slots::binding(&slots.head, &slots.entry);
        let at_alternate = Slots::binding(&slots.alternate, &slots.entry);
        let others = |slot: &str, wanted: &Binding| -> Vec<Binding> {
            observed.bindings_from(slot).filter(|found| *found != wanted).cloned().collect()
        };
        // Targets that are not a chain are unbound first, so that no message is routed only to them.
        let names = self.context.pipeline.names();
        let is_chain = |found: &Binding| match &found.destination {
            Destination::Exchange(name) => names.chain_generation(name).is_some(),
            Destination::Queue(_) => false,
        };
        let (head_others, strangers) = others(&slots.head, &at_head).into_iter().partition(is_chain);
        let head_others: Vec<Binding> = head_others;
        let alternate_others = others(&slots.alternate, &at_alternate);
        let alternate_all = observed.bindings_from(&slots.alternate).cloned().collect();
        let alternate_is_bound = observed.has_binding(&at_alternate);
        let change_list = &mut self.change_list;
        unbind(change_list, Stage::Slot, strangers);
        if observed.has_binding(&at_head) {
            // The first slot is in use, so the chain in the alternate slot is not.
            unbind(change_list, Stage::Deactivate, head_others);
            unbind(change_list, Stage::Deactivate, alternate_all);
        } else if !head_others.is_empty() {
            // Another chain is in use at the head: prepare the alternate slot, which
            // nothing reaches, then unbind the head.
            unbind(change_list, Stage::Slot, alternate_others);
            if !alternate_is_bound {
                change_list.push(Stage::Activate, Step::Bind(at_alternate));
            }
            unbind(change_list, Stage::Deactivate, head_others);
        } else if !alternate_is_bound || !alternate_others.is_empty() {
            // The first slot is empty, so a chain that is bound to it is in use immediately.
            change_list.push(Stage::Activate, Step::Bind(at_head));
            unbind(change_list, Stage::Deactivate, alternate_all);
        }
    }

    /// Bindings that the spec does not list and that change a message's route.
    fn extra_bindings(&self, desired: &Desired) -> Vec<(Stage, Binding)> {
        let wanted: BTreeSet<&Binding> = desired.bindings.iter().map(|wanted| &wanted.binding).collect();
        let observed = self.context.observed;
        let is_slot = |name: &String| {
            desired.slots.as_ref().is_some_and(|slots| slots.head == *name || slots.alternate == *name)
        };
        let closed = desired.exchanges.iter().filter(|exchange| {
            let name = &exchange.exchange.name;
            exchange.closed && !is_slot(name) && self.is_usable(&Destination::Exchange(name.clone()))
        });
        let mut extra = Vec::new();
        for exchange in closed {
            let found = observed.bindings_from(&exchange.exchange.name);
            let stage = extra_stage(exchange, &self.context.pipeline.names().failed());
            extra.extend(found.filter(|found| !wanted.contains(found)).map(|found| (stage, found.clone())));
        }
        extra.extend(self.detours(desired).map(|found| (Stage::Unbind, found)));
        let source = Destination::Queue(self.context.pipeline.spec.source.queue.clone());
        if self.context.pipeline.spec.source.exclusive_bindings && self.is_usable(&source) {
            let listed = |binding: &&Binding| wanted.contains(binding) || binding.source == OWNER_EXCHANGE;
            let found = observed.bindings_to(&source).filter(|binding| !listed(binding));
            let divert = self.context.pipeline.names().divert();
            let found = found.filter(|binding| !self.is_return(binding) && binding.source != divert);
            extra.extend(found.map(|found| (Stage::Unbind, found.clone())));
        }
        // Replays bind their exchange to itself: against an alternate exchange, and to record that they have run.
        let replays = self.context.pipeline.names().replays();
        let is_by_replay = |found: &Binding| {
            Some(&found.source) == replays.as_ref()
                && found.destination == Destination::Exchange(found.source.clone())
        };
        extra.retain(|(_, found)| !is_by_replay(found));
        extra
    }

    /// Foreign bindings into the pipeline's dead-letter routing. They bypass the work queue and inject messages that
    /// never failed.
    fn detours(&self, desired: &Desired) -> impl Iterator<Item = Binding> {
        let ComparisonInput { pipeline, observed, inventory, .. } = *self.context;
        let wanted = desired.exchanges.iter().filter(|exchange| exchange.closed);
        let wanted = wanted.map(|exchange| Destination::Exchange(exchange.exchange.name.clone()));
        let wanted = wanted.filter(|object| self.is_usable(object));
        // Earlier generations count too: a binding to them prevents their deletion.
        let is_routing = |name: &String| {
            let is_internal = observed.exchanges.get(name).is_some_and(|found| found.internal);
            is_internal && inventory.contains_key(&ObjectKey::Exchange(name.clone()))
        };
        let before = inventory.keys().filter_map(|key| match key {
            // The divert exchange is left to the recreation of the work queue, which deletes it.
            ObjectKey::Exchange(name) if is_routing(name) && *name != pipeline.names().divert() => {
                Some(Destination::Exchange(name.clone()))
            }
            _ => None,
        });
        let before =
            before.filter(|object| marker_ownership(observed, object, &pipeline.identity).is_owned());
        // In mode Application clients publish to the tiers.
        let is_tier = |queue: &&DesiredQueue| {
            pipeline.spec.mode == Mode::Broker && matches!(queue.role, QueuePurpose::Retry { .. })
        };
        let tiers = desired.queues.iter().filter(is_tier);
        let tiers = tiers.map(|queue| Destination::Queue(queue.queue.name.clone()));
        let ours: BTreeSet<Destination> =
            wanted.chain(before).chain(tiers.filter(|tier| self.is_usable(tier))).collect();
        let into = ours.into_iter().flat_map(|object| observed.bindings_to(&object).collect::<Vec<_>>());
        let is_strange = move |found: &&Binding| {
            let source = &found.source;
            source != OWNER_EXCHANGE && !uses::is_internal(pipeline, source) && !is_routing(source)
        };
        into.filter(is_strange).cloned()
    }

    /// Whether this binds a return exchange to the work queue. Such bindings are deleted with their exchange.
    fn is_return(&self, binding: &Binding) -> bool {
        self.context.pipeline.names().is_return(&binding.source)
    }
}

/// The stage at which an exchange's extra bindings are removed. A chain must have none when it is activated. The
/// `failed` exchange must never route to two queues, so it loses its old rules before it gets new ones.
fn extra_stage(exchange: &DesiredExchange, failed: &str) -> Stage {
    match is_routing_stage(exchange.stage) {
        true => Stage::Slot,
        false if exchange.exchange.name == failed => Stage::Fallback,
        false => Stage::Unbind,
    }
}

fn unbind(change_list: &mut ChangeList, stage: Stage, bindings: Vec<Binding>) {
    for binding in bindings {
        change_list.push(stage, Step::Unbind(binding));
    }
}
