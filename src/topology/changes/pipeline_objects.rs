//! Which objects concern a pipeline.

use std::collections::HashSet;

use super::{BrokerChange, hash};
use crate::topology::model::{Destination, ObjectKey};
use crate::topology::names::OWNER_EXCHANGE;
use crate::topology::ownership::Inventory;
use crate::topology::uses::is_internal;
use crate::topology::validate::Pipeline;

/// The objects of a pipeline, as hashes.
#[derive(Clone, Debug, Default)]
pub struct PipelineObjects(HashSet<u64>);

/// Which pipelines a change may matter to, worked out once for all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AffectedPipelines {
    /// To every pipeline of the vhost.
    Every,
    /// To those that have one of these objects.
    Objects([u64; 2]),
}

impl AffectedPipelines {
    /// A policy may matter, whatever it is called: what it applies to, and what it applied to before, is in its
    /// patterns.
    #[must_use]
    pub fn of(change: &BrokerChange) -> Self {
        match change {
            BrokerChange::Declared(object) | BrokerChange::Deleted(object) => match object {
                Destination::Exchange(name) if name == OWNER_EXCHANGE => Self::Every,
                object => Self::Objects([hash(object); 2]),
            },
            // Where a shared exchange leads apart from the pipeline's queues does not matter.
            BrokerChange::Bound(binding) | BrokerChange::Unbound(binding) => {
                Self::Objects([hash(&binding.destination), hash(&ClosedExchange(&binding.source))])
            }
            BrokerChange::PolicySet(_) | BrokerChange::PolicyCleared(_) | BrokerChange::Vhost => Self::Every,
        }
    }
}

/// An exchange from which nothing of others may lead.
#[derive(Hash)]
struct ClosedExchange<'a>(&'a str);

impl FromIterator<Destination> for PipelineObjects {
    fn from_iter<T: IntoIterator<Item = Destination>>(objects: T) -> Self {
        Self(objects.into_iter().map(|object| hash(&object)).collect())
    }
}

impl PipelineObjects {
    /// What a pipeline has, or will have with this inventory.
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
                // Bindings lead to queues that are here, and a policy counts whatever its name.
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

    /// As [`Self::concerns`].
    #[must_use]
    pub fn has(&self, concern: AffectedPipelines) -> bool {
        match concern {
            AffectedPipelines::Every => true,
            AffectedPipelines::Objects(objects) => objects.iter().any(|object| self.0.contains(object)),
        }
    }
}
