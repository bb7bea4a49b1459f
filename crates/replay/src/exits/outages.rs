//! The queues of a run that are down with their nodes.
//!
//! A run also waits for another queue that its target exchange routes to: the broker would refuse each publish, and
//! each repeated publish would duplicate the message. It waits for a queue on the route of failed messages because the
//! broker drops dead letters for that queue, unless the queue that sends them dead-letters at least once.

use std::collections::BTreeSet;

use redrive_topology::outage::QueueOutage;

use super::reached::ReachedQueues;
use super::vhost::VhostState;
use super::{ExitKind, ExitQuery, TargetExits, TargetUse};

/// What stopped nodes mean for a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RouteOutages {
    /// Why no message may move, and the remedy.
    pub hold: Option<String>,
    /// What may have happened to the messages that have already moved, as a clause.
    pub(super) loss: Option<String>,
    /// The first queue of the run that is down, including the replayed one.
    first_down: Option<(String, QueueOutage)>,
}

impl RouteOutages {
    pub(super) fn find(
        vhost: &VhostState,
        query: &ExitQuery,
        reached: &ReachedQueues,
        listed: &TargetExits,
    ) -> Self {
        // A consumer that publishes its failures itself may not wait for confirms.
        let own = query.failure_queues.iter().chain(&listed.delay_queues);
        let own = own.filter(|_| query.has_own_retries && query.target_use == TargetUse::Consumption);
        let on_failure_route = first_down(vhost, listed.unconfirmed_receivers.iter().chain(own));
        let for_failures = on_failure_route.filter(|_| !query.accepted.contains(&ExitKind::Rejection)).map(
            |(queue, outage)| format!("failures would be lost on their way to {queue:?}, because {outage}"),
        );
        // The broker refuses a publish if one of its queues is down, although the others have got it.
        let reached: BTreeSet<_> = reached.receivers.union(&reached.copies).collect();
        let for_target = first_down(vhost, reached.iter().copied())
            .map(|(queue, outage)| format!("the queue {queue:?} takes no messages, because {outage}"));
        let used = query.replayed_queue.iter().chain(reached).chain(&query.failure_queues);
        Self {
            first_down: first_down(vhost, used.chain(&listed.delay_queues))
                .or(on_failure_route)
                .map(|(queue, outage)| (queue.clone(), outage.clone())),
            hold: for_target.or(for_failures),
            loss: on_failure_route.map(|(queue, outage)| {
                format!(
                    "failures may have been dropped while {queue:?} was down with its {}",
                    outage.name_nodes()
                )
            }),
        }
    }

    /// Adds the stopped nodes to the reason for a wait. `None` if all nodes run, or the reason names them already.
    pub fn explain(&self, wait: Option<&str>) -> Option<String> {
        let (queue, outage) = self.first_down.as_ref()?;
        let cause = format!("the queue {queue:?} is unavailable, because {outage}");
        match wait {
            Some(wait) if wait.contains(&outage.name_nodes()) => None,
            Some(wait) => Some(format!("{wait}; {cause}")),
            None => Some(cause),
        }
    }
}

fn first_down<'a>(
    vhost: &VhostState,
    queues: impl IntoIterator<Item = &'a String>,
) -> Option<(&String, &QueueOutage)> {
    queues.into_iter().find_map(|queue| vhost.observed.outages.get_key_value(queue))
}
