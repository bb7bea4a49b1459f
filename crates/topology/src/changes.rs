//! The changes that a broker reports, and which of them require a read.
//!
//! A change determines when to read and names its author, but never gives the current state: only a read of the
//! vhost does. So treating an irrelevant change as relevant does no harm, and the next poll finds one that was
//! missed.
//!
//! [`OwnWrites`] decides whether Redrive made a change, since the user name is not enough. [`PipelineObjects`] decides
//! whether a change affects a pipeline. Both store names as hashes, so that a thousand pipelines cost little.

mod authors;
mod own_writes;
mod pipeline_objects;

use std::collections::hash_map::DefaultHasher;
use std::fmt;
use std::hash::{Hash, Hasher};

pub use authors::ChangeAuthors;
pub use own_writes::OwnWrites;
pub use pipeline_objects::{AffectedPipelines, PipelineObjects};

use super::model::{Binding, Destination};
use crate::change_list::Step;

/// One change on a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerEvent {
    /// The vhost in which the change was made.
    pub vhost: String,
    /// The operation and its object.
    pub change: BrokerChange,
    /// The broker user who made the change, if the broker reports it.
    pub by: Option<String>,
}

/// An operation on a broker object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BrokerChange {
    /// A queue or exchange was created.
    Declared(Destination),
    /// A queue or exchange was deleted.
    Deleted(Destination),
    /// A binding was created, or declared again. Its arguments are not reported.
    Bound(Binding),
    /// A binding was deleted, alone or with its source or destination. Its arguments are not reported.
    Unbound(Binding),
    /// A policy or operator policy of this name was written.
    PolicySet(String),
    /// A policy or operator policy of this name was removed.
    PolicyCleared(String),
    /// The vhost itself was created or deleted.
    Vhost,
}

impl BrokerChange {
    /// The change that the broker will report for a step.
    #[must_use]
    pub fn of(step: &Step) -> Self {
        match step {
            Step::CreateQueue { queue, .. } => Self::Declared(Destination::Queue(queue.name.clone())),
            Step::CreateExchange { exchange, .. } => {
                Self::Declared(Destination::Exchange(exchange.name.clone()))
            }
            Step::Bind(binding) | Step::Mark(binding) => Self::Bound(binding.clone()),
            Step::Unbind(binding) | Step::Unmark(binding) => Self::Unbound(binding.clone()),
            Step::SetPolicy(policy) => Self::PolicySet(policy.name.clone()),
            Step::ClearPolicy(name) => Self::PolicyCleared(name.clone()),
            Step::DeleteQueue(name) => Self::Deleted(Destination::Queue(name.clone())),
            Step::DeleteExchange(name) => Self::Deleted(Destination::Exchange(name.clone())),
        }
    }

    /// The hash of the change. A binding's arguments don't count: bindings that differ only in them are reported as
    /// often as they are written.
    fn hash(&self) -> u64 {
        match self {
            Self::Declared(object) => hash(&(0, object)),
            Self::Deleted(object) => hash(&(1, object)),
            Self::Bound(Binding { source, destination, routing_key, .. }) => {
                hash(&(2, source, destination, routing_key))
            }
            Self::Unbound(Binding { source, destination, routing_key, .. }) => {
                hash(&(3, source, destination, routing_key))
            }
            Self::PolicySet(name) => hash(&(4, name)),
            Self::PolicyCleared(name) => hash(&(5, name)),
            Self::Vhost => hash(&6),
        }
    }
}

impl fmt::Display for BrokerChange {
    /// The object, as findings name it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Declared(object) | Self::Deleted(object) => object.fmt(f),
            Self::Bound(binding) | Self::Unbound(binding) => write!(f, "binding {binding}"),
            Self::PolicySet(name) | Self::PolicyCleared(name) => write!(f, "policy {name}"),
            Self::Vhost => f.write_str("vhost"),
        }
    }
}

fn hash(of: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    hasher.finish()
}
