//! The objects of one pipeline, which are enough to declare it in a large vhost.

use std::collections::BTreeSet;

use redrive_brokers::rabbitmq::ObjectNames;
use redrive_topology::change_list::Step;
use redrive_topology::generations;
use redrive_topology::model::ObjectKey;
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::ownership::{Inventory, RecordState};

use super::compare::Comparison;
use super::prepared::PreparedPipeline;

/// The names of all objects that a comparison of this pipeline needs.
pub(super) fn own_objects(pipeline: &PreparedPipeline, facts: &BrokerFacts) -> ObjectNames {
    let mut names = ObjectNames::default();
    let PreparedPipeline { pipeline, inventory, .. } = pipeline;
    for key in inventory.keys() {
        match key {
            ObjectKey::Queue(name) => drop(names.queues.insert(name.clone())),
            ObjectKey::Exchange(name) => drop(names.exchanges.insert(name.clone())),
            ObjectKey::Policy(_) | ObjectKey::Binding { .. } => {}
        }
    }
    // With nothing observed, the newest known generations are wanted.
    let desired = generations::wanted(pipeline, facts, &Observed::default(), inventory, false);
    names.queues.extend(desired.queues.into_iter().map(|wanted| wanted.queue.name));
    for wanted in desired.exchanges {
        if wanted.closed {
            names.closed.insert(wanted.exchange.name.clone());
        }
        names.exchanges.insert(wanted.exchange.name);
    }
    names.exchanges.extend(desired.bindings.into_iter().map(|wanted| wanted.binding.source));
    names.exchanges.insert(OWNER_EXCHANGE.to_owned());
    names
}

/// Whether a comparison with only these objects is valid for the whole vhost.
pub(super) fn holds_for_vhost(comparison: &Comparison, inventory: &Inventory, names: &ObjectNames) -> bool {
    let Comparison { diff, state, drift, .. } = comparison;
    let queues: BTreeSet<&str> =
        diff.desired.queues.iter().map(|wanted| wanted.queue.name.as_str()).collect();
    let exchanges: BTreeSet<&str> =
        diff.desired.exchanges.iter().map(|wanted| wanted.exchange.name.as_str()).collect();
    let all_seen = queues.iter().all(|name| names.queues.contains(*name))
        && exchanges.iter().all(|name| names.exchanges.contains(*name));
    let all_wanted = inventory.iter().all(|(key, record)| {
        matches!(record.state, RecordState::Created | RecordState::Adopted)
            && match key {
                ObjectKey::Queue(name) => queues.contains(name.as_str()),
                ObjectKey::Exchange(name) => exchanges.contains(name.as_str()),
                ObjectKey::Policy(_) | ObjectKey::Binding { .. } => true,
            }
    });
    // An existing object without the pipeline's ownership marker requires a read of the whole vhost.
    let declares_only = diff.change_list.steps.iter().all(|planned| {
        matches!(
            planned.step,
            Step::CreateQueue { .. }
                | Step::CreateExchange { .. }
                | Step::Bind(_)
                | Step::Unbind(_)
                | Step::SetPolicy(_)
        )
    });
    let untroubled = state.blocked.is_empty()
        && state.draining.is_empty()
        && diff.forgotten.is_empty()
        && drift.is_empty();
    all_seen && all_wanted && declares_only && untroubled
}
