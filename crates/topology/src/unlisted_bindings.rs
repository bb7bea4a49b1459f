//! Bindings to the work queue and the DLQ that the specification does not list: those of applications and other users.
//! RabbitMQ deletes them with their queue. If Redrive declares it again, it restores or reports them.

use std::collections::BTreeMap;

use super::desired::Desired;
use super::model::{Binding, Destination};
use super::names::OWNER_EXCHANGE;
use super::observed::Observed;
use super::uses;
use super::validate::Pipeline;
use crate::change_list::{ChangeList, Step};

/// An exchange and a queue with unlisted bindings between them, and whether these were deleted with the queue.
pub type UnlistedRoutes = BTreeMap<(String, String), bool>;

/// The maximum number of routes that a status records.
const MOST_ROUTES: usize = 16;

/// The queues that Redrive declares and that others may bind.
pub fn bindable_queues(pipeline: &Pipeline) -> impl Iterator<Item = &String> {
    let source = &pipeline.spec.source;
    let is_bindable = source.ownership.declares() && !source.exclusive_bindings;
    let dlq = (!pipeline.spec.dead_letter.is_external).then_some(&pipeline.dlq);
    is_bindable.then_some(&source.queue).into_iter().chain(dlq)
}

/// The unlisted bindings of the [`bindable_queues`].
#[must_use]
pub fn unlisted(pipeline: &Pipeline, desired: &Desired, observed: &Observed) -> Vec<Binding> {
    let is_unlisted = |binding: &&Binding| {
        binding.source != OWNER_EXCHANGE
            && !uses::is_internal(pipeline, &binding.source)
            && !desired.bindings.iter().any(|wanted| wanted.binding == **binding)
    };
    let queues: Vec<_> = bindable_queues(pipeline).cloned().map(Destination::Queue).collect();
    queues.iter().flat_map(|queue| observed.bindings_to(queue)).filter(is_unlisted).cloned().collect()
}

/// Whether each bindable queue has an ownership marker. A queue without one may have replaced a deleted queue.
pub fn are_marked(pipeline: &Pipeline, observed: &Observed) -> bool {
    bindable_queues(pipeline).all(|queue| is_bound(OWNER_EXCHANGE, queue, observed))
}

pub fn is_bound(exchange: &str, queue: &str, observed: &Observed) -> bool {
    observed.bindings_to(&Destination::Queue(queue.to_owned())).any(|binding| binding.source == exchange)
}

/// Whether a change list shows that a queue was deleted: it declares the queue, or restores its ownership marker,
/// which is a binding too.
#[must_use]
pub fn are_lost(queue: &str, change_list: &ChangeList) -> bool {
    change_list.steps.iter().any(|planned| match &planned.step {
        Step::CreateQueue { queue: declared, .. } => declared.name == queue,
        Step::Mark(marker) => matches!(&marker.destination, Destination::Queue(name) if name == queue),
        _ => false,
    })
}

/// The routes that are still lost, and those of the `present` bindings. `is_whole` is whether `observed` has all
/// exchanges of the vhost.
#[must_use]
pub fn routes(
    mut known: UnlistedRoutes,
    present: &[Binding],
    pipeline: &Pipeline,
    observed: &Observed,
    is_whole: bool,
) -> UnlistedRoutes {
    known.retain(|(exchange, queue), is_lost| {
        *is_lost
            && bindable_queues(pipeline).any(|name| name == queue)
            && (!is_whole || observed.exchanges.contains_key(exchange))
            && !is_bound(exchange, queue, observed)
    });
    for binding in present {
        if known.len() < MOST_ROUTES {
            known.insert(route(binding), false);
        }
    }
    known
}

/// The exchange and the queue of a binding.
#[must_use]
pub fn route(binding: &Binding) -> (String, String) {
    (binding.source.clone(), binding.destination.name().to_owned())
}
