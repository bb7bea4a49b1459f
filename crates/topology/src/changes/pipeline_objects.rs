//! Maps broker events to the pipelines that they affect.

use std::collections::HashSet;

use super::{BrokerChange, hash};
use crate::model::{Destination, ObjectKey};
use crate::names::OWNER_EXCHANGE;
use crate::ownership::Inventory;
use crate::uses::is_internal;
use crate::validate::Pipeline;

/// The objects of a pipeline, as hashes.
#[derive(Clone, Debug, Default)]
pub struct PipelineObjects(HashSet<u64>);

/// The pipelines that a change may affect, computed once per change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AffectedPipelines {
    /// Every pipeline of the vhost.
    Every,
    /// The pipelines that have one of these objects.
    Objects([u64; 2]),
}

impl AffectedPipelines {
    /// Classifies a change. A policy affects every pipeline: the event has its name, but neither its old nor its new
    /// pattern.
    #[must_use]
    pub fn of(change: &BrokerChange) -> Self {
        match change {
            BrokerChange::Declared(object) | BrokerChange::Deleted(object) => match object {
                Destination::Exchange(name) if name == OWNER_EXCHANGE => Self::Every,
                object => Self::Objects([hash(object); 2]),
            },
            // A binding from a shared exchange matters only if its destination belongs to the pipeline.
            BrokerChange::Bound(binding) | BrokerChange::Unbound(binding) => {
                Self::Objects([hash(&binding.destination), hash(&ClosedExchange(&binding.source))])
            }
            BrokerChange::PolicySet(_) | BrokerChange::PolicyCleared(_) | BrokerChange::Vhost => Self::Every,
        }
    }
}

/// An exchange that must have no foreign bindings.
#[derive(Hash)]
struct ClosedExchange<'a>(&'a str);

impl FromIterator<Destination> for PipelineObjects {
    fn from_iter<T: IntoIterator<Item = Destination>>(objects: T) -> Self {
        Self(objects.into_iter().map(|object| hash(&object)).collect())
    }
}

impl PipelineObjects {
    /// The objects that a pipeline's spec and inventory name.
    #[must_use]
    pub fn of(pipeline: &Pipeline, inventory: &Inventory) -> Self {
        let mut known = Self::default();
        known.add(pipeline, inventory);
        known
    }

    fn add(&mut self, pipeline: &Pipeline, inventory: &Inventory) {
        for queue in pipeline.claimed_queues().chain([pipeline.dlq.clone()]).chain(pipeline.additional_dlqs())
        {
            self.add_queue(&queue);
        }
        for binding in &pipeline.spec.source.bindings {
            self.add_exchange(&binding.exchange);
        }
        for key in inventory.keys() {
            match key {
                ObjectKey::Queue(name) => self.add_queue(name),
                ObjectKey::Exchange(name) => {
                    self.add_exchange(name);
                    if is_internal(pipeline, name) {
                        self.0.insert(hash(&ClosedExchange(name)));
                    }
                }
                // The destinations of bindings are already included, and any policy affects every pipeline.
                ObjectKey::Policy(_) | ObjectKey::Binding { .. } => {}
            }
        }
    }

    fn add_queue(&mut self, name: &str) {
        self.0.insert(hash(&Destination::Queue(name.to_owned())));
    }

    fn add_exchange(&mut self, name: &str) {
        self.0.insert(hash(&Destination::Exchange(name.to_owned())));
    }

    /// Whether the pipeline has this queue.
    #[must_use]
    pub fn has_queue(&self, name: &str) -> bool {
        self.0.contains(&hash(&Destination::Queue(name.to_owned())))
    }

    /// Whether a change may matter to the pipeline.
    #[must_use]
    pub fn concerns(&self, change: &BrokerChange) -> bool {
        self.has(AffectedPipelines::of(change))
    }

    /// Like [`Self::concerns`], for a change that is already classified.
    #[must_use]
    pub fn has(&self, concern: AffectedPipelines) -> bool {
        match concern {
            AffectedPipelines::Every => true,
            AffectedPipelines::Objects(objects) => objects.iter().any(|object| self.0.contains(object)),
        }
    }
}
