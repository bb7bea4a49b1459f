//! The input of a comparison.

use std::collections::{BTreeMap, BTreeSet};

use super::effective::PolicyIndex;
use super::model::{Destination, ObjectKey};
use super::observed::{BrokerFacts, Observed};
use super::ownership::{ExistingPipelines, Inventory};
use super::unmarked;
use super::validate::Pipeline;

/// All that a comparison depends on.
#[derive(Clone, Copy, Debug)]
pub struct ComparisonInput<'a> {
    /// The checked pipeline.
    pub pipeline: &'a Pipeline,
    /// The broker's version and capabilities.
    pub facts: &'a BrokerFacts,
    /// The objects in the vhost.
    pub observed: &'a Observed,
    /// The vhost's policies, compiled.
    pub policies: &'a PolicyIndex,
    /// The objects that the status lists.
    pub inventory: &'a Inventory,
    /// Whether existing objects that match the spec may be adopted.
    pub adopt: bool,
    /// Queues that were proven empty twice while no route led to them.
    pub proven_empty: &'a BTreeSet<String>,
    /// Objects that an older pipeline claims, with the name of that pipeline.
    pub contested: &'a BTreeMap<ObjectKey, String>,
    /// Whether the specification is new, or differs from the one that was applied last.
    pub edited: bool,
    /// The hash of the pending change list that a user has approved.
    pub consent: Option<&'a str>,
    /// Whether the inventory was recorded for the resource with this UID. A backup can restore the
    /// status of an earlier one.
    pub inventory_is_own: bool,
    /// The other pipelines of this Kubernetes cluster, if they are known.
    pub existing_pipelines: Option<&'a ExistingPipelines>,
    /// The specification that was applied last, if this one differs and that one is known. Its
    /// topology is repaired while the edit waits.
    pub applied: Option<&'a Pipeline>,
}

impl ComparisonInput<'_> {
    pub(crate) fn is_unfinished(&self, object: &Destination) -> bool {
        unmarked::is_unfinished(object, self.pipeline, self.inventory, self.observed)
    }
}
