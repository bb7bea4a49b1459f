//! Deletes the objects that a pipeline does not want any more, and all of them when the pipeline itself is deleted.
//!
//! An object is deleted only if inventory and marker agree that the pipeline owns it, it is proven empty, and
//! nothing routes to it. Adopted objects are released, not deleted. The queue of recent errors need not be empty.

mod obsolete;
mod references;

use std::collections::BTreeSet;

pub(crate) use obsolete::{Obsolete, is_replaced, wanted_keys};
use references::RemovedObjects;

use super::auxiliary;
use super::model::{Binding, BindingSpec, Destination, ObjectKey};
use super::names::{self, OWNER_EXCHANGE};
use super::observed::Observed;
use super::ownership::{
    Inventory, MarkerOwnership, ObjectRecord, RecordState, is_marked, marker_ownership, markers_of,
    policy_name,
};
use super::pipeline::PipelineNames;
use super::spec::Identity;
use crate::change_list::{ChangeList, Stage, Step};

/// The input for removing a pipeline's objects. It does not need a valid spec.
#[derive(Clone, Copy, Debug)]
pub struct Removal<'a> {
    /// The pipeline whose objects are deleted.
    pub identity: &'a Identity,
    /// The work queue, which is the destination of the recorded bindings.
    pub source: &'a str,
    /// The objects that the status lists.
    pub inventory: &'a Inventory,
    /// The objects in the vhost.
    pub observed: &'a Observed,
    /// Whether adopted objects are deleted as well.
    pub delete_adopted: bool,
}

impl Removal<'_> {
    /// The queues that would be deleted.
    #[must_use]
    pub fn queues(&self) -> Vec<&str> {
        let names = self.inventory.iter().filter_map(|(key, record)| match key {
            ObjectKey::Queue(name) => Some((name, record.state)),
            _ => None,
        });
        names
            .filter(|(name, _)| self.observed.queues.contains_key(*name))
            .filter(|(name, state)| self.deletes(&Destination::Queue((*name).clone()), *state))
            .map(|(name, _)| name.as_str())
            .chain(self.unmarked_originals_queue())
            .collect()
    }

    /// A queue of originals that Redrive has declared without a marker. A pipeline that has declared nothing, such as one
    /// in a conflict, does not own it.
    fn unmarked_originals_queue(&self) -> Option<&str> {
        let (name, _) = self.observed.queues.get_key_value(&names::originals_queue(self.source))?;
        let is_declared = |record: &ObjectRecord| record.state != RecordState::Intended;
        let is_own = auxiliary::is_declared_by_redrive(&Destination::Queue(name.clone()), self.observed)
            && !is_marked(self.observed, name)
            && self.inventory.values().any(is_declared)
            && !self.is_taken_over();
        is_own.then_some(name)
    }

    /// The queues that must be proven empty before anything is deleted: those that would be deleted, and recorded
    /// ones that are unavailable. The broker may not show the marker of a queue whose nodes are down (measured on
    /// 4.0.5, once the other nodes have restarted), and such a queue may still hold messages.
    ///
    /// Samples of recent errors are not waited for.
    #[must_use]
    pub fn queues_to_prove(&self) -> Vec<&str> {
        let mut queues = self.queues();
        let recorded = self.inventory.iter().filter_map(|(key, record)| match key {
            ObjectKey::Queue(name) if self.delete_adopted || record.state != RecordState::Adopted => {
                Some(name.as_str())
            }
            _ => None,
        });
        let down = recorded.filter(|name| self.observed.unavailable.contains(*name));
        queues.extend(down);
        let recent_errors = names::recent_errors_queue(self.source);
        let has_only_samples = |name: &str| {
            name == recent_errors
                && self
                    .observed
                    .queues
                    .get(name)
                    .is_some_and(|found| auxiliary::purpose_of(name, found).is_some())
        };
        queues.retain(|name| !has_only_samples(name));
        queues.sort_unstable();
        queues.dedup();
        queues
    }

    /// Queues and exchanges in the inventory that still exist. After the deletion these are the ones that the pipeline
    /// did not create, or that others use.
    #[must_use]
    pub fn left_over(&self) -> Vec<String> {
        let exists = |key: &&ObjectKey| match key {
            ObjectKey::Queue(name) => self.observed.queues.contains_key(name),
            ObjectKey::Exchange(name) => name != OWNER_EXCHANGE && self.observed.exchanges.contains_key(name),
            ObjectKey::Policy(_) | ObjectKey::Binding { .. } => false,
        };
        self.inventory.keys().filter(exists).map(ToString::to_string).collect()
    }

    fn deletes(&self, object: &Destination, state: RecordState) -> bool {
        match marker_ownership(self.observed, object, self.identity) {
            MarkerOwnership::Owned { adopted, others } => {
                others.is_empty() && (self.delete_adopted || !(adopted || state == RecordState::Adopted))
            }
            // A pipeline with an External DLQ has no marker on its only exchange.
            MarkerOwnership::Unmarked if self.has_external_dlq() && state != RecordState::Adopted => {
                PipelineNames::new(self.source, "").replays().map(Destination::Exchange).as_ref()
                    == Some(object)
            }
            _ => false,
        }
    }

    /// Such a pipeline has one object besides its optional queues and the exchange of their markers.
    fn has_external_dlq(&self) -> bool {
        let optional = [
            ObjectKey::Queue(format!("{}{}", self.source, names::EXTERNAL_PARKING_SUFFIX)),
            ObjectKey::Queue(names::originals_queue(self.source)),
            ObjectKey::Exchange(OWNER_EXCHANGE.to_owned()),
        ];
        self.inventory.keys().filter(|key| !optional.contains(key)).count() == 1
    }

    /// Whether another pipeline has taken over the queues, and with them the bindings and policies.
    fn is_taken_over(&self) -> bool {
        self.inventory.keys().any(|key| match key {
            ObjectKey::Queue(name) => {
                let marked =
                    marker_ownership(self.observed, &Destination::Queue(name.clone()), self.identity);
                !matches!(marked, MarkerOwnership::Unmarked | MarkerOwnership::Owned { .. })
            }
            _ => false,
        })
    }

    /// Stops the inflow: removes the user's bindings and keeps everything else. Bindings that existed before the
    /// pipeline are removed only if adopted objects are deleted, or with their queue.
    #[must_use]
    pub fn unbind(&self) -> ChangeList {
        let mut change_list = ChangeList::default();
        if self.is_taken_over() {
            return change_list;
        }
        let source = Destination::Queue(self.source.to_owned());
        let recorded = self.inventory.get(&ObjectKey::Queue(self.source.to_owned()));
        let source_goes = recorded.is_some_and(|record| self.deletes(&source, record.state));
        for (binding, record) in self.recorded_bindings() {
            let ours = record.state != RecordState::Adopted || self.delete_adopted || source_goes;
            if ours && self.observed.has_binding(&binding) {
                change_list.push(Stage::Unbind, Step::Unbind(binding));
            }
        }
        for binding in self.diverted() {
            change_list.push(Stage::Unbind, Step::Unbind(binding.clone()));
        }
        change_list
    }

    /// The exchange that diverts messages while the work queue is recreated.
    fn diversion(&self) -> Option<Destination> {
        let exchange = Destination::Exchange(names::temporary_queue(self.source, 1));
        self.deletes(&exchange, RecordState::Created).then_some(exchange)
    }

    /// The user's bindings to the divert exchange.
    fn diverted(&self) -> Vec<&Binding> {
        let Some(diversion) = self.diversion() else { return Vec::new() };
        self.observed.bindings_to(&diversion).filter(|binding| binding.source != OWNER_EXCHANGE).collect()
    }

    /// Restores the user's bindings if a removal can't continue. They route to the work queue or, if a recreation has
    /// deleted it, to its temporary queue.
    #[must_use]
    pub fn rebind(&self) -> ChangeList {
        let mut change_list = ChangeList::default();
        let has_source = self.observed.queues.contains_key(self.source);
        let destination =
            if has_source { Some(Destination::Queue(self.source.to_owned())) } else { self.diversion() };
        let Some(destination) = destination.filter(|_| !self.is_taken_over()) else { return change_list };
        // Both routes then end in the work queue, which gets one copy.
        let rejoining = self
            .diversion()
            .filter(|_| has_source)
            .map(|from| BindingSpec::new(from.name(), "").to_queue(self.source));
        let inflow = self
            .recorded_bindings()
            .map(|(binding, _)| Binding { destination: destination.clone(), ..binding });
        let wanted = rejoining.into_iter().map(|binding| (Stage::Return, binding));
        for (stage, binding) in wanted.chain(inflow.map(|binding| (Stage::UserBinding, binding))) {
            if !self.observed.has_binding(&binding) && self.observed.exchanges.contains_key(&binding.source) {
                change_list.push(stage, Step::Bind(binding));
            }
        }
        change_list
    }

    /// Deletes all objects that the pipeline owns: bindings first, then queues and exchanges, and policies last.
    #[must_use]
    pub fn delete(&self) -> ChangeList {
        let mut change_list = self.unbind();
        self.delete_policies(&mut change_list);
        self.delete_queues(&mut change_list);
        self.delete_exchanges(&mut change_list);
        change_list.sort();
        change_list
    }

    /// A policy is deleted after the queue that it protects. The policy of a work queue that is kept is deleted first:
    /// while it exists, the queue dead-letters to the pipeline's objects.
    fn delete_policies(&self, change_list: &mut ChangeList) {
        if self.is_taken_over() {
            return;
        }
        let source_stays = !self.queues().contains(&self.source);
        let of_source = policy_name(self.identity, "source");
        for key in self.inventory.keys() {
            let ObjectKey::Policy(name) = key else { continue };
            if self.observed.policy(name).is_some() {
                let first = source_stays && *name == of_source;
                let stage = if first { Stage::RemoveSource } else { Stage::RemovePolicy };
                change_list.push(stage, Step::ClearPolicy(name.clone()));
            }
        }
    }

    fn delete_queues(&self, change_list: &mut ChangeList) {
        let going: BTreeSet<&str> = self.queues().into_iter().collect();
        for &name in &going {
            let stage = if name == self.source { Stage::RemoveSource } else { Stage::RemoveQueue };
            change_list.push(stage, Step::DeleteQueue(name.to_owned()));
        }
        for key in self.inventory.keys() {
            if matches!(key, ObjectKey::Queue(name) if !going.contains(name.as_str())) {
                self.unmark(change_list, &Destination::Queue(key.name().to_owned()));
            }
        }
    }

    fn delete_exchanges(&self, change_list: &mut ChangeList) {
        let deletable = self.inventory.iter().filter_map(|(key, record)| match key {
            ObjectKey::Exchange(name) if self.observed.exchanges.contains_key(name) => {
                self.deletes(&Destination::Exchange(name.clone()), record.state).then_some(name.as_str())
            }
            _ => None,
        });
        let going = RemovedObjects {
            observed: self.observed,
            exchanges: deletable.collect(),
            queues: self.queues().into_iter().collect(),
            policies: self
                .inventory
                .keys()
                .filter_map(|key| match key {
                    ObjectKey::Policy(name) => Some(name.as_str()),
                    _ => None,
                })
                .collect(),
            bindings: unbound(change_list),
        };
        let held = going.held();
        for key in self.inventory.keys() {
            let ObjectKey::Exchange(name) = key else { continue };
            if going.exchanges.contains(name.as_str()) && !held.contains(name.as_str()) {
                change_list.push(Stage::RemoveExchange, Step::DeleteExchange(name.clone()));
            } else {
                self.unmark(change_list, &Destination::Exchange(name.clone()));
            }
        }
    }

    fn unmark(&self, change_list: &mut ChangeList, object: &Destination) {
        for marker in markers_of(self.observed, object, self.identity) {
            change_list.push(Stage::RemoveExchange, Step::Unmark(marker.clone()));
        }
    }

    fn recorded_bindings(&self) -> impl Iterator<Item = (Binding, ObjectRecord)> {
        self.inventory.iter().filter_map(|(key, record)| match key {
            ObjectKey::Binding(binding) => Some((binding.to_queue(self.source), *record)),
            _ => None,
        })
    }
}

fn unbound(change_list: &ChangeList) -> Vec<Binding> {
    let steps = change_list.steps.iter();
    steps
        .filter_map(|planned| match &planned.step {
            Step::Unbind(binding) => Some(binding.clone()),
            _ => None,
        })
        .collect()
}
